#include "engine/config/budget_plan.h"

#include <algorithm>

namespace norn::config {

uint64_t BufferBudget(const Options& options) {
  const uint64_t limit = MemoryLimit(options);
  if (options.maxmemory == 0 || options.maxmemory > limit - limit / 16) return 0;
  return (limit - options.maxmemory) / 2;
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
  const uint64_t capacity = budget == 0 ? limit / 4 * 3 : options.maxmemory + budget / 4 * 3;
  return capacity - std::min(capacity, static_cast<uint64_t>(options.repl_backlog_size));
}

uint64_t ResidentBytesMax(const Options& options) {
  const uint64_t limit = MemoryLimit(options);
  if (limit == 0) return UINT64_MAX;
  const uint64_t budget = BufferBudget(options);
  return limit - (budget == 0 ? limit / 32 : budget / 4);
}

}  // namespace norn::config
