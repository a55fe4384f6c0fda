#pragma once
// What the checks may know of a node in its cluster, between two steps. The same whichever release the node is of: the
// simulator's own engine shows its member (MemberView), one that was loaded tells it over its interface.
//
// References are valid until the node's next step.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {
class Member;
}

namespace norn::scenarios {

class NodeView {
 public:
  virtual ~NodeView() = default;
  NodeView() = default;
  NodeView(const NodeView&) = delete;
  NodeView& operator=(const NodeView&) = delete;

  // Raised by whatever its nodes.conf must hold, by what its routes depend on, by a node that comes or goes.
  virtual uint64_t file_version() const = 0;
  virtual uint64_t routes_version() const = 0;
  virtual uint64_t membership_version() const = 0;

  // ---- what it believes ----
  virtual const cluster::Topology::Nodes& nodes() const = 0;
  virtual const cluster::ClusterNode& self() const = 0;
  // Null: nobody's, as far as it knows.
  virtual const cluster::ClusterNode* OwnerOf(SlotId slot) const = 0;
  virtual uint64_t current_epoch() const = 0;
  virtual bool ok() const = 0;      // cluster_state, but for
  virtual bool serves() const = 0;  // the leave of a primary to write
  virtual const cluster::Electorate& electorate() const = 0;
  virtual uint32_t VotesOf(const cluster::ClusterNode& node) const = 0;
  virtual Duration node_timeout() const = 0;
  virtual Duration forget_ttl() const = 0;
  virtual const std::map<SlotId, cluster::NodeId>& migrating() const = 0;
  virtual const std::map<SlotId, cluster::NodeId>& importing() const = 0;
  virtual const cluster::SlotSet& held() const = 0;  // for a move in one piece

  // ---- what it promised, and may do ----
  virtual const std::map<cluster::ClusterShardId, cluster::ShardPromise>& promises() const = 0;
  virtual const std::map<cluster::ClusterShardId, uint64_t>& reigns() const = 0;
  virtual bool paused() const = 0;      // for a failover by hand
  virtual bool needs_term() const = 0;  // before it writes
  virtual Instant writable_until() const = 0;
  // The latest file_version that is on disk. A view that cannot tell says that all is.
  virtual uint64_t saved_version() const { return UINT64_MAX; }

  // ---- synchronous replication; a view that cannot tell says that it is off ----
  // The latest in-sync set of that shard that the node has stored. Null: none, or it has ended.
  virtual const cluster::SyncSet* SyncSetOf(const cluster::ClusterShardId&) const {
    return nullptr;
  }
  virtual int64_t min_sync_replicas() const { return 0; }
  // Tells whether this primary refuses writes because too few replicas answer, or a member is silent.
  virtual bool lacks_replicas() const { return false; }

  // Null: not known.
  const cluster::ClusterNode* Find(const cluster::NodeId& id) const {
    const auto node = nodes().find(id);
    return node == nodes().end() ? nullptr : &node->second;
  }
  uint32_t VotesOf(const std::set<cluster::NodeId>& ids) const;
};

class MemberView final : public NodeView {
 public:
  explicit MemberView(const cluster::Member& member) : member_(member) {}

  uint64_t file_version() const override;
  uint64_t routes_version() const override;
  uint64_t membership_version() const override;
  const cluster::Topology::Nodes& nodes() const override;
  const cluster::ClusterNode& self() const override;
  const cluster::ClusterNode* OwnerOf(SlotId slot) const override;
  uint64_t current_epoch() const override;
  bool ok() const override;
  bool serves() const override;
  const cluster::Electorate& electorate() const override;
  using NodeView::VotesOf;
  uint32_t VotesOf(const cluster::ClusterNode& node) const override;
  Duration node_timeout() const override;
  Duration forget_ttl() const override;
  const std::map<SlotId, cluster::NodeId>& migrating() const override;
  const std::map<SlotId, cluster::NodeId>& importing() const override;
  const cluster::SlotSet& held() const override;
  const std::map<cluster::ClusterShardId, cluster::ShardPromise>& promises() const override;
  const std::map<cluster::ClusterShardId, uint64_t>& reigns() const override;
  bool paused() const override;
  bool needs_term() const override;
  Instant writable_until() const override;
  uint64_t saved_version() const override;
  const cluster::SyncSet* SyncSetOf(const cluster::ClusterShardId& shard) const override;
  int64_t min_sync_replicas() const override;
  bool lacks_replicas() const override;

 private:
  const cluster::Member& member_;
};

}  // namespace norn::scenarios
