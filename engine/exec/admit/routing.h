#pragma once
// Finds the partitions that a command needs, and its database.

#include <cstdint>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/partition_set.h"

namespace norn {

// Returns the command's partitions, ascending and distinct. Returns all partitions if the keys
// cannot be found; the handler then replies the error.
std::vector<uint32_t> PartitionsOf(const CommandRef& command, const KeyspaceView& view);

// Returns the database of the commands behind a queued command. A SELECT that fails changes
// nothing.
DbIndex DbAfter(const CommandSpec& spec, std::span<const std::string_view> words, DbIndex db,
                int64_t databases);

// As PartitionsOf, without the partitions that kFollowsLinks adds.
std::vector<uint32_t> OwnPartitionsOf(const CommandRef& command, const KeyspaceView& view);

// Returns whether the command may need partitions besides its own. In a cluster, linked keys share
// a slot.
inline bool MayFollowLinks(const CommandSpec& spec, const KeyMap& map) {
  return spec.Has(kFollowsLinks) && !map.slots && map.shard_count > 1;
}

// Sets the command's first_key_hash and first_key_slot. If all its keys are in one partition, also
// sets that, and returns true. Allocates nothing for commands with simple key positions.
bool RouteToOnePartition(CommandRef& command, const KeyspaceView& view);

}  // namespace norn
