#include "net/endpoint/forwarded_service.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/acl/users.h"
#include "engine/base/plant.h"
#include "engine/command/errors.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/script_flags.h"
#include "engine/exec/group/transaction.h"
#include "engine/pubsub/tracking_word.h"
#include "net/client/command_keys.h"

namespace norn::net::endpoint {
namespace {

bool IsDirective(const RawCommand& command) { return command.words[0].empty(); }

}  // namespace

void ForwardedService::Run(std::span<const RawCommand> commands, Session& session,
                           ReplyWriter& reply, ReplySink& sink) {
  local_.Begin(session, reply, sink);
  while (!commands.empty() && !session.close_after_reply && !sink.Gone()) {
    if (IsDirective(commands[0])) {
      session.close_after_reply |=
          !Obey({commands[0].words, commands[0].word_count}, session, sink);
      reply.set_resp(session.resp);
      commands = commands.subspan(1);
      continue;
    }
    const auto end =
        hub_.stopping() ? commands.begin() + 1 : std::ranges::find_if(commands, IsDirective);
    const auto run = static_cast<size_t>(end - commands.begin());
    if (hub_.stopping() && !session.endpoint.drops_commands &&
        !RunsDuringStop(commands[0], session)) {
      Return({.why = Returned::Why::kLater}, session);
    }
    if (!session.endpoint.drops_commands) {
      local_.Run(commands.first(run), LocalRunner::Leave::kAnyTime);
      if (const std::unique_ptr<Returned> returned = local_.TakeReturned())
        Return(*returned, session);
    }
    commands = commands.subspan(run);
  }
}

bool ForwardedService::RunsDuringStop(const RawCommand& command, const Session& session) const {
  if (hub_.stop_phase() == StopPhase::kClosing) return false;
  const std::span<const std::string_view> args(command.words, command.word_count);
  const CommandSpec* const spec = state_.names.Resolve(args).spec;
  if (spec == nullptr || !RefusalText(*spec, args, session, state_).empty()) return true;
  if (!session.transaction.open && FindTimeout(*spec, args)) return false;
  const CommandRef ref{.spec = spec, .words = command.words, .word_count = command.word_count};
  const uint64_t flags = spec->placement == Placement::kScript ? FlagsOfScript(ref, state_)
                                                               : FlagsWithQueue(*spec, session);
  return !HeldByPause(flags, PauseMode::kWrite);
}

bool ForwardedService::Obey(std::span<const std::string_view> args, Session& session,
                            ReplySink& sink) {
  const std::string_view name = args.size() > 1 ? args[1] : "";
  if (name == directive::kResume) {
    session.endpoint.drops_commands = false;
  } else if (name == directive::kUnwatch) {
    AbandonTransaction(session, state_);
  } else if (session.endpoint.drops_commands) {
    return true;
  } else if (name == directive::kContext) {
    const std::optional<Context> context = Context::Decode(args);
    if (!context) return false;
    Adopt(*context, session, sink);
  } else if (name == directive::kAtPrimary) {
    if (!local_.Leads()) Return({.why = Returned::Why::kLater}, session);
  } else if (name == directive::kAsking) {
    session.asking = true;
  } else if (name == directive::kAfterWrites) {
    session.wrote_before = true;
  } else if (name == directive::kMulti) {
    session.transaction.open = true;
  } else {
    return false;
  }
  return true;
}

std::string ForwardedService::Refusal(const Context& context, const Session& session) const {
  if (context.db >= state_.keyspaces[0]->database_count()) return std::string(kDbOutOfRange);
  if ((context.flags & Context::kSync) != 0 && state_.options().target_sync_replicas == 0) {
    return "ERR Synchronous replication is off at the node that serves this command";
  }
  if (state_.options().protected_mode && !session.is_local() &&
      acl::Find(*state_.users, acl::kDefaultUser)->needs_no_password()) {
    return "DENIED The node that serves this command runs in protected mode";
  }
  if (acl::Find(*state_.users, context.user) != nullptr) return {};
  return fmt::format("NOPERM User {} is not known to the node that serves this command",
                     context.user);
}

void ForwardedService::Adopt(const Context& context, Session& session, ReplySink& sink) {
  const auto has = [&](Context::Flag flag) { return (context.flags & flag) != 0; };
  if (((Context::FlagsOf(session) ^ context.flags) & (Context::kSync | Context::kAsync)) != 0) {
    if (!sink.Drain()) return;  // pending replies are sent under the old setting
    sink.SetDurability(has(Context::kSync)    ? Durability::kSync
                       : has(Context::kAsync) ? Durability::kAsync
                                              : Durability::kDefault);
  }
  if (std::string refusal = Refusal(context, session); !refusal.empty()) {
    return Return({.why = Returned::Why::kRefused, .error = std::move(refusal)}, session);
  }
  session.LogIn(has(Context::kOfNode) ? nullptr : acl::Find(*state_.users, context.user));
  if (NORN_PLANTED("endpoint-drops-rights")) session.LogIn(nullptr);
  session.endpoint.payer = has(Context::kOfNode) ? acl::Find(*state_.users, context.user) : nullptr;
  session.billing = context.billing();
  if (NORN_PLANTED("meter-counts-twice")) session.billing = Billing::kWhole;
  session.db = DbIndex{context.db};
  session.resp = has(Context::kResp3) ? Resp::k3 : Resp::k2;
  session.readonly = has(Context::kReadsAtReplica);
  session.no_touch = has(Context::kNoTouch);
  session.no_evict = has(Context::kNoEvict);
  session.import_source = has(Context::kImportSource);
  session.name = context.name;
  session.library = context.library();
  AdoptTrackingWord(session, context.tracking);
}

void ForwardedService::Return(const Returned& returned, Session& session) {
  session.endpoint.drops_commands = true;  // S2 of stream.h
  session.asking = false;
  if (session.transaction.open) AbandonTransaction(session, state_);
  local_.Append(returned.Encode());
}

}  // namespace norn::net::endpoint
