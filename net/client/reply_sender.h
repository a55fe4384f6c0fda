#pragma once
// ReplySender: holds the bytes that one client has not received yet, and checks them against
// client-output-buffer-limit.
//
// Replies go from the work area to the output. Pushed messages collect here, until they are
// appended to the replies or sent by themselves.
//
// Used only on the client's thread. Never parks.

#include <cstddef>
#include <cstdint>
#include <memory>

#include "net/client/client_context.h"
#include "net/wire/output.h"

namespace norn::net {

class ReplySender {
 public:
  explicit ReplySender(ClientContext& client)
      : client_(client), output_(client.state->env.executor(), *client.stream) {}

  Output& output() { return output_; }
  ByteBuffer& pushes() { return pushes_; }
  // Returns true if the output holds bytes that the transport has not accepted yet.
  bool HasBacklog() const { return output_.pending_bytes() > 0; }
  size_t UnsentBytes() const { return output_.pending_bytes() + pushes_.size(); }

  // Sends `bytes`, empties that buffer and updates the statistics. Marks the client as closing if
  // the transport has failed.
  void Send(ByteBuffer& bytes);
  // Sends a message that many subscribers share, without copying it. Otherwise like Send.
  void SendShared(const std::shared_ptr<const ByteBuffer>& bytes);
  // Moves the pushed messages to the end of `replies`.
  void TakePushes(ByteBuffer& replies) {
    if (pushes_.empty()) return;
    replies.Append(pushes_.view());
    pushes_.Clear();
  }

  // Sets the maximum size of the replies in the area, from the client's output limit and the memory
  // budget.
  void LimitReplies(WorkArea& area);
  // Sends an error in place of a reply that exceeds the memory budget, provided that the client can
  // tell which command the error answers. Requires a work area.
  void RefuseReply();
  // Records whether the client is logged in, since a client that never logged in has a lower limit.
  // Must be called before commands run, because a command may log the client out.
  void NoteLogin() { was_authenticated_ |= session().authenticated; }
  bool IsOverLimit();
  // Updates the output's sizes in the session, and returns the memory that the output takes.
  size_t RefreshSizes();

 private:
  ExecutorState& state() const { return *client_.state; }
  Session& session() const { return client_.session; }

  ClientContext& client_;
  Output output_;
  OutputLimiter limiter_;
  ByteBuffer pushes_;
  uint64_t answered_commands_ = 0;  // commands_processed when the area last held no reply
  bool was_authenticated_ = false;
};

}  // namespace norn::net
