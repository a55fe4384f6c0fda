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
// its limit is decided by measurement instead (MeasureProcess), and so is each permit
// (request_memory.h).
//
//   B1  A node that is short of memory reacts in a fixed order: it returns free pages, makes
//       clients wait (admission.h), evicts if it is a cache (net/client/memory_watcher.h), and only
//       then refuses a command or disconnects a buffer's holder (net/client/budget_enforcer.h).
//   B2  The allowance is at least a quarter of the budget, so that a large backlog or too much data
//       does not shut out every client.
//   B3  Writes wait for a slow disk. They wait for a reader (reader_progress.h) only while the
//       reader makes progress, and for free memory only while memory is being freed.
//   B4  A command accesses no shared word for the budget until its executor has read step_bytes of
//       input, has allocated its share of the free room, or its client buffers have grown by
//       step_bytes.
//
// All functions here run on the executor of `state`, need no partition lock, and do not park unless
// their comment says so.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/request_budget.h"
#include "engine/exec/partition/buffer_account.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

inline uint64_t SaturatingSub(uint64_t from, uint64_t bytes) {
  return from - std::min(from, bytes);
}

// Returns the bytes of the process that count against the memory limit. If the allocator cannot
// report them, the result is an estimate from the counters.
uint64_t MeasureProcess(ExecutorState& state);

// The threshold of config::ProcessThresholds up to which a permit is granted: high_bytes for new
// work, and max_bytes for work that runs alone or has written.
enum class Ceiling : uint8_t { kHigh, kMax };

// Returns by how much the process, the open permits and `bytes` more would exceed `ceiling`.
uint64_t MissingRoom(ExecutorState& state, uint64_t bytes, Ceiling ceiling);
// Tells whether `bytes` would fit below max_bytes once all requests have ended and all buffers have
// drained, so that waiting can help.
bool FitsAtRest(ExecutorState& state, uint64_t bytes);
// Tells whether the data may grow by `bytes` without an eviction. That takes it at most a quarter
// of the budget beyond its capacity.
bool DataMayGrow(ExecutorState& state, uint64_t bytes);

// Tells whether maxmemory or the cap of a key group is set.
inline bool HasDataLimit(const ExecutorState& state) {
  return state.options().maxmemory != 0 || state.has_caps;
}

// Tells whether writes must update the node's totals of data at once.
inline bool CountsWrites(const ExecutorState& state) {
  return HasDataLimit(state) || state.budget.tight;
}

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

// Calls RefreshBudget if this executor has allocated much since the last one (B4).
inline void FollowAllocations(ExecutorState& state) {
  if (__builtin_expect(*state.budget.allocated_bytes >= state.budget.measure_at, 0))
    RefreshBudget(state);
}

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

// The peak of the data, buffers, requests and permits together, over their sum at the last reset.
// ResetAskedMemoryPeak requires executor 0.
void NoteAskedMemory(ExecutorState& state);
uint64_t AskedMemoryPeak(ExecutorState& state);
void ResetAskedMemoryPeak(ExecutorState& state);

// Returns the memory that a request of `bytes` in `args` arguments needs beside its input: its value
// and a working copy, and with a journal its effect in the AOF's buffer and in the backlog.
inline uint64_t RequestCost(const ExecutorState& state, uint64_t bytes, uint64_t args) {
  constexpr uint64_t kBytesOfArg = 112;
  return bytes * (state.effect_sink != nullptr ? kCopiesOfEffects : 2) + args * kBytesOfArg;
}

// Returns the limit of a cluster link's send buffer: cluster-link-sendbuf-limit if that is set, or
// else a part of the allowance. 0 means no limit.
size_t BusSendBytesMax(const ExecutorState& state);

// Returns true if a compressed string that was used in place may stay uncompressed. Nothing is
// evicted for that inside a transaction or a script, whose short commands could otherwise decompress
// any amount of data.
bool BudgetAllowsExpansion(ExecutorState& state, bool from_primary);

// Returns the maximum size of a value that may exist twice while a snapshot or a slot migration
// holds it.
uint64_t CopiedValueBytesMax(const ExecutorState& state);

// Parks until executor 0 has counted the effects that were sent to the journal.
void AwaitJournal(ExecutorState& state, Session& session);
// Calls AwaitJournal if much input has been read since the last such wait. Call this after a
// client's writes.
void PaceWrites(ExecutorState& state, Session& session);

}  // namespace norn
