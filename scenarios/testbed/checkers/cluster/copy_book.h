#pragma once
// Whose data each node has: in memory, and on the disk, where it would find it if it started again. A replica that follows another
// shard's primary has the old shard's data until it copied or resumed, and has it again when it dies before its copy lay on disk.
// Read from what nodes log, so that it does not rest on what they believe of themselves (copied_promotions).

#include <map>
#include <string_view>

#include "engine/cluster/names/node_id.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

class CopyBook {
 public:
  // What is seen of a node that lives. `primary`: the id of the node that it follows, by which it calls the shard until it has learnt
  // its name.
  void See(NodeNumber node, const cluster::ClusterShardId& shard, bool is_primary,
           std::string_view primary = {});
  void Hear(NodeNumber node, std::string_view line);
  void Died(NodeNumber node);
  // Than that shard's. What was never seen has whatever it is asked for.
  bool HasOthersData(NodeNumber node, const cluster::ClusterShardId& shard) const;

 private:
  struct Data {
    // That the node is of. Empty: not seen since it started.
    cluster::ClusterShardId shard;
    // Whose data is in memory. Empty: that of the shard that it will be seen in.
    cluster::ClusterShardId here;
    // Empty: nothing was written yet, or (disk_as_here) likewise.
    cluster::ClusterShardId on_disk;
    bool disk_as_here = false;
    bool has_log = false;  // it is loaded, and not the snapshot
  };
  std::map<NodeNumber, Data> data_;
};

}  // namespace norn::scenarios
