#pragma once
// Takes a cluster from one release to another under load, node by node, as its operator would: waits until all is well, has a
// replica take a primary's shard over, ends the process, and starts the other release on the same disk or on an empty one. Some go
// back, half way or after the last node. Runs outside of all nodes.

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "scenarios/testbed/checkers/cluster/observer.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/spec/scenario.h"
#include "sim/world.h"

namespace norn::scenarios {

class Upgrader {
 public:
  // What it does to nodes through others.
  struct Hands {
    std::function<void(NodeNumber, std::function<void(bool ended)> done)> end;  // by SIGTERM
    std::function<void(NodeNumber)> start;
    std::function<void(NodeNumber replica)> fail_over;  // CLUSTER FAILOVER
  };

  // Before the nodes start: gives each its first release.
  Upgrader(const UpgradeSection& upgrade, sim::World& world, std::vector<ServerHost*> hosts);

  void Begin(const Observer& observer, Hands hands);
  // No node begins to change any more.
  void EndBusyTime() { busy_ = false; }
  // Nodes that started as another release than before.
  uint64_t changes() const { return changes_; }
  // The last node is back, and all is well.
  bool through() const { return through_; }
  // Which release each node has, for the result's line.
  std::string Text() const;

 private:
  void Tick();
  bool AllWell() const;
  void TurnBackIfDue();
  std::optional<NodeNumber> Next() const;
  std::optional<NodeNumber> ReplicaOf(NodeNumber primary) const;
  void Change(NodeNumber node);

  const UpgradeSection upgrade_;
  sim::World& world_;
  const std::vector<ServerHost*> hosts_;
  const Observer* observer_ = nullptr;
  Hands hands_;
  Prng prng_;
  std::vector<std::string> releases_;  // by node, of its next life
  std::vector<NodeNumber> order_;
  std::set<NodeNumber> at_goal_;
  std::string goal_;
  size_t back_after_ = SIZE_MAX;  // so many changes it goes back
  Instant next_at_;
  bool busy_ = true;
  bool changing_ = false;
  bool through_ = false;
  uint64_t changes_ = 0;
};

}  // namespace norn::scenarios
