#include "engine/shard/dispatcher.h"

#include <fmt/format.h>

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/plant.h"
#include "engine/command/blocking.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/pubsub/tracking_word.h"
#include "engine/session/watched_wait.h"
#include "engine/shard/access_gate.h"
#include "engine/shard/budget/admission.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/collect_or_refuse.h"
#include "engine/shard/command_group.h"
#include "engine/shard/debug_session.h"
#include "engine/shard/gates.h"
#include "engine/shard/held_replies.h"
#include "engine/shard/held_writes.h"
#include "engine/shard/long_payload.h"
#include "engine/shard/redirect.h"
#include "engine/shard/room.h"
#include "engine/shard/routing.h"
#include "engine/shard/script_run.h"
#include "engine/shard/shard_prefetch.h"
#include "engine/shard/state/script_home.h"
#include "engine/shard/suspended_ack_wait.h"
#include "engine/shard/transaction.h"
#include "engine/shard/upkeep.h"

namespace norn {
namespace {

// Of a command that goes from shard to shard.
constexpr int kShardsAtOnce = 16;
constexpr size_t kScarceReplyBytes = size_t{16} * 1024;

// As long as it lives the runner gives way while it makes long replies.
class PacedReplies {
 public:
  PacedReplies(ByteBuffer& replies, Runner& runner) : replies_(replies) {
    runner.set_pace(Runner::Pace::kParks);
    replies.set_pace(runner.pace());
  }
  PacedReplies(const PacedReplies&) = delete;
  PacedReplies& operator=(const PacedReplies&) = delete;
  ~PacedReplies() { replies_.set_pace(nullptr); }

 private:
  ByteBuffer& replies_;
};

// SUBSCRIBE and its kin: what they reply is pushed, as messages are, and so comes whatever CLIENT REPLY said.
bool RepliesByPush(const CommandSpec* spec) {
  return spec != nullptr && spec->ChangesSubscriptions();
}

// XREAD and XREADGROUP wait only when they are told to.
bool MayWaitForKeys(const CommandRef& command) {
  if (command.spec->group != "stream") return true;
  for (const std::string_view word : command.Words().subspan(1)) {
    if (WordIs(word, "streams")) return false;
    if (WordIs(word, "block")) return true;
  }
  return false;
}

// SCAN from shard to shard, SRANDMEMBER and its kin with a count that lets elements come again.
bool MayGoOn(const CommandRef& command) {
  if (!command.spec->Has(kInSteps)) return false;
  return command.spec->placement == Placement::kScan ||
         (command.word_count > 2 && command.words[2].starts_with('-'));
}

bool FailsOver(const ExecutorState& state) {
  return (state.write_holds & static_cast<uint8_t>(WriteHold::kFailover)) != 0;
}

// The runner checks the lease of such a command under its tokens, with a clock that it reads anyway.
bool IsFencedLater(const CommandRef& command, const Session& session, const ExecutorState& state) {
  const Placement placement = command.spec->placement;
  return command.has_slot() && !session.transaction.open && placement != Placement::kScript &&
         placement != Placement::kDispatcher &&
         state.fence.refusal == cluster::WriteFence::Refusal::kNone;
}

// The source deletes a key when it reads the reply to RESTORE-ASKING. The key may be old, so durability-max-lag does not cover it.
bool BringsKeyUnderLag(const CommandSpec& spec, const ExecutorState& state) {
  return spec.Has(kAsking) && state.options().durability_max_lag != 0;
}

// An endpoint answers PING and serves channels while its own node loads data, or lacks its primary.
bool IgnoresCondition(const CommandSpec& spec) {
  return spec.Has(kPubSub) || (spec.placement == Placement::kHome && spec.Has(kFast) &&
                               (spec.flags & (kWrite | kReadonly)) == 0);
}

bool IsPlainWithSlot(const CommandRef& command) {
  return command.has_slot() && command.spec->placement == Placement::kKeys &&
         (command.spec->flags & (kPubSub | kAsksCluster)) == 0;
}

// Each of many pipelines may park with the replies that it has so far, which no sum counts.
bool ShouldDrain(const ByteBuffer& replies, const BudgetView& budget) {
  return IsMuch(replies) ||
         (replies.size() >= kScarceReplyBytes && budget.free_bytes < budget.budget_bytes / 2);
}

bool MaySendMessages(const CommandSpec& spec) {
  return (spec.Has(kPubSub) && spec.Has(kMayReplicate)) || spec.Has(kRunsMulti) ||
         spec.placement == Placement::kScript;
}

bool MayPark(const CommandRef& command) {
  return HasLongPayload(*command.spec, command.Words()) || MayGoOn(command) ||
         (command.spec->Has(kBlocking) && MayWaitForKeys(command));
}

}  // namespace

Dispatcher::Dispatcher(ExecutorState& state) : state_(state), runner_(state) {}

void Dispatcher::Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
                     ReplySink& sink) {
  sink_ = &sink;
  runner_.set_sink(&sink);
  clock_is_fresh_ = false;
  held_ = sink.held_replies();
  const PacedReplies paced(reply.out(), runner_);
  size_t at = 0;
  while (at < commands.size() && !session.close_after_reply) {
    const size_t begin = at;
    at = CollectWave(commands, begin, session);
    if (!wave_.empty()) {
      const size_t ran =
          held_ == nullptr ? RunFreeWave(session, reply) : RunHeldWave(session, reply);
      if (__builtin_expect(runner_.taken_back(), 0)) {
        stopped_at_ = begin + ran;
        break;
      }
      if (ShouldDrain(reply.out(), state_.budget) && !sink.Drain()) return;
      if (ran < wave_.size()) {
        at = begin + ran;
        has_next_ = false;
        continue;
      }
    }
    if (!has_next_) continue;
    has_next_ = false;
    if (own_keys_only_) {
      stopped_at_ = at;
      break;
    }
    behind_ = commands.subspan(at + 1);
    if (!next_.refused && BringsKeyUnderLag(*next_.ref.spec, state_) && held_ == nullptr) {
      durability_change_ = Durability::kSync;
      if (!ChangeDurability()) return;
    }
    RunSingle(next_, session, reply);
    if (runner_.taken_back()) {
      stopped_at_ = at;
      break;
    }
    if (HoldsReplies()) NoteSingle(next_, session, reply);
    if (session.blocked) break;  // it is suspended, and the sink keeps the commands behind it
    if (durability_change_ && !ChangeDurability()) return;
    ++at;
    if (ShouldDrain(reply.out(), state_.budget) && !sink.Drain()) return;
  }
  runner_.AwaitIndexes();
}

size_t Dispatcher::RunSome(std::span<const RawCommand> commands, Session& session,
                           ReplyWriter& reply, ReplySink& sink, Until until) {
  own_keys_only_ = until == Until::kNotOwnKeys;
  stopped_at_ = commands.size();
  Run(commands, session, reply, sink);
  own_keys_only_ = false;
  return stopped_at_;
}

[[gnu::noinline]] const CommandSpec* Dispatcher::Resolve(std::span<const std::string_view> words,
                                                         const Session& session, Prepared* out) {
  Resolved resolved = state_.names.Resolve(words);
  // A primary propagates some commands (DEL of an expired key) under the table's names, whatever clients call them.
  if (resolved.spec == nullptr && session.from_primary) resolved = ResolveCommand(words);
  if (resolved.spec == nullptr || resolved.unknown_subcommand) {
    out->refused = true;
    out->refusal =
        Refusal(session.authenticated ? UnknownCommandText(words, resolved.unknown_subcommand)
                                      : std::string(kNotLoggedIn));
    return nullptr;
  }
  const CommandSpec* const spec = resolved.spec;
  if (spec->parent == nullptr && spec->subcommands.empty()) names_.Remember(words[0], spec);
  return spec;
}

void Dispatcher::Prepare(const RawCommand& raw, const Session& session, Prepared* out) {
  const std::span<const std::string_view> words(raw.words, raw.word_count);
  const CommandSpec* spec = names_.Find(words[0]);
  out->ref.words = raw.words;
  out->ref.word_count = raw.word_count;
  out->ref.request_bytes = raw.request_bytes;
  out->ref.has_first_key_hash = false;
  out->ref.slot = CommandRef::kNoSlot;
  out->single_shard = false;
  if (spec == nullptr) spec = Resolve(words, session, out);
  out->ref.spec = spec;
  if (spec == nullptr) return;
  if (state_.slot_rules && RouteInStableSlot(session, out->ref)) {
    out->refused = out->redirected = false;
    out->single_shard = true;
    return;
  }
  Ask(session, out);
  if (out->refused) return;
  out->single_shard = RouteToOneShard(out->ref, state_.view());
  if ((spec->flags & (kBlocking | kInSteps | kTakesPayload | kPubSub)) != 0 &&
      (MayPark(out->ref) || (spec->Has(kPubSub) && state_.budget.tight)))  // PacePublisher
    out->single_shard = false;
  if (out->single_shard && copies_.WantsMget(out->ref) && !own_keys_only_)
    out->single_shard = false;
}

bool Dispatcher::RouteInStableSlot(const Session& session, CommandRef& command) const {
  const CommandSpec& spec = *command.spec;
  const bool has_one_key = spec.placement == Placement::kKeys && spec.simple_keys &&
                           spec.first_key == 1 && spec.last_key == 1;
  if (!has_one_key ||
      (spec.flags & (kBlocking | kInSteps | kTakesPayload | kPubSub | kAsksCluster)) != 0)
    return false;
  if (!session.unrestricted || session.from_primary || !state_.condition.usual() ||
      state_.fence.reads)
    return false;
  if (command.word_count < 2 || !PassesGates(spec, command.word_count, session)) return false;
  const Key key = state_.key_map.MakeKey(command.words[1]);
  if (!state_.stable_slots.Contains(key.slot)) return false;
  command.rights = session.rights;
  command.slot = key.slot.value;
  command.first_key_hash = key.hash;
  command.first_key_slot = key.slot;
  command.has_first_key_hash = true;
  command.shard = state_.key_map.ShardOf(key);
  return true;
}

void Dispatcher::Ask(const Session& session, Prepared* out) {
  const CommandSpec& spec = *out->ref.spec;
  const bool usual = (!state_.cluster_mode && state_.condition.usual()) || session.from_primary;
  out->ref.rights = session.rights;
  out->refused = !usual || !PassesGates(spec, out->ref.word_count, session);
  out->redirected = false;
  if (out->refused || !session.unrestricted) AskClosely(session, out);
}

[[gnu::noinline]] void Dispatcher::AskClosely(const Session& session, Prepared* out) {
  const CommandSpec& spec = *out->ref.spec;
  if (!out->refused && session.authenticated && MayRun(out->ref, session, state_)) return;
  // In a cluster nearly every command comes here, and only its slot can refuse it.
  if (state_.cluster_mode && session.unrestricted && state_.condition.usual() &&
      !state_.fence.reads && PassesGates(spec, out->ref.word_count, session)) {
    Refusal refusal = RedirectBeforeTokens(out->ref, session, state_);
    out->redirected = !refusal.empty();
    out->refused = out->redirected || (own_keys_only_ && !IsPlainWithSlot(out->ref));
    if (out->redirected) out->refusal = std::move(refusal);
    return;
  }
  // The gates said no at a glance; the text decides (a protected command may yet be allowed).
  out->refusal = Refusal(RefusalText(spec, out->ref.Words(), session, state_));
  if (out->refusal.empty()) out->refusal.text = AccessText(out->ref, session, state_);
  if (out->refusal.empty() && state_.cluster_mode) {
    out->refusal = RedirectBeforeTokens(out->ref, session, state_);
    out->redirected = !out->refusal.empty();
  }
  if (out->refusal.empty()) {
    out->refusal.text = RedirectToPrimaryText(spec, session, state_.condition);
    out->redirected = !out->refusal.empty();
  }
  if (out->refusal.empty()) out->refusal.text = SubscriberText(spec, session);
  if (out->refusal.empty() && !(out->ref.has_slot() && AwaitsRole(spec, state_)) &&
      !(session.endpoint.client != nullptr && IgnoresCondition(spec))) {
    out->refusal.text = ConditionText(spec, session, state_.condition);
  }
  if (out->refusal.empty()) out->refusal.text = HealthText(spec, session, state_);
  if (state_.fence.reads && out->refusal.empty() && !IsFencedLater(out->ref, session, state_)) {
    out->refusal.text = EarlyFenceText(out->ref, session);
  }
  out->refused = !out->refusal.empty() || (own_keys_only_ && !IsPlainWithSlot(out->ref));
}

bool Dispatcher::MayJoinWave(const Prepared& prepared, const Session& session) const {
  return prepared.single_shard && !IsHeld(prepared.ref, session) && !session.transaction.open &&
         !session.asking && !(session.tracking != nullptr && session.tracking->caching) &&
         session.reply_mode == ReplyMode::kOn &&
         !(BringsKeyUnderLag(*prepared.ref.spec, state_) && held_ == nullptr) &&
         (session.from_primary ||
          (state_.PauseInForce().mode == PauseMode::kNone && !state_.budget.writes_wait));
}

[[gnu::flatten]] size_t Dispatcher::CollectWave(std::span<const RawCommand> commands, size_t begin,
                                                Session& session) {
  wave_.clear();
  // The last pipeline, of another client, may have ended between a wave and the command after it.
  has_next_ = false;
  size_t at = begin;
  for (; at < commands.size() && wave_.size() < Wave::kCommandsMax; ++at) {
    Prepare(commands[at], session, &next_);
    if (!MayJoinWave(next_, session)) {
      has_next_ = true;
      return at;
    }
    if (!wave_.empty()) wave_.back().NoteNext(next_.ref);
    wave_.push_back(next_.ref);
  }
  return at;
}

size_t Dispatcher::RunWave(Session& session, ReplyWriter& reply) {
  clock_is_fresh_ = false;
  const auto [ran, next] = wave_runner_.Run(wave_, session, reply);
  if (next == Wave::Need::kNothing) return ran;
  CommandRef& command = wave_[ran];
  command.is_repeated = false;
  if (next == Wave::Need::kWait) {
    if (state_.budget.tight && reply.out().size() >= kScarceReplyBytes) RefreshBudget(state_);
    RunWithTokens(command, session, reply);
    return ran + 1;
  }
  if (state_.budget.tight && reply.out().empty()) reply.out().Release();  // many may yield here
  state_.env.executor().Yield();
  HasPauses(*command.spec) ? RunLongRead(command, session, reply)
                           : RunAgain(command, session, reply);
  if (NORN_PLANTED("wave-rest")) return wave_.size();
  return ran + 1;
}

void Dispatcher::RunSingle(Prepared& prepared, Session& session, ReplyWriter& reply) {
  if (session.reply_mode == ReplyMode::kSkipNext) session.reply_mode = ReplyMode::kSkipThis;
  reply_begin_ = reply.out().size();
  script_fenced_ = false;
  ++session.commands_processed;
  RunSingleNow(prepared, session, reply);
  if (state_.budget.tight && !prepared.refused && !session.from_primary &&
      MaySendMessages(*prepared.ref.spec)) {
    PacePublisher(state_);
    clock_is_fresh_ = false;
  }
  const bool dropped =
      session.reply_mode == ReplyMode::kOff || session.reply_mode == ReplyMode::kSkipThis;
  if (dropped && !reply.out().exceeded() &&
      (prepared.refused || !RepliesByPush(prepared.ref.spec))) {
    reply.out().Truncate(reply_begin_);
  }
  if (session.reply_mode == ReplyMode::kSkipThis) session.reply_mode = ReplyMode::kOn;
  const bool asks = prepared.ref.spec != nullptr && prepared.ref.spec->Has(kAsksForNext);
  if (session.asking && !session.transaction.open && !asks) session.asking = false;
  const bool keeps = prepared.ref.spec != nullptr && prepared.ref.spec->Has(kKeepsCaching);
  if (session.tracking != nullptr && !session.transaction.open && !keeps) {
    session.tracking->caching = false;
  }
}

// ---- synchronous replication ----

// The option may have been switched on while a command waited.
bool Dispatcher::HoldsReplies() {
  if (held_ == nullptr && state_.waits_for_commits()) held_ = sink_->held_replies();
  return held_ != nullptr;
}

size_t Dispatcher::RunFreeWave(Session& session, ReplyWriter& reply) {
  const size_t begin = reply.out().size();
  const size_t ran = RunAnsweredWave(session, reply);
  if (__builtin_expect(HoldsReplies(), 0)) {
    held_->BeginAt(begin);
    for (size_t i = 0; i < ran; ++i) held_->Hold(wave_[i]);
  }
  return ran;
}

size_t Dispatcher::RunHeldWave(Session& session, ReplyWriter& reply) {
  // PUBLISH touches no data. It runs alone, so that its reply can be told from the others.
  const bool keeps = !TouchesData(wave_[0]);
  const size_t whole = wave_.size();
  const auto end = std::find_if_not(wave_.begin(), wave_.end(), TouchesData);
  const std::vector<CommandRef> rest(keeps ? end + 1 : end, wave_.end());
  wave_.resize(whole - rest.size());
  const size_t begin = reply.out().size();
  const size_t ran = RunAnsweredWave(session, reply);
  held_->BeginAt(begin);
  if (keeps && !reply.out().exceeded()) held_->Keep(reply.out().view().substr(begin));
  for (size_t i = 0; i < ran && !keeps; ++i) held_->Hold(wave_[i]);
  wave_.insert(wave_.end(), rest.begin(), rest.end());
  return ran;
}

void Dispatcher::NoteSingle(const Prepared& prepared, const Session& session, ReplyWriter& reply) {
  const ByteBuffer& out = reply.out();
  if (out.size() <= reply_begin_) return;  // CLIENT REPLY OFF
  held_->BeginAt(reply_begin_);
  if (script_fenced_) return held_->Keep(out.view().substr(reply_begin_));
  const bool ran = !prepared.refused && !session.transaction.open;
  if (ran && TouchesData(prepared.ref)) return held_->Hold(prepared.ref);
  // An error after the gates, such as ASK for WATCH or a queued command, tells which keys are here.
  const bool tells_of_keys = !prepared.refused && out.view()[reply_begin_] == '-' &&
                             prepared.ref.has_slot() && !prepared.ref.spec->Has(kPubSub);
  if (tells_of_keys) return held_->Hold(prepared.ref);
  held_->Keep(out.view().substr(reply_begin_));
}

std::string Dispatcher::EarlyFenceText(const CommandRef& command, const Session& session) const {
  if (session.from_primary || !NeedsLease(command, session)) return {};
  if (FailsOver(state_) || IsHeld(command, session)) return {};  // it waits, and is asked again
  // A transaction is refused whole, so its scripts cannot run until they write.
  const bool write = (FlagsWithQueue(*command.spec, session) & kWrite) != 0 ||
                     (state_.fence.StopsCommits() && command.spec->Has(kRunsMulti) &&
                      QueuesWritingScript(session, state_));
  return FenceText(write, session, state_, state_.env.clock().Now());
}

void Dispatcher::RunClientDurability(const CommandRef& command, ReplyWriter& reply) {
  const std::string_view mode = command.words[2];
  const bool sync = WordIs(mode, "sync");
  if (!sync && !WordIs(mode, "async")) return runner_.Fail(*command.spec, kSyntaxError, reply);
  if (sync && state_.options().target_sync_replicas == 0) {
    return runner_.Fail(*command.spec,
                        "ERR Synchronous replication is off: see target-sync-replicas", reply);
  }
  ++state_.stats.commands[command.spec->id].calls;
  ++state_.stats.commands_processed;
  reply.Ok();
  durability_change_ = sync ? Durability::kSync : Durability::kAsync;
}

// The replies so far leave under the old setting.
bool Dispatcher::ChangeDurability() {
  const bool alive = state_.options().target_sync_replicas == 0 || sink_->Drain();
  sink_->SetDurability(*std::exchange(durability_change_, std::nullopt));
  held_ = sink_->held_replies();
  return alive;
}

void Dispatcher::RefuseSingle(Prepared& prepared, Session& session, ReplyWriter& reply) {
  const CommandSpec* spec = prepared.ref.spec;
  BreakTransaction(session);
  if (spec == nullptr && IsHttp(prepared.ref.words[0]) && session.handle != nullptr) {
    session.close_after_reply = true;
    return sink_->OnHttp();
  }
  if (spec != nullptr && spec->Has(kRunsMulti)) {
    AbandonTransaction(session, state_);
    if (!prepared.redirected) {
      std::string_view reason = prepared.refusal.text;
      if (reason.starts_with("ERR ")) reason.remove_prefix(4);
      prepared.refusal.text = fmt::format("{}{}", kExecAbortedBecause, reason);
    }
  }
  runner_.Refuse(spec, prepared.refusal, reply);
}

bool Dispatcher::MayQueue(const CommandRef& command, Session& session, ReplyWriter& reply) {
  const bool asks_slot = HasOpenSlot(command, state_);
  const bool asks_memory = command.spec->Has(kDenyOom) && !HasRoomToSpare(state_);
  if (!asks_slot && !asks_memory) return true;
  const std::vector<uint32_t> shards = ShardsOf(command, state_.view());
  TokenSet tokens(state_.env.executor(), state_.shards);
  tokens.Collect(shards);
  runner_.RestartClock();
  Refusal refusal;
  if (asks_slot) {
    refusal = RedirectOfQueued(command, session, state_, runner_.MomentOf(command, session),
                               runner_.instant());
  }
  if (refusal.empty() && !runner_.FitsMemory(*command.spec, shards))
    refusal.text = OutOfMemoryText(state_);
  runner_.Settle();
  if (refusal.empty()) return true;
  BreakTransaction(session);
  runner_.Refuse(command.spec, refusal, reply);
  return false;
}

void Dispatcher::RunSingleNow(Prepared& prepared, Session& session, ReplyWriter& reply) {
  const CommandRef& command = prepared.ref;
  if (!std::exchange(clock_is_fresh_, false)) runner_.RestartClock();
  if (prepared.refused) return RefuseSingle(prepared, session, reply);
  const CommandSpec& spec = *command.spec;
  session.last_command = &spec;
  session.wrote |= Reaches(spec) || spec.placement == Placement::kDispatcher;
  if (state_.budget.writes_wait && !AwaitMemory(command, session)) return;
  if (!AwaitPause(command, session)) return;
  if (session.transaction.open && !spec.Has(kNotQueued)) {
    const bool goes_home =
        spec.place != nullptr && spec.PlacementOf(command.Words()) == Placement::kHome;
    if (goes_home) {  // it would wait for tokens that EXEC holds
      BreakTransaction(session);
      return runner_.Refuse(&spec, NotInTransaction(spec), reply);
    }
    if (MayQueue(command, session, reply)) QueueCommand(command, session, reply);
    return;
  }
  if (IsHeld(command, session)) {
    if (!AwaitSlot(prepared, session)) return;
    if (prepared.refused) return RefuseSingle(prepared, session, reply);
  }
  if (spec.placement == Placement::kDispatcher) {
    if (spec.Has(kSetsDurability)) return RunClientDurability(command, reply);
    return RunTransactionCommand(command, session, state_, runner_, reply);
  }
  if (spec.placement == Placement::kScript) return RunScript(command, session, reply);
  if (spec.PlacementOf(command.Words()) == Placement::kHome) {
    // Valkey: so are others that need no key. Here whoever looks for the cause is served, but not a health check.
    const std::string_view busy = state_.scripts->busy_text();
    if (!busy.empty() && spec.Has(kFast) && !spec.Has(kAllowBusy) && !session.from_primary) {
      return runner_.Refuse(&spec, busy, reply);
    }
    if (spec.Has(kBlocking)) return RunAckWait(command, session, runner_, reply, *sink_);
    runner_.Run(command, session, reply);
    clock_is_fresh_ = spec.Has(kFast) && !IsMuch(reply.out()) && !spec.Has(kResetsClient);
    reply.set_resp(session.resp);
    if (spec.Has(kResetsClient)) durability_change_ = Durability::kDefault;
    return;
  }
  if (MayGoOn(command)) return RunInSteps(command, session, reply);
  if (TakesOwnTokens(spec, state_.slot_rules && !session.from_primary) ||
      (spec.Has(kAsksCluster) && state_.slot_rules)) {
    return RunWithOwnTokens(command, session, reply);
  }
  if (copies_.ServeMget(command, session, reply)) return;
  const auto run = [&] { RunWithTokens(command, session, reply); };
  if (!HasLongPayload(spec, command.Words())) return run();
  RunWithLongPayload(command, session, state_, *sink_, run);
}

void Dispatcher::RunInSteps(CommandRef command, Session& session, ReplyWriter& reply) {
  NextStep next;
  next.shard = command.shard;
  int shards = 0;  // since others had a turn
  do {
    // A shard with little in it takes no time.
    const bool goes_on_there = next.begun && next.shard == command.shard;
    if (goes_on_there || ++shards > kShardsAtOnce) {
      state_.env.executor().Yield();
      shards = 0;
    }
    if (std::exchange(next.met_empty_shard, false)) SkipEmptyShards(session.db, next);
    next.asked = false;
    command.shard = next.shard;
    const size_t step_begin = reply.out().size();
    TokenSet tokens(state_.env.executor(), state_.shards);
    const auto drop_reply = [&] {
      if (!reply.out().exceeded()) reply.out().Truncate(reply_begin_);
    };
    if (!CollectOrRefuse(tokens, {next.shard}, runner_, command.spec, reply, drop_reply)) return;
    runner_.RestartClock();
    runner_.Run(command, session, reply, nullptr, &next);
    runner_.Settle();
    if (runner_.taken_back()) return reply.out().Truncate(next.begun ? reply_begin_ : step_begin);
    if (next.begun && reply.errors() > 0 && !reply.out().exceeded()) {
      // The slot has gone, or the type has changed: the error alone is the reply.
      const std::string error(reply.out().view().substr(step_begin));
      reply.out().Truncate(reply_begin_);
      reply.Raw(error);
    }
  } while (next.asked && !sink_->Gone() && !reply.out().exceeded());
}

bool Dispatcher::TakeTokens(CommandRef& command, const std::vector<uint32_t>& shards,
                            TokenSet& tokens, Session& session, ReplyWriter& reply) {
  PrefetchShards(shards, state_);
  if (command.spec->placement == Placement::kKeys) tokens.KeepCopies();
  while (true) {
    if (session.from_primary) {
      tokens.Collect(shards);
      if (AwaitHeldValue(command, session, shards, tokens, state_)) continue;
      return true;
    }
    if (!CollectOrRefuse(tokens, shards, runner_, command.spec, reply)) return false;
    PrefetchTables(shards, state_, session.db);
    if (AwaitHeldValue(command, session, shards, tokens, state_)) {
      if (session.close_after_reply) return false;
      continue;
    }
    // A pause that began while the tokens were collected waits for those who hold them, not for us. Likewise its slot.
    const PauseMode pause = state_.PauseInForce().mode;
    if (pause != PauseMode::kNone && HeldByPause(FlagsOf(command, session), pause)) {
      tokens.Release();
      if (!AwaitPause(command, session)) return false;
      continue;
    }
    if (!IsHeld(command, session)) return true;
    tokens.Release();
    Prepared again{.ref = command, .refusal = {}};
    if (!AwaitSlot(again, session)) return false;
    if (again.refused) {
      RefuseSingle(again, session, reply);
      return false;
    }
    command = again.ref;
  }
}

// Its client reads the lines of the session before the reply, and the end of the connection behind it.
bool Dispatcher::DebugScript(ScriptCall& call, CommandGroup& group, Session& session,
                             ReplyWriter& reply) {
  ByteBuffer result;
  ReplyWriter writer(result, session.resp);
  DebugSession debug(group, session, state_, runner_, reply);
  const bool done = call.Run(group, session, state_, runner_, writer, &debug);
  reply.Raw(result.view());
  reply_begin_ = 0;
  session.script_debug = ScriptDebug::kNo;
  session.close_after_reply = true;
  return done;
}

void Dispatcher::RunScript(CommandRef command, Session& session, ReplyWriter& reply) {
  if (state_.monitored) runner_.TellMonitors(command, session, session.db);
  const bool debugs =
      session.script_debug != ScriptDebug::kNo && !command.spec->Has(kCallsFunction);
  if (debugs && command.spec->Has(kNamesScript)) {
    return runner_.Fail(*command.spec, "ERR Please use EVAL instead of EVALSHA for debugging",
                        reply);
  }
  std::optional<ScriptCall> call = ScriptCall::Resolve(command, session, state_, runner_, reply);
  if (!call) return;
  bool wrote = false;
  for (bool done = false; !done;) {
    MemoryTurn turn;
    const absl::Cleanup release = [&] { turn.Release(state_); };
    call->set_turn(&turn);
    if (state_.budget.tight && !session.from_primary &&
        (call->needs_turn() || RequestsTakeTurns(state_))) {
      turn.AwaitForRequest(state_, [this] { return sink_->Gone(); });
    }
    std::vector<uint32_t> shards = debugs ? EveryShard(state_.shard_count) : call->Shards(state_);
    TokenSet tokens(state_.env.executor(), state_.shards);
    if (call->NeedsLock(state_)) tokens.AllowGrowth(runner_.wall());
    if (!TakeTokens(command, shards, tokens, session, reply)) return;
    if (shards.size() > 1) ++state_.stats.multi_shard_commands;
    runner_.RestartClock();
    const Refusal redirect = RedirectUnderTokens(
        command, session, state_, runner_.MomentOf(command, session), runner_.instant());
    if (!redirect.empty()) return runner_.Refuse(command.spec, redirect, reply);
    call->Prefetch(ScriptCall::Part::kPlaces, session, state_);
    if (!behind_.empty() && shards.size() == state_.shard_count) {
      ScriptCall::PrefetchNext({behind_[0].words, behind_[0].word_count}, session, state_);
    }
    CommandGroup group(state_, runner_, tokens, shards, TrackedId(session));
    group.Begin();
    done = debugs ? DebugScript(*call, group, session, reply)
                  : call->Run(group, session, state_, runner_, reply);
    group.End();
    wrote = group.wrote();
    if (!call->AwaitCopy(session, tokens, state_)) return;
  }
  script_fenced_ = call->fenced();
  if (script_fenced_ && !reply.out().exceeded() &&
      runner_.GivesBack(ErrorOfReply(reply.out().view().substr(reply_begin_)))) {
    return reply.out().Truncate(reply_begin_);
  }
  if (wrote && !session.from_primary && !script_fenced_)
    AnswerIfKept(reply_begin_, session, state_, reply);
}

void Dispatcher::RunWithTokens(CommandRef command, Session& session, ReplyWriter& reply) {
  const bool whole = command.spec->placement == Placement::kAllShards;
  if (whole && RunOnFewShards(command, session, reply)) return;
  if (HasPauses(*command.spec)) return RunLongRead(command, session, reply);
  const std::vector<uint32_t> shards = OwnShardsOf(command, state_.view());
  if (command.spec->Has(kWholeDbs)) {
    NextStep flush;
    RunOnShards(command, shards, &flush, session, reply);
    if (flush.awaits_freeing && !session.from_primary) FreeAllDeleted(state_);
    return;
  }
  if (!MayFollowLinks(*command.spec, state_.key_map) || shards.size() == state_.shard_count) {
    return RunOnShards(command, shards, nullptr, session, reply);
  }
  NextStep with_every_shard;
  RunOnShards(command, shards, &with_every_shard, session, reply);
  if (with_every_shard.asked) RunAgain(command, session, reply);
}

void Dispatcher::RunAgain(CommandRef command, Session& session, ReplyWriter& reply) {
  const std::vector<uint32_t> shards = ShardsOf(command, state_.view());
  TokenSet tokens(state_.env.executor(), state_.shards);
  if (!TakeTokens(command, shards, tokens, session, reply)) return;
  if (shards.size() > 1) ++state_.stats.multi_shard_commands;
  runner_.RestartClock();
  runner_.HoldShards(shards);
  runner_.set_unmonitored(true);
  runner_.Run(command, session, reply);
  runner_.set_unmonitored(false);
  runner_.HoldShards({});
  runner_.Settle();
}

void Dispatcher::RunOnShards(CommandRef command, const std::vector<uint32_t>& shards,
                             NextStep* next, Session& session, ReplyWriter& reply) {
  TokenSet tokens(state_.env.executor(), state_.shards);
  if (!TakeTokens(command, shards, tokens, session, reply)) return;
  if (shards.size() > 1) ++state_.stats.multi_shard_commands;
  KeyWait wait;
  const bool may_wait = command.spec->Has(kBlocking) && !session.from_primary;
  runner_.RestartClock();
  runner_.HoldShards(shards);
  runner_.Run(command, session, reply, may_wait ? &wait : nullptr, next);
  runner_.HoldShards({});
  runner_.Settle();
  if (wait.asked) AwaitKeys(command, std::move(wait), tokens, session, reply);
}

bool Dispatcher::IsHeld(const CommandRef& command, const Session& session) const {
  if (!command.has_slot() || session.from_primary) return false;
  if (AwaitsLease(command, state_) || AwaitsRole(*command.spec, state_)) return true;
  if (state_.single_server && !ReasonToWait(command, session, state_).empty()) return true;
  return !state_.routes.held.empty() && state_.routes.held.Contains(SlotId{command.slot});
}

// Then it is asked anew where the command belongs.
bool Dispatcher::AwaitSlot(Prepared& prepared, Session& session) {
  const Instant began = state_.env.clock().Now();
  while (!prepared.refused && IsHeld(prepared.ref, session)) {
    Instant until =
        AwaitsLease(prepared.ref, state_) ? state_.fence.awaited_until : Instant::Never();
    std::string reason = state_.single_server ? ReasonToWait(prepared.ref, session, state_) : "";
    if (!reason.empty()) {
      until = began + PrimaryPatience(state_.options());
      if (state_.env.clock().Now() >= until) {
        session.close_after_reply = MayBeReplaced(state_);
        prepared.refused = true;
        prepared.refusal = Refusal(std::move(reason));
        return !session.close_after_reply;
      }
    }
    if (!WaitWatched(session, state_.held_fibers, until)) return false;
    Ask(session, &prepared);
  }
  runner_.RestartClock();
  return true;
}

uint64_t Dispatcher::FlagsOf(const CommandRef& command, const Session& session) const {
  // A failover takes the lease away, which reads need too under synchronous replication.
  if (state_.fence.reads && FailsOver(state_) && NeedsLease(command)) return kMayReplicate;
  return FlagsWithScripts(command, session, state_);
}

bool Dispatcher::AwaitPause(const CommandRef& command, Session& session) {
  if (session.from_primary) return true;
  for (Pause pause = state_.PauseInForce(); pause.mode != PauseMode::kNone;
       pause = state_.PauseInForce()) {
    if (!HeldByPause(FlagsOf(command, session), pause.mode)) return true;
    session.paused = true;
    const bool stays = WaitWatched(session, state_.paused_fibers, pause.until);
    session.paused = false;
    runner_.RestartClock();
    if (!stays) return false;
  }
  return true;
}

}  // namespace norn
