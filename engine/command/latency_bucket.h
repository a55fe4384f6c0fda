#pragma once
// Where a call counts in CommandStats::latency.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "engine/command/stats.h"

namespace norn {

inline size_t LatencyBucket(int64_t nanos) {
  if (nanos <= 1) return 0;
  return std::min<size_t>(std::bit_width(static_cast<uint64_t>(nanos)) - 1, kLatencyBuckets - 1);
}

}  // namespace norn
