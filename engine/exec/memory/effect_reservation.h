#pragma once
// EffectReservation: the memory that the effects of running scripts will still need. Effects are
// kept until their group ends, and only then copied to the AOF buffer and the backlog. A
// measurement of the process does not show those copies yet, so all executors add their effects to
// one counter (BufferAccount::effects).
//
// Must be used and destroyed on the executor of `state`. Needs no partition lock. Only AwaitRoom
// parks.

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

class EffectReservation {
 public:
  explicit EffectReservation(ExecutorState& state) : state_(state) {}
  ~EffectReservation() {
    if (shared_bytes_ != 0) ReleaseNow();
  }
  EffectReservation(const EffectReservation&) = delete;
  EffectReservation& operator=(const EffectReservation&) = delete;

  // Notes that the group's effects take `bytes` now. Returns true if that has raised the shared
  // counter, which happens in steps of kStepBytes, and only on a node with a budget.
  bool GrowTo(uint64_t bytes) {
    bytes_ = bytes;
    if (bytes < shared_bytes_ + kStepBytes || !state_.budget.on()) return false;
    Share();
    return true;
  }
  // Ends the reservation once executor 0 has made the copies. Call this after the effects have been
  // sent to the journal.
  void ReleaseAfterJournal() {
    bytes_ = 0;
    if (shared_bytes_ != 0) PostRelease();
  }
  // A script suspends its reservation while it waits: it makes no copies meanwhile, so the scripts
  // that run may use their room.
  void SetSuspended(bool suspended);

  // Returns the bytes of the group's effects that the shared counter includes.
  uint64_t shared_bytes() const { return shared_bytes_; }
  // Returns the memory for the copies of the group's effects. Unless those effects are small, it
  // includes the copies for all other reservations that are not suspended.
  uint64_t CopyBytes();
  // Returns true if the process has room for CopyBytes() and `more_bytes`. If not, it first waits
  // while the effects of other groups take much memory and can leave, and calls `after_wait` each
  // time it has parked. The caller holds locks, so all waits together are limited to kWaitMax.
  bool AwaitRoom(uint64_t more_bytes, Session& session, absl::FunctionRef<void()> after_wait);

 private:
  static constexpr uint64_t kStepBytes = uint64_t{64} * 1024;
  static constexpr Duration kWaitMax = Duration::Seconds(2);

  // Returns the bytes of the effects of all other reservations that are not suspended.
  uint64_t OthersBytes();
  bool OthersHoldMuch();
  void Share();
  void PostRelease();
  void ReleaseNow();

  ExecutorState& state_;
  uint64_t bytes_ = 0;
  uint64_t shared_bytes_ = 0;
  bool is_suspended_ = false;
  Duration waited_;
};

}  // namespace norn
