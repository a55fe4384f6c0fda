#pragma once

#include <cstddef>
#include <vector>

#include "engine/base/check.h"

namespace norn::scenarios {

// The nearest rank in a sorted sample that is not empty; 0 < percent <= 100.
template <typename Value>
const Value& Percentile(const std::vector<Value>& sorted, int percent) {
  CHECK(!sorted.empty());
  return sorted[(sorted.size() * static_cast<size_t>(percent) + 99) / 100 - 1];
}

}  // namespace norn::scenarios
