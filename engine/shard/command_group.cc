#include "engine/shard/command_group.h"

#include <algorithm>

#include "engine/base/plant.h"
#include "engine/pubsub/tracking_word.h"
#include "engine/shard/room.h"
#include "engine/shard/routing.h"
#include "engine/shard/script_run.h"

namespace norn {

CommandGroup::CommandGroup(ExecutorState& state, Runner& runner, TokenSet& tokens,
                           std::vector<uint32_t>& shards, Session& session)
    : state_(state),
      runner_(runner),
      tokens_(tokens),
      shards_(shards),
      session_(session),
      client_(TrackedId(session)) {}

void CommandGroup::Begin() {
  options().locked = shards_;
  options().effects = &effects_;
  runner_.BeginGroup();
  effects_.BeginGroup();
}

bool CommandGroup::MakeRoom(bool for_any_shard) {
  if (has_room_) return *has_room_;
  if (state_.options().maxmemory == 0) return has_room_.emplace(true);
  if (shards_.empty()) return runner_.HasRoom({});
  // Memory that was granted in advance to the held shards says nothing about the others.
  if ((for_any_shard || tokens_.may_grow()) && shards_.size() < state_.shard_count)
    TakeBackRoom(state_, shards_.front());
  // Evictions are propagated whatever a script has chosen for its own writes.
  const bool to_log = to_log_;
  const bool to_replicas = to_replicas_;
  SetPropagation(true, true);
  has_room_ = runner_.HasRoom(shards_);
  SetPropagation(to_log, to_replicas);
  return *has_room_;
}

void CommandGroup::PassOnDeletions() {
  runner_.RecordDeletions(shards_);
  runner_.Settle();
  runner_.TellTrackers(shards_, ClientId{});
}

BusyWith CommandGroup::Grow(std::span<const uint32_t> wanted, bool refusable,
                            absl::FunctionRef<void()> while_waiting) {
  if (NORN_PLANTED("script-lets-go")) Aside([] {});
  runner_.Settle();
  BusyWith busy = BusyWith::kNothing;
  for (const uint32_t shard : wanted) {
    const auto at = std::ranges::lower_bound(shards_, shard);
    if (at != shards_.end() && *at == shard) continue;
    Wait("lock", session_, [&] { busy = tokens_.Grow(shard, refusable, while_waiting); });
    if (busy != BusyWith::kNothing) break;
    shards_.insert(at, shard);
  }
  options().locked = shards_;
  runner_.RestartClock();
  return busy;
}

void CommandGroup::Aside(absl::FunctionRef<void()> wait) {
  const bool to_log = to_log_;
  const bool to_replicas = to_replicas_;
  End();
  tokens_.Release();
  wait();
  CollectAgain();
  runner_.RestartClock();
  Begin();
  SetPropagation(to_log, to_replicas);
}

void CommandGroup::AfterYield(bool advances_time) {
  runner_.RestartClock();
  if (advances_time) runner_.told_ = runner_.time_.wall();
}

void CommandGroup::Run(CommandRef command, ReplyWriter& reply) {
  if (command.spec->placement == Placement::kScript) return RunScript(command, reply);
  RouteToOneShard(command, state_.view());
  if (!command.spec->Has(kTakesTokens)) return runner_.Run(command, session_, reply);
  Aside([&] { runner_.Run(command, session_, reply); });
}

void CommandGroup::RunScript(const CommandRef& command, ReplyWriter& reply) {
  if (state_.monitored) runner_.TellMonitors(command, session_, session_.db);
  std::optional<ScriptCall> call = ScriptCall::Resolve(command, session_, state_, runner_, reply);
  if (!call || call->Run(*this, session_, state_, runner_, reply)) return;
  runner_.Fail(*command.spec, kStrayedText, reply);
}

void CommandGroup::SetPropagation(bool to_log, bool to_replicas) {
  if (to_log == to_log_ && to_replicas == to_replicas_) return;
  TakeAside();
  to_log_ = to_log;
  to_replicas_ = to_replicas;
  options().effects = to_log && to_replicas ? &effects_ : &aside_;
}

void CommandGroup::TakeAside() {
  if (aside_.empty()) return;
  // The log and the replicas agree on what neither gets, but a snapshot has it.
  state_.node.NoteUnreplicatedChange();
  if (to_log_ || to_replicas_) {
    effects_.TakeFrom(aside_, to_log_ ? EffectLog::Audience::kLog : EffectLog::Audience::kReplicas);
  }
  aside_.Clear();
}

void CommandGroup::CollectAgain() {
  // What the primary sent is no client's, and a snapshot may wait for its end.
  const bool may_wait = client_ != ClientId{};
  for (;;) {
    Wait("lock", session_, [this] { tokens_.Collect(shards_); });
    if (!may_wait || state_.write_holds == 0) return;
    tokens_.Release();
    state_.waits.Wait("write_hold", session_);
  }
}

void CommandGroup::End() {
  state_.PassEventStop(session_);
  SetPropagation(true, true);
  effects_.EndGroup();
  options().effects = nullptr;
  options().locked = {};
  wrote_ |= !effects_.empty();
  if (!effects_.empty()) state_.effects.TakeFrom(effects_);
  runner_.EndGroup(shards_, client_);
}

}  // namespace norn
