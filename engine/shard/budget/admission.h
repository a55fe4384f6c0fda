#pragma once
// Makes producers wait while memory is short (B1 of memory_budget.h).
//
// Writes wait before they run. Long requests, long replies and requests that build much run side by side while they hold little
// together, and otherwise one at a time: each needs the node's MemoryTurn.
//
//   A1  A waiter holds no token, so whatever frees memory can run.
//   A2  Every wait ends: a write has a deadline, and the turn is a lease that lapses unless its holder makes progress.
//
// Everything here runs on the executor of `state`.

#include <cstddef>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "engine/shard/state/executor_state.h"

namespace norn {

struct CommandSpec;

// Tells whether the waiter's client is gone, which ends its wait.
using IsGone = absl::FunctionRef<bool()>;

// The resident stack and work area of a client whose command is parked.
inline constexpr uint64_t kWaiterBytes = uint64_t{32} * 1024;

// Tells whether it is one of the commands with which an operator frees memory.
bool OnlyDeletes(const CommandSpec& spec);

// Counts a wait that is over, for INFO.
void CountMemoryWait(ExecutorState& state, Instant began);

// Parks while a client's command with these flags must wait. `batch_size`: its args and the commands behind it.
void AwaitWriteRoom(ExecutorState& state, const CommandSpec& spec, uint64_t flags,
                    size_t batch_size, IsGone is_gone);

// Follows a command that may have published. A message is multiplied only when the executors of its subscribers deliver it, so this
// parks if they are far behind. Requires a budget.
void PacePublisher(ExecutorState& state);

// After a connection was accepted: parks for a moment while the process is short of memory.
void PaceAccepts(ExecutorState& state);

// Tells whether clients may hold so much more without the turn.
bool FitsWithoutTurn(const ExecutorState& state, uint64_t more_bytes);
// Tells whether a script or a search must have the turn before it begins.
bool RequestsTakeTurns(ExecutorState& state);

// The right to go on growing while memory is short. One that is not released lapses.
class MemoryTurn {
 public:
  bool held() const { return lease_ != 0; }

  // Takes or renews the turn, if the process has room for a reply. Never parks.
  bool TryForReply(ExecutorState& state);
  // Parks until it has the turn.
  void AwaitForReply(ExecutorState& state, IsGone is_gone);
  // Parks until a client that counts for `own_bytes` may read `more_bytes`, with the turn or without.
  struct Input {
    uint64_t own_bytes = 0;
    uint64_t more_bytes = 0;
  };
  void AwaitForInput(ExecutorState& state, Input input, IsGone is_gone);
  // Parks until it has the turn, and other requests have given their memory back.
  void AwaitForRequest(ExecutorState& state, IsGone is_gone);

  // Never parks.
  void Release(ExecutorState& state);

 private:
  // Also renews it.
  bool TryTake(ExecutorState& state, Duration lease);

  uint64_t lease_ = 0;  // what BufferAccount::turn holds unless the lease has lapsed
};

}  // namespace norn
