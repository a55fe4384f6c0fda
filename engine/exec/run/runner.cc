#include "engine/exec/run/runner.h"

#include <algorithm>
#include <new>
#include <optional>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "engine/base/key_slot.h"
#include "engine/base/plant.h"
#include "engine/base/words.h"
#include "engine/base/work.h"
#include "engine/command/access.h"
#include "engine/command/latency_bucket.h"
#include "engine/command/migration_control.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/admit/access_gate.h"
#include "engine/exec/admit/cold_gate.h"
#include "engine/exec/admit/command_service.h"
#include "engine/exec/admit/cross_slot.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/partition/script_home.h"
#include "engine/exec/run/billing.h"
#include "engine/exec/run/blocking.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/exec/run/wave_locks.h"
#include "engine/families/server/command_log.h"
#include "engine/pubsub/tracking_word.h"

namespace norn {
namespace {

// Records the command with its own arguments. The AOF gets the table's name, because rename-command
// may have changed when the file is read. Replicas get the client's name, as in Valkey, because
// they have the same renames.
void AddOwnWords(const CommandRef& command, DbIndex db, bool renames, EffectLog* effects) {
  const CommandSpec& named =
      command.spec->parent == nullptr ? *command.spec : *command.spec->parent;
  if (__builtin_expect(!renames, 1) || WordIs(command.words[0], named.name)) {
    return effects->Add(db, command.Words());
  }
  effects->AddForReplicas(db, command.Words());
  std::vector<std::string_view> words(command.Words().begin(), command.Words().end());
  words[0] = named.name;
  EffectLog for_log;
  for_log.Add(db, words);
  effects->TakeFrom(for_log, EffectLog::Audience::kLog);
}

// Searches change no keyspace. While no write can be committed, a read that erased a key would
// fail, and so would all later ones of its slot.
bool MustHideExpired(const CommandSpec& spec, const Session& session, const ExecutorState& state) {
  if (NORN_PLANTED("sync-hidden-key")) return true;
  return (state.fence.StopsCommits() && !session.skips_commits) ||
         (!spec.Has(kWrite) && TakesOwnTokens(spec, /*in_cluster=*/false));
}

// Tells whether the memory budget refuses a client's write on a replica, and then replies the
// error.
[[gnu::noinline]] bool RefusesLocalGrowth(Runner& runner, ExecutorState& state,
                                          const CommandRef& command, ReplyWriter& reply) {
  if (DataMayGrow(state, 1)) return false;
  runner.Refuse(command.spec, OutOfMemoryText(state), reply);
  return true;
}

// Returns the command's time. Reading the clock costs a tenth of a GET, so repeated short commands
// use an estimate.
Duration LapOf(const CommandRef& command, TimeBase& time) {
  return command.is_repeated ? time.ShortLap() : time.Lap();
}

// At a replica, records the writes to a slot that its primary imports (F4 of
// net/migration/key_discards.h). The restores and deletions of the move itself do not count.
[[gnu::noinline]] void NoteReplicatedImports(const CommandRef& command, DbIndex db,
                                             ExecutorState& state) {
  const CommandSpec& spec = *command.spec;
  if (!spec.Has(kWrite) || state.routes.is_primary || state.partitions == nullptr) return;
  if (spec.Has(kTakesPayload) || spec.Has(kOnlyDeletes)) return;
  for (const KeyPosition& position : FindKeysForAccess(spec, command.Words())) {
    const std::string_view key = command.words[position.word];
    const SlotId slot = KeySlot(key);
    if (state.routes.importing.contains(slot)) state.node.migration().NoteWritten(slot, db, key);
  }
}

// Tells whether a node without maxmemory still takes writes.
bool IsBelowCapacity(ExecutorState& state) {
  return !state.budget.exhausted &&
         state.memory->NodeBytes(state.env.executor()) < config::DataCapacity(state.options());
}

// PFDEBUG is an administrative command that writes.
bool MayHaveEffects(const CommandSpec& spec) {
  return spec.placement != Placement::kHome && (!spec.Has(kAdmin) || spec.Has(kWrite));
}

// Adds a step's figures to those of its command, and replaces them by the sums. Returns true if the
// step was the last.
bool SumUpSteps(NextStep& next, Duration& took, size_t& reply_bytes) {
  took = next.took = next.took + took;
  reply_bytes = next.reply_bytes += reply_bytes;
  return !next.asked;
}

// Keeps what `memory` has taken in a permit of its own while `handle` runs. A handler asks for its
// own total (RequestBudget::Reach), which the earlier bytes must not satisfy.
template <typename HandlerMemory>
[[gnu::noinline]] void KeepAsideDuring(ExecutorState& state, HandlerMemory& memory,
                                       absl::FunctionRef<void()> handle) {
  MemoryPermit earlier(state);
  if (memory.used() != 0) earlier.Force(memory.used());
  memory.End();
  memory.asked_bytes = 0;
  handle();
  memory.asked_bytes += earlier.bytes();
}

bool HasIndexes(const ExecutorState& state) {
  return __builtin_expect(state.indexes != nullptr && state.indexes->active(), 0);
}

}  // namespace

// Run is flattened, because its usual steps take fewer instructions than calls would. Rare steps
// are marked `noinline`.
[[gnu::flatten]] void Runner::Run(const CommandRef& command, Session& session, ReplyWriter& reply) {
  const bool writes = command.spec->Has(kWrite);
  const bool asked_again = (command.rights != session.rights && !session.unrestricted) ||
                           !ServesAtAGlance(command, state_, instant()) ||
                           (writes && !session.from_primary && !ConditionFor(session).usual());
  if (__builtin_expect(asked_again, 0) && RefusesLate(command, session, reply)) return;
  if (!session.executing && !HasMemory(command, session, reply)) return;  // EXEC has checked
  touched_.reset();
  if (__builtin_expect(session.executing, 0)) FindTouched(command);
  const WallTime now = stopped_ && command.spec->placement == Placement::kHome ? told_ : wall();
  const bool listened =
      state_.effect_sink != nullptr && MayHaveEffects(*command.spec) && !HeldBy(command).empty();
  const DbIndex db = session.db;
  Effect effect = listened ? Effect(&state_.effect_scratch, db) : Effect();
  const bool may_retry = state_.budget.on() && command.spec->key_spec_count != 0;
  const uint64_t changes_before = writes && (listened || may_retry) ? Changes(command) : 0;
  CommandContext context{
      .words = command.Words(),
      .spec = command.spec,
      .reply = reply,
      .session = session,
      .keys = state_.view(),
      .moment = MomentOf(command, session),
      .now = now,
      .instant = time_.instant(),
      .options = state_.options(),
      .node = state_.node,
      .scripts = state_.scripts.get(),
      .effect = effect,
      .memory = handler_memory_,
      .events = state_.options().notify_keyspace_events != 0 ? &state_.key_events : nullptr,
      .wait = options_.key_wait,
      .next = options_.next_step,
      .by_key = __builtin_expect(options_.read_pause != nullptr, 0) ? options_.read_pause->OnStart()
                                                                    : nullptr,
      .first_key_hash = command.first_key_hash,
      .first_key_slot = command.first_key_slot,
      .has_first_key_hash = command.has_first_key_hash,
  };
  const size_t reply_before = reply.out().whole_bytes();
  reply.ResetErrors();
  handler_memory_.context = &context;
  const absl::Cleanup forget_context = [this] { handler_memory_.context = nullptr; };
  const bool takes_first = may_retry && (state_.tier != nullptr || (writes && HasIndexes(state_)));
  if (__builtin_expect(!takes_first, 1)) {
    Handle(context, command);
  } else if (TakeForIndexesAndTier(context, command)) {
    KeepAsideDuring(state_, handler_memory_, [&] { Handle(context, command); });
  }
  const bool has_asked = __builtin_expect(handler_memory_.asked_bytes != 0, 0);
  if (has_asked && RetryWithRoom(command, context, reply_before, changes_before)) return;
  if (listened) Record(command, db, effect, changes_before);
  if (__builtin_expect(state_.tier != nullptr, 0)) SettleLateValues(command);
  TellOthers(command, session, db);
  // A transaction or script tells trackers and serves blocked clients when it ends.
  const auto held = session.executing ? std::span<const uint32_t>() : HeldBy(command);
  TellTrackers(held, TrackedId(session));
  Duration took = LapOf(command, time_) + std::exchange(worked_, Duration());
  // A command that blocks is counted when it ends.
  if (__builtin_expect(options_.key_wait != nullptr, 0) && options_.key_wait->asked) return;
  size_t reply_bytes = std::max(reply.out().whole_bytes(), reply_before) - reply_before;
  NextStep* const next = options_.next_step;
  if (__builtin_expect(next != nullptr, 0) && !SumUpSteps(*next, took, reply_bytes)) return;
  Account(command, session, took, reply_bytes, reply);
  if (writes && __builtin_expect(CountsWrites(state_), 0))
    CountWrite(session.executing ? TouchedBy(command) : held);
  if (__builtin_expect(session.executing, 0)) return PauseTransaction(took, session);
  ServeReady(held);
  if (__builtin_expect(TimeOfWork(evicted_units_) >= kTurn, 0)) PauseAfterEviction();
}

void Runner::CountWrite(std::span<const uint32_t> partitions) {
  ScriptLock* const lock = options_.script_lock;
  for (const uint32_t partition : partitions) {
    const MemoryShare& share = state_.partitions[partition]->memory();
    const uint64_t before = share.counted;
    lock == nullptr ? ReturnRoom(state_, partition) : ReturnRoom(state_, partition, *lock);
    grown_bytes_ += SaturatingSub(share.counted, before);
  }
}

void Runner::Run(const CommandRef& command, const RunOptions& options, Session& session,
                 ReplyWriter& reply) {
  CHECK(options_.effects == nullptr);  // no group runs
  options_ = options;
  const absl::Cleanup reset = [this] { options_ = {}; };
  Run(command, session, reply);
}

// Settle is not left to a destructor: a crashing node unwinds its fibers, and must pass nothing on.
bool Runner::RunLocked(const CommandRef& command, const RunOptions& options, Session& session,
                       ReplyWriter& reply) {
  if (options.locked.size() > 1) ++state_.stats.multi_shard_commands;
  const size_t begin = reply.out().size();
  bool finished = true;
  RestartClock();
  try {
    Run(command, options, session, reply);
  } catch (const ReadIsOutdated&) {
    reply.out().Truncate(begin);
    finished = false;
  }
  Settle();
  return finished;
}

void Runner::EndGroup(std::span<const uint32_t> partitions, ClientId cause) {
  TellTrackers(partitions, cause);
  ServeReady(partitions);
  Settle();
}

// Each command of a pipeline may evict up to its own limit, so the pipeline yields in between.
[[gnu::noinline]] void Runner::PauseAfterEviction() {
  evicted_units_ = 0;
  if (yields()) GiveWay();
}

// Yields between two commands of a transaction that has run for long.
[[gnu::noinline]] void Runner::PauseTransaction(Duration took, Session& session) {
  if (!yields()) return;
  unpaused_ = unpaused_ + took;
  if (unpaused_ < kTurn) return;
  GiveWay();
  state_.PassEventStop(session);
}

void Runner::Handle(CommandContext& context, const CommandRef& command) {
  const CommandSpec& spec = *context.spec;
  if (__builtin_expect(state_.condition.replica, 0) && spec.Has(kWrite))
    NoteReplicaWrite(state_, spec, context.words, context.session, HeldBy(command));
  ByteLimit* const limit = context.reply.out().limit();
  // A read may be cut off at the reply limit. A write must finish, and so must a command that may
  // hold locks of its own.
  const bool reads = spec.Has(kReadonly) && spec.placement != Placement::kHome;
  if (limit != nullptr) limit->throws = reads;
  reading_ = reads ? &command : nullptr;
  const auto done = [&] {
    reading_ = nullptr;
    if (limit != nullptr) limit->throws = false;
  };
  ByteBuffer& out = context.reply.out();
  const size_t reply_begin = out.size();
  try {
    spec.handler(context);
  } catch (const TooManyBytes&) {  // the buffer is marked as exceeded
  } catch (const std::bad_alloc&) {
    done();
    if (!reads) throw;  // a write may be half done
    if (context.next != nullptr) context.next->asked = false;
    out.Truncate(std::min(reply_begin, out.size()));
    context.reply.Error(kAllocationFailed);
    ++state_.stats.requests_rejected_memory;
  } catch (...) {
    done();
    handler_memory_.End();
    throw;
  }
  done();
}

// Called whenever the reply has grown by ReplyPace::kStepBytes.
void Runner::OnStep() {
  if (state_.budget.tight) RefreshBudget(state_);  // near the limit, this frees outgrown buffers
  if (reading_ == nullptr || !yields()) return;
  if (is_shared_) throw ReadIsLong();
  if (HasPauses(*reading_->spec)) {
    if (options_.read_pause != nullptr) return options_.read_pause->OnStep();
    if (!wave_locks_->Held().empty()) throw ReadIsLong();
  }
  // While memory is short, other replies must not grow beside this one, which cannot wait.
  if (state_.budget.free_bytes < state_.budget.budget_bytes / 16) return;
  GiveWay();
}

// The keys that a read has seen cannot change meanwhile, because it keeps their locks.
void Runner::GiveWay() {
  Aside([this] {
    if (wave_locks_ != nullptr && reading_ != nullptr) wave_locks_->KeepOnly(reading_->partition);
    ServeVisits(reading_ != nullptr ? HeldBy(*reading_) : options_.locked);
    state_.env.executor().Yield();
  });
}

void Runner::ServeVisits(std::span<const uint32_t> partitions) {
  if (state_.partitions == nullptr) return;  // a dataset that is being loaded has no locks
  for (const uint32_t partition : partitions) {
    state_.partitions[partition]->lock().ServeVisits(state_.env.executor());
  }
}

void Runner::ServeReady(std::span<const uint32_t> partitions) {
  bool ready = false;
  for (const uint32_t partition : partitions)
    ready |= state_.keyspaces[partition]->has_ready_waiters();
  if (__builtin_expect(ready, 0)) ServeWaitersOf(partitions);
}

[[gnu::noinline]] void Runner::ServeWaitersOf(std::span<const uint32_t> partitions) {
  std::vector<uint32_t> held(partitions.begin(), partitions.end());
  if (wave_locks_ != nullptr) {
    for (const uint32_t partition : wave_locks_->Held()) {
      const auto at = std::ranges::lower_bound(held, partition);
      if (at == held.end() || *at != partition) held.insert(at, partition);
    }
  }
  ServeWaiters(state_, held);
  TellTrackers(held, ClientId{});
  RestartClock();
}

[[gnu::noinline]] bool Runner::RefusesLate(const CommandRef& command, Session& session,
                                           ReplyWriter& reply) {
  if (const Refusal refusal = LateRefusal(command, session); !refusal.empty()) {
    Refuse(command.spec, refusal, reply);
    return true;
  }
  if (!ConditionFor(session).replica || session.from_primary || !command.spec->Has(kWrite))
    return false;
  const bool grows = command.spec->Has(kDenyOom) && !session.executing;  // EXEC has checked
  if (grows && RefusesLocalGrowth(*this, state_, command, reply)) return true;
  state_.node.NoteUnreplicatedChange();
  return false;
}

Refusal Runner::LateRefusal(const CommandRef& command, const Session& session) {
  Refusal refusal;
  if (command.rights != session.rights && !session.unrestricted) {
    refusal.text = LateAccessText(command, session, state_);
  }
  if (refusal.empty() && command.has_slot()) {
    refusal = SlotRefusal(command, session, MomentOf(command, session));
  }
  const NodeCondition& condition = ConditionFor(session);
  if (refusal.empty() && !condition.usual() && command.spec->Has(kWrite)) {
    refusal.text = ConditionText(*command.spec, session, condition);
  }
  return refusal;
}

Refusal Runner::SlotRefusal(const CommandRef& command, const Session& session,
                            const Moment& moment) {
  return RedirectUnderLocks(command, session, state_, moment, instant(), NoteRedirectedWrite);
}

void Runner::TellOthers(const CommandRef& command, const Session& session, DbIndex db) {
  if (__builtin_expect(state_.options().notify_keyspace_events != 0, 0)) {
    TellEvents(TouchedBy(command));
  }
  if (__builtin_expect(state_.monitored, 0)) TellMonitors(command, session, db);
  if (__builtin_expect(session.tracking != nullptr, 0)) RememberReads(command, session);
  if (__builtin_expect(session.from_primary && !state_.routes.importing.empty(), 0)) {
    NoteReplicatedImports(command, db, state_);
  }
}

[[gnu::noinline]] void Runner::RememberReads(const CommandRef& command, const Session& session) {
  if (!command.spec->Has(kReadonly) || !session.tracking->WantsReads()) return;
  // The limit is for all partitions together. engine/node/tracking_limit.h removes the excess.
  const auto keys_max = static_cast<size_t>(state_.options().tracking_table_max_keys);
  const uint32_t executor =
      session.tracking->stands_in() ? TrackingTable::kAtEndpoint : session.ReaderExecutor();
  for (const KeyPosition& position : FindKeysForAccess(*command.spec, command.Words())) {
    const std::string_view key = command.words[position.word];
    Keyspace& keyspace = state_.view().ShardFor(state_.view().MakeKey(key));
    keyspace.TrackRead(key, {TrackedId(session), executor}, keys_max);
  }
  if (state_.options().maxmemory == 0) return;
  for (const uint32_t partition : TouchedBy(command)) ReturnRoom(state_, partition);
}

[[gnu::noinline]] void Runner::TellMonitors(const CommandRef& command, const Session& session,
                                            DbIndex db) {
  // Scripts have kSkipMonitor, and their callers show them before they start.
  const bool skips =
      command.spec->Has(kSkipMonitor) && command.spec->placement != Placement::kScript;
  if (options_.silent || options_.skip_monitor || skips || command.spec->Has(kAdmin)) return;
  std::string_view sender = session.peer_address;
  std::string primary;
  if (session.from_primary) {
    // Such a session also loads the AOF and imports slots, which MONITOR does not show.
    if (!state_.condition.replica || state_.condition.loading) return;
    const config::ReplicaOf& followed = state_.options().replicaof;
    sender = primary = fmt::format("{}:{}", followed.host, followed.port);
  }
  state_.node.monitors().Tell(MonitorLine(*command.spec, command.Words(), time_.wall(), db,
                                          options_.in_script ? "lua" : sender));
}

[[gnu::noinline]] void Runner::PassOnChanges(std::span<const uint32_t> partitions, ClientId cause) {
  std::vector<TrackingTable*> tables;
  for (const uint32_t partition : partitions) {
    Keyspace& keyspace = *state_.keyspaces[partition];
    if (keyspace.has_tracked_changes()) tables.push_back(&keyspace.tracking());
  }
  state_.node.invalidations().Tell(tables, cause, !state_.routes.is_primary);
}

Moment Runner::MomentOf(const CommandRef& command, const Session& session) const {
  const bool importing = state_.options().import_mode;
  // A pause keeps the dataset and the replication offset as they are. A synchronous primary erases
  // all the same (S9 of sync_keeper.h), unless no write can be committed.
  const bool client_pause =
      __builtin_expect(state_.pause.mode != PauseMode::kNone, 0) && instant() < state_.pause.until;
  const bool paused = state_.options().target_sync_replicas == 0
                          ? client_pause || state_.write_holds != 0
                          : MustHideExpired(*command.spec, session, state_);
  const bool deletes =
      (!state_.condition.replica && !importing && !paused) || command.spec->Has(kWrite);
  const bool shows_expired = session.from_primary || (importing && session.import_source);
  return {.now_ms = wall().unix_ms(),
          .touch = !session.no_touch,
          .count = true,
          .expires = !shows_expired,
          .deletes_expired = deletes,
          .keeps_past = importing && !state_.condition.replica};
}

uint64_t Runner::Changes(const CommandRef& command) const {
  if (options_.locked.empty()) return state_.keyspaces[command.partition]->stats().changes;
  uint64_t changes = 0;
  for (const uint32_t partition : TouchedBy(command))
    changes += state_.keyspaces[partition]->stats().changes;
  return changes;
}

void Runner::RecordDeletions(std::span<const uint32_t> partitions) {
  for (const uint32_t partition : partitions) {
    EffectLog& deletions = state_.keyspaces[partition]->deletions();
    if (!deletions.empty()) effects().TakeFrom(deletions);
  }
  if (__builtin_expect(state_.options().notify_keyspace_events != 0, 0)) TellEvents(partitions);
}

uint64_t Runner::IndexBytesToBeFreed() {
  return state_.indexes == nullptr ? 0 : state_.indexes->BytesToBeFreed();
}

void Runner::PublishToIndexes(std::span<const uint32_t> partitions) {
  if (state_.indexes != nullptr && state_.indexes->active()) state_.indexes->Publish(partitions);
}

bool Runner::IsLockedByWave(uint32_t partition) const {
  return wave_locks_ != nullptr && std::ranges::count(wave_locks_->Held(), partition) != 0;
}

void Runner::GiveWayIfAllowed() {
  if (yields()) GiveWay();
}

void Runner::CatchUpIndexes() {
  if (yields()) Aside([this] { state_.indexes->CatchUp(); });
}

void Runner::JournalDeletions(uint32_t partition) {
  JournalAndNotify(partition);
  // A group's changes reach the indexes together, at its end.
  if (options_.effects == nullptr) PublishToIndexes({&partition, 1});
}

void Runner::PassOnDeletions(uint32_t partition) {
  JournalAndNotify(partition);
  TellTrackers({&partition, 1}, ClientId{});
}

void Runner::JournalAndNotify(uint32_t partition) {
  if (IsLockedByWave(partition)) Settle();  // the wave's earlier writes precede the deletions
  EffectLog& deletions = state_.keyspaces[partition]->deletions();
  if (!deletions.empty()) state_.effect_sink->Accept(deletions);
  if (state_.options().notify_keyspace_events != 0) TellEvents({&partition, 1});
}

// Publishes keyspace notifications: first the keyspaces' own (new, expired), then the handler's.
[[gnu::noinline]] void Runner::TellEvents(std::span<const uint32_t> partitions) {
  const uint32_t wanted = state_.options().notify_keyspace_events;
  PubSub& pubsub = state_.node.pubsub();
  const bool moves = state_.key_events.TakeMove();
  if (options_.silent) {
    for (const uint32_t partition : partitions) state_.keyspaces[partition]->events().Take();
    state_.key_events.Take();
    return;
  }
  const bool held = state_.event_hold != nullptr && state_.holds_events();
  const auto tell = [&](uint32_t partition, KeyEvents& events) {
    if (events.empty()) return;
    std::vector<KeyEvent> taken = events.Take();
    if (state_.cluster_mode) MarkEchoes(taken, state_.routes, moves);
    if (held) return state_.event_hold->Hold(partition, std::move(taken));
    pubsub.TellEvents(partition, taken, wanted);
  };
  for (const uint32_t partition : partitions)
    tell(partition, state_.keyspaces[partition]->events());
  if (!partitions.empty()) tell(partitions[0], state_.key_events);
}

std::span<const uint32_t> Runner::HeldBy(const CommandRef& command) const {
  if (!options_.locked.empty() || command.spec->PlacementOf(command.Words()) == Placement::kHome) {
    return options_.locked;
  }
  if (__builtin_expect(TakesOwnTokens(*command.spec, state_.slot_rules), 0)) return {};
  if (__builtin_expect(command.spec->Has(kAsksCluster), 0) && state_.slot_rules) return {};
  return {&command.partition, 1};
}

std::span<const uint32_t> Runner::TouchedBy(const CommandRef& command) const {
  return touched_ ? *touched_ : HeldBy(command);
}

// Sets touched_ for a command of a group, which touches no more partitions than it would lock
// alone. Requires RouteToOnePartition.
[[gnu::noinline]] void Runner::FindTouched(const CommandRef& command) {
  if (options_.locked.empty() || state_.single()) return;
  const CommandSpec& spec = *command.spec;
  const bool keeps_to_keys =
      spec.placement == Placement::kKeys && !MayFollowLinks(spec, state_.key_map);
  const bool has_one_key =
      keeps_to_keys && spec.simple_keys && spec.first_key == spec.last_key && spec.place == nullptr;
  if (spec.placement == Placement::kHome) {
    touched_.emplace();
  } else if (has_one_key || spec.placement == Placement::kChannel) {
    touched_.emplace(&command.partition, 1);
  } else if (keeps_to_keys) {
    touched_partitions_ = OwnPartitionsOf(command, state_.view());
    const bool is_fewer =
        !touched_partitions_.empty() && touched_partitions_.size() < options_.locked.size();
    if (is_fewer) touched_ = touched_partitions_;
  }
  // Messages may show the group to others before it has changed any key. From here on DBSIZE waits
  // for its end.
  const std::span<const uint32_t> touched = TouchedBy(command);
  if (!touched.empty()) state_.keyspaces[touched[0]]->BeforeKeyCountChange();
}

// Records the command's effects. The keys that it found expired or evicted come first, because they
// were gone before it ran.
[[gnu::noinline]] void Runner::Record(const CommandRef& command, DbIndex db, const Effect& effect,
                                      uint64_t changes_before) {
  EffectLog& effects = this->effects();
  const absl::Cleanup count_output = [&, before = effects.bytes()] {
    if (__builtin_expect(state_.slot_counters == nullptr, 1)) return;
    const size_t told = effects.bytes() - before;
    if (SlotCost* cost = CostOf(command)) cost->output_bytes += told * state_.condition.replicas;
  };
  RecordDeletions(TouchedBy(command));
  if (!state_.effect_scratch.empty()) {
    const bool own_group = !effects.group_open();
    if (own_group) effects.BeginGroup();
    effects.TakeFrom(state_.effect_scratch);
    if (own_group) effects.EndGroup();
    return;
  }
  if (effect.on_replicas()) return effects.AddForReplicas(db, command.Words());
  if (!effect.own_words() || !command.spec->Has(kWrite)) return;
  if (effect.always() || Changes(command) != changes_before) {
    AddOwnWords(command, db, !state_.config.renames.empty(), &effects);
  }
}

[[gnu::noinline]] bool Runner::GivesBack(std::string_view error,
                                         std::span<const std::string_view> again) {
  if (sink_ == nullptr || !sink_->TakesBack(error, again)) return false;
  taken_back_ = gave_way_ = true;  // which ends a wave
  return true;
}

[[gnu::noinline]] void Runner::Refuse(const CommandSpec* spec, std::string_view text,
                                      ReplyWriter& reply) {
  reply.ResetErrors();
  if (GivesBack(text)) return;
  reply.Error(text);
  if (spec != nullptr) ++state_.stats.commands[spec->id].rejected;
  CountErrors(reply);
}

[[gnu::noinline]] void Runner::Refuse(const CommandSpec* spec, const Refusal& refusal,
                                      ReplyWriter& reply) {
  if (refusal.redirect && sink_ != nullptr) sink_->OnRedirect(*refusal.redirect);
  Refuse(spec, refusal.text, reply);
}

void Runner::Fail(const CommandSpec& spec, std::string_view text, ReplyWriter& reply) {
  reply.ResetErrors();
  reply.Error(text);
  CommandStats& stats = state_.stats.commands[spec.id];
  ++stats.calls;
  ++stats.failed;
  ++state_.stats.commands_processed;
  CountErrors(reply);
}

bool Runner::HasMemory(const CommandRef& command, const Session& session, ReplyWriter& reply) {
  if (!CountsWrites(state_)) return true;
  if (state_.has_caps && command.spec->Has(kDenyOom) && !FitsCaps(command, session, reply))
    return false;
  const bool fits = FitsMemory(*command.spec, HeldBy(command));
  // U2: this check may have evicted keys, and outside a wave a handler may park with its locks.
  if (evicted_units_ != 0 && (wave_locks_ == nullptr || wave_locks_->Held().empty())) Settle();
  if (fits) return true;
  if (!command.spec->Has(kDenyOom) && !KeepsHashInMemory(command, session.db, state_)) return true;
  Refuse(command.spec, OutOfMemoryText(state_), reply);
  return false;
}

bool Runner::FitsMemory(const CommandSpec& spec, std::span<const uint32_t> partitions) {
  const bool grows = MayGrowData(spec, state_);
  if (!grows && !spec.Has(kWrite) && HasRoomToSpare(state_)) return true;
  // One partition is enough to find out whether the node is above its limit.
  if (!grows && partitions.size() > 1) partitions = partitions.first(1);
  return spec.placement == Placement::kHome || HasRoom(partitions, grows) || !grows;
}

[[gnu::noinline]] bool Runner::HasRoom(std::span<const uint32_t> partitions, bool grows) {
  const config::Options& options = state_.options();
  if (options.maxmemory == 0)
    return !grows || !state_.budget.tight || state_.condition.replica || IsBelowCapacity(state_);
  if (grows && state_.budget.exhausted && !state_.condition.replica) return false;
  // A replica stores whatever its primary has.
  if (state_.condition.replica && options.replica_ignore_maxmemory) return true;
  // Nothing is evicted during a pause. A paused write checks its memory after the pause.
  if (state_.PauseInForce().mode != PauseMode::kNone) return true;
  const Room room =
      MakeRoom(state_, *this, partitions, EvictionLimit(options.maxmemory_eviction_tenacity),
               grows ? RoomFor::kGrowth : RoomFor::kOther);
  evicted_units_ += room.units;
  if (room.outcome != Room::kFull) return true;
  // While the budget has lowered the limit below maxmemory, commands evict but are not refused.
  return DataLimit(state_) < options.maxmemory && HasRoomToSpare(state_);
}

// Returns the time that the user pays for. A command without locks spends its time waiting for
// replicas, the disk or other nodes. A search counts its own work.
[[gnu::noinline]] Duration Runner::TimeToBill(const CommandRef& command, Session& session,
                                              Duration took) const {
  const Duration of_query = std::exchange(session.query_time, Duration());
  // A command of constant time is slow only if the system has stopped its thread. A user with a low
  // rate would pay for that for seconds.
  if (command.spec->Has(kConstantTime)) return {};
  const bool works = session.billing == Billing::kPart ||
                     command.spec->placement == Placement::kScript || !HeldBy(command).empty();
  return works ? took : of_query;
}

void Runner::Account(const CommandRef& command, Session& session, Duration took, size_t reply_bytes,
                     const ReplyWriter& reply, bool counts_error) {
  turn_time_ = turn_time_ + took;
  const config::Options& options = state_.options();
  if (__builtin_expect(state_.slot_counters != nullptr, 0)) {
    if (SlotCost* cost = CostOf(command)) {
      ++cost->commands;
      // A script's time and bytes are counted at its end, and so is the time of a client's
      // transaction.
      if (!options_.in_script) {
        const bool is_timed_by_exec = session.executing && !session.from_primary;
        if (!is_timed_by_exec) cost->cpu_nanos += static_cast<uint64_t>(took.ns);
        cost->input_bytes += command.request_bytes;
        if (!session.from_primary) cost->output_bytes += reply_bytes;  // a primary gets no reply
      }
      if (command.spec->placement == Placement::kChannel && command.spec->key_spec_count > 0) {
        // A shard channel's message is about as long as the request, and goes to each subscriber.
        cost->output_bytes += command.request_bytes *
                              state_.node.pubsub().Audience(/*sharded=*/true, command.words[1]);
      }
    }
  }
  if (__builtin_expect(state_.hot_keys != nullptr, 0) && !session.from_primary) {
    state_.hot_keys->OnCommand(*command.spec, command.Words(), session.db, instant());
  }
  if (__builtin_expect(options_.in_script, 0)) {
    ++session.commands_in_scripts;
  } else if (Reaches(*command.spec)) {
    state_.write_time = state_.write_time + took;
  }
  if (__builtin_expect(command.spec->several_keys, 0)) CountIfCrossSlot(command, session, state_);
  const size_t bytes = command.request_bytes + reply_bytes;
  if (!BillOneUnit(state_, session, *command.spec, bytes, took)) {
    Bill(state_, session, *command.spec, bytes, TimeToBill(command, session, took));
  }
  CommandStats& stats = state_.stats.commands[command.spec->id];
  ++stats.calls;
  stats.nanos += static_cast<uint64_t>(took.ns);
  ++stats.latency[LatencyBucket(took.ns)];
  ++state_.stats.commands_processed;
  if (reply.errors() > 0) {
    ++stats.failed;
    if (counts_error) CountErrors(reply, command.spec->placement == Placement::kScript);
  }
  const int64_t spike_ms = options.latency_monitor_threshold;
  const bool spike = spike_ms > 0 && took.millis() >= spike_ms && !command.spec->Has(kBlocking);
  if (__builtin_expect(spike, 0)) {
    state_.node.performance_log().NoteLatency(command.spec->Has(kFast) ? "fast-command" : "command",
                                              took);
  }
  // A threshold of -1 switches a log off, because no unsigned number reaches it.
  const auto slow_us = static_cast<uint64_t>(options.commandlog_execution_slower_than);
  const auto request_max = static_cast<uint64_t>(options.commandlog_request_larger_than);
  const auto reply_max = static_cast<uint64_t>(options.commandlog_reply_larger_than);
  // An upper bound of the microseconds, which takes a shift instead of a division.
  const uint64_t took_us_max = static_cast<uint64_t>(took.ns) / 512;
  const bool may_log =
      took_us_max >= slow_us || command.request_bytes >= request_max || reply_bytes >= reply_max;
  if (__builtin_expect(!may_log, 1) || command.spec->Has(kSkipCommandLog)) return;
  if (static_cast<uint64_t>(took.micros()) >= slow_us)
    Log(CommandLogKind::kSlow, command, session, took.micros());
  if (command.request_bytes >= request_max) {
    Log(CommandLogKind::kLargeRequest, command, session,
        static_cast<int64_t>(command.request_bytes));
  }
  if (reply_bytes >= reply_max && !session.from_primary) {  // a primary is sent no replies
    Log(CommandLogKind::kLargeReply, command, session, static_cast<int64_t>(reply_bytes));
  }
}

[[gnu::flatten]] void Runner::FinishRead(const CommandRef& command, Session& session,
                                         size_t reply_before, ReplyWriter& reply) {
  reply.ResetErrors();
  Account(command, session, LapOf(command, time_),
          std::max(reply.out().whole_bytes(), reply_before) - reply_before, reply);
}

void Runner::FinishScript(const CommandRef& command, Session& session, Instant began,
                          size_t reply_before, ReplyWriter& reply, bool error_was_counted) {
  time_.Lap();
  const size_t reply_bytes = std::max(reply.out().size(), reply_before) - reply_before;
  Account(command, session, time_.instant() - began, reply_bytes, reply, !error_was_counted);
}

SlotCost* Runner::CostOf(const CommandRef& command) {
  if (!command.has_slot() && !command.has_first_key_hash) return nullptr;
  const size_t slot = command.has_slot() ? command.slot : command.first_key_slot.value;
  return &state_.slot_counters->slots[slot];
}

[[gnu::noinline]] void Runner::CountErrors(const ReplyWriter& reply, bool of_script) {
  ++errors_;
  ++state_.stats.total_errors;
  auto& errors = state_.stats.errors;
  const auto at = errors.find(std::string(reply.last_error()));
  if (at != errors.end()) {
    ++at->second;
  } else if (!of_script || errors.size() < kErrorCodesMax) {
    errors.emplace(reply.last_error(), 1);
  } else {
    ++errors["ERRORSTATS_OVERFLOW"];
  }
}

[[gnu::noinline]] void Runner::Log(CommandLogKind kind, const CommandRef& command,
                                   const Session& session, int64_t value) {
  state_.node.performance_log().LogCommand(kind, *command.spec, command.Words(), session,
                                           time_.wall(), value);
}

}  // namespace norn
