#pragma once
// Keeps an unset target-sync-replicas at 1 while the cluster allows it, and at 0 otherwise (engine/config/durability.h). Each node
// decides by itself, and switches the option as CONFIG SET would. A primary then begins or ends its in-sync set.
//
// The default needs every node to run 0.8.0 or later, and every member of the shard to have the option: a replica without it could never
// be elected. A node that has not reported yet changes nothing.
//
// Executor 0.

#include <optional>
#include <string>
#include <string_view>

#include "engine/cluster/file/nodes_file.h"
#include "net/cluster/cluster_context.h"

namespace norn::net {

class SyncDefault {
 public:
  explicit SyncDefault(const ClusterContext& context) : context_(context) {}

  // Once the data is loaded. A node that knows others, and no in-sync set of its shard, begins with 0. Parks.
  void Start(const std::optional<cluster::NodesFile>& file, bool has_live_set);
  // After each step of the member. Never parks.
  void Tick();
  // The option is off here, whatever other nodes run.
  bool IsRefused() const;
  // Returns lines of INFO cluster.
  std::string Info() const;

 private:
  struct Obstacle {
    std::string_view reason;
    cluster::NodeId node;
    bool is_certain = true;  // false: that node has not reported
  };

  std::optional<Obstacle> FindObstacle() const;
  void Log(const std::optional<Obstacle>& obstacle);

  const ClusterContext& context_;
  bool is_switching_ = false;
  Instant blocked_since_ = Instant::Never();  // a node of unknown release stops the set
  cluster::NodeId logged_node_;
};

}  // namespace norn::net
