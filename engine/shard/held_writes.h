#pragma once
// A command that may change a large value waits, without its tokens, until each copy of that value is encoded
// (keyspace/held_values.h). It does that work itself, so a slow disk or replica does not delay it.
//
// Only keys that a command names are seen here. Others are encoded when they change, while the shard waits.

#include <cstdint>
#include <span>

#include "engine/shard/command_ref.h"
#include "engine/shard/executor_state.h"
#include "engine/shard/token_set.h"

namespace norn {

// Returns whether the command would change a held value. Requires the tokens of `shards`; keys of other shards are ignored.
bool ChangesHeldValue(const CommandRef& command, DbIndex db, std::span<const uint32_t> shards,
                      ExecutorState& state);

// The same for a command of one shard, at the cost of a branch or two while nothing is copied.
inline bool ChangesHeldValue(const CommandRef& command, DbIndex db, ExecutorState& state) {
  return command.spec->Has(kWrite) &&
         __builtin_expect(state.keyspaces[command.shard]->MayHoldValues(), 0) &&
         ChangesHeldValue(command, db, {&command.shard, 1}, state);
}

// If the command, or the transaction that it runs, would change a held value: gives `tokens` back, parks until that value is
// encoded, and returns true. `tokens` are those of `shards`.
bool AwaitHeldValue(const CommandRef& command, const Session& session,
                    std::span<const uint32_t> shards, TokenSet& tokens, ExecutorState& state);

}  // namespace norn
