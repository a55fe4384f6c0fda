#pragma once
// A number that all executors of a node add to.

#include <cstdint>

#include "engine/env/executor.h"

namespace norn {

// Reads a word that never holds all ones.
inline uint64_t LoadWord(env::Executor& executor, env::SharedWord* word) {
  return executor.CompareAndSwap(word, UINT64_MAX, UINT64_MAX);
}

class SharedSum {
 public:
  SharedSum() = default;
  // Makes a sum that a task or a destructor may add to: Executor::CompareAndSwap never finds its word 0.
  struct NeverZero {};
  explicit SharedSum(NeverZero) : sum_{kBias}, bias_(kBias) {}

  // Returns the new sum. `change` may be negative.
  uint64_t Add(env::Executor& executor, int64_t change) {
    uint64_t found = UINT64_MAX;  // never the sum: the first look says what it is
    for (;;) {
      const uint64_t sum = found + static_cast<uint64_t>(change);
      const uint64_t before = executor.CompareAndSwap(&sum_, found, sum);
      if (before == found) return sum - bias_;
      found = before;
    }
  }
  uint64_t Load(env::Executor& executor) { return LoadWord(executor, &sum_) - bias_; }
  // Requires that no other executor changes the sum.
  void Store(env::Executor& executor, uint64_t value) {
    const auto change = static_cast<int64_t>(value - Load(executor));
    if (change != 0) Add(executor, change);
  }
  // For a look from outside, while no executor runs.
  uint64_t AtRest() const { return sum_.bits - bias_; }

 private:
  static constexpr uint64_t kBias = uint64_t{1} << 62;

  alignas(64) env::SharedWord sum_;
  uint64_t bias_ = 0;
};

}  // namespace norn
