#pragma once
// The memory budget: one limit for all that a node holds beside its data (engine/config/budget_plan.h has the sizes).
//
//   allowance = budget + (maxmemory - data) - backlog - log - saved snapshot - full sync - requests - overhead
//
// Clients, replicas, slot migrations and sent snapshots share the allowance. So an empty node lends them the unused part of maxmemory.
//
// The sums say who holds memory. Whether the process is in danger is measured (MeasureProcess).
//
//   B1  Relief has one order: free pages are returned, producers wait (admission.h), a cache evicts (net/client/memory_watcher.h), and
//       only then a command is refused or a holder disconnected (net/client/budget_enforcer.h).
//   B2  The allowance is at least a quarter of the budget, so that a large backlog or too much data does not shut out every client.
//   B3  Writes wait for the disk, and for a reader or for relief only while that makes progress.
//   B4  A command touches no shared word for the budget until its executor has read, or its clients have grown by, step_bytes.
//
// Everything here runs on the executor of `state`, needs no token, and does not park unless it says so.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/shard/state/buffer_account.h"
#include "engine/shard/state/executor_state.h"

namespace norn {

inline uint64_t SaturatingSub(uint64_t from, uint64_t bytes) {
  return from - std::min(from, bytes);
}

// Returns the memory that counts against the limit. Where the allocator does not tell, it is estimated from the sums.
uint64_t MeasureProcess(ExecutorState& state);

// Returns the size of the data from which keys are evicted.
inline uint64_t DataLimit(const ExecutorState& state) {
  return std::min(state.options().maxmemory, state.budget.data_bytes_max);
}

// Returns the error for a command that has found no room.
std::string_view OutOfMemoryText(ExecutorState& state);

// Returns whether the flag has changed. Executor 0.
bool SetBudgetFlag(ExecutorState& state, BudgetFlag flag, bool on);
// Has executor 0 look for holders to disconnect.
void ReportShortage(ExecutorState& state);

// Reads the options and the sums into state.budget, and reports a shortage.
void RefreshBudget(ExecutorState& state);

// Adds to a sum. A negative change may come from a destructor.
void CountBuffer(ExecutorState& state, BufferKind kind, int64_t change_bytes);
// Replaces a sum that only the caller changes.
void SetBuffer(ExecutorState& state, BufferKind kind, uint64_t bytes);
// CountBuffer for clients, in steps (B4).
void CountClientBuffers(ExecutorState& state, int64_t change_bytes);

uint64_t BufferBytes(ExecutorState& state, BufferKind kind);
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

// Tells whether a compressed string that was changed in place may stay plain. Nothing is evicted inside a transaction or a script, whose
// short commands could otherwise expand any amount of data.
bool BudgetAllowsExpansion(ExecutorState& state, bool from_primary);

// Tells whether EVAL may keep that script. Short ones are bounded by their number.
bool MayCacheScript(ExecutorState& state, std::string_view body);
// For each write of a script, which maxmemory no longer stops once it has written.
bool ScriptMayGrow(ExecutorState& state);
// Measures whether the process stays clear of its limit with so much more. It is for work that has begun and cannot be undone, which may
// exceed the budget.
bool ProcessHasRoomFor(ExecutorState& state, uint64_t bytes);

// Returns the size up to which a value may exist twice while a snapshot or a slot migration holds it.
uint64_t CopiedValueBytesMax(const ExecutorState& state);

// Follows a client's writes: waits until executor 0 has counted their effects, if those are many. Parks.
void PaceWrites(ExecutorState& state);

}  // namespace norn
