#pragma once
// The sizes of values that are in memory and may become cold (engine/tier/rules.md).

#include <array>
#include <cstddef>
#include <cstdint>

namespace norn {

// A value that takes less memory does not become cold.
inline constexpr size_t kMovableBytesMin = 128;

// How much memory a value frees for each byte that it takes in the file, from most to least.
enum class MoveGain : uint8_t {
  kHigh,  // such as a table of short members
  kEven,
  kLow,  // such as a compressed string
};
inline constexpr size_t kMoveGains = static_cast<size_t>(MoveGain::kLow) + 1;

// The sizes of one value. Both are 0 if the value cannot become cold.
struct Movable {
  explicit operator bool() const { return memory_bytes != 0; }
  MoveGain gain() const {
    if (4 * memory_bytes >= 5 * record_bytes) return MoveGain::kHigh;
    return 3 * memory_bytes >= 2 * record_bytes ? MoveGain::kEven : MoveGain::kLow;
  }

  size_t memory_bytes = 0;
  size_t record_bytes = 0;  // an upper bound
};

class MovableSums {
 public:
  void Add(Movable value) {
    memory_bytes_[static_cast<size_t>(value.gain())] += value.memory_bytes;
    record_bytes_ += value.record_bytes;
  }
  void Remove(Movable value) {
    memory_bytes_[static_cast<size_t>(value.gain())] -= value.memory_bytes;
    record_bytes_ -= value.record_bytes;
  }
  MovableSums& operator+=(const MovableSums& other) {
    for (size_t gain = 0; gain < kMoveGains; ++gain)
      memory_bytes_[gain] += other.memory_bytes_[gain];
    record_bytes_ += other.record_bytes_;
    return *this;
  }
  bool operator==(const MovableSums&) const = default;

  // Returns the memory of the values whose gain is `gain_min` or better.
  uint64_t MemoryBytes(MoveGain gain_min = MoveGain::kLow) const {
    uint64_t bytes = 0;
    for (size_t gain = 0; gain <= static_cast<size_t>(gain_min); ++gain)
      bytes += memory_bytes_[gain];
    return bytes;
  }
  uint64_t record_bytes() const { return record_bytes_; }

 private:
  std::array<uint64_t, kMoveGains> memory_bytes_ = {};
  uint64_t record_bytes_ = 0;
};

}  // namespace norn
