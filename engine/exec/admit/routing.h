#pragma once
// Which partitions a command needs.

#include <cstdint>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/partition_set.h"

namespace norn {

// Sorted, distinct. Every partition where the key specs do not decide (the handler will then say what is wrong).
std::vector<uint32_t> PartitionsOf(const CommandRef& command, const KeyspaceView& view);

// The same without the partitions that kFollowsLinks adds.
std::vector<uint32_t> OwnPartitionsOf(const CommandRef& command, const KeyspaceView& view);

// Returns whether the command may need partitions besides its own. In a cluster, linked keys share a slot.
inline bool MayFollowLinks(const CommandSpec& spec, const KeyMap& map) {
  return spec.Has(kFollowsLinks) && !map.slots && map.shard_count > 1;
}

// Fills `first_key_hash`, `first_key_slot` and, when all keys live in one partition, `partition`. False: several partitions, or none. Allocates nothing
// for commands with simple key positions.
bool RouteToOnePartition(CommandRef& command, const KeyspaceView& view);

}  // namespace norn
