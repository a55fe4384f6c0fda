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

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"

namespace norn {

struct AwaitedValue {
  explicit operator bool() const { return value != nullptr; }

  std::shared_ptr<HeldValue> value;
  uint32_t partition = 0;
};

// Returns a held value that the command would change, or none. Requires the tokens of `partitions`; keys of other shards are ignored.
AwaitedValue FindHeldValue(const CommandRef& command, DbIndex db,
                           std::span<const uint32_t> partitions, ExecutorState& state);

// The same for a command of one shard, at the cost of a branch or two while nothing is copied.
inline bool ChangesHeldValue(const CommandRef& command, DbIndex db, ExecutorState& state) {
  return command.spec->Has(kWrite) &&
         __builtin_expect(state.keyspaces[command.partition]->MayHoldValues(), 0) &&
         FindHeldValue(command, db, {&command.partition, 1}, state);
}

// Gives `locks` back, which include that of the value's shard, and parks until the value is encoded, or the client is closed
// (Session::close_after_reply). Its command must not run then.
void AwaitEncoded(const AwaitedValue& awaited, Session& session, LockSet& locks,
                  ExecutorState& state);

// If the command, or the transaction that it runs, would change a held value: does the above, and returns true. `locks` are those
// of `partitions`.
bool AwaitHeldValue(const CommandRef& command, Session& session,
                    std::span<const uint32_t> partitions, LockSet& locks, ExecutorState& state);

}  // namespace norn
