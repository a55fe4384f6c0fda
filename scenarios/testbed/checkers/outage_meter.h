#pragma once
// The longest time in which some slot took no writes, counted from the first moment at which all did. Judges nothing.
//
// Pure.

#include <algorithm>
#include <cstdint>

namespace norn::scenarios {

class OutageMeter {
 public:
  void Look(bool all_served, int64_t now_ns) {
    if (out()) longest_ns_ = std::max(longest_ns_, now_ns - since_ns_);
    if (all_served) since_ns_ = kServed;
    if (!all_served && since_ns_ == kServed) since_ns_ = now_ns;
  }

  bool began() const { return since_ns_ != kNotBegun; }
  bool out() const { return since_ns_ >= 0; }
  int64_t longest_ns() const { return longest_ns_; }

 private:
  static constexpr int64_t kNotBegun = -2;
  static constexpr int64_t kServed = -1;

  int64_t since_ns_ = kNotBegun;
  int64_t longest_ns_ = 0;
};

}  // namespace norn::scenarios
