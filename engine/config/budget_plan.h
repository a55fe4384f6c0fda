#pragma once
// How the memory of a process is divided, as a function of its options.
//
//   |<------------------------------ limit ------------------------------>|
//   |<---------------- maxmemory ---------------->|<- buffers ->| reserve |
//
// The room above maxmemory is split in half. One half is the budget of all buffers. The other is left to what only a measurement shows:
// the program, stacks, the allocator's unused bytes, the kernel's memory, and growth between two checks.

#include <cstdint>
#include <string>

#include "engine/config/options.h"

namespace norn::config {

// Returns memory-limit, or the limit of the cgroup or machine if that is not set.
inline uint64_t MemoryLimit(const Options& options) {
  return options.memory_limit != 0 ? options.memory_limit : options.usable_memory_bytes;
}

// Returns the size of the data from which the node is full: maxmemory, or less where that leaves under a sixteenth of the limit. Without
// maxmemory it follows from memory-limit, or from a cgroup's limit at which the kernel kills the process. 0: there is none.
uint64_t DataCapacity(const Options& options);

// Returns 0 if there is no budget: without a DataCapacity, or without a known limit.
uint64_t BufferBudget(const Options& options);

// Tells whether there is a budget that is smaller than maxmemory. Client buffers then count against the budget alone, and evict no keys.
bool HasTightBudget(const Options& options);

// Returns the size of a replication backlog for which the operator has set none. `usual_bytes`: its size without a budget.
uint64_t BacklogForBudget(const Options& options, uint64_t usual_bytes);

// Returns how many bytes of data may be in memory while one dataset is loaded beside another. UINT64_MAX: the limit is not known.
uint64_t CapacityForTwoDatasets(const Options& options);

// Thresholds for the measured memory of the process, in rising order. All are UINT64_MAX if the limit is not known.
struct ProcessThresholds {
  // For all but the buffers that drain. A cache evicts above it.
  uint64_t target_bytes = UINT64_MAX;
  uint64_t high_bytes = UINT64_MAX;  // producers wait
  uint64_t max_bytes = UINT64_MAX;   // commands are refused, and holders disconnected
  uint64_t load_bytes = UINT64_MAX;  // a load stops
};
// Many `threads` that serve clients lower target_bytes and high_bytes.
ProcessThresholds ThresholdsOf(const Options& options, uint64_t threads = 1);

// Returns why a node cannot start with this tier-dir and tier-size, or "".
std::string WhyTierIsInvalid(const Options& options);

}  // namespace norn::config
