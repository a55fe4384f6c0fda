#pragma once
// Many cluster members in one process, for questions about elections alone: how long until every slot is served again, does a
// healthy cluster stay quiet, can two thousand nodes lose five hundred. Replication is modelled as an offset that follows another.
// What it leaves out (streams, executors, keys) sim::World has, at a hundred times the price.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/tools/failover/member_bus.h"

namespace norn::scenarios {

struct MemberWorldOptions {
  uint32_t shards = 3;
  uint32_t replicas = 1;  // of each shard
  Duration node_timeout = Duration::Seconds(2);
  uint64_t seed = 1;
  Duration latency_min = Duration::Micros(50);
  Duration latency_max = Duration::Micros(150);
  // Of these links every message takes ten times as long.
  uint32_t slow_links_percent = 0;
  Duration sync_min = Duration::Micros(200);
  Duration sync_max = Duration::Millis(3);
  Duration connect_timeout = Duration::Seconds(1);
  bool old_bus = false;  // MemberOptions', of all nodes
  // Each node's file is kept as text, so that it can be restarted. Off for thousands.
  bool keep_files = true;
};

class MemberWorld final : public MemberBus {
 public:
  // A formed cluster, as if all its nodes had been restarted within half a node timeout. Nodes 0 to shards - 1 are the primaries;
  // node i + k * shards is a replica of i.
  explicit MemberWorld(const MemberWorldOptions& options);

  // After Kill. From its file.
  void Restart(size_t node);

  // Somebody in each shard may write now and sees a cluster that is ok.
  bool IsServed() const;
  // ... and every living node sends clients to it.
  bool IsRouted() const;

  // Since the last ForgetEvents: nodes that became primaries by election, the first suspicion, the first verdict.
  uint64_t promotions() const { return promotions_; }
  std::optional<Instant> first_suspicion() const { return first_suspicion_; }
  std::optional<Instant> first_verdict() const { return first_verdict_; }
  void ForgetEvents();

  // Each log line of a member, with its node.
  std::function<void(size_t, const std::string&)> on_log;

 private:
  struct Data {
    StreamOffset offset = 0;
    Instant offset_at;
    bool writes_paused = false;
    std::optional<size_t> follows;
    Instant synced_at;
    Instant data_at;
    bool has_data = true;
  };

  cluster::NodesFile FormedFile() const;
  void Start(size_t node, std::optional<cluster::NodesFile> file);
  cluster::DataFacts DataOf(size_t node) override;
  cluster::DataFacts Replicate(size_t node);
  void Apply(size_t node, const cluster::MemberAction& action) override;
  void Follow(size_t node, const cluster::member_action::Follow& follow);
  const cluster::Member* WriterOf(size_t shard) const;

  MemberWorldOptions options_;
  std::vector<Data> data_;
  uint64_t promotions_ = 0;
  std::optional<Instant> first_suspicion_;
  std::optional<Instant> first_verdict_;
  mutable size_t unserved_ = 0;  // a shard without a writer when last asked
};

}  // namespace norn::scenarios
