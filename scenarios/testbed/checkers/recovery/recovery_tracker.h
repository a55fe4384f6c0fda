#pragma once
// Which nodes are recovering, and how each primary came to lead, as the simulator has seen it. A node is recovering from its restart
// until it has caught up with a primary or leads.

#include <map>
#include <string>
#include <vector>
#include "scenarios/testbed/checkers/cluster/observer.h"

namespace norn::scenarios {

class RecoveryTracker {
 public:
  // A node has begun to take writes, in a new life or role.
  struct Win {
    NodeNumber node = 0;
    bool recovering = false;
    bool forced = false;
    bool unclean = false;      // either of those, or it did not have the last primary's history
    std::string history = {};  // the replication id under which it leads
  };

  // Look at least this often.
  static constexpr Duration kPeriod = Duration::Millis(1);

  explicit RecoveryTracker(Observer& observer)
      : observer_(observer), nodes_(observer.seen().size()) {}

  // Returns the wins since the last call. There are none once a node has run a loaded engine that does not show its data.
  std::vector<Win> Look();

  bool IsRecovering(NodeNumber node) const { return nodes_[node].recovering; }
  // Null: the node's shard has had no primary.
  const Win* LastWinOfShard(NodeNumber node) const;

 private:
  struct NodeState {
    uint32_t life = 0;
    // An order to fail over ends with the process, or when the node is demoted again.
    Instant died_at = {};
    Instant demoted_at = Instant::Past();
    bool is_primary = false;

    bool recovering = false;
    bool leads = false;
    std::string followed;  // its last replication id as a replica
  };

  bool WasForced(NodeNumber node) const;

  Observer& observer_;
  std::vector<NodeState> nodes_;
  std::map<cluster::ClusterShardId, Win> last_wins_;
};

}  // namespace norn::scenarios
