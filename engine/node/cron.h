#pragma once
// Cron: what a node does by itself, a few times a second on each executor: expire keys, shrink tables, free what was dropped,
// sample rates, look after silent clients. Each round is bounded so that commands never wait long behind it.
//
// A round visits the shards that were used since the last one, those with work left, and one other. An executor with nothing to do
// rests: it has one round a second. Executor 0 never rests. It wakes an executor that has run anything since, or one of whose
// partitions has got work that cannot wait for that round.

#include <cstdint>
#include <memory>
#include <vector>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/partition_flags.h"
#include "engine/exec/upkeep.h"
#include "engine/node/active_defrag.h"
#include "engine/node/balancer.h"
#include "engine/node/node_performance_log.h"
#include "engine/node/node_statistics.h"
#include "engine/node/storage/persistence.h"
#include "engine/node/tracking_limit.h"
#include "engine/session/client_registry.h"

namespace norn {

// One executor's. All calls run there.
class Cron {
 public:
  // What the crons of a node share. All outlive them.
  struct Parts {
    NodeStatistics& statistics;
    Balancer& balancer;
    Persistence& persistence;
    TrackingLimit& tracking_limit;
    NodePerformanceLog& performance_log;
    ActiveDefrag& defrag;
    const std::vector<std::unique_ptr<Cron>>& all;  // by executor
  };

  Cron(ExecutorState& state, ClientRegistry& clients, const Parts& parts);
  ~Cron();

  // Runs rounds until the node ends. Requires a fiber of its own.
  void Run();
  // DEBUG SET-ACTIVE-EXPIRE.
  void set_active_expire(bool on) { active_expire_ = on; }

 private:
  // A shard that an executor keeps, as it was when it was last looked after. The figures change under the partition's lock.
  struct KeptShard {
    uint32_t shard;
    uint64_t changes = 0;
    uint64_t used_bytes = 0;
    uint64_t wasted_bytes = 0;  // in entry pools
    size_t tracked_keys = 0;
    int64_t next_expiry_ms = 0;  // Keyspace::NextExpiryMs
    bool wants_visit = true;     // it was used, or has work left other than expiry
  };
  void VisitShards();
  // Returns false if it has left the shard's expired keys to a later round.
  bool VisitShard(KeptShard& kept, Upkeep& upkeep, size_t* tracked_excess);
  void KeepShard(uint32_t shard, Upkeep& upkeep, bool expires, size_t* tracked_excess);
  // Returns until when it has nothing to do, unless its executor or its shards are used; at most `next_tick`.
  Instant IdleUntil(Instant next_tick);
  void AwaitRound(Duration period, Instant next_tick);
  void WakeUsedCrons();
  // Runs on executor 0 while this cron rests. Looks at the partitions that were used, and leaves them to this cron's next round.
  // Returns true, and stops, if one of them needs a round now.
  bool TriageUsedPartitions(int64_t now_ms);
  void TickClients();
  void TellChanges();
  void TellUsage();
  void CountClientMemory();
  void UncountReleasedBuffers(const ClientCounts& totals);

  env::Env& env_;
  ExecutorState& state_;
  ClientRegistry& clients_;
  const Parts parts_;
  env::MeteredExecutor* const metered_ = env::MeteredExecutor::Of(env_.executor());
  std::vector<KeptShard> kept_;
  std::unique_ptr<PartitionFlags> used_shards_;  // by position in kept_; shared with all executors
  std::unique_ptr<PartitionFlags>
      triaged_;            // the flags that TriageUsedPartitions has taken from used_shards_
  size_t first_kept_ = 0;  // where the next round begins
  env::FiberId fiber_;
  bool rests_ = false;  // it is parked for longer than a period
  // Shared with executor 0: while it rests, the executor's steps when it began to.
  env::SharedWord rests_at_step_{1};
  size_t tracked_keys_ = 0;            // of kept_
  MemoryShare clients_memory_;         // what its clients hold, for maxmemory
  uint64_t counted_buffer_bytes_ = 0;  // the part of clients_memory_ that clients' buffers take
  uint64_t rounds_ = 0;
  bool active_expire_ = true;
};

}  // namespace norn
