#pragma once
// A set of kinds of faults, for the rows of workloads and checkers.

#include <cstdint>
#include <initializer_list>
#include "faults/rules.h"

namespace norn::scenarios {

using FaultSet = uint64_t;
static_assert(faults::kFaultKinds < 64);

constexpr FaultSet FaultsOf(std::initializer_list<faults::FaultKind> kinds) {
  FaultSet set = 0;
  for (const faults::FaultKind kind : kinds) set |= FaultSet{1} << static_cast<size_t>(kind);
  return set;
}

constexpr bool HasKind(FaultSet set, faults::FaultKind kind) {
  return (set & FaultsOf({kind})) != 0;
}

inline constexpr FaultSet kNoFaults = 0;
inline constexpr FaultSet kAllFaults = (FaultSet{1} << faults::kFaultKinds) - 1;
inline constexpr FaultSet kClockFaults = [] {
  using enum faults::FaultKind;
  return FaultsOf({kClockOffset, kClockStep, kClockJump, kClockDrift, kClockFreeze});
}();

}  // namespace norn::scenarios
