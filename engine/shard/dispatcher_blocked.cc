// How the dispatcher waits with a blocked command, and what it replies when the wait has ended.

#include <memory>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/knob.h"
#include "engine/command/errors.h"
#include "engine/shard/billing.h"
#include "engine/shard/blocking.h"
#include "engine/shard/dispatcher.h"
#include "engine/shard/gates.h"
#include "engine/shard/routing.h"
#include "engine/shard/suspended_ack_wait.h"

namespace norn {
namespace {

// A few keep their fibers, so that the workers of a busy queue do not pay for a new one with each element.
constexpr Knob kBlockedFibers("blocked-fibers", 8);

// RunSingle resets these when it returns, but they must hold until the command ends.
bool HasFlagsForOneCommand(const Session& session) {
  return session.reply_mode != ReplyMode::kOn || session.asking ||
         (session.tracking != nullptr && session.tracking->caching);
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

}  // namespace

void RunAckWait(const CommandRef& command, Session& session, Runner& runner, ReplyWriter& reply,
                ReplySink& sink) {
  SuspensionOffer offer;
  offer.sink = &sink;
  if (!HasFlagsForOneCommand(session) && sink.MaySuspend(command.words))
    session.suspension_offer = &offer;
  const size_t begin = reply.out().size();
  runner.Run(command, session, reply);
  session.suspension_offer = nullptr;
  if (offer.accepted == nullptr) return;
  if (!reply.out().exceeded()) reply.out().Truncate(begin);
  sink.Suspend(command.words, std::move(offer.accepted));
}

void Dispatcher::AwaitKeys(const CommandRef& command, KeyWait wait, TokenSet& tokens,
                           Session& session, ReplyWriter& reply) {
  auto blocked = std::make_unique<BlockedCommand>(state_, command, session, std::move(wait),
                                                  ShardsOf(command, state_.view()));
  const bool suspends = state_.blocked_commands.size() >= kBlockedFibers.value() &&
                        !HasFlagsForOneCommand(session) && sink_->MaySuspend(command.words);
  if (suspends) blocked->CopyArgs();
  tokens.Release();
  // What stands before it in the pipeline is answered.
  if (!sink_->Drain()) blocked->Unblock(BlockedCall::End::kClosed);
  if (!suspends) return AwaitBlocked(*blocked, session, reply);
  reply_begin_ = reply.out().size();
  blocked->Suspend(*sink_);
  sink_->Suspend(command.words, std::move(blocked));
}

void Dispatcher::Resume(SuspendedCommand& command, Session& session, ReplyWriter& reply,
                        ReplySink& sink) {
  sink_ = &sink;
  runner_.set_sink(&sink);
  held_ = sink.held_replies();
  script_fenced_ = false;
  if (auto* const wait = dynamic_cast<SuspendedAckWait*>(&command))
    return FinishAckWait(*wait, *session.last_command, state_, runner_, reply);
  auto& blocked = static_cast<BlockedCommand&>(command);
  runner_.set_pace(Runner::Pace::kParks);
  reply.out().set_pace(runner_.pace());
  const absl::Cleanup unpaced = [&] { reply.out().set_pace(nullptr); };
  AwaitBlocked(blocked, session, reply);
  if (HoldsReplies()) NoteSingle({.ref = blocked.command(), .refusal = {}}, session, reply);
  runner_.AwaitIndexes();
}

void Dispatcher::AwaitBlocked(BlockedCommand& blocked, Session& session, ReplyWriter& reply) {
  const CommandRef& command = blocked.command();
  reply_begin_ = reply.out().size();
  // Await also leaves the queues of the keys, so it runs for a client that has left, too.
  if (session.handle != nullptr) session.handle->BeginWait();
  blocked.Await();
  if (session.handle != nullptr) session.handle->EndWait();
  runner_.RestartClock();
  session.wrote |= Reaches(*command.spec);
  if (GivesBackBlocked(blocked)) return;
  if (blocked.served()) return reply.Raw(blocked.reply());
  switch (blocked.end()) {
    case BlockedCall::End::kClosed:
      return;
    case BlockedCall::End::kError:
      ++state_.stats.commands[command.spec->id].calls;
      return runner_.Refuse(command.spec, blocked.error(), reply);
    case BlockedCall::End::kRoleChange:
      if (const std::string redirect =
              RedirectToPrimaryText(*command.spec, session, state_.condition);
          !redirect.empty()) {
        return runner_.Refuse(command.spec, redirect, reply);
      }
      session.close_after_reply = true;
      ++state_.stats.commands[command.spec->id].calls;
      return runner_.Refuse(command.spec, kUnblockedByRole, reply);
    case BlockedCall::End::kTimeout:
      if (command.spec->Has(kRepliesAtTimeout)) return RunAgain(blocked.command(), session, reply);
      ++state_.stats.commands[command.spec->id].calls;
      ++state_.stats.commands_processed;
      Bill(state_, session, *command.spec, command.request_bytes, Duration());
      return reply.NullArray();
  }
}

// No handler of a blocking command replies an error that a sink takes back: that is a refusal under the tokens.
bool Dispatcher::GivesBackBlocked(const BlockedCommand& blocked) {
  std::string_view error;
  if (blocked.served()) {
    error = ErrorOfReply(blocked.reply());
  } else if (blocked.end() == BlockedCall::End::kError) {
    error = blocked.error().text;
  } else if (blocked.end() == BlockedCall::End::kRoleChange) {
    error = kUnblockedByRole;
  }
  return !error.empty() && runner_.GivesBack(error, blocked.command().Words());
}

}  // namespace norn
