#pragma once
// CommitWait: with synchronous replication, holds one client's replies until the in-sync set has the data that they show.
//
// Belongs to the client's executor.

#include <cstdint>
#include <memory>

#include "engine/shard/command_service.h"
#include "engine/shard/held_replies.h"
#include "engine/shard/state/executor_state.h"
#include "net/replication/commit_gate.h"

namespace norn::net {

class CommitWait {
 public:
  explicit CommitWait(CommitGate& gate) : gate_(gate) {}

  Durability durability() const { return durability_; }
  void set_durability(Durability durability) { durability_ = durability; }

  // As ReplySink::held_replies.
  HeldReplies* held_replies(const ExecutorState& state);
  bool HoldsReplies() const { return held_ != nullptr && held_->replies.waits(); }
  // Parks until `replies` may leave. Returns false if the commit has failed: errors then replace those that were held.
  bool Await(Session& session, ByteBuffer& replies) {
    return held_ == nullptr || AwaitHeld(session, replies);
  }
  // Before the client moves to another executor.
  void Reset() { held_.reset(); }

 private:
  struct Held {
    HeldReplies replies;
    uint64_t generation = 0;  // CommitGate's, before the first of them was made
  };

  bool AwaitHeld(Session& session, ByteBuffer& replies);

  CommitGate& gate_;
  std::unique_ptr<Held> held_;  // since its replies first waited for a commit
  Durability durability_ = Durability::kDefault;
};

}  // namespace norn::net
