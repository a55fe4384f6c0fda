#pragma once
// How much of its machine this process may use: its CPU affinity, and the limits of its control group and of all groups above it,
// in cgroup v1 and v2.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/env/allocator.h"

namespace norn::server {

// nullopt: no group sets one, or none can be read.
struct CgroupLimits {
  std::optional<uint64_t> cpus;          // the quota, rounded up
  std::optional<uint64_t> memory_bytes;  // the kernel kills or throttles above it
  std::string memory_directory;          // of the group that sets it
  bool charges_sockets = false;          // their buffers count against it
  // The lowest limit above which the kernel kills, and neither throttles nor swaps.
  std::optional<uint64_t> kill_bytes;
};

// `root` stands before every path: "" for this process.
CgroupLimits ReadCgroupLimits(const std::string& root);

// The CPUs of the affinity mask, or the quota if that is less. At least 1.
size_t UsableCpus();

// The machine's memory, or the limit if that is less, as it was last read.
uint64_t UsableMemoryBytes();
// Reads that again.
env::Allocator::Limit ReadUsableMemory();

// Of the group in `directory`.
env::Allocator::KernelMemory ReadKernelMemoryOf(const std::string& directory);
// Of the process's own group; nothing if no group limits it.
env::Allocator::KernelMemory ReadOwnKernelMemory();

}  // namespace norn::server
