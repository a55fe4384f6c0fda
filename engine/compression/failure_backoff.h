#pragma once
// Stops trying values that do not compress. It counts failures by class of value, so that images between pages do not keep the pages plain.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace norn::compression {

class FailureBackoff {
 public:
  // Classifies by length, by the variety of bytes, and by the best dictionary's match. Requires a value that is not empty.
  static size_t ClassOf(std::string_view value, int match_percent) {
    constexpr size_t kSampledBytes = 64;
    std::array<bool, 256> seen = {};
    size_t distinct = 0;
    for (size_t i = 0; i < kSampledBytes; ++i) {
      distinct +=
          std::exchange(seen[static_cast<uint8_t>(value[value.size() * i / kSampledBytes])], true)
              ? 0
              : 1;
    }
    const size_t length = std::min<size_t>(std::bit_width(value.size() / 256), kLevels - 1);
    const size_t variety = (distinct - 1) * kLevels / kSampledBytes;
    const size_t match = static_cast<size_t>(match_percent) * kLevels / 101;
    return (length * kLevels + variety) * kLevels + match;
  }

  // An attempt counts as failed until NoteSuccess.
  bool MayTry(size_t value_class) {
    uint8_t& count = since_success_[value_class];
    if (++count <= kFailuresMax) return true;
    if (count < kFailuresMax + kRetryPeriod) return false;
    count = kFailuresMax;
    return true;
  }
  void NoteSuccess(size_t value_class) { since_success_[value_class] = 0; }

 private:
  static constexpr size_t kLevels = 8;
  static constexpr size_t kClasses = kLevels * kLevels * kLevels;
  static constexpr uint8_t kFailuresMax = 64;
  static constexpr uint8_t kRetryPeriod = 64;

  std::array<uint8_t, kClasses> since_success_ = {};
};

}  // namespace norn::compression
