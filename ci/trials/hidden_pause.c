// Preloaded into a server, this makes a long SIGSTOP look like a suspend of its machine: the
// monotonic clock does not count that time, and all other clocks do.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdint.h>
#include <time.h>

enum { kSecondNs = 1000000000, kPauseMinS = 4 };  // a server that runs reads its clock more often

static _Atomic int64_t last_ns;
static _Atomic int64_t hidden_ns;

int clock_gettime(clockid_t clock, struct timespec* time) {
  static int (*next)(clockid_t, struct timespec*);
  if (next == NULL) next = dlsym(RTLD_NEXT, "clock_gettime");
  const int result = next(clock, time);
  if (result != 0 || clock != CLOCK_MONOTONIC) return result;
  int64_t ns = (int64_t)time->tv_sec * kSecondNs + time->tv_nsec;
  const int64_t before_ns = atomic_exchange(&last_ns, ns);
  if (before_ns != 0 && ns - before_ns > (int64_t)kPauseMinS * kSecondNs)
    hidden_ns += ns - before_ns;
  ns -= hidden_ns;
  time->tv_sec = ns / kSecondNs;
  time->tv_nsec = ns % kSecondNs;
  return 0;
}
