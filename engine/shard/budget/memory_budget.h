#pragma once
// The memory budget: one limit for all that a node holds beside its data (engine/config/budget_plan.h has the sizes).
//
//   allowance = budget + (maxmemory - data) - backlog - log - saved snapshot - full sync - requests - overhead
//
// Clients, replicas, slot migrations and sent snapshots share the allowance. So an empty node lends them the unused part of maxmemory.
//
//   B1  While they hold more than the allowance, the largest holder is disconnected (net/client/budget_enforcer.h).
//   B2  The allowance is at least a quarter of the budget, so that a large backlog or too much data does not shut out every client.
//   B3  Writes wait for the disk, never for a client or a replica.
//   B4  A command touches no shared word for the budget until its executor has read, or its clients have grown by, step_bytes.
//
// Everything here runs on the executor of `state`, needs no token, and does not park unless it says so.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/shard/budget/buffer_account.h"
#include "engine/shard/executor_state.h"

namespace norn {

// Reads the options and the sums into state.budget, and reports a shortage.
void RefreshBudget(ExecutorState& state);

// Adds to a sum. A negative change may come from a destructor.
void CountBuffer(ExecutorState& state, BufferKind kind, int64_t change_bytes);
// Replaces a sum that only the caller changes.
void SetBuffer(ExecutorState& state, BufferKind kind, uint64_t bytes);
// CountBuffer for clients, in steps (B4).
void CountClientBuffers(ExecutorState& state, int64_t change_bytes);

// Returns what all buffers and running requests hold.
uint64_t BufferBytes(ExecutorState& state);

// Returns the executor's part of the cached scripts and functions, which count as data.
uint64_t ScriptCacheBytes(const ExecutorState& state);

// Returns how long a request, or the queue of a transaction, may get: it is copied several times on its way to replicas and the log.
uint64_t RequestInputBytesMax(const ExecutorState& state);

// Returns cluster-link-sendbuf-limit, or what follows from the budget if that is not set. 0: no limit.
size_t BusSendBytesMax(const ExecutorState& state);

// Tells whether the data may grow by so much in one step. maxmemory is checked only before a command, so it cannot say. More than
// kSmallRequestBytes stay reserved against other executors until the caller parks or asks again.
bool BudgetAllowsGrowth(ExecutorState& state, uint64_t bytes);

// Tells whether EVAL may keep that script. Short ones are bounded by their number.
bool MayCacheScript(ExecutorState& state, std::string_view body);
// For each write of a script, which maxmemory no longer stops once it has written.
bool ScriptMayGrow(ExecutorState& state);

// Follows a client's writes: waits while the disk or executor 0 is too far behind (B3), for a second at most. Parks.
void PaceWrites(ExecutorState& state);

// For a client whose buffers have grown: waits until a shortage is over, for a moment at most. Parks.
void AwaitAllowance(ExecutorState& state);

}  // namespace norn
