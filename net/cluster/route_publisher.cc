#include "net/cluster/route_publisher.h"

#include <utility>

#include "engine/exec/run/subscriptions.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn::net {

void RoutePublisher::PublishRoutes() {
  if (!context_.loaded) return;
  if (routes_posted_ && routes_version_ == context_.member->routes_version()) return;
  routes_posted_ = true;
  routes_version_ = context_.member->routes_version();
  context_.migrations.imports().OnRoutes();
  cluster::SlotRoutes routes = context_.member->report().Routes();
  context_.migrations.key_moves().OnRoutes(routes);
  plain_clients_.OnRoutes(routes);
  context_.migrations.key_discards().OnRoutes(routes);
  for (uint32_t i = 0; i < context_.node.executor_count(); ++i) {
    if (i == 0) {
      context_.state().AdoptRoutes(routes);
      EndLostShardChannels(context_.state());
    } else {
      PostCall(context_.node.env().executor(), i, [this, i, routes]() mutable {
        context_.node.state(i).AdoptRoutes(std::move(routes));
        EndLostShardChannels(context_.node.state(i));
      });
    }
  }
}

void RoutePublisher::RouteByNow() {
  PublishRoutes();
  OnEveryExecutor(context_.node.env().executor(), context_.node.executor_count(), [](uint32_t) {});
}

void RoutePublisher::PublishFence() {
  if (!context_.loaded || !context_.wiring.UpdateFence()) return;
  const cluster::WriteFence fence = context_.wiring.fence();
  context_.state().AdoptFence(fence);
  for (uint32_t i = 1; i < context_.node.executor_count(); ++i) {
    PostCall(context_.node.env().executor(), i,
             [this, i, fence] { context_.node.state(i).AdoptFence(fence); });
  }
}

}  // namespace norn::net
