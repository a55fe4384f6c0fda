#pragma once
// Which shards a command needs.

#include <cstdint>
#include <vector>

#include "engine/shard/command_ref.h"
#include "engine/shard/state/shard_set.h"

namespace norn {

// Sorted, distinct. Every shard where the key specs do not decide (the handler will then say what is wrong).
std::vector<uint32_t> ShardsOf(const CommandRef& command, const KeyspaceView& view);

// The same without the shards that kFollowsLinks adds.
std::vector<uint32_t> OwnShardsOf(const CommandRef& command, const KeyspaceView& view);

// Returns whether the command may need shards besides its own. In a cluster, linked keys share a slot.
inline bool MayFollowLinks(const CommandSpec& spec, const KeyMap& map) {
  return spec.Has(kFollowsLinks) && !map.slots && map.shard_count > 1;
}

// Fills `first_key_hash`, `first_key_slot` and, when all keys live in one shard, `shard`. False: several shards, or none. Allocates nothing
// for commands with simple key positions.
bool RouteToOneShard(CommandRef& command, const KeyspaceView& view);

}  // namespace norn
