#pragma once
// ExecutorState: what one thread of a node owns: its copy of the options and routes, its counters,
// its waiting clients, and pointers to the node's partitions. No other thread touches this state;
// changes arrive by post.
//
// Any thread runs commands on any partition. The background work of a partition (expiry, shrinking
// tables, snapshots) is done by one thread, which is said to keep the partition.

#include <algorithm>
#include <cstdint>
#include <list>
#include <memory>
#include <vector>

#include <utility>
#include "engine/acl/users.h"
#include "engine/base/time.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/cluster/view/slot_routes.h"
#include "engine/cluster/vote/write_fence.h"
#include "engine/command/command.h"
#include "engine/command/node_control.h"
#include "engine/command/stats.h"
#include "engine/config/config.h"
#include "engine/env/env.h"
#include "engine/env/logger.h"
#include "engine/exec/partition/command_names.h"
#include "engine/exec/partition/memory_account.h"
#include "engine/exec/partition/partition.h"
#include "engine/exec/partition/slot_counters.h"
#include "engine/exec/wait/wait.h"
#include "engine/keyspace/eviction.h"
#include "engine/meter/meter.h"

namespace norn {

// Receives the effects of commands: the node's journal, if a replica or the AOF needs them.
class EffectSink {
 public:
  virtual ~EffectSink() = default;
  // Takes all of `effects`, which is not empty. Effects that are passed in before a lock is
  // released or a reply leaves precede, in the journal, everything that follows from that release
  // or reply. Never parks.
  virtual void Accept(EffectLog& effects) = 0;
};

// Holds keyspace notifications and messages back until their writes are committed (synchronous
// replication).
class EventHold {
 public:
  virtual ~EventHold() = default;
  // Takes events of `partition`, whose lock is held. Never parks.
  virtual void Hold(uint32_t partition, std::vector<KeyEvent> events) = 0;
  // Takes a message, under the lock of its channel's partition. Once the message is published or
  // dropped, this thread's messages_released reaches `number`. Never parks.
  virtual void Hold(const ChannelMessage& message, uint64_t number) = 0;
};

// A command that waits for keys (engine/exec/run/blocking.h), as far as new routes or a new role
// affect it. Neither call parks.
class BlockedOnKeys {
 public:
  // Ends the wait if its keys are not served here any more.
  virtual void AskForRedirect() = 0;
  virtual void Unblock(BlockedCall::End end) = 0;

 protected:
  ~BlockedOnKeys() = default;
};

// The state of the whole node, as far as it decides which commands may run.
struct NodeCondition {
  bool replica = false;
  bool replica_read_only = true;
  bool loading = false;       // the dataset is being loaded
  bool stale = false;         // a replica without its primary that must not serve old data
  bool data_dropped = false;  // stale, because a full sync has displaced its data
  bool disk_broken = false;   // saving fails, and stop-writes-on-bgsave-error is set
  bool log_broken = false;    // the append-only log cannot be written
  bool few_replicas = false;  // fewer good replicas than min-replicas-to-write
  size_t replicas = 0;        // the number that each effect is sent to
  std::string primary = {};   // "host:port" to which a replica may send clients
  bool usual() const {
    return !replica && !loading && !stale && !disk_broken && !log_broken && !few_replicas;
  }
};

// What one thread keeps for the evictions that serve one limit: maxmemory, or a key group's cap.
struct EvictionState {
  Evictor evictor;
  // While the data is far above the limit: the size that commands keep it to (room.h). Otherwise 0.
  uint64_t ceiling = 0;
};

// What one thread keeps for one key group.
struct GroupState {
  EvictionState eviction;
  uint64_t copy_hits = 0;  // served from hot copies, and not yet added to a partition's counters
};

// Returns the lowest level that `loglevel` lets through.
env::LogLevel LogMinimum(const config::Options& options);

class Contention;
class HotCopies;
class IndexService;
class ScriptHome;
class PartitionSummary;
class TierAccount;
class TierWorker;

struct ExecutorState {
  ExecutorState(env::Env& env, NodeControl& node, uint32_t index, config::Config config,
                Partition* const* partitions, Keyspace* const* keyspaces, const KeyMap& key_map);
  ~ExecutorState();

  const config::Options& options() const { return config.options; }
  KeyspaceView view() const { return KeyspaceView(keyspaces, key_map); }
  bool single() const { return shard_count == 1; }
  // Returns the partitions that this thread keeps.
  std::vector<uint32_t> KeptPartitions() const {
    std::vector<uint32_t> kept;
    const auto executors = static_cast<uint32_t>(env.executor().Count());
    for (uint32_t partition = index; partition < shard_count; partition += executors)
      kept.push_back(partition);
    return kept;
  }
  // Tells whether this node is a primary of a cluster, has its shard's data, and knows that no
  // other node can lead the shard now.
  bool Leads(Instant now) const {
    return routes.is_primary && !condition.replica && now < fence.until &&
           fence.refusal != cluster::WriteFence::Refusal::kUnfit;
  }

  // Returns the pause that holds clients back now: the stricter of `pause` and `write_holds`.
  Pause PauseInForce() const {
    if (pause.mode == PauseMode::kNone && write_holds == 0) return {};
    const bool paused = pause.mode != PauseMode::kNone && env.clock().Now() < pause.until;
    if (paused && (pause.mode == PauseMode::kAll || write_holds == 0)) return pause;
    if (write_holds == 0) return {};
    return {PauseMode::kWrite, Instant::Never()};
  }
  // Marks a point where a forced stop may end a transaction or script: its effects have not left,
  // and its client has no reply. Parks forever if the node is being stopped by force.
  void PassEventStop(Session& session) {
    while (__builtin_expect(events_stopped, 0)) waits.Wait("write_hold", session);
  }
  // Tells whether replies and notifications wait for the in-sync set, unless a connection has
  // chosen otherwise.
  bool waits_for_commits() const {
    return options().target_sync_replicas != 0 && options().durability_max_lag == 0;
  }
  // Tells whether a reply that shows data waits for the sync of the log. It does not wait for a disk
  // that has failed.
  bool ReadsAwaitLog() const { return syncs_before_reads && !condition.log_broken; }
  // Tells whether subscribers hear of a write only once it is safe.
  bool holds_events() const { return waits_for_commits() || syncs_before_reads; }
  bool HoldsMessageOf(const Session& session) const {
    return session.held_message > messages_released;
  }
  // Applies `loglevel` after `config` has changed.
  void AdoptLogLevel();
  void AdoptGroups(const std::shared_ptr<const KeyGroups>& adopted);
  // Installs new routes. Wakes the commands that wait for a slot, and ends the blocked commands
  // whose keys are now served elsewhere.
  void AdoptRoutes(cluster::SlotRoutes routes);
  // Installs a new write fence, and wakes the commands that wait for the lease.
  void AdoptFence(const cluster::WriteFence& adopted) {
    fence = adopted;
    waits.WakeAll("slot");
  }
  // Installs the node's new condition. A node that becomes a replica ends its blocked commands.
  void AdoptCondition(const NodeCondition& condition);

  env::Env& env;
  NodeControl& node;
  env::Logger log;
  const uint32_t index;
  const KeyMap key_map;
  const uint32_t shard_count;
  Partition* const* const partitions;
  Keyspace* const* const keyspaces;
  config::Config config;
  const CommandNames names;
  std::shared_ptr<const acl::Users> users;  // the same on every thread; replaced under every lock
  std::shared_ptr<const acl::Roles> roles;  // as `users`
  const std::unique_ptr<ScriptHome> scripts;
  const std::unique_ptr<Contention> contention;
  const std::unique_ptr<HotCopies> copies;
  Duration write_time;  // of commands since the write throttle last took it

  PartitionSummary* summary = nullptr;  // the node's; null: commands visit every partition
  TierAccount* tier = nullptr;          // the node's; null without tier-dir
  WaitQueues waits{env.executor()};
  ExecutorStats stats;
  meter::Meter meter{env.executor()};
  NodeCondition condition;
  // The following fields, up to `fence`, matter only in a cluster.
  const bool cluster_mode;
  const bool slot_rules;              // cluster_mode without cluster-single-shard
  const bool single_server;           // cluster_mode with it (redirect.h)
  bool follows_outside = false;       // this node's shard replicates a server outside the cluster
  cluster::SlotRoutes routes;         // by AdoptRoutes
  cluster::SlotSet stable_slots;      // the slots that this primary serves without further checks
  cluster::WriteFence fence;          // by AdoptFence
  EffectSink* effect_sink = nullptr;  // null: there is neither a replica nor an AOF
  EventHold* event_hold = nullptr;    // null until replication has started
  uint64_t messages_held = 0;         // given to event_hold
  uint64_t messages_released = 0;
  EffectLog effects;  // recorded here, and not yet in the journal
  EffectLog effect_scratch;
  KeyEvents key_events;                         // the notifications of the running handler
  std::unique_ptr<SlotCounters> slot_counters;  // null unless cluster-slot-stats-enabled is set
  std::unique_ptr<HotKeySampler> hot_keys;      // null: hotkeys-top-k is 0
  Pause pause;                                  // by CLIENT PAUSE
  uint8_t write_holds = 0;                      // bits of WriteHold
  bool events_stopped = false;                  // a forced stop has halted scripts and transactions
  bool syncs_before_reads = false;              // appendfsync always, and no commit waits for that
  bool logs_writes = false;                     // the append-only log is on, or about to be
  std::list<BlockedOnKeys*> blocked_commands;   // of its clients
  bool serving_waiters = false;                 // inside ServeWaiters
  bool monitored = false;                       // a client is in MONITOR mode
  bool decodes_payload = false;                 // long_payload.h
  Prng eviction_random;
  EvictionState eviction;
  // By AdoptGroups. Null: key-groups is empty. Under any lock it is also the keyspaces' object.
  std::shared_ptr<const KeyGroups> groups;
  std::vector<GroupState> group_states;  // by group
  bool has_caps = false;                 // one of the groups has a cap
  BudgetView budget;
  MemoryQueues memory_queues;
  MemoryAccount own_memory;
  MemoryAccount* memory = &own_memory;                 // the node's, if there is a node
  IndexService* indexes = nullptr;                     // the node's search indexes
  compression::ValueCompressor* compressor = nullptr;  // the node's
  TierWorker* tier_worker = nullptr;                   // as `tier`
};

// One reading of both clocks. Later wall times are derived from the monotonic clock, so that a
// batch reads one clock per command.
class TimeBase {
 public:
  explicit TimeBase(env::Clock& clock) : clock_(&clock) {}

  // Reads both clocks anew.
  void Restart() {
    Expire();
    Read();
  }
  // As Restart, but leaves the reading to the first use of the time.
  void Expire() {
    estimated_ = 0;
    is_expired_ = true;
  }
  // Reads the monotonic clock; returns what passed since the last reading.
  Duration Lap() {
    const Instant before = instant();
    const Instant now = clock_->Now();
    const Duration passed = now - before;
    last_ = now;
    if (estimated_ == 0) return passed;
    const Duration rest = std::max(passed - estimate_ * estimated_, Duration());
    estimate_ = std::min(passed / (std::exchange(estimated_, 0) + 1), kEstimateMax);
    return rest;
  }
  // As Lap, for one of several short laps of the same kind. Usually returns their recent mean
  // without reading the clock. The next Lap returns the remainder.
  Duration ShortLap() {
    if (estimated_ == kEstimatedLapsMax) return Lap();
    ++estimated_;
    return estimate_;
  }
  Instant instant() const {
    if (is_expired_) [[unlikely]]
      Read();
    return last_;
  }
  WallTime wall() const {
    const Instant now = instant();
    return WallTime{(now.ns + offset_ns_) / 1000};
  }

 private:
  static constexpr int kEstimatedLapsMax = 7;
  static constexpr Duration kEstimateMax = Duration::Nanos(500);

  [[gnu::noinline]] void Read() const {
    is_expired_ = false;
    last_ = clock_->Now();
    offset_ns_ = clock_->Wall().us * 1000 - last_.ns;
  }

  env::Clock* clock_;
  mutable Instant last_;
  mutable int64_t offset_ns_ = 0;  // unix time minus monotonic time
  mutable bool is_expired_ = true;
  int estimated_ = 0;  // laps since the last reading
  Duration estimate_;
};

}  // namespace norn
