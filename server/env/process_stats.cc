#include "server/env/process_stats.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstdio>

#include "server/env/container.h"

// Weak: null where the program was linked without jemalloc.
extern "C" __attribute__((weak)) int mallctl(const char* name, void* old_value, size_t* old_bytes,
                                             void* new_value, size_t new_bytes);

namespace norn::server {
namespace {

uint64_t JemallocFigure(const char* name) {
  size_t value = 0;
  size_t bytes = sizeof(value);
  return mallctl(name, &value, &bytes, nullptr, 0) == 0 ? value : 0;
}

void ReadJemalloc(env::ProcessStats& stats) {
  if (mallctl == nullptr) return;
  // jemalloc's figures are as of the last time that somebody advanced its epoch.
  uint64_t epoch = 1;
  size_t bytes = sizeof(epoch);
  mallctl("epoch", &epoch, &bytes, &epoch, bytes);
  stats.allocated_bytes = JemallocFigure("stats.allocated");
  stats.active_bytes = JemallocFigure("stats.active");
  stats.mapped_bytes = JemallocFigure("stats.mapped");
}

struct Resident {
  uint64_t bytes = 0;
  uint64_t file_bytes = 0;  // of those
};

// The file stays open: it is read often, and also when the process has no descriptor left.
Resident ReadResident() {
  static const int file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  std::array<char, 160> text = {};
  if (pread(file, text.data(), text.size() - 1, 0) <= 0) return {};
  unsigned long long pages = 0;
  unsigned long long file_pages = 0;
  const int fields = std::sscanf(text.data(), "%*u %llu %llu", &pages, &file_pages);
  const auto page_bytes = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return fields == 2 ? Resident{pages * page_bytes, file_pages * page_bytes} : Resident();
}

int64_t MicrosOf(const timeval& time) {
  return static_cast<int64_t>(time.tv_sec) * 1'000'000 + time.tv_usec;
}

}  // namespace

env::ProcessStats ReadProcessStats() {
  env::ProcessStats stats;
  stats.resident_bytes = ReadResident().bytes;
  ReadJemalloc(stats);
  stats.total_memory_bytes = UsableMemoryBytes();
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  stats.cpu_user_us = MicrosOf(usage.ru_utime);
  stats.cpu_system_us = MicrosOf(usage.ru_stime);
  stats.pid = getpid();
  return stats;
}

uint64_t ReadAnonymousBytes() {
  const Resident resident = ReadResident();
  return resident.bytes - resident.file_bytes;
}

uint64_t ReadAllocatorWaste() {
  env::ProcessStats stats;
  ReadJemalloc(stats);
  return stats.active_bytes > stats.allocated_bytes ? stats.active_bytes - stats.allocated_bytes
                                                    : 0;
}

}  // namespace norn::server
