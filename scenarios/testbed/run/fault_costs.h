#pragma once
// What each kind of fault (faults/rules.h) strikes, what it may cost, and how hard the step `fault` strikes.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "faults/rules.h"
#include "scenarios/testbed/checkers/cluster/disruption.h"

namespace norn::scenarios::workloads {

enum class FaultScope : uint8_t {
  kNode,        // the step's node, which goes on running
  kDisk,        // its disk. The process may exit, so the costs of a power failure are added
  kConnection,  // one of its connections, and so both ends
  kLink,        // its link to one other node, and so both
  kNodeLinks,   // all its links
  kNetwork,     // links of any nodes
  kDeath,       // the processes that the kind chooses. The costs of `kill` or `power` are added
  kStep,        // a step of a script does the same, and has its own costs
};

struct FaultCost {
  faults::FaultKind kind;
  FaultScope scope;
  Costs costs = cost::kNothing;
  int64_t amount = 1;  // FaultRow::amount_key. 0: the step's length in milliseconds
};

// By FaultKind.
inline constexpr auto kFaultCosts = [] {
  using enum faults::FaultKind;
  using Scope = FaultScope;
  // clang-format off
  return std::to_array<FaultCost>({
      {kReset, Scope::kConnection, cost::kLate},
      {kSlowLink, Scope::kLink, cost::kLate},
      {kHalfOpen, Scope::kConnection, cost::kLate},
      {kPartition, Scope::kLink, cost::kAbsence},
      {kCrash, Scope::kDeath},
      {kPause, Scope::kNode, cost::kAbsence},
      {kKill, Scope::kDeath, cost::kNothing, 3},
      {kPowerLoss, Scope::kDeath, cost::kNothing, 3},
      {kTornWrites, Scope::kDeath, cost::kNothing, 3},
      {kReorderedWrites, Scope::kDeath, cost::kNothing, 3},
      {kIoError, Scope::kDisk, cost::kLate | cost::kFiles, 3},
      {kFailingSync, Scope::kDisk, cost::kLate | cost::kFiles, 3},
      {kLyingSync, Scope::kDisk, cost::kRuin},
      {kDiskFull, Scope::kDisk, cost::kLate | cost::kFiles, 64},
      {kBitRot, Scope::kDisk, cost::kRuin | cost::kCorrupt, 256},
      {kSlowDisk, Scope::kNode, cost::kLate},
      {kLinkKill, Scope::kStep},
      {kPromote, Scope::kStep},
      {kRefollow, Scope::kStep},
      {kWipe, Scope::kDeath, cost::kCopy | cost::kVote | cost::kMending},
      {kDiskSwap, Scope::kDeath, cost::kRuin},
      {kHostDead, Scope::kStep},
      {kZone, Scope::kDeath},
      {kMajority, Scope::kDeath},
      {kKPrimaries, Scope::kDeath, cost::kNothing, 2},
      {kPrimaryAndReplica, Scope::kDeath},
      {kPartitionBoth, Scope::kLink, cost::kAbsence},
      {kPartialPartition, Scope::kLink, cost::kAbsence},
      {kSplit, Scope::kNetwork, cost::kAbsence},
      {kMajoritiesRing, Scope::kNetwork, cost::kAbsence},
      {kIsolate, Scope::kNodeLinks, cost::kAbsence},
      {kSwizzle, Scope::kNetwork, cost::kAbsence | cost::kSlow, 3},
      {kLoss, Scope::kLink, cost::kLate, 20},
      {kBandwidth, Scope::kLink, cost::kLate, 20'000},
      {kRefused, Scope::kNode, cost::kLate},
      {kCorrupt, Scope::kLink, cost::kLate, 3},
      {kClientsCut, Scope::kNodeLinks, cost::kLate},
      {kClockOffset, Scope::kNode, cost::kNothing, 30'000},
      {kClockStep, Scope::kNode, cost::kNothing, 0},
      {kClockJump, Scope::kNode, cost::kLate, 0},
      // A lease is only as good as the clocks.
      {kClockDrift, Scope::kNode, cost::kLate | cost::kPromise, 100'000},
      {kClockFreeze, Scope::kNode, cost::kLate | cost::kPromise},
      {kMemoryPressure, Scope::kStep},
      {kAllReplicas, Scope::kDeath},
      {kStop, Scope::kStep},
      {kBlockExecutor, Scope::kNode, cost::kLate, 0},
  });
  // clang-format on
}();
static_assert(kFaultCosts.size() == faults::kFaultKinds);
static_assert(std::ranges::equal(kFaultCosts, faults::kFaultRows, {}, &FaultCost::kind,
                                 &faults::FaultRow::kind));

inline const FaultCost& CostOfFault(faults::FaultKind kind) {
  return kFaultCosts[static_cast<size_t>(kind)];
}

}  // namespace norn::scenarios::workloads
