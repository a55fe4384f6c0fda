#pragma once
// RoutePublisher: gives every executor the member's routes and write fence, by which commands are served, redirected or refused.
//
// Executor 0.

#include <cstdint>

#include "net/cluster/cluster_context.h"
#include "net/cluster/cluster_sync.h"
#include "net/cluster/plain_clients.h"
#include "net/cluster/term_recorder.h"

namespace norn::net {

class RoutePublisher {
 public:
  RoutePublisher(const ClusterContext& context, ClusterSync& sync, TermRecorder& terms,
                 PlainClients& plain_clients)
      : context_(context), sync_(sync), terms_(terms), plain_clients_(plain_clients) {}

  // Both do nothing if nothing has changed, and never park.
  void PublishRoutes();
  void PublishFence();
  // Parks until any executor's next command goes by what the member says now, whatever is being saved.
  void RouteByNow();

  bool has_routes() const { return routes_posted_; }
  // As it was published.
  const cluster::WriteFence& fence() const { return fence_; }

 private:
  const ClusterContext& context_;
  ClusterSync& sync_;
  TermRecorder& terms_;
  PlainClients& plain_clients_;
  bool routes_posted_ = false;
  uint64_t routes_version_ = 0;
  cluster::WriteFence fence_;
};

}  // namespace norn::net
