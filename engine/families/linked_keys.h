#pragma once
// What RENAME and copies must know of values that name other keys: time series with compaction rules. Implemented in timeseries/series_keys.cc.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/command.h"

namespace norn {

// Returns false if no value of the shard can name other keys. Requires its token.
bool MayHaveLinkedKeys(const Keyspace& shard);

// Returns the keys that a change of this value may change too.
std::vector<std::string> LinkedKeysOf(const Entry& entry);

// Tells whether this command of kFollowsLinks depends on those keys. Most reads do not.
bool NeedsLinkedKeys(const CommandSpec& spec, std::span<const std::string_view> args);

// Returns false if the value names other keys and the command has asked to run again with their shards (kFollowsLinks).
bool HoldsLinkedKeys(CommandContext& c, const Entry& entry);

// Tells the linked keys the new name of the value that is now at `to`. Requires HoldsLinkedKeys.
void RelinkRenamed(CommandContext& c, const Key& from, const Key& to);

}  // namespace norn
