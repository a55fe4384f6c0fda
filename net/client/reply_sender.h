#pragma once
// ReplySender: what one client has yet to receive, and how much that may be (client-output-buffer-limit).
//
// Replies go from the work area to the output. Pushed messages gather here until they join the replies or are sent by themselves.
//
// Belongs to the client's executor. Never parks.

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
  // Tells whether the transport has not taken all that was sent.
  bool HasBacklog() const { return output_.pending_bytes() > 0; }
  size_t UnsentBytes() const { return output_.pending_bytes() + pushes_.size(); }

  // Sends and empties `bytes`, and counts them. Marks the client as closing if the transport has failed.
  void Send(ByteBuffer& bytes);
  // The same for a message of many subscribers, which is not copied.
  void SendShared(const std::shared_ptr<const ByteBuffer>& bytes);
  // As ClientHandle::TakePushes.
  void TakePushes(ByteBuffer& replies);

  // Sets how long the replies in the area may get.
  void LimitReplies(WorkArea& area);
  // Sends an error in place of a reply that exceeds the memory budget, if the client can tell which command it answers. Requires a
  // work area.
  void RefuseReply();
  // Must precede commands, which may log the client out: one that never logged in has a lower limit.
  void NoteLogin() { was_authenticated_ |= session().authenticated; }
  bool IsOverLimit();
  // Sets the session's sizes of the output, and returns the memory of the output.
  size_t RefreshSizes();

 private:
  ExecutorState& state() const { return *client_.state; }
  Session& session() const { return client_.session; }

  ClientContext& client_;
  Output output_;
  OutputLimiter limiter_;
  ByteBuffer pushes_;
  uint64_t answered_commands_ = 0;  // of commands_processed, when no reply was last being built
  bool was_authenticated_ = false;
};

}  // namespace norn::net
