#include "engine/exec/memory/effect_reservation.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/fiber/spawn.h"

namespace norn {

void EffectReservation::SetSuspended(bool suspended) {
  if (std::exchange(is_suspended_, suspended) == suspended) return;
  const auto bytes = static_cast<int64_t>(shared_bytes_);
  state_.memory->buffers().suspended_effects.Add(state_.env.executor(), suspended ? bytes : -bytes);
}

uint64_t EffectReservation::OthersBytes() {
  CHECK(!is_suspended_);
  env::Executor& executor = state_.env.executor();
  BufferAccount& account = state_.memory->buffers();
  const uint64_t suspended_bytes = account.suspended_effects.Load(executor);
  return SaturatingSub(account.effects.Load(executor), suspended_bytes + shared_bytes_);
}

uint64_t EffectReservation::CopyBytes() {
  // The effects reach replicas and the AOF as one transaction. A replica with the same limit, or a
  // load of that AOF, needs about three copies of it, even if this node makes fewer.
  constexpr uint64_t kCopies = 3;
  return kCopies * (bytes_ + (shared_bytes_ == 0 ? 0 : OthersBytes()));
}

// The threshold lies above what the AOF buffer may keep until the next periodic fsync, so that no
// script waits for that fsync.
bool EffectReservation::OthersHoldMuch() {
  const uint64_t peer_bytes = state_.memory->buffers().draining_bytes.Load(state_.env.executor());
  return OthersBytes() + BufferBytes(state_, BufferKind::kLog) + peer_bytes >
         state_.budget.budget_bytes / 8;
}

bool EffectReservation::AwaitRoom(uint64_t more_bytes, Session& session,
                                  absl::FunctionRef<void()> after_wait) {
  constexpr Duration kPoll = Duration::Millis(1);
  env::Clock& clock = state_.env.clock();
  bool may_wait = state_.effect_sink != nullptr;
  while (!ProcessHasRoomFor(state_, CopyBytes() + more_bytes)) {
    if (!may_wait || waited_ >= kWaitMax) return false;
    const Instant began = clock.Now();
    AwaitJournal(state_, session);
    may_wait = OthersHoldMuch();
    if (may_wait) {
      SetSuspended(true);
      Wait("memory", session, [&] { state_.env.executor().Park(clock.Now() + kPoll); });
      SetSuspended(false);
    }
    CountMemoryWait(state_, began);
    waited_ = waited_ + (clock.Now() - began);
    after_wait();
  }
  return true;
}

void EffectReservation::Share() {
  CHECK(!is_suspended_);
  const uint64_t more_bytes = bytes_ - std::exchange(shared_bytes_, bytes_);
  state_.memory->buffers().effects.Add(state_.env.executor(), static_cast<int64_t>(more_bytes));
}

void EffectReservation::PostRelease() {
  CHECK(!is_suspended_);
  env::Executor& executor = state_.env.executor();
  if (executor.Count() == 1) return ReleaseNow();  // the journal has made the copies already
  const auto bytes = static_cast<int64_t>(std::exchange(shared_bytes_, 0));
  // This post queues behind the effects.
  PostCall(executor, 0, [&executor, &sum = state_.memory->buffers().effects, bytes] {
    sum.Add(executor, -bytes);
  });
}

void EffectReservation::ReleaseNow() {
  SetSuspended(false);
  const auto bytes = static_cast<int64_t>(std::exchange(shared_bytes_, 0));
  state_.memory->buffers().effects.Add(state_.env.executor(), -bytes);
}

}  // namespace norn
