#pragma once
// CommandGate: decides whether a client's command may run here and now, in three steps.
//
//   Prepare  resolves the name, and applies gates.h, access_gate.h and redirect.h in Valkey's
//            order. Never parks.
//   Admit    waits before the locks: for memory, for the end of a pause, and for the command's
//            slot.
//   Lock     takes the locks, and checks under them that nothing has begun to hold the command
//            back.
//
// A decision holds only until the fiber parks (W3 of dispatcher.h). The gate writes no reply; it
// returns refusals to its caller.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/command_service.h"
#include "engine/exec/admit/refusal.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/name_cache.h"

namespace norn {

struct PreparedCommand {
  CommandRef ref;
  Refusal refusal = {};  // valid if `refused`
  bool refused = false;
  bool redirected = false;     // `refusal` sends the client to another node
  bool may_join_wave = false;  // it needs one partition and never parks, so it may join a wave
};

enum class GateResult : uint8_t {
  kRun,
  kRefused,  // the caller replies PreparedCommand::refusal
  kClosed,   // the client has left or is being closed: the command neither runs nor replies
};

// Tells whether the command may run in steps: SCAN, or SRANDMEMBER and its like with a count that
// lets elements repeat.
bool MayGoOn(const CommandRef& command);

// Tells whether the session's open transaction queues the command instead of running it.
inline bool IsQueued(const CommandSpec& spec, const Session& session) {
  return session.transaction.open && !spec.Has(kNotQueued);
}

// Parks until `locks` holds the locks of `partitions`, and returns "". If `refusable` and a busy
// script has one of them, it takes none and returns the BUSY error.
std::string_view AwaitLocks(LockSet& locks, const std::vector<uint32_t>& partitions, bool refusable,
                            Session& session);

// Sets `error` as the command's refusal, and returns kRefused.
GateResult RefuseForMemory(PreparedCommand& prepared, std::string_view error, Session& session);

class CommandGate {
 public:
  // `state` is the current thread's, and outlives the gate.
  explicit CommandGate(ExecutorState& state) : state_(state) {}

  // While this is set, a node of a cluster also refuses every command other than a plain one on
  // keys that it serves.
  void set_own_keys_only(bool only) { own_keys_only_ = only; }
  bool own_keys_only() const { return own_keys_only_; }
  // While this is set, a refused command will be prepared again, so ACL LOG gets no entry for it.
  void set_tentative(bool tentative) { is_tentative_ = tentative; }

  // Resolves, checks and routes one command for the session as it is now.
  void Prepare(const RawCommand& raw, const Session& session, PreparedCommand* out);

  // Returns false if Admit would return kRun without parking.
  bool MayWait(const CommandRef& command, const Session& session) const {
    return !session.from_primary &&
           (state_.PauseInForce().mode != PauseMode::kNone || state_.budget.writes_wait ||
            state_.budget.exhausted || FindHold(command, session));
  }
  // The same for a command of a wave, apart from memory (BudgetView::plain_request_bytes). The wave
  // checks the lease itself, by a clock that it reads anyway.
  bool MayWaitInWave(const CommandRef& command, const Session& session) const {
    return !session.from_primary &&
           (state_.PauseInForce().mode != PauseMode::kNone ||
            (command.has_slot() && IsHeldApartFromLease(command, session)));
  }
  // Parks while the command may not run. Requires that the command is not refused, and that no lock
  // is held.
  GateResult Admit(PreparedCommand& prepared, size_t commands_behind, Session& session,
                   const ReplySink& sink);
  // Parks until `locks` holds the locks of `partitions` and nothing holds the command back. Holds
  // no lock unless it returns kRun.
  GateResult Lock(PreparedCommand& prepared, const std::vector<uint32_t>& partitions,
                  LockSet& locks, Session& session);

 private:
  // A wait that holds a command back, and the time at which it ends by itself.
  struct Hold {
    WaitReason reason;
    Instant until = Instant::Never();
  };

  // Looks up a name that the cache lacks. Returns null, with the refusal in `out`, if there is no
  // such command.
  const CommandSpec* Resolve(std::span<const std::string_view> words, const Session& session,
                             PreparedCommand* out);
  // Routes a command on one key in a slot that this primary serves, if no other check applies to
  // it. Otherwise returns false.
  bool RouteInStableSlot(const Session& session, CommandRef& command) const;
  // Both apply the checks that need no lock, and set the refusal in `out`. Ask has the fast path.
  void Ask(const Session& session, PreparedCommand* out);
  void AskClosely(const Session& session, PreparedCommand* out);
  // Returns the fence's error before the command runs, so that the reply is known to depend on no
  // data.
  std::string EarlyFenceText(const CommandRef& command, const Session& session) const;

  // Returns what holds a client's command back now. This is the one check that is made both before
  // the locks and under them.
  std::optional<Hold> FindHold(const CommandRef& command, const Session& session) const;
  // Tells whether the pause that is in force applies to the command.
  bool IsPaused(const CommandRef& command, const Session& session, PauseMode mode) const;
  // Tells whether the command must wait for the handover of its slot, for the lease or for the
  // node's role.
  bool IsHeld(const CommandRef& command, const Session& session) const;
  bool IsHeldApartFromLease(const CommandRef& command, const Session& session) const;

  // Returns false if the client is being closed.
  bool AwaitMemory(const CommandRef& command, size_t commands_behind, Session& session,
                   const ReplySink& sink);
  // Waits until FindHold finds nothing.
  GateResult AwaitHolds(PreparedCommand& prepared, Session& session);
  // Waits while IsHeld, and repeats the checks of Prepare after each wake-up.
  GateResult AwaitSlot(PreparedCommand& prepared, Session& session);

  ExecutorState& state_;
  bool own_keys_only_ = false;
  bool is_tentative_ = false;
  NameCache names_;
};

}  // namespace norn
