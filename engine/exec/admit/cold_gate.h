#pragma once
// Makes commands wait for tier-dir without a lock: for the cold values of their keys, and for room
// in memory (V5 and V8 of engine/tier/rules.md). A value that the gate misses costs a late read.
//
// All functions but MayGrowData require state.tier.

#include <cstdint>
#include <span>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"

namespace norn {

// Tells whether a full node may have to refuse the command. With a tier that includes the commands
// that set field TTLs, because such a hash cannot leave memory (V12).
inline bool MayGrowData(const CommandSpec& spec, const ExecutorState& state) {
  return spec.Has(kDenyOom) || (spec.Has(kTimesFields) && state.tier != nullptr);
}

// Tells whether the command may give a hash its first field TTL, which then keeps a cold or movable
// value in memory. Requires kTimesFields, and the lock of the command's key.
bool KeepsHashInMemory(const CommandRef& command, DbIndex db, ExecutorState& state);

// Returns the memory of the cold values that the command would read. Requires the locks of
// `partitions`; keys of other partitions are ignored.
uint64_t ColdBytesOf(const CommandRef& command, DbIndex db, std::span<const uint32_t> partitions,
                     ExecutorState& state);

// Returns the memory of the cold values that a script's declared keys have, or that the writes and
// scripts of EXEC's transaction name. A changed value stays in memory until its group ends. Requires
// the locks of `partitions`.
uint64_t ColdBytesOfGroup(const CommandRef& command, const Session& session,
                          std::span<const uint32_t> partitions, ExecutorState& state);

// Tells whether a command on one partition would wait in AwaitTier. Requires that partition's lock.
bool WaitsForTier(const CommandRef& command, DbIndex db, ExecutorState& state);

// Returns false if the command, or the transaction that it runs, need not wait. Otherwise releases
// `locks`, which holds the locks of `partitions`, waits, and returns true.
bool AwaitTier(const CommandRef& command, Session& session, std::span<const uint32_t> partitions,
               LockSet& locks, ExecutorState& state);

// Reads the cold values of several commands on one partition each, in one batch. Requires no lock.
// Parks.
void ReadAhead(std::span<const CommandRef> commands, Session& session, ExecutorState& state);

}  // namespace norn
