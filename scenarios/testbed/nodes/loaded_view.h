#pragma once
// A node of another release as the checks see it: read anew from its engine when something is asked for after a step.

#include <map>
#include <vector>

#include "scenarios/testbed/nodes/loaded_engine.h"
#include "scenarios/testbed/nodes/node_view.h"

namespace norn::scenarios {

class LoadedView final : public NodeView {
 public:
  // `node`: of that engine, started, in a cluster.
  LoadedView(LoadedEngine engine, void* node)
      : engine_(*engine.calls), inspection_(engine.inspection), node_(node) {}

  // A step may have passed since the last question.
  void Expire() { glanced_ = read_ = false; }

  uint64_t file_version() const override { return Glanced().file_version; }
  uint64_t routes_version() const override { return Glanced().routes_version; }
  uint64_t membership_version() const override { return Read().membership_version; }
  const cluster::Topology::Nodes& nodes() const override { return Read().nodes; }
  const cluster::ClusterNode& self() const override { return *Read().self; }
  const cluster::ClusterNode* OwnerOf(SlotId slot) const override;
  uint64_t current_epoch() const override { return Read().current_epoch; }
  bool ok() const override { return Glanced().ok != 0; }
  bool serves() const override { return Glanced().serves != 0; }
  const cluster::Electorate& electorate() const override { return Read().electorate; }
  using NodeView::VotesOf;
  uint32_t VotesOf(const cluster::ClusterNode& node) const override { return node.votes; }
  Duration node_timeout() const override { return Read().node_timeout; }
  Duration forget_ttl() const override { return Read().forget_ttl; }
  const std::map<SlotId, cluster::NodeId>& migrating() const override { return Read().migrating; }
  const std::map<SlotId, cluster::NodeId>& importing() const override { return Read().importing; }
  const cluster::SlotSet& held() const override { return Read().held; }
  const std::map<cluster::ClusterShardId, cluster::ShardPromise>& promises() const override {
    return Read().promises;
  }
  const std::map<cluster::ClusterShardId, uint64_t>& reigns() const override {
    return Read().reigns;
  }
  bool paused() const override { return Glanced().paused != 0; }
  bool needs_term() const override { return Glanced().needs_term != 0; }
  Instant writable_until() const override { return {Glanced().writable_until_ns}; }

  const cluster::SyncSet* SyncSetOf(const cluster::ClusterShardId& shard) const override;
  int64_t min_sync_replicas() const override { return Synchronous().min_replicas; }
  bool lacks_replicas() const override { return Synchronous().lacks_replicas != 0; }

  // Where its data stands.
  const abi::Glance& Glanced() const;
  // All zero if the engine cannot be inspected.
  abi::SyncFacts Synchronous() const;

 private:
  // abi::View in the types of this release.
  struct Copy {
    uint64_t membership_version = 0;
    uint64_t current_epoch = 0;
    Duration node_timeout;
    Duration forget_ttl;
    cluster::Electorate electorate;
    cluster::Topology::Nodes nodes;
    const cluster::ClusterNode* self = nullptr;
    std::map<cluster::ClusterShardId, cluster::ShardPromise> promises;
    std::map<cluster::ClusterShardId, uint64_t> reigns;
    std::map<SlotId, cluster::NodeId> migrating;
    std::map<SlotId, cluster::NodeId> importing;
    cluster::SlotSet held;
    std::map<cluster::ClusterShardId, cluster::SyncSet> sets;
  };

  const Copy& Read() const;
  void ReadNodes(const abi::View& view) const;
  void ReadSyncSets() const;

  const abi::Engine& engine_;
  const abi::Inspection* const inspection_;
  void* const node_;
  mutable bool glanced_ = false;
  mutable bool read_ = false;
  mutable abi::Glance glance_ = {};
  mutable Copy copy_;
};

}  // namespace norn::scenarios
