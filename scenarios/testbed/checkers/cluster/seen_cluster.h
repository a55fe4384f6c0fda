#pragma once
// What the observer knows of each node of a cluster, even while the node is down: its name, role and claim, when it was born and
// died, and which nodes it reaches. Judges nothing; the checks read it.
//
// A node is read again when something that it would save or route by has changed, which costs one comparison for each event.

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <string>
#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/spec/checks.h"
#include "sim/world.h"

namespace norn::scenarios {

struct SeenNode {
  const NodeView* view = nullptr;  // of the present life; only compared
  cluster::NodeId id;
  cluster::ClusterShardId shard;
  std::string cluster_name;  // nodes with different names are of different clusters
  bool primary_with_slots = false;
  cluster::SlotSet slots;    // while it is one
  cluster::SlotSet leaving;  // those on their way to another shard: served as far as keys are here
  uint64_t config_epoch = 0;
  bool gone = false;                // it never comes back
  int64_t born_ns = INT64_MIN / 2;  // this life, as a member
  int64_t born_offset = 0;          // of its data at that time
  int64_t died_ns = 0;              // the life before
  // When the stream of its present or last primary last advanced its offset, in this life.
  Instant followed_at = Instant::Past();
  // When the node last ceased to be a replica; Never(): it is one.
  Instant replica_until = Instant::Past();
};

// A node has changed. Valid until its next step.
struct Sighting {
  NodeNumber node = 0;
  const NodeView* view = nullptr;
  bool first = false;      // of this life
  bool new_claim = false;  // it is a primary with other slots or another epoch than before
  bool promoted = false;   // it was a replica at the last look, and is now a primary with slots
};

class SeenCluster {
 public:
  // A node tells what it promised when that is on disk, which may take this long unless a fault slows the disk.
  static constexpr int64_t kToldAfterNs = 300'000'000;

  // `hosts`: by node number. `disruptions` outlives this.
  SeenCluster(sim::World& world, std::vector<ServerHost*> hosts, const Disruptions& disruptions);

  // Reads the node again. Returns nullopt if it is down or has not changed.
  std::optional<Sighting> Refresh(NodeNumber node);
  // Updates `followed_at` of all nodes, if that is due.
  void NoteStreams();
  // `was_paused`: until a moment ago, so that it could not finish a save.
  void Died(NodeNumber node, bool was_paused = false);
  void GiveUp(NodeNumber node) { nodes_[node].gone = true; }

  size_t size() const { return hosts_.size(); }
  int64_t now_ns() const { return world_.now().ns; }
  const SeenNode& operator[](NodeNumber node) const { return nodes_[node]; }
  const ServerHost& host(NodeNumber node) const { return *hosts_[node]; }
  // Null: the node is down.
  const NodeView* view(NodeNumber node) const { return hosts_[node]->view(); }

  // Returns the node that has this id now.
  std::optional<NodeNumber> NumberOf(const cluster::NodeId& id) const;
  // Returns the node that has this id, or had it before a reset.
  std::optional<NodeNumber> LastNumberOf(const cluster::NodeId& id) const;
  // Returns the node that claims the slot with the greatest epoch.
  std::optional<NodeNumber> OwnerOf(SlotId slot) const;
  // Returns the primary with the greatest epoch in the shard of `node`.
  std::optional<NodeNumber> LeaderOf(NodeNumber node) const;
  // Returns the nodes of the slot's shard, as bits.
  uint64_t MembersOf(SlotId slot) const;

  // Tells whether the node is up, and neither paused nor busy.
  bool Runs(NodeNumber node) const;
  // Tells whether its executor 0 is blocked, but not yet for so long that the node is replaced.
  bool IsBusy(NodeNumber node) const;
  // Tells whether the node was a primary with slots when it was last seen, and runs or may return.
  bool Rules(NodeNumber node) const {
    return nodes_[node].primary_with_slots && !nodes_[node].gone;
  }
  // Tells whether the node may have answered a plain read as a replica since that time. Only the replicas of a single shard do that.
  bool MayHaveReadAsReplica(NodeNumber node, Instant since) const;
  // Tells whether the node has a term and a lease. MayWrite: and its cluster is up.
  bool HoldsLease(NodeNumber node) const;
  bool MayWrite(NodeNumber node) const;
  // Tells whether a replica announces `nofailover`, and the true state gives it a cause. `ages_until`: the time that the age of its
  // data is measured at; Never(): now.
  bool Declines(NodeNumber node, Instant ages_until = Instant::Never()) const;
  // Tells whether the node may have a cause not to stand that does not lie in its data: an option, a shutdown or a FORGET.
  bool IsBarred(NodeNumber node) const;
  // Returns the running primary of a running replica that has its copy and may be elected.
  std::optional<NodeNumber> ReplicatedPrimaryOf(NodeNumber node) const;
  // Tells whether messages pass between the two machines in both directions.
  bool Passes(NodeNumber one, NodeNumber other, Duration latency_max) const;
  // Likewise, and both nodes run.
  bool Reaches(NodeNumber one, NodeNumber other, Duration latency_max) const;
  // Tells whether the link's bandwidth is too low to bring the replica what it lacks within that time.
  bool LacksBandwidth(NodeNumber replica, NodeNumber primary, Duration within) const;
  bool HasHalfOpen(NodeNumber one, NodeNumber other) const;
  // Tells whether the node has just started, and may have died before it saved or told what it came to at `since_ns`.
  bool MayForget(const Sighting& sighting, int64_t since_ns) const;
  // Returns the latest file version that is known to be on disk. Another release's engine does not tell, so on a slowed disk none is.
  uint64_t SavedVersion(NodeNumber node, const NodeView& view) const;

  // Counts a failure, with the node's name and the time.
  void Fail(CheckTally& tally, NodeNumber node, std::string_view what) const;

 private:
  struct Life {
    uint64_t file_version = UINT64_MAX;
    uint64_t routes_version = UINT64_MAX;
    bool was_replica = false;
    bool unseen = true;
    cluster::NodeId primary;  // at the last look
    int64_t offset = 0;       // likewise
    // The file versions that are not on disk yet, each with the time when it was first seen.
    std::vector<std::pair<uint64_t, int64_t>> unsaved;
    // Of the last life that came as far as to be a member: its end, and since when it had not saved, if its disk was slowed.
    int64_t heard_until_ns = 0;
    int64_t unsaved_since_ns = INT64_MAX;
  };

  Sighting Read(NodeNumber node, const NodeView& view);

  sim::World& world_;
  const std::vector<ServerHost*> hosts_;
  const Disruptions& disruptions_;
  Instant streams_due_at_ = {};
  std::vector<SeenNode> nodes_;
  std::vector<Life> lives_;
  std::map<cluster::NodeId, NodeNumber> numbers_;
};

}  // namespace norn::scenarios
