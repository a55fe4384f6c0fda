#pragma once
// Reads the true state of a cluster for the checker of writes: the slots of each node's shard, every takeover, and which writes the
// nodes and their files hold at the moments that matter. An engine of an earlier release does not show its data, so less is known of it.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"
#include "scenarios/testbed/checkers/cluster/write_checker.h"

namespace norn::scenarios {

class TakeoverTracker {
 public:
  // The references outlive this.
  TakeoverTracker(const SeenCluster& seen, const Disruptions& disruptions, WriteChecker& checker);

  // The node has changed.
  void See(const Sighting& sighting);
  // Call before every event.
  void Look();
  // A line of the node's log.
  void Hear(NodeNumber node, std::string_view line);
  // The last disruption has just been added, and has not struck yet.
  void BeforeDisruption();
  // Returns the writes that the node has of a list of its shard.
  std::vector<WriteId> Peek(NodeNumber node, const ListKey& key) const;

 private:
  struct NodeRecord {
    bool is_primary = false;
    bool leads = false;  // and no other node has replaced it
    cluster::ClusterShardId shard = {};
    std::optional<NodeNumber> followed = std::nullopt;
    Takeover* open = nullptr;
    bool elected = false;  // in `open`
    bool is_empty_replica = false;
    std::optional<NodeNumber> undisturbed_primary = std::nullopt;
    Instant undisturbed_since = {};
    uint32_t deaths = 0;
    bool is_down = false;
    bool has_served = false;  // in this life
  };

  Instant Now() const { return Instant{seen_.now_ns()}; }
  void NoteSlots(NodeNumber node, const NodeView& view);
  void Open(NodeNumber node, bool restarted);
  void Continue(NodeNumber node);
  void NoteFollowing(NodeNumber node);
  void NoteLife(NodeNumber node);

  void NoteHeld(NodeNumber node);
  void NoteReplicated(NodeNumber primary, NodeNumber replica);

  const SeenCluster& seen_;
  const Disruptions& disruptions_;
  WriteChecker& checker_;
  std::vector<NodeRecord> records_;
  Instant following_due_at_{0};
};

}  // namespace norn::scenarios
