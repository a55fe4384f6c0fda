#pragma once
// EffectReservation: the memory that the effects of a running script will still need. The effects
// are kept until the script's group ends, and only then copied to the AOF buffer and the backlog. A
// measurement of the process does not show those copies yet, so all executors add them to one
// counter (BufferAccount::effects).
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
  // The shared counter is raised in steps of at least this size, so a small script never accesses it.
  static constexpr uint64_t kStepBytes = uint64_t{256} * 1024;

  explicit EffectReservation(ExecutorState& state) : state_(state) {}
  ~EffectReservation() {
    if (shared_bytes_ != 0) ReleaseNow();
  }
  EffectReservation(const EffectReservation&) = delete;
  EffectReservation& operator=(const EffectReservation&) = delete;

  // Reserves the copies of an effect of `bytes`, if the node has a journal and a budget. Returns
  // true if that has raised the shared counter.
  bool Add(uint64_t bytes) {
    if (state_.effect_sink == nullptr || !state_.budget.on()) return false;
    unshared_bytes_ += kCopies * bytes;
    if (unshared_bytes_ < kStepBytes) return false;
    Share();
    return true;
  }
  // Ends the reservation once executor 0 has made the copies. Call this after the effects have been
  // sent to the journal.
  void ReleaseAfterJournal() {
    unshared_bytes_ = 0;
    if (shared_bytes_ != 0) PostRelease();
  }

  // Returns the part of this reservation that the shared counter includes.
  uint64_t shared_bytes() const { return shared_bytes_; }
  // A script suspends its reservation while it waits for the turn (admission.h): it makes no copies
  // meanwhile, so the holder of the turn may use their room.
  void SetSuspended(bool suspended);
  // Returns the sum of the node's reservations that are not suspended.
  uint64_t NodeBytes();
  // Returns true if the process has room for NodeBytes() and `more_bytes`. If not, it first waits
  // while earlier effects are on their way to the disk or to replicas, and calls `after_wait` each
  // time it has parked. The caller holds locks, so all waits together are limited to kWaitMax.
  bool AwaitRoom(uint64_t more_bytes, Session& session, absl::FunctionRef<void()> after_wait);

 private:
  // The AOF buffer, the backlog, and the old block while the buffer of the effects grows.
  static constexpr uint64_t kCopies = 3;
  static constexpr Duration kWaitMax = Duration::Seconds(2);

  void Share();
  void PostRelease();
  void ReleaseNow();

  ExecutorState& state_;
  uint64_t shared_bytes_ = 0;
  uint64_t unshared_bytes_ = 0;
  bool is_suspended_ = false;
  Duration waited_;
};

}  // namespace norn
