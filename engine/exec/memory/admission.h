#pragma once
// Admission control: makes clients wait while memory is short (B1 of memory_budget.h).
//
// Writes wait before they run. Long requests, long replies and requests that allocate much run
// concurrently while together they hold little memory. Otherwise they run one at a time: each needs
// the node's MemoryTurn ("the turn").
//
//   A1  A waiter holds no partition lock, so the work that frees memory can run. Only a running
//       script waits with its locks, for a limited time (../group).
//   A2  Every wait ends: a write has a deadline, and the turn is a lease that expires unless its
//       holder makes progress.
//
// All functions here run on the executor of `state`.

#include <cstddef>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "engine/exec/memory/request_memory.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

struct CommandSpec;

// A callback that returns true if the waiting client has disconnected, which ends the wait.
using IsGone = absl::FunctionRef<bool()>;

// The resident memory of a client whose command is parked: its stack and its work area.
inline constexpr uint64_t kWaiterBytes = uint64_t{32} * 1024;

// Returns true for the commands with which an operator frees memory, such as DEL and FLUSHALL.
bool OnlyDeletes(const CommandSpec& spec);

// Returns true for a command that may keep memory: a write that deletes nothing, a subscription, WATCH.
bool MayKeepMemory(const CommandSpec& spec);

// Adds a finished wait for memory, which started at `began`, to the statistics of INFO.
void CountMemoryWait(ExecutorState& state, Instant began);

// Parks while `is_short`, until the deadline at most. `is_short` may depend only on the signs of
// shortage that RefreshBudget reports. A wake of the fiber ends the wait if `abandoned` is set.
void AwaitRelief(WaitReason reason, ExecutorState& state, Session& session, Instant deadline,
                 absl::FunctionRef<bool()> is_short, const bool& abandoned = false);

// Parks while a client's command with the command flags `flags` must wait for memory. `batch_size`
// is the number of the command's arguments plus the number of pipelined commands behind it.
void AwaitWriteRoom(ExecutorState& state, Session& session, const CommandSpec& spec, uint64_t flags,
                    size_t batch_size, IsGone is_gone);

// Restates `permit` to `bytes` for a request whose `input_bytes` have arrived. Parks while other work
// or buffers hold the room, for a limited time. Returns whether the permit was granted.
bool AwaitPermit(ExecutorState& state, Session& session, MemoryPermit& permit, uint64_t bytes,
                 uint64_t input_bytes, IsGone is_gone);

// Parks if the executors are far behind in delivering this executor's published messages. A message
// is copied for each subscriber only on delivery, so its memory is not counted before. Call this
// after a command that may have published. Requires that the node has a budget.
void PacePublisher(ExecutorState& state, Session& session);

// Delays a request with the data of a slot migration as a write is delayed, but for less than its
// source's timeout.
void PaceImport(ExecutorState& state, Session& session, size_t request_bytes);

// Parks briefly if the process is short of memory. Call this after accepting a connection.
void PaceAccepts(ExecutorState& state);

// Parks while the process is close to its limit and memory is being freed. For work that allocates
// much in small steps, such as indexing a long text. The caller may hold locks, so the wait is short.
void PaceLongWork(ExecutorState& state);

// Returns true if client buffers may grow by `more_bytes` without the turn.
bool FitsWithoutTurn(const ExecutorState& state, uint64_t more_bytes);
// Returns true if a script or a search must take the turn before it begins, or a running script
// before it goes on. Only the latter passes the open permits, as `effect_bytes`: one that
// took the turn before its locks could wait for a script that holds them and waits for the turn.
bool RequestsTakeTurns(ExecutorState& state, uint64_t effect_bytes = 0);

// A lease on the node-wide right to keep allocating while memory is short. The lease expires if its
// holder neither renews nor releases it.
class MemoryTurn {
 public:
  bool held() const { return lease_ != 0; }

  // Takes or renews the turn for a long reply, and returns whether it did. A new turn requires that
  // the process has room and that no other reply of this executor waits. Never parks.
  bool TryForReply(ExecutorState& state);
  // Parks until the caller has the turn for a long reply, or its client has disconnected.
  void AwaitForReply(ExecutorState& state, Session& session, IsGone is_gone);
  // AwaitForInput parks until a client that already holds `own_bytes` may read `more_bytes` of
  // further input. It takes the turn only if the input needs it.
  struct Input {
    uint64_t own_bytes = 0;
    uint64_t more_bytes = 0;
    uint64_t cost_bytes = 0;  // the RequestCost of a request that is not admitted yet
  };
  void AwaitForInput(ExecutorState& state, Session& session, Input input, IsGone is_gone);
  // Parks until the caller has the turn and other requests have released most of their memory. The
  // wait for their memory has a time limit.
  void AwaitForRequest(ExecutorState& state, Session& session, IsGone is_gone);

  // Releases the turn if the caller holds it. Never parks.
  void Release(ExecutorState& state);

 private:
  // Takes the turn, or renews it, for the duration `lease`. Returns false if another caller has it.
  bool TryTake(ExecutorState& state, Duration lease);

  // The value that this object stored in BufferAccount::turn, or 0. Another caller may have
  // replaced the value there once the lease has expired.
  uint64_t lease_ = 0;
};

}  // namespace norn
