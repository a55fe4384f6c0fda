#include "net/client/commit_wait.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "engine/base/check.h"
#include "engine/config/options.h"
#include "engine/exec/wait/wait.h"

namespace norn::net {

HeldReplies* CommitWait::held_replies(const ExecutorState& state) {
  if (state.options().target_sync_replicas == 0 && held_ == nullptr) return nullptr;
  const bool waits = durability_ == Durability::kSync ||
                     (durability_ == Durability::kDefault && state.waits_for_commits());
  // Replies that follow a held reply are recorded too, because they are all sent together.
  if (!waits && !HoldsReplies()) return nullptr;
  if (held_ == nullptr) held_ = std::make_unique<Held>();
  if (!held_->replies.waits()) held_->generation = gate_.generation();
  return &held_->replies;
}

void CommitWait::AwaitTogether(std::span<CommitWait* const> waits) {
  absl::InlinedVector<uint16_t, 64> slots;
  CommitGate::Request request{.generation = UINT64_MAX, .is_trial = true};
  for (const CommitWait* const wait : waits) {
    CHECK(wait->HoldsReplies());
    const HeldReplies& held = wait->held_->replies;
    slots.insert(slots.end(), held.slots().begin(), held.slots().end());
    request.whole_keyspace |= held.whole_keyspace();
    request.generation = std::min(request.generation, wait->held_->generation);
  }
  request.slots = slots;
  const bool committed = waits[0]->gate_.Await(request) == CommitGate::Outcome::kCommitted;
  for (CommitWait* const wait : waits) {
    if (committed) wait->held_->replies.Clear();
    wait->held_->follows_trial = !committed;
  }
}

bool CommitWait::AwaitHeld(Session& session, ByteBuffer& replies) {
  HeldReplies& held = held_->replies;
  bool committed = true;
  if (held.waits()) {
    const CommitGate::Request request{.slots = held.slots(),
                                      .whole_keyspace = held.whole_keyspace(),
                                      .generation = held_->generation,
                                      .client = &session,
                                      .follows_trial = std::exchange(held_->follows_trial, false)};
    Wait("commit", session,
         [&] { committed = gate_.Await(request) == CommitGate::Outcome::kCommitted; });
    if (!committed) held.Refuse(replies);
  }
  held.Clear();
  held_->generation = gate_.generation();
  return committed;
}

}  // namespace norn::net
