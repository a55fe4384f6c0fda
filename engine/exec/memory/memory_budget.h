#pragma once
// The memory budget: one limit for all memory that a node holds besides its data. The sizes are
// computed in engine/config/budget_plan.h.
//
//   allowance = budget + (maxmemory - data)
//               - backlog - AOF buffer - saved snapshot - full sync - requests - overhead
//
// The buffers of clients, replicas, slot migrations and snapshots being sent share the allowance.
// So a node with little data lets them use the unused part of maxmemory.
//
// Shared counters (BufferAccount) show which buffers hold memory. Whether the process is close to
// its limit is decided by measurement instead (MeasureProcess).
//
//   B1  A node that is short of memory reacts in a fixed order: it returns free pages, makes
//       clients wait (admission.h), evicts if it is a cache (net/client/memory_watcher.h), and only
//       then refuses a command or disconnects a buffer's holder (net/client/budget_enforcer.h).
//   B2  The allowance is at least a quarter of the budget, so that a large backlog or too much data
//       does not shut out every client.
//   B3  Writes wait for a slow disk. They wait for a reader (reader_progress.h) only while the
//       reader makes progress, and for free memory only while memory is being freed.
//   B4  A command accesses no shared word for the budget until its executor has read step_bytes of
//       input, or the executor's client buffers have grown by step_bytes.
//
// All functions here run on the executor of `state`, need no partition lock, and do not park unless
// their comment says so.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/exec/partition/buffer_account.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

inline uint64_t SaturatingSub(uint64_t from, uint64_t bytes) {
  return from - std::min(from, bytes);
}

// Returns the bytes of the process that count against the memory limit. If the allocator cannot
// report them, the result is an estimate from the counters.
uint64_t MeasureProcess(ExecutorState& state);

// Returns the data size above which keys are evicted.
inline uint64_t DataLimit(const ExecutorState& state) {
  return std::min(state.options().maxmemory, state.budget.data_bytes_max);
}

// Returns the error message for a command that is refused for lack of memory.
std::string_view OutOfMemoryText(ExecutorState& state);

// Sets or clears `flag`, and returns true if that changed it. Requires executor 0.
bool SetBudgetFlag(ExecutorState& state, BudgetFlag flag, bool on);
// Asks executor 0 to look for buffer holders to disconnect.
void ReportShortage(ExecutorState& state);

// Recomputes state.budget from the options and the shared counters. Calls ReportShortage if memory
// is short.
void RefreshBudget(ExecutorState& state);

// Adds `change_bytes` to the counter for `kind`. A destructor may call this with a negative change.
void CountBuffer(ExecutorState& state, BufferKind kind, int64_t change_bytes);
// Sets the counter for `kind`. Requires that only the caller changes that counter.
void SetBuffer(ExecutorState& state, BufferKind kind, uint64_t bytes);
// Like CountBuffer for client buffers, but updates the shared counter only in batches (B4).
void CountClientBuffers(ExecutorState& state, int64_t change_bytes);

uint64_t BufferBytes(ExecutorState& state, BufferKind kind);
// Returns the bytes that all buffers and running requests hold.
uint64_t BufferBytes(ExecutorState& state);

// Returns this executor's share of the memory of cached scripts and functions, which counts as
// data.
uint64_t ScriptCacheBytes(const ExecutorState& state);

// Returns the maximum size of a request, or of a transaction's queued commands. The limit allows
// for the several copies that are made on the way to the replicas and the AOF.
uint64_t RequestInputBytesMax(const ExecutorState& state);

// Returns the memory that a request of `bytes` needs for all those copies.
uint64_t BytesWithCopies(const ExecutorState& state, uint64_t bytes);

// Returns the limit of a cluster link's send buffer: cluster-link-sendbuf-limit if that is set, or
// else a part of the allowance. 0 means no limit.
size_t BusSendBytesMax(const ExecutorState& state);

// Returns true if the data may grow by `bytes` in one step. The check of maxmemory cannot decide
// that, because it runs only before a command. An amount above kSmallRequestBytes stays reserved,
// so that other executors cannot use it, until the caller parks or calls this function again.
bool BudgetAllowsGrowth(ExecutorState& state, uint64_t bytes);

// Returns true if a compressed string that was used in place may stay uncompressed. Nothing is
// evicted for that inside a transaction or a script, whose short commands could otherwise decompress
// any amount of data.
bool BudgetAllowsExpansion(ExecutorState& state, bool from_primary);

// Returns true if EVAL may add the script `body` to the cache. Short scripts are always allowed,
// because the cache limits their number.
bool MayCacheScript(ExecutorState& state, std::string_view body);
// Returns true if a script may make another write. Call this before each write, because maxmemory
// no longer stops a script that has written.
bool ScriptMayGrow(ExecutorState& state);
// Measures the process, and returns true if `bytes` more would keep it within high_bytes. This
// check is for work that has begun and cannot be undone; such work may exceed the budget.
bool ProcessHasRoomFor(ExecutorState& state, uint64_t bytes);

// Returns the maximum size of a value that may exist twice while a snapshot or a slot migration
// holds it.
uint64_t CopiedValueBytesMax(const ExecutorState& state);

// Parks until executor 0 has counted the effects that were sent to the journal.
void AwaitJournal(ExecutorState& state, Session& session);
// Calls AwaitJournal if much input has been read since the last such wait. Call this after a
// client's writes.
void PaceWrites(ExecutorState& state, Session& session);

}  // namespace norn
