#pragma once
// Estimates for one executor whether other threads want the same tokens, and which shards get a large share of its commands.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace norn {

// Keeps a counter for each class of shard ids, and halves all counters at regular intervals. A cold shard that shares a counter with a hot
// one counts as hot, which only costs some prefetching.
class HotShards {
 public:
  // A shard is hot if its holders would keep it busy most of the time with all executors at work, and it gets 8 times the mean.
  HotShards(size_t executors, uint32_t shards)
      : threshold_(std::max({kThresholdMin, kWindow / static_cast<uint32_t>(4 * executors),
                             8 * kWindow / shards})) {}

  bool Contains(uint32_t shard) const { return counts_[shard % kCounters] >= threshold_; }

  void Count(uint32_t shard) {
    uint8_t& count = counts_[shard % kCounters];
    if (count != UINT8_MAX) ++count;
    if (++counted_ < kWindow) return;
    counted_ = 0;
    for (uint8_t& each : counts_) each /= 2;
  }

 private:
  static constexpr uint32_t kCounters = 256;
  // A steady share p keeps a counter between p and 2p times this.
  static constexpr uint32_t kWindow = 1024;
  // Uniform keys keep the counters at 4 to 8.
  static constexpr uint32_t kThresholdMin = 20;

  const uint32_t threshold_;
  uint32_t counted_ = 0;
  std::array<uint8_t, kCounters> counts_ = {};
};

class Contention {
 public:
  Contention(size_t executors, uint32_t shards) : hot_(executors, shards) {}

  // Tells whether more than one in kTakesPerMiss recent tokens was held by another fiber.
  bool is_high() const { return pressure_ > kHigh; }
  // Requires is_high().
  bool IsHot(uint32_t shard) const { return hot_.Contains(shard); }

  void NoteMiss() { pressure_ = std::min(pressure_ + kTakesPerMiss, kPressureMax); }
  void NoteTake(uint32_t shard) {
    if (pressure_ == 0) return;
    --pressure_;
    hot_.Count(shard);
  }

 private:
  static constexpr uint32_t kTakesPerMiss = 256;
  static constexpr uint32_t kHigh = 2 * kTakesPerMiss;
  static constexpr uint32_t kPressureMax = 16 * kTakesPerMiss;

  uint32_t pressure_ = 0;
  HotShards hot_;
};

}  // namespace norn
