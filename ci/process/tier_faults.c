// Preloaded into norn-server by tier_capacity_test.py. While the file `stalled` exists in the server's directory, io_submit sleeps as it
// does when a device's queue is full. The file `no_fallocate` makes that call fail, and `free_bytes` holds the free space.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

static int exists(const char* name) { return access(name, F_OK) == 0; }

long syscall(long number, ...) {
  static long (*real)(long, ...);
  if (real == NULL) real = dlsym(RTLD_NEXT, "syscall");
  long args[6];
  va_list list;
  va_start(list, number);
  for (int index = 0; index < 6; ++index) args[index] = va_arg(list, long);
  va_end(list);
  while (number == SYS_io_submit && exists("stalled")) usleep(10000);
  return real(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}

int fallocate(int fd, int mode, off_t offset, off_t length) {
  if (exists("no_fallocate")) return errno = EOPNOTSUPP, -1;
  return (int)syscall(SYS_fallocate, fd, mode, offset, length);
}

int statfs(const char* path, struct statfs* result) {
  const int status = (int)syscall(SYS_statfs, path, result);
  FILE* const file = fopen("free_bytes", "r");
  unsigned long bytes = 0;
  if (file == NULL) return status;
  if (fscanf(file, "%lu", &bytes) == 1) result->f_bavail = bytes / (unsigned long)result->f_bsize;
  fclose(file);
  return status;
}
