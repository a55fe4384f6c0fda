#pragma once
// The caps of key groups. A group at its cap behaves like a node at maxmemory: it evicts its own keys
// (MakeRoomInGroups of room.h), or refuses the commands that could add to it.
//
// A replica, a load and the import of a slot are never refused, and a replica evicts nothing for a
// cap. They count all the same, so a promoted replica enforces the caps at once.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/command/command.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// Publishes the partition's part of each group that has a cap. `is_volatile`: only keys with a TTL can
// be evicted. Requires state.has_caps, and the partition's lock.
void PublishGroups(ExecutorState& state, uint32_t partition, bool is_volatile);

// Returns the groups with a cap to which the command could add data. Requires state.has_caps.
GroupSet CappedGroupsGrownBy(const CommandSpec& spec, std::span<const std::string_view> words,
                             DbIndex db, const ExecutorState& state);

// Tells whether the group is at its cap, and has no key to evict. Requires a partition's lock.
bool IsGroupFull(env::Executor& executor, GroupAccount& account, const KeyGroups& groups,
                 uint32_t group);

// How the client gets a refusal.
enum class CapError : uint8_t { kOom, kExecAbort };

// Counts a refused write of the first group of `full`, and returns the error, which begins with OOM.
// Requires the lock of `partition`.
std::string RefuseForCap(ExecutorState& state, GroupSet full, uint32_t partition, CapError error);

}  // namespace norn
