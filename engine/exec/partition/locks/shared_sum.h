#pragma once
// SharedSum: an atomic counter that all executors of a node may read and add to.

#include <cstdint>

#include "engine/env/executor.h"

namespace norn {

// Reads a shared word atomically. The word must never hold UINT64_MAX.
inline uint64_t LoadWord(env::Executor& executor, env::SharedWord* word) {
  return executor.CompareAndSwap(word, UINT64_MAX, UINT64_MAX);
}

// Sets the word to `value` unless it is greater, and returns the result.
inline uint64_t RaiseWord(env::Executor& executor, env::SharedWord* word, uint64_t value) {
  for (;;) {
    const uint64_t found = LoadWord(executor, word);
    if (found >= value) return found;
    executor.CompareAndSwap(word, found, value);
  }
}

class SharedSum {
 public:
  SharedSum() = default;
  // Constructor tag for a counter that tasks and destructors may add to. The counter is stored with
  // a bias, so its word is never 0 and Executor::CompareAndSwap never lets another executor run.
  struct NeverZero {};
  explicit SharedSum(NeverZero) : sum_{kBias}, bias_(kBias) {}

  // Adds `change`, which may be negative, and returns the new sum.
  uint64_t Add(env::Executor& executor, int64_t change) {
    uint64_t found = UINT64_MAX;  // never the real value, so the first attempt only reads the word
    for (;;) {
      const uint64_t sum = found + static_cast<uint64_t>(change);
      const uint64_t before = executor.CompareAndSwap(&sum_, found, sum);
      if (before == found) return sum - bias_;
      found = before;
    }
  }
  uint64_t Load(env::Executor& executor) { return LoadWord(executor, &sum_) - bias_; }
  // Sets the sum to `value`. Requires that no other executor changes the sum meanwhile.
  void Store(env::Executor& executor, uint64_t value) {
    const auto change = static_cast<int64_t>(value - Load(executor));
    if (change != 0) Add(executor, change);
  }
  // Returns the sum without synchronization. Requires that no executor is running.
  uint64_t AtRest() const { return sum_.bits - bias_; }

 private:
  static constexpr uint64_t kBias = uint64_t{1} << 62;

  alignas(64) env::SharedWord sum_;
  uint64_t bias_ = 0;
};

}  // namespace norn
