#pragma once
// GrowthCheck: for work that builds one value whose size is known only at its end. It asks whether the process can afford the value at
// every kSmallRequestBytes of growth, so the work stops soon after the value no longer fits.

#include <cstdint>
#include <functional>
#include <utility>

#include "engine/base/request_budget.h"

namespace norn {

class GrowthCheck {
 public:
  // Allows everything.
  GrowthCheck() = default;
  // `fits` tells whether there is room for so many bytes in all.
  explicit GrowthCheck(std::function<bool(uint64_t bytes)> fits)
      : fits_(std::move(fits)), allowed_bytes_(kSmallRequestBytes.value()) {}

  // Tells whether the value may have so many bytes in all. After one refusal, every call refuses.
  bool Allows(uint64_t bytes) {
    if (refused_ || bytes <= allowed_bytes_) return !refused_;
    allowed_bytes_ = bytes + kSmallRequestBytes.value();
    refused_ = !fits_(bytes);
    return !refused_;
  }
  bool refused() const { return refused_; }

 private:
  std::function<bool(uint64_t)> fits_;
  uint64_t allowed_bytes_ = UINT64_MAX;
  bool refused_ = false;
};

}  // namespace norn
