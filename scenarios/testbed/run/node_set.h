#pragma once
// The servers of a run: their machines, options and first files. They are the first nodes of the world.

#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/spec/shard_zones.h"

namespace norn::scenarios {

// Appends the options that give a node its role. An endpoint also needs an endpoint-port.
void AddRoleOptions(LayoutRole role, ServerOptions& options);

class NodeSet {
 public:
  explicit NodeSet(sim::World& world) : world_(world) {}

  // Adds all machines, and starts none. `factory` outlives this. Call once, before any other machine is added.
  void Create(const Scenario& scenario, const Drawn& drawn, const ServerFactory& factory);

  const std::vector<ServerHost*>& hosts() const { return hosts_; }
  // The default user is off, so clients and nodes log in.
  bool has_users() const { return has_users_; }
  // What the seed drew here, for the result's line.
  std::string DrawnText() const;
  bool AllSlotsTakeWrites();
  // Returns a line for each node: whether it runs, its role, term and offset, and its last warning.
  std::string StateText() const;

 private:
  // Asking a loaded engine for its slots is costly, so they are counted once for each version of its routes.
  struct OwnSlots {
    std::pair<uint32_t, uint64_t> version{UINT32_MAX, 0};  // the node's life, and its routes
    size_t count = 0;
  };

  ServerOptions OptionsOf(size_t node, const Scenario& scenario, const Drawn& drawn) const;
  sim::Node* AddMachine(size_t node, const Scenario& scenario, const Drawn& drawn);
  void PrepareFiles(const Scenario& scenario, const Drawn& drawn);

  sim::World& world_;
  std::deque<ServerHost> owned_;
  std::vector<ServerHost*> hosts_;
  std::vector<OwnSlots> own_slots_;
  std::set<NodeNumber> old_bus_nodes_;
  bool has_users_ = false;
};

}  // namespace norn::scenarios
