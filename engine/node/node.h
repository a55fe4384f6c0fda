#pragma once
// One process of a deployment: its shards, its executors' states, its clients, over one Env. What a command may ask of the
// whole node (NodeControl) is answered here, by posts to the executors that own the answer.
//
// Sockets and connections are net's; NodeHost (net/node_host.h) wires a Node to them.

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/command/node_control.h"
#include "engine/command/replication_control.h"
#include "engine/node/access_control.h"
#include "engine/node/active_defrag.h"
#include "engine/node/answer_gate.h"
#include "engine/node/balancer.h"
#include "engine/node/client_memory.h"
#include "engine/node/event_barrier.h"
#include "engine/node/journal.h"
#include "engine/node/node_clients.h"
#include "engine/node/node_config.h"
#include "engine/node/node_files.h"
#include "engine/node/node_performance_log.h"
#include "engine/node/node_replication.h"
#include "engine/node/node_statistics.h"
#include "engine/node/persistence.h"
#include "engine/node/shutdown.h"
#include "engine/node/snapshot.h"
#include "engine/node/tracking_limit.h"
#include "engine/pubsub/pubsub.h"
#include "engine/session/client_registry.h"
#include "engine/shard/executor_state.h"
#include "engine/shard/shard.h"
#include "engine/shard/summary/shard_flags.h"

namespace norn {

// What only the wiring around the node can do. Empty functions: not available in this world.
struct NodeHooks {
  // Applies an effect of CONFIG SET outside the engine (listeners, descriptors). Runs on executor 0's fiber; may park. After an
  // error all is as it was before.
  std::function<absl::Status(config::Effect, const config::Config& after)> apply_effect;
  // Stops accepting, before the end.
  std::function<void()> stop_listening;
  // So much is being loaded that clients are not to wait for it. Executor 0; must not park.
  std::function<void()> on_long_load;
  // This node is a replica from here, or no longer. Executor 0; must not park.
  std::function<void(bool replica)> on_role;
};

class ShardSummary;
class Upkeep;

class Node : public NodeControl {
 public:
  Node(env::Env& env, config::Config config, HostFacts host);
  ~Node() override;

  // Reads the aclfile; an error says why the server must not start. Before it listens: a client that came sooner would be let in
  // without a password. Executor 0; parks.
  absl::Status LoadUsers() { return access_->Start(); }

  // Loads the data and spawns each executor's cron. An error says why the server must not start. Requires: called from a fiber
  // on executor 0. Parks.
  absl::Status Start();

  // What replication needs of this node.
  NodeReplication& replication_host() { return *node_replication_; }
  // Before the first connection; `replication` outlives the node's use of it.
  void SetReplication(ReplicationControl& replication) {
    replication_ = &replication;
    statistics_->SetReplication(replication);
  }
  // Whom this node follows now (an empty host: nobody), whoever ordered it: CONFIG GET replicaof says so, and CONFIG REWRITE
  // writes it. Executor 0; parks.
  void NoteReplicaOf(const config::ReplicaOf& primary) { config_->NoteReplicaOf(primary); }
  // By executor; they outlive the node's use of them. Before the first connection.
  void SetMigration(std::vector<MigrationControl*> migration) { migration_ = std::move(migration); }
  // Likewise, where cluster-enabled is yes.
  void SetCluster(ClusterControl& cluster) { cluster_ = &cluster; }
  void SetPeers(PeerLinks& peers) { peers_ = &peers; }
  void SetClusterExit(ClusterExit& exit) { shutdown_->SetCluster(exit); }
  void SetClientDrain(ClientDrain& drain) { shutdown_->SetDrain(drain); }
  // Effects are wanted for slots that move, or no longer; `listener` is told of all of them, wanted or not. Executor 0; the first
  // parks.
  void SetMigrationJournal(bool on) { SetJournaling(Listener::kMigration, on); }
  void ListenToJournal(JournalListener* listener) { journal_.Listen(listener); }
  Journal& journal() { return journal_; }
  // Before the first connection; it outlives the node's use of it.
  void SetBackup(BackupControl& backup) { backup_ = &backup; }
  BackupControl* backup() override { return backup_; }
  // Likewise.
  void SetUsage(UsageControl& usage) { usage_ = &usage; }
  UsageControl* usage() override { return usage_; }
  // Executor 0.
  SnapshotWriter& snapshots() { return *snapshots_; }
  persist::RdbEncodeOptions SnapshotEncodeOptions() const { return persistence_->EncodeOptions(); }
  // AwaitWrites tells whether those that had begun when the last hold began are over by the deadline. Executor 0; both park.
  void HoldWrites(WriteHold hold, bool on);
  bool AwaitWrites(Instant deadline);
  void SetSpread(SpreadControl& spread) { spread_ = &spread; }
  void SetHooks(NodeHooks hooks) { hooks_ = std::move(hooks); }
  void SetListeningPort(std::string port) { port_ = std::move(port); }
  // Executor 0.
  void SetTlsFacts(TlsFacts facts) { statistics_->SetTlsFacts(std::move(facts)); }

  uint32_t executor_count() const { return static_cast<uint32_t>(executors_.size()); }
  uint32_t shard_count() const { return static_cast<uint32_t>(shards_.size()); }
  ExecutorState& state(uint32_t executor) { return executors_[executor]->state; }
  ExecutorState* const* states() const { return states_.data(); }
  ClientMemory& client_memory() { return client_memory_; }
  Balancer& balancer() { return balancer_; }

  // As INFO tells them. Executor 0; never park.
  bool IsLoading() const { return persistence_->loading(); }
  bool IsShuttingDown() const { return shutdown_->under_way(); }

  // ---- NodeControl ----
  env::Env& env() override { return env_; }
  const config::Config& config() override;
  Instant start_instant() override { return start_instant_; }
  WallTime start_wall() override { return start_wall_; }
  std::string_view run_id() override { return run_id_; }
  std::string ListeningPortText() override { return port_; }
  const HostFacts& host() override { return host_; }
  absl::Status SetConfig(const std::vector<std::pair<std::string, std::string>>& pairs,
                         bool by_local_client) override {
    return config_->Set(pairs, by_local_client);
  }
  absl::Status RewriteConfig() override { return config_->Rewrite(); }
  NodeStats GatherStats() override {
    return statistics_->Gather(NodeStatistics::Looks::kUnderTokens);
  }
  NodeStats GatherSomeStats(const StatsRequest& request) override {
    using Looks = NodeStatistics::Looks;
    return statistics_->Gather(request.from_summary ? Looks::kInSummary : Looks::kUnderTokens,
                               request.details);
  }
  // The same for those who hold no token, and need not be told all of one moment: it waits for no script. Parks.
  NodeStats GatherStatsInPassing() {
    return statistics_->Gather(NodeStatistics::Looks::kInPassing);
  }
  void ResetStats() override { statistics_->Reset(); }
  void ResetLatency(const std::vector<uint32_t>& command_ids) override {
    statistics_->ResetLatency(command_ids);
  }
  void OnEveryShard(const std::function<void(uint32_t shard, Keyspace&)>& work) override;
  absl::Status Shutdown(const ShutdownRequest& request) override;
  void SetActiveExpire(bool on) override;

  // Parks until all that runs now is over, be it a long script, or the deadline has passed. Whether it is. Executor 0.
  bool AwaitEvents(Instant deadline) { return barrier_->Await(barrier_->Mark(), deadline); }
  // Parks until what ran here so far is as safe as appendfsync promises before a reply. Any executor; cheap without a log.
  void AwaitAnswerable() {
    if (Here().logs_writes) answers_->Await();
  }
  // The same for a client's replies. Those of many clients share a write to the log.
  void AwaitAnswerableInBatch() {
    const auto& here = Here();
    if (!here.logs_writes) return;
    balancer().FavorBatches(here.state);
    answers_->Await();
  }
  NodeAccess& access() override { return *access_; }
  SpreadControl* spread() override { return spread_; }
  NodeClients& clients() override { return *clients_; }
  NodeFiles& persistence() override { return *files_; }
  NodePerformanceLog& performance_log() override { return *performance_log_; }
  PubSub& pubsub() override { return *pubsub_; }
  bool HoldMessage(Session& session, const ChannelMessage& message) override;
  Invalidations& invalidations() override { return *invalidations_; }
  Monitors& monitors() override { return *monitors_; }
  ReplicationControl& replication() override { return *replication_; }
  std::unique_ptr<RequestBudget> NewBudget() override;
  bool AllowsGrowth(uint64_t bytes) override;
  void WarnOnce(const InexactSet& used) override;
  void NoteUnreplicatedChange() override { node_replication_->NoteUnreplicatedChange(); }
  MigrationControl& migration() override { return *migration_[env_.executor().Current()]; }
  ClusterControl* cluster() override { return cluster_; }
  PeerLinks* peers() override { return peers_; }

 private:
  // A shard that an executor keeps, as it was when it was last looked after.
  struct KeptShard {
    uint32_t shard;
    uint64_t changes = 0;
    uint64_t used_bytes = 0;
    uint64_t wasted_bytes = 0;  // in entry pools
    size_t tracked_keys = 0;
    int64_t next_expiry_ms = 0;  // Keyspace::NextExpiryMs
    bool wants_visit = true;     // it was used, or has work left other than expiry
  };
  struct PerExecutor {
    PerExecutor(env::Env& env, NodeControl& node, uint32_t index, config::Config config,
                Shard* const* shards, Keyspace* const* keyspaces, const KeyMap& key_map)
        : state(env, node, index, std::move(config), shards, keyspaces, key_map) {}

    ExecutorState state;
    ClientRegistry clients;
    std::vector<KeptShard> kept;
    std::unique_ptr<ShardFlags> used_shards;  // by position in `kept`; shared with all executors
    size_t first_kept = 0;                    // where the next round begins
    env::FiberId cron;
    bool cron_rests = false;  // it is parked for longer than a period
    // Shared with executor 0: while cron rests, the executor's steps when it began to (cron.cc).
    env::SharedWord rests_at_step{1};
    size_t tracked_keys = 0;     // of them
    MemoryShare clients_memory;  // what its clients hold, for maxmemory
    uint64_t house_rounds = 0;
    bool logs_writes = false;  // the append-only log is on, or about to be
    bool active_expire = true;
    config::MaxmemoryPolicy adopted_policy = config::MaxmemoryPolicy::kNoEviction;
  };

  PerExecutor& Here() { return *executors_[env_.executor().Current()]; }
  void RunCron();
  void KeepHouse(PerExecutor& here);
  // Returns false if it has left the shard's expired keys to a later round.
  bool VisitShard(PerExecutor& here, KeptShard& kept, Upkeep& upkeep, size_t* tracked_excess);
  void KeepShard(PerExecutor& here, uint32_t shard, Upkeep& upkeep, bool expires,
                 size_t* tracked_excess);
  // Returns until when cron has nothing to do, unless its executor or its shards are used; at most `next_tick`.
  Instant IdleUntil(PerExecutor& here, Instant next_tick);
  void AwaitRound(PerExecutor& here, Duration period, Instant next_tick);
  void WakeUsedCrons();
  void WatchShards();
  void TickClients(PerExecutor& here);
  void TellChanges(PerExecutor& here);
  void TellUsage(PerExecutor& here);
  void CountClientMemory(PerExecutor& here);
  void JoinScriptHomes();
  KeyMap MakeShards(const config::Options& options);
  void MakeChannels(const KeyMap& key_map);
  void MakeExecutors(const config::Config& config, const KeyMap& key_map);
  void MakeConfig();
  void AdoptConfig(const config::Config& config);
  void ApplyToEngine(PerExecutor& here);
  void ApplyToKeyspace(Keyspace& keyspace, const config::Options& options);
  enum class Listener : uint8_t { kLog, kStream, kMigration };
  void SetJournaling(Listener listener, bool on);
  NodeCondition ConditionNow();
  void PublishCondition();
  void SettleCondition(bool settle);
  void StopEvents(bool on);

  env::Env& env_;
  Balancer balancer_{env_.executor()};
  HostFacts host_;
  NodeHooks hooks_;
  BackupControl* backup_ = nullptr;
  UsageControl* usage_ = nullptr;
  SpreadControl* spread_ = nullptr;
  ReplicationControl* replication_ = nullptr;
  std::vector<MigrationControl*> migration_;
  ClusterControl* cluster_ = nullptr;
  PeerLinks* peers_ = nullptr;
  Instant start_instant_;
  WallTime start_wall_;
  std::string run_id_;
  std::string port_ = "0";
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<Shard*> shard_pointers_;
  std::vector<Keyspace*> keyspace_pointers_;
  MemoryAccount memory_;
  std::unique_ptr<PubSub> pubsub_;
  std::unique_ptr<Invalidations> invalidations_;
  std::unique_ptr<Monitors> monitors_;
  std::unique_ptr<NodeAccess> access_;
  std::vector<std::unique_ptr<PerExecutor>> executors_;
  std::vector<ExecutorState*> states_;
  std::unique_ptr<ShardSummary> summary_;  // null with one shard
  env::MeteredExecutor* const metered_ = env::MeteredExecutor::Of(env_.executor());
  std::unique_ptr<IndexService> indexes_;
  env::SharedWord warned_ = {};  // the bits of an InexactSet
  ClientMemory client_memory_;
  TrackingLimit tracking_limit_;
  std::unique_ptr<NodeClients> clients_;
  std::unique_ptr<NodePerformanceLog> performance_log_;
  std::unique_ptr<NodeConfig> config_;
  std::unique_ptr<NodeStatistics> statistics_;
  std::unique_ptr<ActiveDefrag> defrag_;

  // ---- executor 0's own ----
  Journal journal_;
  std::unique_ptr<EventBarrier> barrier_;
  uint64_t held_mark_ = 0;  // of barrier_: what ran when writes were held last
  std::unique_ptr<SnapshotWriter> snapshots_;
  std::unique_ptr<Persistence> persistence_;
  std::unique_ptr<NodeFiles> files_;
  std::unique_ptr<AnswerGate> answers_;
  std::unique_ptr<NodeReplication> node_replication_;
  std::unique_ptr<ShutdownSequence> shutdown_;
  std::array<bool, 3> journal_listeners_ = {};  // by Listener
  bool told_replica_ = false;                   // what on_role was told last
};

}  // namespace norn
