#pragma once
// One process of a deployment: its shards, its executors' states, its clients, over one Env. What a command may ask of the
// whole node (NodeControl) is answered here, by posts to the executors that own the answer.
//
// Sockets and connections are net's; NodeHost (net/node_host.h) wires a Node to them.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/command/node_control.h"
#include "engine/command/replication_control.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/partition.h"
#include "engine/node/access_control.h"
#include "engine/node/answer_gate.h"
#include "engine/node/balancer.h"
#include "engine/node/client_memory.h"
#include "engine/node/node_clients.h"
#include "engine/node/node_config.h"
#include "engine/node/node_performance_log.h"
#include "engine/node/node_replication.h"
#include "engine/node/node_statistics.h"
#include "engine/node/shutdown.h"
#include "engine/node/storage/node_files.h"
#include "engine/node/storage/persistence.h"
#include "engine/node/storage/snapshot.h"
#include "engine/node/tracking_limit.h"
#include "engine/node/writes/journal.h"
#include "engine/node/writes/journal_switch.h"
#include "engine/node/writes/write_holds.h"
#include "engine/node/writes/write_throttle.h"
#include "engine/persist/cold_codec.h"
#include "engine/pubsub/pubsub.h"
#include "engine/session/client_registry.h"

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

// The parts outside the engine that commands call. Each outlives the node's use of it. Null: this node has none.
struct NodeParts {
  ClusterControl* cluster = nullptr;
  PeerLinks* peers = nullptr;
  SharedConfigControl* shared_config = nullptr;
  BackupControl* backup = nullptr;
  ArchiveControl* archive = nullptr;
  UsageControl* usage = nullptr;
  StatusControl* status = nullptr;
  std::vector<MigrationControl*> migration;  // by executor
};

class ActiveDefrag;
class ConditionPublisher;
class Cron;
class NodeKeyReports;
class PartitionSummary;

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
  // The limit of the cgroup or machine has changed. Executor 0. Parks.
  void SetUsableMemory(uint64_t bytes) { config_->SetUsableMemory(bytes); }
  // Switches an unset target-sync-replicas between 1 and 0, as CONFIG SET would. Executor 0. Parks.
  void SetSyncDefault(bool on) { config_->SetSyncDefault(on); }
  ActiveDefrag& defrag() { return *defrag_; }
  // Filled in before the first connection.
  NodeParts& parts() { return parts_; }
  void SetClusterExit(ClusterExit& exit) { shutdown_->SetCluster(exit); }
  void SetClientDrain(ClientDrain& drain) { shutdown_->SetDrain(drain); }
  Journal& journal() { return journal_; }
  JournalSwitch& journal_switch() { return *journal_switch_; }
  WriteThrottle& write_throttle() { return write_throttle_; }
  WriteHolds& write_holds() { return *write_holds_; }
  // Executor 0.
  SnapshotWriter& snapshots() { return *snapshots_; }
  persist::RdbEncodeOptions SnapshotEncodeOptions() const { return persistence_->EncodeOptions(); }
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
  NodeStats GatherSomeStats(const StatsRequest& request) override {
    using Looks = NodeStatistics::Looks;
    const Looks looks = request.from_summary ? Looks::kInSummary : Looks::kUnderTokens;
    return request.only_partitions ? statistics_->GatherPartitions(looks)
                                   : statistics_->Gather(looks, request.details);
  }
  std::vector<CommandStats> GatherCommandStats(const std::vector<uint32_t>& command_ids) override {
    return statistics_->GatherCommandStats(command_ids);
  }
  // Gathers the statistics for a caller that holds no lock. The figures are not all of one moment,
  // so the call waits for no script. Parks.
  NodeStats GatherStatsInPassing() {
    return statistics_->Gather(NodeStatistics::Looks::kInPassing);
  }
  void ResetStats() override { statistics_->Reset(); }
  void ResetLatency(const std::vector<uint32_t>& command_ids) override {
    statistics_->ResetLatency(command_ids);
  }
  HotKeyReport GatherHotKeys() override { return statistics_->GatherHotKeys(); }
  void ResetHotKeys() override { statistics_->ResetHotKeys(); }
  const CommandSpec* CommandCalled(std::string_view name) override {
    return Here().state.names.Resolve({&name, 1}).spec;
  }
  void OnEveryShard(const std::function<void(uint32_t shard, Keyspace&)>& work) override;
  absl::Status Shutdown(const ShutdownRequest& request) override;
  void SetActiveExpire(bool on) override;

  // Parks until what ran here so far is as safe as appendfsync promises before a reply. Any executor; cheap without a log.
  void AwaitAnswerable() {
    if (Here().state.logs_writes) answers_->Await({.log = true});
  }
  // The same for a client's replies, which also wait until the replicas' sockets have it. Those of many clients share a write.
  void AwaitAnswerableInBatch(Session& session);
  // Tells whether AwaitAnswerableInBatch has anything to wait for on the thread of `state`.
  bool HoldsRepliesToWrites(const ExecutorState& state) const {
    return state.logs_writes || answers_->has_replicas(state.index);
  }
  AnswerGate& answer_gate() { return *answers_; }
  NodeAccess& access() override { return *access_; }
  SharedConfigControl* shared_config() override { return parts_.shared_config; }
  BackupControl* backup() override { return parts_.backup; }
  StatusControl* status_service() override { return parts_.status; }
  ArchiveControl* archive() override { return parts_.archive; }
  UsageControl* usage() override { return parts_.usage; }
  KeyReportControl* key_reports() override;
  NodeClients& clients() override { return *clients_; }
  NodeFiles& persistence() override { return *files_; }
  NodePerformanceLog& performance_log() override { return *performance_log_; }
  PubSub& pubsub() override { return *pubsub_; }
  bool HoldMessage(Session& session, const ChannelMessage& message) override;
  Invalidations& invalidations() override { return *invalidations_; }
  Monitors& monitors() override { return *monitors_; }
  ReplicationControl& replication() override { return *replication_; }
  std::unique_ptr<RequestBudget> NewBudget() override;
  bool DataMayGrow(uint64_t bytes) override;
  void AwaitMemory() override;
  bool AllowsExpansionByRead() override;
  void CountGrowthByRead(uint32_t partition) override;
  bool AllowsExpansion(bool from_primary) override;
  void WarnOnce(const InexactSet& used) override;
  void NoteUnreplicatedChange() override { node_replication_->NoteUnreplicatedChange(); }
  MigrationControl& migration() override { return *parts_.migration[env_.executor().Current()]; }
  ClusterControl* cluster() override { return parts_.cluster; }
  PeerLinks* peers() override { return parts_.peers; }

 private:
  struct PerExecutor {
    PerExecutor(env::Env& env, NodeControl& node, uint32_t index, config::Config config,
                Partition* const* shards, Keyspace* const* keyspaces, const KeyMap& key_map)
        : state(env, node, index, std::move(config), shards, keyspaces, key_map) {}

    ExecutorState state;
    ClientRegistry clients;
  };

  PerExecutor& Here() { return *executors_[env_.executor().Current()]; }
  void JoinScriptHomes();
  KeyMap MakeShards(const config::Options& options);
  void MakeChannels(const KeyMap& key_map);
  void MakeExecutors(const config::Config& config, const KeyMap& key_map);
  void MakeColdStore(const config::Options& options, uint64_t hash_seed);
  void MakeTier();
  void MakeShutdown();
  void MakeConfig();
  void MakeHousekeeping();
  void MakeGroups(const config::Options& options);
  void AdoptConfig(const config::Config& config);
  void ApplyToEngine(PerExecutor& here);

  env::Env& env_;
  Balancer balancer_{env_.executor()};
  HostFacts host_;
  NodeHooks hooks_;
  NodeParts parts_;
  ReplicationControl* replication_ = nullptr;
  Instant start_instant_;
  WallTime start_wall_;
  std::string run_id_;
  std::string port_ = "0";
  compression::ValueCompressor compressor_{&env_.executor()};
  persist::DumpCodec cold_codec_{&env_.executor()};
  std::unique_ptr<ColdStore> cold_store_;  // null without tier-dir, as are the next two
  std::unique_ptr<TierAccount> tier_account_;
  std::unique_ptr<TierWorker> tier_worker_;
  std::vector<std::unique_ptr<Partition>> shards_;
  std::vector<Partition*> shard_pointers_;
  std::vector<Keyspace*> keyspace_pointers_;
  MemoryAccount memory_;
  std::shared_ptr<const KeyGroups> groups_;  // replaced under every lock
  WriteThrottle write_throttle_{env_.executor()};
  std::unique_ptr<PubSub> pubsub_;
  std::unique_ptr<Invalidations> invalidations_;
  std::unique_ptr<Monitors> monitors_;
  std::unique_ptr<NodeAccess> access_;
  std::vector<std::unique_ptr<PerExecutor>> executors_;
  std::vector<ExecutorState*> states_;
  std::unique_ptr<PartitionSummary> summary_;  // null with one shard
  std::unique_ptr<IndexService> indexes_;
  env::SharedWord warned_ = {};  // the bits of an InexactSet
  ClientMemory client_memory_;
  TrackingLimit tracking_limit_;
  std::unique_ptr<NodeClients> clients_;
  std::unique_ptr<NodePerformanceLog> performance_log_;
  std::unique_ptr<NodeConfig> config_;
  std::unique_ptr<NodeStatistics> statistics_;
  std::unique_ptr<NodeKeyReports> key_reports_;
  std::unique_ptr<ActiveDefrag> defrag_;
  std::vector<std::unique_ptr<Cron>> crons_;  // by executor

  // ---- executor 0's own ----
  Journal journal_;
  std::unique_ptr<JournalSwitch> journal_switch_;
  std::unique_ptr<WriteHolds> write_holds_;
  std::unique_ptr<SnapshotWriter> snapshots_;
  std::unique_ptr<Persistence> persistence_;
  std::unique_ptr<NodeFiles> files_;
  std::unique_ptr<AnswerGate> answers_;
  std::unique_ptr<NodeReplication> node_replication_;
  std::unique_ptr<ConditionPublisher> condition_;
  std::unique_ptr<ShutdownSequence> shutdown_;
};

}  // namespace norn
