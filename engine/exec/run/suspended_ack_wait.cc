#include "engine/exec/run/suspended_ack_wait.h"

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/run/runner.h"

namespace norn {

void RunAckWait(const CommandRef& command, Session& session, Runner& runner, ReplyWriter& reply,
                ReplySink& sink) {
  SuspensionOffer offer;
  offer.sink = &sink;
  if (CanSuspend(command.words, session, sink)) session.suspension_offer = &offer;
  const size_t begin = reply.out().size();
  runner.Run(command, session, reply);
  session.suspension_offer = nullptr;
  if (offer.accepted == nullptr) return;
  if (!reply.out().exceeded()) reply.out().Truncate(begin);
  sink.Suspend(command.words, std::move(offer.accepted));
}

void FinishAckWait(SuspendedAckWait& wait, const CommandSpec& spec, ExecutorState& state,
                   Runner& runner, ReplyWriter& reply) {
  const AckCounts counts = wait.Finish();
  if (!counts.error.empty()) {
    ++state.stats.commands[spec.id].failed;  // the call was counted when it began
    return runner.Refuse(nullptr, counts.error, reply);
  }
  if (wait.on_disk()) {
    reply.Array(2);
    reply.Integer(counts.local);
  }
  reply.Integer(counts.replicas);
}

}  // namespace norn
