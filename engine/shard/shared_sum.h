#pragma once
// A number that all executors of a node add to.

#include <cstdint>

#include "engine/env/executor.h"

namespace norn {

class SharedSum {
 public:
  // Returns the new sum. `change` may be negative.
  uint64_t Add(env::Executor& executor, int64_t change) {
    uint64_t found = UINT64_MAX;  // never the sum: the first look says what it is
    for (;;) {
      const uint64_t sum = found + static_cast<uint64_t>(change);
      const uint64_t before = executor.CompareAndSwap(&sum_, found, sum);
      if (before == found) return sum;
      found = before;
    }
  }
  uint64_t Load(env::Executor& executor) {
    return executor.CompareAndSwap(&sum_, UINT64_MAX, UINT64_MAX);
  }

 private:
  alignas(64) env::SharedWord sum_;
};

}  // namespace norn
