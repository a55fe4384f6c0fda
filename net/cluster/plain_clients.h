#pragma once
// With cluster-single-shard, clients know no redirects: many look for the primary again only when their connection ends.

#include "engine/cluster/view/slot_routes.h"
#include "engine/node/node.h"

#include <optional>

namespace norn::net {

// Lives on executor 0. Does nothing in other clusters. Never parks.
class PlainClients {
 public:
  explicit PlainClients(Node& node) : node_(node) {}

  // Before executors get these routes. If the node steps down by them, its clients are closed before a held command can go on.
  void OnRoutes(const cluster::SlotRoutes& next);
  // Closes the clients that only wait for elements or messages, once this primary has had no lease for a node timeout.
  void Tick(Instant now);

 private:
  Node& node_;
  std::optional<Instant> in_doubt_since_;
};

}  // namespace norn::net
