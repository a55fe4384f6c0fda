#pragma once
// The checks that a scenario may ask for, and what each found in one run.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include "scenarios/testbed/spec/fault_set.h"

namespace norn::scenarios {

enum class CheckId : uint8_t {
  kNoExtraReply,
  kReplyOrder,
  kConnection,
  kLinearizability,
  kModelEquality,
  kStartOrReason,
  kDurablePrefix,
  kExpiredNeverSeen,
  kWaitNeverOverReports,
  kEndKeepsAll,
  kSameHistorySameData,
  kContinueAlongHistory,
  kBoundedFullSyncs,
  kReplicasConverge,
  kRolesSurvive,
  kOneClaimant,
  kEpochsNeverFall,
  kVoteOnce,
  kBackedPromotions,
  kCopiedPromotions,
  kBestPromotions,
  kOneWriter,
  kOneOrder,
  kLossModel,
  kWaitedSurvives,
  kNoResurrection,
  kFewElections,
  kSlotsServed,
  kViewsConverge,
  kRedirectsReach,
  kForgottenStays,
  kTiesGoToData,
  kBoundedOutage,
  kShortPause,
  kOneHolder,
  kNoneRefused,
  kServiceLevel,
  kDecisionsReplay,
  kErrorsJustified,
  kRepliesTrue,
  kCopiesEqual,
  kOptionsHold,
  kInnerRules,
  kShortTurns,
  kMovedKeysEqual,
  kKeyspaceModel,
  kPositionTrue,
  kBestRecovers,
  kLastCopyKept,
};
inline constexpr size_t kCheckCount = static_cast<size_t>(CheckId::kLastCopyKept) + 1;

// A set of kinds of scenario.
using Scope = uint32_t;

namespace scope {
inline constexpr Scope kStandalone = 1U << 0;  // one node, or a primary with replicas; no steps
inline constexpr Scope kCluster = 1U << 1;     // no steps
inline constexpr Scope kStandaloneSteps = 1U << 2;
inline constexpr Scope kClusterSteps = 1U << 3;
inline constexpr Scope kStandaloneDrill = 1U << 4;  // an exclusive workload other than `script`
inline constexpr Scope kClusterDrill = 1U << 5;
inline constexpr Scope kDrill = kStandaloneDrill | kClusterDrill;

inline constexpr Scope kSteps = kStandaloneSteps | kClusterSteps;
inline constexpr Scope kAnyCluster = kCluster | kClusterSteps;
inline constexpr Scope kEveryCluster = kAnyCluster | kClusterDrill;
inline constexpr Scope kAll = kStandalone | kCluster | kSteps | kDrill;
}  // namespace scope

class Checker;
struct CheckerContext;

struct CheckRow {
  CheckId id;
  std::string_view name;
  Scope scope;
  std::string_view doc;
  // Null: the observer or a workload counts in its tally.
  std::unique_ptr<Checker> (*make)(const CheckerContext&) = nullptr;
  FaultSet tolerates = kAllFaults;

  constexpr bool AppliesTo(Scope any) const { return (scope & any) != 0; }
};

// By CheckId; in checkers/table.cc. A run is named after the first that failed: causes before consequences.
extern const std::array<CheckRow, kCheckCount> kChecks;

// What one check did in one run.
struct CheckTally {
  uint64_t examined = 0;
  uint64_t failures = 0;
  std::string message;  // of the first failure

  void Fail(std::string why) {
    if (failures++ == 0) message = std::move(why);
  }
};

using CheckTallies = std::array<CheckTally, kCheckCount>;

inline CheckTally& At(CheckTallies& tallies, CheckId id) {
  return tallies[static_cast<size_t>(id)];
}

}  // namespace norn::scenarios
