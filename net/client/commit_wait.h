#pragma once
// CommitWait: with synchronous replication, holds one client's replies until the in-sync replicas
// have the data that the replies show.
//
// Used only on the client's thread.

#include <cstdint>
#include <memory>
#include <span>

#include "engine/exec/admit/command_service.h"
#include "engine/exec/admit/held_replies.h"
#include "engine/exec/partition/executor_state.h"
#include "net/replication/commit_gate.h"

namespace norn::net {

class CommitWait {
 public:
  explicit CommitWait(CommitGate& gate) : gate_(gate) {}

  Durability durability() const { return durability_; }
  void set_durability(Durability durability) { durability_ = durability; }

  // Returns where to record what the next replies depend on, or null if they need not wait for a
  // commit.
  HeldReplies* held_replies(const ExecutorState& state);
  bool HoldsReplies() const { return held_ != nullptr && held_->replies.waits(); }
  // Parks until `replies` may be sent. Returns false if the commit has failed; errors then replace
  // the replies that were held.
  bool Await(Session& session, ByteBuffer& replies) {
    return held_ == nullptr || AwaitHeld(session, replies);
  }
  // Waits for the commits of several clients of one thread at once, for a short time. Await must
  // still follow for each, and does not wait if this has succeeded. Requires that all hold replies.
  static void AwaitTogether(std::span<CommitWait* const> waits);
  // Forgets the held state. Must be called before the client moves to another thread.
  void Reset() { held_.reset(); }

 private:
  struct Held {
    HeldReplies replies;
    uint64_t generation = 0;     // the CommitGate's generation before the first held reply
    bool follows_trial = false;  // AwaitTogether has ended without the commit
  };

  bool AwaitHeld(Session& session, ByteBuffer& replies);

  CommitGate& gate_;
  std::unique_ptr<Held> held_;  // null until a reply has to wait for a commit
  Durability durability_ = Durability::kDefault;
};

}  // namespace norn::net
