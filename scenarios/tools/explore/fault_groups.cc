#include "scenarios/tools/explore/fault_groups.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <string>

#include "scenarios/testbed/spec/fault_set.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {
namespace {

struct GroupRow {
  FaultGroups group;
  std::string_view verbs;                       // of steps, each between blanks
  FaultSet kinds = kNoFaults;                   // of the injector
  std::array<std::string_view, 4> orders = {};  // parts of the command of a step `send`
};

// clang-format off
constexpr auto kGroupRows = [] {
  using enum FaultKind;
  namespace group = fault_group;
  return std::to_array<GroupRow>({
      {group::kKill, " kill topple ", FaultsOf({FaultKind::kKill, kCrash, kZone, kMajority, kKPrimaries, kPrimaryAndReplica, kAllReplicas})},
      {group::kPower, " power lose blackout ", FaultsOf({kPowerLoss, kTornWrites, kReorderedWrites, kHostDead})},
      {group::kStop, " term shutdown ", FaultsOf({FaultKind::kStop})},
      {group::kPause, " pause suspend block-executor ", FaultsOf({FaultKind::kPause, kBlockExecutor})},
      {group::kIsolation, " isolate split blip ", FaultsOf({kIsolate, kSplit, kMajoritiesRing, kSwizzle})},
      {group::kCut, " cut block firewall ", FaultsOf({kPartition, kPartitionBoth, kPartialPartition})},
      {group::kBadLink, " lag decay ", FaultsOf({kReset, kSlowLink, kHalfOpen, kLoss, kBandwidth, kRefused, kCorrupt, kClientsCut, kLinkKill})},
      {group::kSlowDisk, " slow-disk hang-disk slow-start crash-loop ", FaultsOf({FaultKind::kSlowDisk})},
      {group::kDiskError, "", FaultsOf({kIoError, kFailingSync, kDiskFull, kLyingSync, kBitRot})},
      {group::kOtherFiles, " wipe restore restore-volume repair ", FaultsOf({kWipe, kDiskSwap})},
      {group::kClock, "", FaultsOf({kClockOffset, kClockStep, kClockJump, kClockDrift, kClockFreeze})},
      {group::kMembers, " forget readdress swap clone force-recovery shuffle ", FaultsOf({kRefollow}), {"FORGET", "RESET", "REPLICA", "SLAVEOF"}},
      {group::kFailover, " switch ", FaultsOf({kPromote}), {"FAILOVER"}},
      {group::kSlotMove, " move ", kNoFaults, {"MIGRATESLOTS"}},
      {group::kSave, "", kNoFaults, {"SAVE", "BGREWRITEAOF"}},
      {group::kOption, " set set-all rekey ", FaultsOf({kMemoryPressure})},
  });
}();
// clang-format on
static_assert(kGroupRows.size() == kFaultGroupNames.size());

FaultGroups GroupOfStep(const ScriptStep& step) {
  if (step.act == Act::kFault) return GroupOfFault(step.fault);
  const std::string verb = " " + std::string(kActRows[static_cast<size_t>(step.act)].name) + " ";
  const std::string command = step.act == Act::kSend ? absl::StrJoin(step.words, " ") : "";
  const auto is_sent = [&command](std::string_view part) {
    return !part.empty() && command.find(part) != std::string::npos;
  };
  for (const GroupRow& row : kGroupRows) {
    if (row.verbs.find(verb) != std::string_view::npos || std::ranges::any_of(row.orders, is_sent))
      return row.group;
  }
  return 0;
}

}  // namespace

FaultGroups GroupOfFault(FaultKind kind) {
  for (const GroupRow& row : kGroupRows) {
    if (HasKind(row.kinds, kind)) return row.group;
  }
  return 0;
}

FaultGroups FaultGroupsOf(const Scenario& scenario) {
  FaultGroups groups = 0;
  for (const std::string& line : scenario.drill.steps)
    groups |= GroupOfStep(ParseStep(line).value());
  for (const FaultRow& fault : kFaultRows) {
    if (scenario.HasFault(fault.kind)) groups |= GroupOfFault(fault.kind);
  }
  return groups;
}

}  // namespace norn::scenarios
