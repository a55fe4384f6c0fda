#pragma once
// Sorts the faults and orders of a scenario into a few groups, by which `explore` counts its pairs of a feature and a fault.

#include <array>
#include <cstdint>
#include <string_view>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

using FaultGroups = uint32_t;

namespace fault_group {
inline constexpr FaultGroups kKill = 1U << 0;
inline constexpr FaultGroups kPower = 1U << 1;
inline constexpr FaultGroups kStop = 1U << 2;
inline constexpr FaultGroups kPause = 1U << 3;  // of a process, a machine or an executor
inline constexpr FaultGroups kIsolation = 1U << 4;
inline constexpr FaultGroups kCut = 1U << 5;
inline constexpr FaultGroups kBadLink = 1U << 6;
inline constexpr FaultGroups kSlowDisk = 1U << 7;  // also a slow or repeated start
inline constexpr FaultGroups kDiskError = 1U << 8;
inline constexpr FaultGroups kOtherFiles = 1U << 9;  // wiped, restored or repaired
inline constexpr FaultGroups kClock = 1U << 10;
inline constexpr FaultGroups kMembers = 1U << 11;  // other addresses, members or roles
inline constexpr FaultGroups kFailover = 1U << 12;
inline constexpr FaultGroups kSlotMove = 1U << 13;
inline constexpr FaultGroups kSave = 1U << 14;
inline constexpr FaultGroups kOption = 1U << 15;
}  // namespace fault_group

// By bit.
inline constexpr auto kFaultGroupNames = std::to_array<std::string_view>(
    {"kill", "power", "stop", "pause", "isolation", "cut", "bad-link", "slow-disk", "disk-error",
     "other-files", "clock", "members", "failover", "slot-move", "save", "option"});

FaultGroups GroupOfFault(FaultKind kind);
// Returns the groups of the scenario's steps and of its `[faults]`.
FaultGroups FaultGroupsOf(const Scenario& scenario);

}  // namespace norn::scenarios
