#pragma once
// A cluster of two shards with two nodes each, for tests of a slot that moves. Replication is synchronous and every log is synced, so
// no fault excuses a loss. At first n3 follows n0, which has the slot, and n2 follows n1.

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/key_slot.h"
#include "engine/cluster/flight/recorded_member.h"
#include "net/node_host.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/tests/dense_room_testing.h"

namespace norn::scenarios {

class TwoShardRoom : public DenseRoom<net::NodeHost> {
 protected:
  static constexpr ClusterLayout kLayout{.shards = 2, .replicas = 1};
  static constexpr Duration kNodeTimeout = Duration::Millis(400);

  explicit TwoShardRoom(uint64_t seed) : DenseRoom(seed, kLayout.nodes()) {
    std::vector<std::string> ips;
    for (size_t at = 0; at < size(); ++at) ips.push_back(MachineAt(at).ip());
    const SeededConfig config(kLayout, ips, {}, random_.Fork());
    for (NodeNumber at = 0; at < size(); ++at) {
      const cluster::NodesFile file = config.FileOf(at);
      names_.push_back(file.Myself().id);
      Boot(at, cluster::NodesFileText(file));
    }
  }

  const cluster::Member& MemberAt(size_t at) { return *At(at)->cluster()->member(); }
  static size_t ShardOf(size_t at) { return kLayout.ShardOf(static_cast<NodeNumber>(at)); }
  std::optional<size_t> ShardNamed(const cluster::NodeId& name) const {
    const auto found = std::find(names_.begin(), names_.end(), name);
    if (found == names_.end()) return std::nullopt;
    return ShardOf(static_cast<size_t>(found - names_.begin()));
  }
  bool MayWrite(size_t at) {
    if (At(at) == nullptr) return false;
    const ExecutorState& state = At(at)->node().state(0);
    return state.routes.is_primary && state.write_holds == 0 && !state.condition.replica &&
           MachineAt(at).clock().Now() < state.fence.until &&
           state.fence.refusal != cluster::WriteFence::Refusal::kUnfit;
  }
  std::optional<size_t> PrimaryOf(size_t shard) {
    for (size_t at = 0; at < size(); ++at) {
      if (ShardOf(at) == shard && MayWrite(at)) return at;
    }
    return std::nullopt;
  }

  // Of the in-sync set of a primary that may write.
  bool IsMember(size_t at) {
    const std::optional<size_t> primary = PrimaryOf(ShardOf(at));
    if (!primary || At(at) == nullptr) return false;
    const cluster::SyncMember self{names_[at], At(at)->replication().sync().data_id().value()};
    return MemberAt(*primary).election().keeper().agreed().Has(self);
  }
  bool AreShardsWhole() {
    for (size_t at = 0; at < size(); ++at) {
      if (!IsMember(at) || !(MayWrite(at) || At(at)->replication().Position().link_up))
        return false;
    }
    return true;
  }

  // `nodes_file` empty: the disk has one.
  void Boot(size_t at, const std::string& nodes_file = "") {
    const Settings settings = {{"cluster-enabled", "yes"},
                               {"cluster-node-timeout", std::to_string(kNodeTimeout.millis())},
                               {"cluster-require-full-coverage", "no"},
                               {"flight-recorder", "no"},
                               {"target-sync-replicas", "1"},
                               {"repl-diskless-sync-delay", "0"},
                               {"repl-backlog-size", "16kb"},
                               {"appendonly", "yes"},
                               {"appendfsync", "always"}};
    Start(at, settings, [this, at, nodes_file](net::NodeHost& host) {
      if (!nodes_file.empty()) CHECK(MachineAt(at).disk().Replace("nodes.conf", nodes_file).ok());
      return host.Start();
    });
  }

  const SlotId slot_ = KeySlot("s");
  std::vector<cluster::NodeId> names_;
};

}  // namespace norn::scenarios
