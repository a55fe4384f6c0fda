#pragma once
// The rows of the commands by which an endpoint asks a primary about its slots; engine/command/family.h tells the columns. They lack
// kAdmin, under which the deletion of an expired key would not be propagated, and check the rights of a node themselves.

#include "engine/command/family.h"
#include "engine/families/whole/whole_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kWholeRows[] = {
    {"slots._flush", -3, kWrite | kNoScript | kNoMulti | kSkipMonitor | kEveryDb | kWholeDbs, "admin,dangerous", "", Placement::kAllShards, handlers::SlotsFlush, "cluster", "1.0.0", "O(N), N the keys", "Internal: runs FLUSHALL or FLUSHDB for some slots of a cluster.", "request:string command:string [arg:string]..."},
    {"slots._read", -3, kReadonly | kNoScript | kNoMulti | kSkipMonitor | kPausesBetweenKeys, "admin,dangerous", "", Placement::kAllShards, handlers::SlotsRead, "cluster", "1.0.0", "O(N), N the slots or the keys", "Internal: counts or lists the keys in some slots of a cluster.", "request:string command:string [arg:string]..."},
};

inline constexpr UndrawnCommand kWholeUndrawn[] = {
    {"slots._flush", "needs the slots of a cluster"},
};
// clang-format on

inline constexpr Family kWholeFamily = {
    .name = "whole", .commands = kWholeRows, .undrawn = kWholeUndrawn};

}  // namespace norn
