#include "engine/exec/memory/effect_reservation.h"

#include <algorithm>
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

uint64_t EffectReservation::NodeBytes() {
  env::Executor& executor = state_.env.executor();
  BufferAccount& account = state_.memory->buffers();
  const uint64_t suspended = account.suspended_effects.Load(executor);
  return std::max(SaturatingSub(account.effects.Load(executor), suspended), shared_bytes_) +
         unshared_bytes_;
}

bool EffectReservation::AwaitRoom(uint64_t more_bytes, Session& session,
                                  absl::FunctionRef<void()> after_wait) {
  constexpr Duration kPoll = Duration::Millis(1);
  env::Clock& clock = state_.env.clock();
  bool is_draining = state_.effect_sink != nullptr;
  while (!ProcessHasRoomFor(state_, NodeBytes() + more_bytes)) {
    if (!is_draining || waited_ >= kWaitMax) return false;
    const Instant began = clock.Now();
    AwaitJournal(state_, session);
    // A smaller amount may stay in the AOF buffer until the next fsync.
    is_draining = BufferBytes(state_, BufferKind::kLog) + BufferBytes(state_, BufferKind::kPeers) >
                  state_.budget.budget_bytes / 8;
    if (is_draining) Wait("memory", session, [&] { state_.env.executor().Park(began + kPoll); });
    CountMemoryWait(state_, began);
    waited_ = waited_ + (clock.Now() - began);
    after_wait();
  }
  return true;
}

void EffectReservation::Share() {
  CHECK(!is_suspended_);
  const uint64_t bytes = std::exchange(unshared_bytes_, 0);
  state_.memory->buffers().effects.Add(state_.env.executor(), static_cast<int64_t>(bytes));
  shared_bytes_ += bytes;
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
