#pragma once
// RoutePublisher: gives every executor the member's routes and write fence, by which commands are served, redirected or refused.
//
// Executor 0.

#include <cstdint>

#include "net/cluster/cluster_context.h"
#include "net/cluster/plain_clients.h"

namespace norn::net {

class RoutePublisher {
 public:
  RoutePublisher(const ClusterContext& context, PlainClients& plain_clients)
      : context_(context), plain_clients_(plain_clients) {}

  // Both do nothing if nothing has changed, and never park.
  void PublishRoutes();
  void PublishFence();
  // Parks until any executor's next command goes by what the member says now, whatever is being saved.
  void RouteByNow();

  bool has_routes() const { return routes_posted_; }

 private:
  const ClusterContext& context_;
  PlainClients& plain_clients_;
  bool routes_posted_ = false;
  uint64_t routes_version_ = 0;
};

}  // namespace norn::net
