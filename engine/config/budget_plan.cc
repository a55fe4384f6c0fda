#include "engine/config/budget_plan.h"

#include <algorithm>

namespace norn::config {

uint64_t DataCapacity(const Options& options) {
  // The program and its buffers need this much whatever the limit is, and get a quarter of a small one.
  constexpr uint64_t kRoomBytes = uint64_t{96} << 20;
  const uint64_t limit = MemoryLimit(options);
  if (limit == 0) return options.maxmemory;
  if (options.maxmemory != 0) return std::min(options.maxmemory, limit - limit / 16);
  if (options.memory_limit == 0 && !options.has_kill_limit) return 0;
  return limit - std::max(limit / 16, std::min(limit / 4, kRoomBytes));
}

uint64_t BufferBudget(const Options& options) {
  const uint64_t limit = MemoryLimit(options);
  const uint64_t capacity = DataCapacity(options);
  return capacity == 0 || limit == 0 ? 0 : (limit - capacity) / 2;
}

bool HasTightBudget(const Options& options) {
  const uint64_t budget = BufferBudget(options);
  return budget != 0 && budget < options.maxmemory;
}

// A restart takes longer the more data there is to load, so the backlog grows with maxmemory.
uint64_t BacklogForBudget(const Options& options, uint64_t usual_bytes) {
  const uint64_t budget = BufferBudget(options);
  if (budget == 0) return usual_bytes;
  return std::max<uint64_t>(std::min(budget / 2, std::max(usual_bytes, options.maxmemory / 8)), 1);
}

uint64_t CapacityForTwoDatasets(const Options& options) {
  const uint64_t limit = MemoryLimit(options);
  if (limit == 0) return UINT64_MAX;
  const uint64_t budget = BufferBudget(options);
  const uint64_t capacity = budget == 0 ? limit / 4 * 3 : DataCapacity(options) + budget / 4 * 3;
  return capacity - std::min(capacity, static_cast<uint64_t>(options.repl_backlog_size));
}

ProcessThresholds ThresholdsOf(const Options& options, uint64_t threads) {
  // The kernel needs some pages for the program's code and for files, however small the budget is.
  constexpr uint64_t kMarginBytesMin = uint64_t{6} << 20;
  // A lower maxmemory than 75% does not lower the thresholds any further.
  constexpr uint64_t kStepBytesOfSmallLimit = uint64_t{8} << 20;
  constexpr uint64_t kBytesPerThread = uint64_t{384} * 1024;
  const uint64_t limit = MemoryLimit(options);
  if (limit == 0) return {};
  const uint64_t budget = BufferBudget(options);
  const uint64_t step =
      budget == 0 ? limit / 32 : std::min(budget / 4, std::max(limit / 32, kStepBytesOfSmallLimit));
  const uint64_t margin = std::max(step, std::min(kMarginBytesMin, limit / 32));
  // Every thread may have begun a reply or a write before it sees that producers wait. A step covers two threads.
  const uint64_t more_threads = std::max<uint64_t>(threads, 2) - 2;
  const uint64_t under_way = std::min(more_threads * std::min(kBytesPerThread, step / 16), step);
  return {.target_bytes = limit - margin - under_way - 2 * step,
          .high_bytes = limit - margin - under_way - step,
          .max_bytes = limit - margin,
          .load_bytes = limit - std::min(margin, limit / 32) / 2};
}

std::string WhyTierIsInvalid(const Options& options) {
  constexpr int64_t kTierBytesMin = int64_t{1} << 20;
  if (options.tier_dir.empty()) return options.tier_size == 0 ? "" : "tier-size needs tier-dir";
  return options.tier_size >= kTierBytesMin ? "" : "tier-dir needs a tier-size of at least 1mb";
}

}  // namespace norn::config
