#pragma once
// Estimates, for one executor, whether other threads compete for the same partition locks, and
// which partitions receive a large share of the executor's commands.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace norn {

// Finds the hot partitions. Partition ids map to a fixed number of counters, and all counters are
// halved at regular intervals. A cold partition that shares a counter with a hot one also counts as
// hot, which only costs some prefetching.
class HotPartitions {
 public:
  // A partition is hot if its lock would be held most of the time when all executors are busy, and
  // it receives at least 8 times the mean number of commands.
  HotPartitions(size_t executors, uint32_t partitions)
      : threshold_(std::max({kThresholdMin, kWindow / static_cast<uint32_t>(4 * executors),
                             8 * kWindow / partitions})) {}

  bool Contains(uint32_t partition) const { return counts_[partition % kCounters] >= threshold_; }

  void Count(uint32_t partition) {
    uint8_t& count = counts_[partition % kCounters];
    if (count != UINT8_MAX) ++count;
    if (++counted_ < kWindow) return;
    counted_ = 0;
    for (uint8_t& each : counts_) each /= 2;
  }

 private:
  static constexpr uint32_t kCounters = 256;
  // The number of commands between two halvings. A partition that steadily receives a share p of
  // the commands keeps its counter between p * kWindow and 2p * kWindow.
  static constexpr uint32_t kWindow = 1024;
  // The minimum threshold. Uniformly distributed keys keep the counters at 4 to 8, well below it.
  static constexpr uint32_t kThresholdMin = 20;

  const uint32_t threshold_;
  uint32_t counted_ = 0;
  std::array<uint8_t, kCounters> counts_ = {};
};

// Tracks how often the executor finds a partition lock held by another fiber (a miss).
class Contention {
 public:
  Contention(size_t executors, uint32_t partitions) : hot_(executors, partitions) {}

  // Returns true if more than one in kTakesPerMiss recent attempts to take a lock was a miss.
  bool is_high() const { return pressure_ > kHigh; }
  // Returns true if the partition is hot. Requires is_high().
  bool IsHot(uint32_t partition) const { return hot_.Contains(partition); }

  void NoteMiss() { pressure_ = std::min(pressure_ + kTakesPerMiss, kPressureMax); }
  void NoteTake(uint32_t partition) {
    if (pressure_ == 0) return;
    --pressure_;
    hot_.Count(partition);
  }

 private:
  static constexpr uint32_t kTakesPerMiss = 256;
  static constexpr uint32_t kHigh = 2 * kTakesPerMiss;
  static constexpr uint32_t kPressureMax = 16 * kTakesPerMiss;

  uint32_t pressure_ = 0;
  HotPartitions hot_;
};

}  // namespace norn
