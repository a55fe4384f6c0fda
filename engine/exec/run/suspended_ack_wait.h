#pragma once
// WAIT and WAITAOF without a fiber. The dispatcher offers suspension through the session while their handler runs.
// ReplicationControl::AwaitAcks may accept it instead of parking, and the handler's reply is then discarded.
//
// Belongs to the client's executor.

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
  // Tells whether it is a WAITAOF.
  virtual bool on_disk() const = 0;
};

// Is in the session from the start of the handler until AwaitAcks takes it. Nothing parks in between.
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
// Waits for the end of a suspended one, and replies. Parks.
void FinishAckWait(SuspendedAckWait& wait, const CommandSpec& spec, ExecutorState& state,
                   Runner& runner, ReplyWriter& reply);

}  // namespace norn
