#pragma once
// Lets WAIT and WAITAOF wait without a fiber. While their handler runs, the session carries a
// SuspensionOffer. ReplicationControl::AwaitAcks may accept the offer instead of parking, and the
// handler's reply is then discarded.
//
// Belongs to the client's thread.

#include <memory>
#include <utility>

#include "engine/command/replication_control.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/command_service.h"

namespace norn {

class Runner;
struct ExecutorState;

class SuspendedAckWait : public SuspendedCommand {
 public:
  WaitReason reason() const final { return "acks"; }
  // Parks until the wait has ended, and returns its result. Must be called once.
  virtual AckCounts Finish() = 0;
  // Tells whether the command is WAITAOF.
  virtual bool on_disk() const = 0;
};

// The session carries the offer from the start of the handler until AwaitAcks takes it. Nothing
// parks in between.
struct SuspensionOffer {
  // Returns null if the command cannot be suspended.
  static SuspensionOffer* Take(Session& session) {
    return std::exchange(session.suspension_offer, nullptr);
  }

  ReplySink* sink = nullptr;  // to be told when the wait is due
  std::unique_ptr<SuspendedAckWait> accepted;
};

// Runs a WAIT or WAITAOF, which replies or is suspended in `sink`. Parks.
void RunAckWait(const CommandRef& command, Session& session, Runner& runner, ReplyWriter& reply,
                ReplySink& sink);
// Waits for the end of a suspended WAIT or WAITAOF, and replies. Parks.
void FinishAckWait(SuspendedAckWait& wait, const CommandSpec& spec, ExecutorState& state,
                   Runner& runner, ReplyWriter& reply);

}  // namespace norn
