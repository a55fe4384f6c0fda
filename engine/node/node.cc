#include "engine/node/node.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/hash.h"
#include "engine/command/inexact_arguments.h"
#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/group/transaction.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/growth.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/request_memory.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/memory/tier_worker.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/exec/partition/script_home.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/exec/summary/partition_summary.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/visit.h"
#include "engine/keyspace/deletion_word.h"
#include "engine/node/active_defrag.h"
#include "engine/node/condition_publisher.h"
#include "engine/node/cron.h"
#include "engine/node/node_key_reports.h"

namespace norn {
namespace {

// Returns maxmemory-scripts in bytes; 0: no limit.
uint64_t ScriptBytesMax(const config::Options& options) {
  if (options.maxmemory_scripts >= 0) return static_cast<uint64_t>(options.maxmemory_scripts);
  return options.maxmemory / 100 * static_cast<uint64_t>(-options.maxmemory_scripts);
}

// What a node holds before it has data counts up to here, which is what Valkey holds. More threads hold more, and that does not count:
// a limit of 2 MB has room for the same keys with any number of threads.
constexpr uint64_t kStartupBytesMax = 1 << 20;

// More shards let threads meet less often. But each takes some lines of the processor's cache, and time in commands that visit all.
uint32_t ShardCountFor(uint32_t executors, const config::Options& options) {
  constexpr uint32_t kDefaultShardsMax = 512;
  constexpr uint32_t kPerThreadMax = 64;
  if (executors == 1) return 1;
  if (options.shards_per_thread != 0)
    return executors * static_cast<uint32_t>(options.shards_per_thread);
  return executors * std::clamp<uint32_t>(kDefaultShardsMax / executors, 1, kPerThreadMax);
}

compression::CompressionPolicy CompressionPolicyOf(const config::Options& options,
                                                   compression::ValueCompressor& compressor) {
  compression::CompressionPolicy policy{.compressor = &compressor,
                                        .forced = options.debug_compress_all};
  if (options.value_compression)
    policy.bytes_min = static_cast<size_t>(std::max<int64_t>(options.value_compression_min, 1));
  if (policy.forced) policy.bytes_min = 1;
  if (options.maxmemory != 0) policy.memory_bytes = options.maxmemory;
  return policy;
}

// What each keyspace keeps of the options.
struct KeyspaceSettings {
  KeyspaceSettings(const config::Options& options, compression::ValueCompressor& compressor,
                   std::shared_ptr<const KeyGroups> key_groups)
      : groups(std::move(key_groups)),
        access(AccessPolicyOf(options)),
        compression(CompressionPolicyOf(options, compressor)),
        deletion_words{.expired = DeletionWord(options.lazyfree_lazy_expire),
                       .evicted = DeletionWord(options.lazyfree_lazy_eviction)},
        wanted_events(options.notify_keyspace_events) {}

  void ApplyTo(Keyspace& keyspace) const {
    keyspace.set_groups(groups);
    keyspace.set_access_policy(access);
    keyspace.set_compression(compression);
    keyspace.set_deletion_words(deletion_words);
    keyspace.events().set_wanted(wanted_events);
  }

  bool operator==(const KeyspaceSettings&) const = default;

  std::shared_ptr<const KeyGroups> groups;
  AccessPolicy access;
  compression::CompressionPolicy compression;
  Keyspace::DeletionWords deletion_words;
  uint32_t wanted_events;
};

std::string RandomHex40(env::Entropy& entropy) {
  std::string text;
  while (text.size() < 40) {
    const uint64_t bits = entropy.Next();
    text += fmt::format("{:016x}", bits);
  }
  text.resize(40);
  return text;
}

}  // namespace

Node::Node(env::Env& env, config::Config config, HostFacts host)
    : env_(env),
      host_(std::move(host)),
      start_instant_(env.clock().Now()),
      start_wall_(env.clock().Wall()),
      run_id_(RandomHex40(env.entropy())),
      client_memory_(*this, env.executor().Count()),
      tracking_limit_(env.executor()),
      journal_(env.executor()) {
  config.options.usable_memory_bytes = env.Stats().total_memory_bytes;
  if (env::Allocator* const allocator = env::Allocator::Of(env))
    config.options.has_kill_limit = allocator->ReadLimit().kill_bytes != 0;
  config::Settle(config.options);
  config.options.has_started = true;
  const KeyMap key_map = MakeShards(config.options);
  MakeGroups(config.options);
  MakeChannels(key_map);
  MakeExecutors(config, key_map);
  MakeTier();
  indexes_ = std::make_unique<IndexService>(*states_[0]);
  for (ExecutorState* state : states_) state->indexes = indexes_.get();
  const KeyspaceSettings settings(config.options, compressor_, groups_);
  for (Keyspace* keyspace : keyspace_pointers_) settings.ApplyTo(*keyspace);
  access_ = std::make_unique<NodeAccess>(*this);
  std::vector<ClientRegistry*> registries;
  for (const auto& executor : executors_) registries.push_back(&executor->clients);
  clients_ = std::make_unique<NodeClients>(states_, std::move(registries), *monitors_);
  performance_log_ = std::make_unique<NodePerformanceLog>(states_);
  journal_switch_ = std::make_unique<JournalSwitch>(states_, journal_);
  write_holds_ = std::make_unique<WriteHolds>(states_, journal_);
  snapshots_ = std::make_unique<SnapshotWriter>(states_.data());
  persistence_ = std::make_unique<Persistence>(
      states_.data(), *snapshots_, journal_,
      Persistence::Hooks{
          .set_journaling =
              [this](bool on) { journal_switch_->Set(JournalSwitch::Reader::kLog, on); },
          .on_condition = [this] { condition_->Publish(); },
          .history_aux = [this] { return node_replication_->HistoryFields(); },
          .on_loaded = [this](const persist::RdbInfo& info) { node_replication_->OnLoaded(info); },
          .before_serving = [this] { node_replication_->RestoreHistory(); },
          .on_log_synced = [this] { node_replication_->OnLogSynced(); },
          .on_long_load =
              [this] {
                if (hooks_.on_long_load) hooks_.on_long_load();
              },
          .on_latency = [this](std::string_view event,
                               Duration took) { performance_log_->NoteLatency(event, took); }});
  files_ = std::make_unique<NodeFiles>(env.executor(), *persistence_);
  answers_ = std::make_unique<AnswerGate>(env.executor(), *persistence_);
  node_replication_ = std::make_unique<NodeReplication>(
      states_.data(), *snapshots_, journal_, *persistence_,
      NodeReplication::Hooks{
          .set_journaling =
              [this](bool on) { journal_switch_->Set(JournalSwitch::Reader::kStream, on); },
          .publish_condition = [this](bool settle) { condition_->PublishAndAwait(settle); },
          .hold_writes = [this](bool on) { write_holds_->Hold(WriteHold::kFailover, on); },
          .await_writes =
              [this](Instant deadline) { return write_holds_->AwaitWrites(deadline); }});
  condition_ = std::make_unique<ConditionPublisher>(states_, journal_, *persistence_,
                                                    *node_replication_, hooks_.on_role);
  MakeShutdown();
  MakeConfig();
  MakeHousekeeping();
}

void Node::MakeShutdown() {
  shutdown_ = std::make_unique<ShutdownSequence>(
      executors_[0]->state, *persistence_,
      ShutdownSequence::Hooks{
          .hold_writes = [this](bool on) { write_holds_->Hold(WriteHold::kShutdown, on); },
          .await_writes = [this](Instant deadline) { return write_holds_->AwaitWrites(deadline); },
          .stop_events = [this](bool on) { write_holds_->StopEvents(on); },
          .stream = [this] { return node_replication_->stream(); },
          .finish_feeds =
              [this] {
                if (replication_ != nullptr) replication_->FinishFeeds();
              },
          .resume_feeds =
              [this] {
                if (replication_ != nullptr) replication_->ResumeFeeds();
              },
          .exit =
              [this] {
                if (hooks_.stop_listening) hooks_.stop_listening();
                env_.Exit(0);
              }});
}

void Node::MakeHousekeeping() {
  statistics_ = std::make_unique<NodeStatistics>(
      states_, NodeStatistics::Sources{*clients_, balancer_, *persistence_, *access_, *shutdown_});
  key_reports_ = std::make_unique<NodeKeyReports>(states_);
  defrag_ = std::make_unique<ActiveDefrag>(states_);
  const Cron::Parts parts{.statistics = *statistics_,
                          .balancer = balancer_,
                          .persistence = *persistence_,
                          .tracking_limit = tracking_limit_,
                          .performance_log = *performance_log_,
                          .defrag = *defrag_,
                          .all = crons_};
  for (const auto& executor : executors_) {
    crons_.push_back(std::make_unique<Cron>(executor->state, executor->clients, parts));
  }
}

Node::~Node() = default;

void Node::MakeExecutors(const config::Config& config, const KeyMap& key_map) {
  memory_.SetPartitionCount(key_map.shard_count);
  for (uint32_t i = 0; i < env_.executor().Count(); ++i) {
    executors_.push_back(std::make_unique<PerExecutor>(
        env_, *this, i, config, shard_pointers_.data(), keyspace_pointers_.data(), key_map));
    ExecutorState& state = executors_.back()->state;
    states_.push_back(&state);
    state.memory = &memory_;
    state.compressor = &compressor_;
    ApplyToEngine(*executors_.back());
    executors_.back()->state.condition.loading = true;  // until Start has looked what there is
  }
  if (shard_count() > 1) summary_ = std::make_unique<PartitionSummary>(*states_[0]);
  for (ExecutorState* state : states_) state->summary = summary_.get();
  JoinScriptHomes();
}

KeyMap Node::MakeShards(const config::Options& options) {
  const auto executors = static_cast<uint32_t>(env_.executor().Count());
  const uint32_t count = ShardCountFor(executors, options);
  const uint64_t drawn_seed = env_.entropy().Next();
  const KeyMap key_map{
      .hash_seed = options.hash_seed.empty() ? drawn_seed : HashBytes(options.hash_seed, 0),
      .shard_count = count,
      .slots = HasSlotRules(options)};
  MakeColdStore(options, key_map.hash_seed);
  for (uint32_t i = 0; i < count; ++i) {
    auto keyspace = std::make_unique<Keyspace>(
        KeyspaceOptions{.hash_seed = key_map.hash_seed,
                        .prng_seed = env_.entropy().Next(),
                        .databases = static_cast<uint32_t>(options.databases),
                        .slots = key_map.slots,
                        .shard_index = i,
                        .shard_count = count,
                        .cold_store = cold_store_.get()});
    keyspace_pointers_.push_back(keyspace.get());
    shards_.push_back(std::make_unique<Partition>(ShardId{i}, std::move(keyspace)));
    shards_.back()->SetClock(env_.clock());
    shards_.back()->LendThrough(env_.executor());
    shard_pointers_.push_back(shards_.back().get());
  }
  return key_map;
}

void Node::MakeColdStore(const config::Options& options, uint64_t hash_seed) {
  const auto size_bytes = static_cast<uint64_t>(options.tier_size);
  if (options.tier_dir.empty() || size_bytes < tier::kFileBytesMin) return;
  // V3 of engine/tier/rules.md. No snapshot is saved, because it would lack the value.
  const auto stop = [this](std::string_view why) {
    Here().state.log.Warning(
        "A value cannot be read from tier-dir: {}. Stopping, so that a replica takes over or a "
        "restart loads the saved data. Check the disk.",
        why);
    env_.Exit(1);
    for (;;) env_.executor().Park(Instant::Never());
  };
  cold_codec_.Adopt(options);
  cold_store_ = std::make_unique<ColdStore>(&env_, size_bytes, stop, cold_codec_, hash_seed);
}

void Node::MakeTier() {
  if (cold_store_ == nullptr) return;
  tier_account_ = std::make_unique<TierAccount>(env_.executor(), *cold_store_, shard_count());
  tier_worker_ = std::make_unique<TierWorker>(states_.data(), *tier_account_);
  for (ExecutorState* state : states_) {
    state->tier = tier_account_.get();
    state->tier_worker = tier_worker_.get();
  }
  for (uint32_t partition = 0; partition < shard_count(); ++partition) {
    keyspace_pointers_[partition]->late_values().set_recount([this, partition] {
      ExecutorState& state = Here().state;
      if (state.options().maxmemory == 0 && !state.budget.on()) return true;
      ReturnRoom(state, partition);
      if (state.options().maxmemory == 0) return norn::DataMayGrow(state, 1);
      return state.memory->NodeBytes(env_.executor()) <= DataLimit(state);
    });
  }
}

absl::Status Node::Start() {
  if (const std::string why = config::WhyTierIsInvalid(states_[0]->options()); !why.empty())
    return absl::InvalidArgumentError(why);
  if (const std::string why = config::WhyKeyGroupsAreInvalid(states_[0]->options()); !why.empty())
    return absl::InvalidArgumentError(why);
  if (tier_worker_ != nullptr) {
    if (absl::Status opened = tier_worker_->Open(); !opened.ok()) return opened;
  }
  const uint64_t startup_bytes = std::min(env_.Stats().allocated_bytes, kStartupBytesMax);
  statistics_->SetStartupBytes(startup_bytes);
  MemoryShare from_now_on;  // maxmemory limits all that used_memory shows
  memory_.Count(env_.executor(), from_now_on, startup_bytes);
  if (absl::Status loaded = persistence_->Load(); !loaded.ok()) return loaded;
  node_replication_->StartLogPositions();
  answers_->Start();
  if (tier_worker_ != nullptr) tier_worker_->Start();
  persistence_->FinishLoad();
  OnEveryExecutor(env_.executor(), executor_count(), [this](uint32_t i) {
    SpawnFiber(env_.executor(), [this, i] { crons_[i]->Run(); });
  });
  return absl::OkStatus();
}

void Node::JoinScriptHomes() {
  std::vector<ScriptHome*> homes;
  for (const ExecutorState* state : states_) homes.push_back(state->scripts.get());
  for (ScriptHome* home : homes) home->Join(homes);
}

void Node::MakeChannels(const KeyMap& key_map) {
  pubsub_ = std::make_unique<PubSub>(env_.executor(), env_.clock(), key_map);
  monitors_ = std::make_unique<Monitors>(
      env_.executor(), *pubsub_, [this](bool monitored) { Here().state.monitored = monitored; });
  invalidations_ = std::make_unique<Invalidations>(
      env_.executor(), *pubsub_, [this](ClientId id) { return Here().clients.Find(id); });
}

// ---- configuration ----

void Node::MakeConfig() {
  const auto apply_effect = [this](config::Effect effect, const config::Config& after) {
    return hooks_.apply_effect ? hooks_.apply_effect(effect, after) : absl::OkStatus();
  };
  const auto adopt = [this](const config::Config& after) { AdoptConfig(after); };
  config_ =
      std::make_unique<NodeConfig>(states_, *persistence_, *access_,
                                   NodeConfig::Hooks{.apply_effect = apply_effect, .adopt = adopt});
}

KeyReportControl* Node::key_reports() { return key_reports_.get(); }

const config::Config& Node::config() { return Here().state.config; }

std::unique_ptr<RequestBudget> Node::NewBudget() {
  return std::make_unique<RequestMemory>(Here().state);
}

bool Node::DataMayGrow(uint64_t bytes) { return norn::DataMayGrow(Here().state, bytes); }

void Node::AwaitMemory() { PaceLongWork(Here().state); }

// Once memory matters, only a few reads expand their value. So hot values end up plain, but one pass
// over all keys does not undo their compression. Unless the node evicts, reads also leave the last
// part of maxmemory to the writes.
bool Node::AllowsExpansionByRead() {
  constexpr uint64_t kReadsPerExpansion = 64;
  ExecutorState& state = Here().state;
  if (state.options().maxmemory == 0)
    return !state.budget.tight && MissingRoom(state, 0, Ceiling::kHigh) == 0;
  const uint64_t bytes = state.memory->NodeBytes(env_.executor());
  const uint64_t limit = DataLimit(state);
  if (bytes >= limit / 2 && !state.eviction_random.OneIn(kReadsPerExpansion)) return false;
  return (bytes < limit - limit / 16 || EvictsForGrowth(state)) &&
         BudgetAllowsExpansion(state, /*from_primary=*/false);
}

void Node::CountGrowthByRead(uint32_t partition) {
  ExecutorState& state = Here().state;
  if (HasDataLimit(state)) ReturnRoom(state, partition);
}

bool Node::AllowsExpansion(bool from_primary) {
  return BudgetAllowsExpansion(Here().state, from_primary);
}

void Node::WarnOnce(const InexactSet& used) {
  if (used.empty()) return;
  env::Executor& executor = env_.executor();
  InexactSet fresh;
  for (uint64_t seen = LoadWord(executor, &warned_);;) {
    fresh.bits = used.bits & ~seen;
    if (fresh.empty()) return;
    const uint64_t found = executor.CompareAndSwap(&warned_, seen, seen | fresh.bits);
    if (std::exchange(seen, found) == found) break;
  }
  for (const InexactRow& row : kInexactRows) {
    if (!fresh.Has(row.id)) continue;
    Here().state.log.Warning("Accepted, but not carried out as written: {}. {}", row.argument,
                             row.effect);
  }
}

// Whoever changes the configuration holds every token.
void Node::AdoptConfig(const config::Config& config) {
  const KeyspaceSettings old_settings(Here().state.options(), compressor_, groups_);
  MakeGroups(config.options);
  VisitEveryExecutor(env_.executor(), executor_count(), [&](uint32_t i) {
    executors_[i]->state.config = config;
    ApplyToEngine(*executors_[i]);
  });
  Here().state.scripts->EvictExcess();
  const KeyspaceSettings settings(config.options, compressor_, groups_);
  if (settings != old_settings)
    OnEveryShard([&](uint32_t, Keyspace& keyspace) { settings.ApplyTo(keyspace); });
  if (cold_store_ != nullptr) cold_codec_.Adopt(config.options);
  if (config::DataCapacity(config.options) != 0 || cold_store_ != nullptr || states_[0]->has_caps)
    CountAnew(*states_[0]);
  const auto refresh = [this](uint32_t i) { RefreshBudget(*states_[i]); };
  // A new budget finds the allocator's counter of the thread on which it is first refreshed.
  const auto refresh_asleep = [&](uint32_t i) {
    const bool is_new = !states_[i]->budget.on() && config::BufferBudget(config.options) != 0;
    return !is_new && (refresh(i), true);
  };
  OnExecutors(env_.executor(), VisitSleeping(env_.executor(), executor_count(), refresh_asleep),
              refresh);
  persistence_->OnConfig();
  client_memory_.Check();
  condition_->Publish();
}

// An equal object is kept, so that other options do not disturb the groups' evictions.
void Node::MakeGroups(const config::Options& options) {
  std::shared_ptr<const KeyGroups> groups = KeyGroups::Of(options);
  if (groups == groups_ || (groups != nullptr && groups_ != nullptr && *groups == *groups_)) return;
  groups_ = std::move(groups);
  memory_.groups().Reset(groups_ == nullptr ? 0 : groups_->size(), shard_count());
}

void Node::ApplyToEngine(PerExecutor& here) {
  here.state.AdoptGroups(groups_);
  here.state.AdoptLogLevel();
  const config::Options& options = here.state.options();
  here.state.key_events.set_wanted(options.notify_keyspace_events);
  here.state.syncs_before_reads = options.appendonly &&
                                  options.appendfsync == config::AppendSync::kAlways &&
                                  !here.state.waits_for_commits();
  here.state.scripts->SetInsecureApi(options.lua_enable_insecure_api);
  here.state.scripts->SetEvictableBytesMax(ScriptBytesMax(options));
  HotKeySampler::Configure(&here.state.hot_keys, options, here.state.index, env_.clock());
  const bool counts =
      HasSlotRules(options) && (options.cluster_slot_stats_enabled || options.elastic_shards.on());
  if (counts != (here.state.slot_counters != nullptr)) {
    here.state.slot_counters = counts ? std::make_unique<SlotCounters>() : nullptr;
  }
}

// ---- shards ----

void Node::OnEveryShard(const std::function<void(uint32_t shard, Keyspace&)>& work) {
  for (uint32_t i = 0; i < shard_count(); ++i) {
    CHECK(shards_[i]->lock().IsHeld(env_.executor()));  // by the caller, or this would be a race
    work(i, shards_[i]->keyspace());
  }
}

// ---- end ----

absl::Status Node::Shutdown(const ShutdownRequest& request) {
  absl::Status status;
  OnExecutorFiber(env_.executor(), 0, [&] {
    if (!request.abort) {
      status = shutdown_->Run(request);
    } else if (!shutdown_->Abort()) {
      status = absl::FailedPreconditionError("No shutdown in progress.");
    }
  });
  return status;
}

void Node::AwaitAnswerableInBatch(Session& session) {
  const ExecutorState& state = Here().state;
  const AnswerGate::Needs needs{.log = state.logs_writes,
                                .replicas = answers_->has_replicas(state.index)};
  if (!needs.log && !needs.replicas) return;
  if (needs.log) balancer().FavorBatches(state);  // not for replicas alone: it delays reads too
  Wait("aof", session, [&] { answers_->Await(needs); });
}

void Node::SetActiveExpire(bool on) {
  OnEveryExecutor(env_.executor(), executor_count(),
                  [&](uint32_t i) { crons_[i]->set_active_expire(on); });
}

// A message of a script or transaction may announce its writes. Later ones of that client follow it (P2 of pubsub.h).
bool Node::HoldMessage(Session& session, const ChannelMessage& message) {
  ExecutorState& state = Here().state;
  if (state.event_hold == nullptr || session.from_primary) return false;
  const bool announces = session.executing && state.holds_events() && !session.skips_commits;
  if (!announces && !state.HoldsMessageOf(session)) return false;
  session.held_message = ++state.messages_held;
  state.event_hold->Hold(message, session.held_message);
  return true;
}

}  // namespace norn
