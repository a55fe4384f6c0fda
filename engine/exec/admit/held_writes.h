#pragma once
// Makes a command that may change a large value wait, without its locks, until each snapshot or
// migration that holds the value has encoded it (keyspace/held_values.h). The command does that
// encoding itself, so a slow disk or replica does not delay it, unless the memory budget has no
// room for the encoded value.
//
// These functions see the keys that a command names, and the keys that their values link to. A
// script that has not written yet starts again for an undeclared key (script_run.h). Any other held
// value is encoded at once when it changes, under the partition's lock.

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

// Returns a held value that the command would change, or none. Requires the locks of `partitions`;
// keys of other partitions are ignored.
AwaitedValue FindHeldValue(const CommandRef& command, DbIndex db,
                           std::span<const uint32_t> partitions, ExecutorState& state);

// Tells whether a command on one partition would change a held value. Costs a branch or two while
// no value is held.
inline bool ChangesHeldValue(const CommandRef& command, DbIndex db, ExecutorState& state) {
  return command.spec->Has(kWrite) &&
         __builtin_expect(state.keyspaces[command.partition]->MayHoldValues(), 0) &&
         FindHeldValue(command, db, {&command.partition, 1}, state);
}

// Releases `locks`, which include that of the value's partition, and parks until the value is
// encoded or the client is closed (Session::close_after_reply). The command of a closed client must
// not run.
void AwaitEncoded(const AwaitedValue& awaited, Session& session, LockSet& locks,
                  ExecutorState& state);

// Returns false if neither the command nor the transaction that it runs would change a held value.
// Otherwise waits as AwaitEncoded does, and returns true. `locks` holds the locks of `partitions`.
bool AwaitHeldValue(const CommandRef& command, Session& session,
                    std::span<const uint32_t> partitions, LockSet& locks, ExecutorState& state);

}  // namespace norn
