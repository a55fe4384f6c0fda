#pragma once
// Conversion of a double to an integer, defined for every value.
//
// static_cast is undefined for a NaN and for a value outside the integer's range, and std::min and std::clamp pass a NaN through. So
// a value computed from outside input (a command, a file, a peer) is either checked against both bounds first, or converted here.

#include <cmath>
#include <concepts>
#include <limits>

namespace norn {

// Rounds toward zero. Returns the nearest limit of Integer for a value outside its range, and 0 for a NaN.
template <std::integral Integer>
Integer SaturatingCast(double value) {
  using Limits = std::numeric_limits<Integer>;
  if (std::isnan(value)) return 0;
  if (value <= static_cast<double>(Limits::min())) return Limits::min();
  // As a double, a 64-bit maximum rounds up to the first value that does not fit.
  if (value >= static_cast<double>(Limits::max())) return Limits::max();
  return static_cast<Integer>(value);
}

}  // namespace norn
