#pragma once
// The figures of INFO and of the metrics: sums over executors and shards, rates, and the peak of memory.

#include <cstdint>
#include <utility>
#include <vector>

#include "engine/command/node_control.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/node/access_control.h"
#include "engine/node/balancer.h"
#include "engine/node/node_clients.h"
#include "engine/node/rate_sampler.h"
#include "engine/node/shutdown.h"
#include "engine/node/storage/persistence.h"

namespace norn {

class NodeStatistics {
 public:
  // The parts of a node that count for themselves.
  struct Sources {
    NodeClients& clients;
    Balancer& balancer;
    Persistence& persistence;
    NodeAccess& access;
    ShutdownSequence& shutdown;
  };

  // `states` by executor. All outlive it.
  NodeStatistics(std::vector<ExecutorState*> states, const Sources& sources);
  ~NodeStatistics();

  // Both before the first connection.
  void SetReplication(ReplicationControl& replication) { replication_ = &replication; }
  void SetStartupBytes(uint64_t bytes) { startup_memory_bytes_ = bytes; }
  // Executor 0.
  void SetTlsFacts(TlsFacts facts) { tls_facts_ = std::move(facts); }

  // Both take the calling executor's state, and never park. `used_bytes`: of the shards that it keeps.
  void Sample(const ExecutorState& state, Instant now);
  void NoteUsedBytes(const ExecutorState& state, uint64_t used_bytes);

  // Tells whether all rates of the calling executor are 0.
  bool IsIdle(const ExecutorState& state) const;
  // Spares Gather a post to the calling executor while that runs nothing. Requires: the caller parks next.
  void CacheReport(const ExecutorState& state);

  // kUnderTokens: the caller holds every token. kInPassing: it holds none, and the figures are not all of one moment. kInSummary and
  // `details`: as StatsRequest says. Parks.
  enum class Looks : uint8_t { kUnderTokens, kInPassing, kInSummary };
  NodeStats Gather(Looks looks, bool details = true);
  // Returns only the statistics that the partitions count, such as keys and memory.
  NodeStats GatherPartitions(Looks looks);
  // As in NodeControl.
  std::vector<CommandStats> GatherCommandStats(const std::vector<uint32_t>& command_ids);
  HotKeyReport GatherHotKeys();
  void ResetHotKeys();
  void Reset();
  void ResetLatency(const std::vector<uint32_t>& command_ids);

 private:
  struct Report;
  struct CachedReport;
  struct Sum;
  struct PerExecutor {  // its own
    RateSampler commands_rate;
    RateSampler input_rate;
    RateSampler output_rate;
    uint64_t peak_with_requests_bytes = 0;  // never below the next
    uint64_t used_memory_peak_bytes = 0;
  };

  uint32_t executor_count() const { return static_cast<uint32_t>(states_.size()); }
  // On that executor.
  void DescribeExecutor(uint32_t executor, NodeStats* part);
  void MakeReport(uint32_t executor, bool details, Report* report);
  void KeepReport(uint32_t executor, const Report& report);
  // Returns false if the executor has no cached report that is still true.
  bool AddCachedReport(uint32_t executor, bool details, Sum* sum);
  // Both park.
  NodeStats GatherExecutors(bool details);
  void AddShards(Looks looks, NodeStats* sum);

  const std::vector<ExecutorState*> states_;
  env::Env& env_;
  NodeControl& node_;
  Partition* const* const shards_;
  NodeClients& clients_;
  Balancer& balancer_;
  Persistence& persistence_;
  NodeAccess& access_;
  ShutdownSequence& shutdown_;
  ReplicationControl* replication_ = nullptr;
  uint64_t startup_memory_bytes_ = 0;
  std::vector<PerExecutor> executors_;
  env::MeteredExecutor* const metered_;  // null: no report is cached
  std::vector<CachedReport> cached_;     // by executor
  // The most used_memory that Gather has returned, which the executors' samples can miss. Never 0.
  env::SharedWord reported_peak_bytes_{1};

  // ---- executor 0's own ----
  RateSampler repl_input_rate_;
  RateSampler repl_output_rate_;
  TlsFacts tls_facts_;
};

}  // namespace norn
