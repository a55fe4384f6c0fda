#pragma once
// A command that may change a large value waits, without its tokens, until each copy of that value is encoded
// (keyspace/held_values.h). It does that work itself, so a slow disk or replica does not delay it, unless the memory budget has no
// room for the encoded value.
//
// Seen here are the keys that a command names, and those that their values link to. A script that has not written yet begins again
// for an undeclared key (script_run.h). Any other value is encoded when it changes, while the shard waits.

#include <cstdint>
#include <memory>
#include <span>

#include "engine/shard/command_ref.h"
#include "engine/shard/state/executor_state.h"
#include "engine/shard/state/token_set.h"

namespace norn {

struct AwaitedValue {
  explicit operator bool() const { return value != nullptr; }

  std::shared_ptr<HeldValue> value;
  uint32_t shard = 0;
};

// Returns a held value that the command would change, or none. Requires the tokens of `shards`; keys of other shards are ignored.
AwaitedValue FindHeldValue(const CommandRef& command, DbIndex db, std::span<const uint32_t> shards,
                           ExecutorState& state);

// The same for a command of one shard, at the cost of a branch or two while nothing is copied.
inline bool ChangesHeldValue(const CommandRef& command, DbIndex db, ExecutorState& state) {
  return command.spec->Has(kWrite) &&
         __builtin_expect(state.keyspaces[command.shard]->MayHoldValues(), 0) &&
         FindHeldValue(command, db, {&command.shard, 1}, state);
}

// Gives `tokens` back, which include that of the value's shard, and parks until the value is encoded, or the client is closed
// (Session::close_after_reply). Its command must not run then.
void AwaitEncoded(const AwaitedValue& awaited, Session& session, TokenSet& tokens,
                  ExecutorState& state);

// If the command, or the transaction that it runs, would change a held value: does the above, and returns true. `tokens` are those
// of `shards`.
bool AwaitHeldValue(const CommandRef& command, Session& session, std::span<const uint32_t> shards,
                    TokenSet& tokens, ExecutorState& state);

}  // namespace norn
