#include "engine/exec/dispatcher.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/cross_slot.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/held_replies.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/group/transaction.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/memory/tier_worker.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/script_home.h"
#include "engine/exec/run/blocking.h"
#include "engine/exec/run/long_payload.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/exec/run/suspended_ack_wait.h"

namespace norn {
namespace {

constexpr size_t kScarceReplyBytes = size_t{16} * 1024;

// Lets the runner yield during long replies, as long as this object lives.
class PacedReplies {
 public:
  PacedReplies(ByteBuffer& replies, ReplyPace* pace) : replies_(replies) { replies.set_pace(pace); }
  PacedReplies(const PacedReplies&) = delete;
  PacedReplies& operator=(const PacedReplies&) = delete;
  ~PacedReplies() { replies_.set_pace(nullptr); }

 private:
  ByteBuffer& replies_;
};

// The sink of a shared wave. It takes every refused command back, because only the client's own
// service knows whether to reply the error or to send the command elsewhere.
class TakesAllBack final : public ReplySink {
 public:
  bool Drain() override { return true; }
  bool TakesBack(std::string_view, std::span<const std::string_view>) override { return true; }
};

// Tells whether the command's reply is pushed like a message, so that CLIENT REPLY does not
// suppress it.
bool RepliesByPush(const CommandSpec* spec) {
  return spec != nullptr && spec->ChangesSubscriptions();
}

// Tells whether the command brings a migrated key while durability-max-lag is set. The source
// deletes the key when it reads the reply. The key may be older than the lag, so the reply must
// wait for the commit.
bool BringsKeyUnderLag(const CommandSpec& spec, const ExecutorState& state) {
  return spec.Has(kAsking) && state.options().durability_max_lag != 0;
}

// Tells whether to send the replies so far. The threshold is lower while memory is short, because
// many pipelines may park with replies that no sum counts.
bool ShouldDrain(const ByteBuffer& replies, const BudgetView& budget) {
  return IsMuch(replies) ||
         (replies.size() >= kScarceReplyBytes && budget.free_bytes < budget.budget_bytes / 2);
}

// Tells whether client libraries send this unknown command on every connection, and go on after its error. Counting those errors would
// hide real ones, and a reply of OK would promise a feature.
bool IsFeatureProbe(std::span<const std::string_view> words) {
  return words.size() >= 2 && WordIs(words[0], "client") && WordIs(words[1], "maint_notifications");
}

bool MaySendMessages(const CommandSpec& spec) {
  return (spec.Has(kPubSub) && spec.Has(kMayReplicate)) || spec.Has(kRunsMulti) ||
         spec.placement == Placement::kScript;
}

// Tells whether the transaction can still run with this command. The margin for one more such
// command ends it here, with an error, before the limit of its input would close the connection.
bool FitsQueue(const CommandRef& command, const Session& session, ExecutorState& state) {
  constexpr uint64_t kShortQueueBytes = 64 * 1024;
  const Transaction& transaction = session.transaction;
  if (!state.budget.on() || session.from_primary || transaction.queued_bytes <= kShortQueueBytes)
    return true;
  const uint64_t bytes = transaction.queued_bytes + 2 * command.request_bytes + kShortQueueBytes;
  const uint64_t args =
      transaction.queued_args + transaction.queued_args / 16 + 2 * command.word_count;
  const uint64_t needed_bytes = bytes + args * kQueuedArgBytes + RequestCost(state, bytes, args);
  return needed_bytes <= state.budget.free_bytes / 2 || FitsAtRest(state, needed_bytes);
}

}  // namespace

Dispatcher::Dispatcher(ExecutorState& state) : state_(state) {}

void Dispatcher::Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
                     ReplySink& sink) {
  if (__builtin_expect(state_.tier != nullptr, 0) && state_.options().debug_tier_interval == 0)
    state_.tier_worker->MoveAll();
  const PacedReplies paced(reply.out(), BeginPipeline(sink));
  clock_is_fresh_ = false;
  size_t at = 0;
  while (at < commands.size() && !session.close_after_reply) {
    if (__builtin_expect(runner_.IsTurnOver(), 0)) {
      YieldTurn();
      continue;  // the client may have been closed meanwhile
    }
    FollowAllocations(state_);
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
    if (gate_.own_keys_only()) {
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
    if (session.blocked) break;  // suspended: the sink keeps the commands behind it
    if (durability_change_ && !ChangeDurability()) return;
    ++at;
    if (ShouldDrain(reply.out(), state_.budget) && !sink.Drain()) return;
  }
  AwaitIndexes(session);
}

size_t Dispatcher::RunSome(std::span<const RawCommand> commands, Session& session,
                           ReplyWriter& reply, ReplySink& sink, Until until) {
  gate_.set_own_keys_only(until == Until::kNotOwnKeys);
  stopped_at_ = commands.size();
  Run(commands, session, reply, sink);
  gate_.set_own_keys_only(false);
  return stopped_at_;
}

void Dispatcher::Resume(SuspendedCommand& command, Session& session, ReplyWriter& reply,
                        ReplySink& sink) {
  ReplyPace* const pace = BeginPipeline(sink);
  solo_.BeginReply(reply.out());
  if (auto* const wait = dynamic_cast<SuspendedAckWait*>(&command))
    return FinishAckWait(*wait, *session.last_command, state_, runner_, reply);
  auto& blocked = static_cast<BlockedCommand&>(command);
  const PacedReplies paced(reply.out(), pace);
  solo_.AwaitBlocked(blocked, session, reply);
  if (HoldsReplies()) NoteSingle({.ref = blocked.command(), .refusal = {}}, session, reply);
  AwaitIndexes(session);
}

ReplyPace* Dispatcher::BeginPipeline(ReplySink& sink) {
  sink_ = &sink;
  solo_.set_sink(&sink);
  held_ = sink.held_replies();
  return runner_.BeginPipeline(sink);
}

[[gnu::noinline]] void Dispatcher::YieldTurn() {
  state_.env.executor().Yield();
  runner_.BeginTurn();
  clock_is_fresh_ = false;
}

void Dispatcher::AwaitIndexes(Session& session) {
  if (__builtin_expect(!runner_.TakeIndexWork(), 1)) return;
  Wait("indexes", session, [this] { state_.indexes->CatchUp(); });
}

bool Dispatcher::MayJoinWave(const PreparedCommand& prepared, const Session& session) const {
  const CommandRef& command = prepared.ref;
  if (!prepared.may_join_wave || gate_.MayWaitInWave(command, session)) return false;
  if (__builtin_expect(command.request_bytes >= state_.budget.plain_request_bytes, 0) &&
      (gate_.MayWait(command, session) || runner_.NeedsPermit(command, session)))
    return false;
  if (session.transaction.open || HasFlagsForOneCommand(session)) return false;
  if (__builtin_expect((command.spec->flags & (kAsking | kGetsStrings)) == 0, 1)) return true;
  if (BringsKeyUnderLag(*command.spec, state_) && held_ == nullptr) return false;
  return gate_.own_keys_only() || !copies_.WantsMget(command);
}

[[gnu::flatten]] size_t Dispatcher::CollectWave(std::span<const RawCommand> commands, size_t begin,
                                                Session& session) {
  wave_.clear();
  // The previous pipeline, of another client, may have ended between a wave and the next command.
  has_next_ = false;
  size_t at = begin;
  for (; at < commands.size() && wave_.size() < Wave::kCommandsMax; ++at) {
    gate_.Prepare(commands[at], session, &next_);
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
  const Wave::Sender sender{session, reply};
  const auto [ran, next] = wave_runner_.Run(wave_, {&sender, 1});
  if (next == Wave::Need::kNothing) return ran;
  CommandRef& command = wave_[ran];
  command.is_repeated = false;
  if (next == Wave::Need::kWait) {
    if (state_.budget.tight && reply.out().size() >= kScarceReplyBytes) RefreshBudget(state_);
    if (state_.tier != nullptr) ReadAhead(std::span(wave_).subspan(ran), session, state_);
    solo_.RunWithLocks(command, session, reply);
    return ran + 1;
  }
  if (state_.budget.tight && reply.out().empty()) reply.out().Release();  // many may yield here
  state_.env.executor().Yield();
  HasPauses(*command.spec) ? solo_.RunLongRead(command, {}, session, reply)
                           : solo_.RunAgain(command, session, reply);
  if (NORN_PLANTED("wave-rest")) return wave_.size();
  return ran + 1;
}

void Dispatcher::RunSingle(PreparedCommand& prepared, Session& session, ReplyWriter& reply) {
  if (session.reply_mode == ReplyMode::kSkipNext) session.reply_mode = ReplyMode::kSkipThis;
  solo_.BeginReply(reply.out());
  ++session.commands_processed;
  AdmitAndRun(prepared, session, reply);
  if (state_.budget.tight && !prepared.refused && !session.from_primary &&
      MaySendMessages(*prepared.ref.spec)) {
    PacePublisher(state_, session);
    clock_is_fresh_ = false;
  }
  const bool dropped =
      session.reply_mode == ReplyMode::kOff || session.reply_mode == ReplyMode::kSkipThis;
  if (dropped && !reply.out().exceeded() &&
      (prepared.refused || !RepliesByPush(prepared.ref.spec))) {
    reply.out().Truncate(solo_.reply_begin());
  }
  if (session.reply_mode == ReplyMode::kSkipThis) session.reply_mode = ReplyMode::kOn;
  const bool asks = prepared.ref.spec != nullptr && prepared.ref.spec->Has(kAsksForNext);
  if (session.asking && !session.transaction.open && !asks) session.asking = false;
  const bool keeps = prepared.ref.spec != nullptr && prepared.ref.spec->Has(kKeepsCaching);
  if (session.tracking != nullptr && !session.transaction.open && !keeps) {
    session.tracking->caching = false;
  }
}

void Dispatcher::AdmitAndRun(PreparedCommand& prepared, Session& session, ReplyWriter& reply) {
  CHECK(!session.executing);              // W2
  CHECK(session.wait_reason == nullptr);  // W2
  CHECK(wave_locks_.Held().empty());      // A1 of memory/admission.h
  CHECK(state_.effects.empty());          // U2 of run/runner.h
  bool clock_is_fresh = std::exchange(clock_is_fresh_, false);
  GateResult result = GateResult::kRefused;
  if (!prepared.refused) {
    const CommandSpec& spec = *prepared.ref.spec;
    session.last_command = &spec;
    session.wrote |=
        AwaitsLog(prepared.ref, state_.ReadsAwaitLog()) || spec.placement == Placement::kDispatcher;
    result = GateResult::kRun;
    if (gate_.MayWait(prepared.ref, session)) {
      result = gate_.Admit(prepared, behind_.size(), session, *sink_);
      clock_is_fresh = false;
    }
    if (result == GateResult::kRun && runner_.NeedsPermit(prepared.ref, session)) {
      if (!runner_.TakePermit(prepared.ref, session, *sink_))
        result = RefuseForMemory(prepared, kNoRoomInProcess, session);
      clock_is_fresh = false;
    }
  }
  const auto run = [&] {
    if (result == GateResult::kRun) RunAdmitted(prepared.ref, session, reply);
    if (result == GateResult::kRefused) RefuseSingle(prepared, session, reply);
  };
  clock_is_fresh ? run() : runner_.Perform(run);
  runner_.permit().ReleaseAfterJournal();
}

void Dispatcher::RunAdmitted(const CommandRef& command, Session& session, ReplyWriter& reply) {
  const CommandSpec& spec = *command.spec;
  if (IsQueued(spec, session)) {
    if (MayQueue(command, session, reply)) QueueCommand(command, session, reply);
    return;
  }
  if (spec.placement == Placement::kDispatcher) {
    if (spec.Has(kSetsDurability)) return RunClientDurability(command, reply);
    CountIfCrossSlot(command, session, state_);
    if (spec.Has(kRunsMulti)) return RunExec(command, gate_, session, state_, runner_, reply);
    return RunTransactionCommand(command, session, state_, runner_, reply);
  }
  if (spec.placement == Placement::kScript)
    return solo_.RunScript(command, behind_, session, reply);
  if (spec.PlacementOf(command.Words()) == Placement::kHome) {
    // Valkey: a busy script refuses all commands. Here the commands that help to find the cause are
    // served, but a health check is not.
    const std::string_view busy = state_.scripts->busy_text();
    if (!busy.empty() && spec.Has(kFast) && !spec.Has(kAllowBusy) && !session.from_primary) {
      return runner_.Refuse(&spec, busy, reply);
    }
    if (spec.Has(kBlocking)) return RunAckWait(command, session, runner_, reply, *sink_);
    runner_.Run(command, session, reply);
    clock_is_fresh_ =
        spec.Has(kFast) && !ShouldDrain(reply.out(), state_.budget) && !spec.Has(kResetsClient);
    reply.set_resp(session.resp);
    if (spec.Has(kResetsClient)) durability_change_ = Durability::kDefault;
    return;
  }
  if (MayGoOn(command)) return solo_.RunInSteps(command, session, reply);
  if (TakesOwnTokens(spec, state_.slot_rules && !session.from_primary) ||
      (spec.Has(kAsksCluster) && state_.slot_rules)) {
    return solo_.RunWithOwnLocks(command, session, reply);
  }
  if (copies_.ServeMget(command, session, reply)) {
    clock_is_fresh_ = !ShouldDrain(reply.out(), state_.budget);
    return;
  }
  const auto run = [&] { solo_.RunWithLocks(command, session, reply); };
  if (!HasLongPayload(spec, command.Words())) return run();
  RunWithLongPayload(command, session, state_, *sink_, runner_.permit(), run);
}

void Dispatcher::RefuseSingle(PreparedCommand& prepared, Session& session, ReplyWriter& reply) {
  if (prepared.ref.spec == nullptr && !session.transaction.open &&
      IsFeatureProbe(prepared.ref.Words()))
    return reply.Error(prepared.refusal.text);
  const bool is_browser =
      prepared.ref.spec == nullptr && IsHttp(prepared.ref.words[0]) && session.handle != nullptr;
  if (!is_browser) return RefuseCommand(prepared, session, state_, runner_, reply);
  BreakTransaction(session);
  session.close_after_reply = true;
  sink_->OnHttp();
}

bool Dispatcher::MayQueue(const CommandRef& command, Session& session, ReplyWriter& reply) {
  const CommandSpec& spec = *command.spec;
  const bool asks_slot = HasOpenSlot(command, state_);
  Refusal refusal;
  if (spec.place != nullptr && spec.PlacementOf(command.Words()) == Placement::kHome) {
    refusal.text = NotInTransaction(spec);  // it would wait for locks that EXEC holds
  } else if (!FitsQueue(command, session, state_)) {
    ++state_.stats.requests_rejected_memory;
    refusal.text = kNoRoomInProcess;
  } else if (const bool asks_memory = spec.Has(kDenyOom) && !HasRoomToSpare(state_);
             asks_slot || asks_memory) {
    const std::vector<uint32_t> partitions = PartitionsOf(command, state_.view());
    LockSet locks(state_.env.executor(), state_.partitions);
    AwaitLocks(locks, partitions, /*refusable=*/false, session);
    runner_.Perform([&] {
      if (asks_slot) {
        refusal = RedirectOfQueued(command, session, state_, runner_.MomentOf(command, session),
                                   runner_.instant(), NoteRedirectedWrite);
      }
      if (refusal.empty() && !runner_.FitsMemory(spec, partitions))
        refusal.text = OutOfMemoryText(state_);
    });
  }
  if (refusal.empty()) return true;
  BreakTransaction(session);
  runner_.Refuse(&spec, refusal, reply);
  return false;
}

// ---- a wave that several clients share ----

// No client may wait for another's rate, disk or search indexes.
[[gnu::flatten]] bool Dispatcher::JoinSharedWave(const RawCommand& command, Session& session,
                                                 ByteBuffer& replies, ReplySink& sink) {
  CHECK(sharing_.size() < kSharedCommandsMax);
  if (session.wrote || !replies.empty()) return false;
  if (state_.tier != nullptr || state_.meter.HasRates(state_.users)) return false;
  gate_.set_tentative(true);
  gate_.set_own_keys_only(session.endpoint.client != nullptr);
  gate_.Prepare(command, session, &next_);
  if (!MayJoinWave(next_, session)) return false;
  if (next_.ref.spec->Has(kWrite) && state_.indexes != nullptr && state_.indexes->active())
    return false;
  if (wave_.empty()) {
    sharing_.reserve(kSharedCommandsMax);  // senders_ refers to its elements
  } else {
    wave_.back().NoteNext(next_.ref);
  }
  wave_.push_back(next_.ref);
  sharing_.push_back({ReplyWriter(replies, session.resp), sink, sink.held_replies()});
  senders_.push_back({session, sharing_.back().reply});
  return true;
}

size_t Dispatcher::RunSharedWave() {
  if (wave_.empty()) return 0;
  static TakesAllBack sink;
  ReplyPace* const pace = runner_.BeginPipeline(sink, /*is_shared=*/true);
  for (SharingClient& client : sharing_) client.reply.out().set_pace(pace);
  FollowAllocations(state_);
  auto [ran, next] = wave_runner_.Run(wave_, senders_);
  if (runner_.taken_back()) --ran;
  if (runner_.taken_back() || next != Wave::Need::kNothing) {
    --senders_[ran].session.commands_processed;
    senders_[ran].session.wrote = false;
  }
  for (size_t i = 0; i < wave_.size(); ++i) {
    SharingClient& client = sharing_[i];
    client.reply.out().set_pace(nullptr);
    if (client.held == nullptr && state_.waits_for_commits())
      client.held = client.sink.held_replies();  // as in HoldsReplies
    if (i >= ran || client.held == nullptr || !TouchesData(wave_[i])) continue;
    client.held->BeginAt(0);
    client.held->Hold(wave_[i]);
  }
  AwaitIndexes(senders_[0].session);
  wave_.clear();
  sharing_.clear();
  senders_.clear();
  return ran;
}

// ---- synchronous replication ----

// Synchronous replication may have been switched on while a command waited.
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

void Dispatcher::NoteSingle(const PreparedCommand& prepared, const Session& session,
                            ReplyWriter& reply) {
  const ByteBuffer& out = reply.out();
  const size_t begin = solo_.reply_begin();
  if (out.size() <= begin) return;  // CLIENT REPLY OFF
  held_->BeginAt(begin);
  if (solo_.script_fenced()) return held_->Keep(out.view().substr(begin));
  const bool ran = !prepared.refused && !session.transaction.open;
  if (ran && TouchesData(prepared.ref)) return held_->Hold(prepared.ref);
  // An error after the gates, such as ASK for WATCH or a queued command, tells which keys are here.
  const bool tells_of_keys = !prepared.refused && out.view()[begin] == '-' &&
                             prepared.ref.has_slot() && !prepared.ref.spec->Has(kPubSub);
  if (tells_of_keys) return held_->Hold(prepared.ref);
  held_->Keep(out.view().substr(begin));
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

}  // namespace norn
