#include "net/endpoint/endpoint.h"

#include <utility>

#include "engine/fiber/spawn.h"
#include "net/endpoint/cache_release.h"
#include "net/endpoint/link.h"

namespace norn::net::endpoint {

Endpoint::Endpoint(const Surroundings& around, const cluster::RecordedMember& member)
    : around_(around), member_(member) {
  for (uint32_t i = 0; i < around.node.executor_count(); ++i) {
    hubs_.push_back(std::make_unique<Hub>(around, i));
  }
}

Hub& Endpoint::AwaitHub() {
  env::Executor& executor = around_.node.env().executor();
  Hub& here = *hubs_[executor.Current()];
  if (here.map().self().empty()) PostCall(executor, 0, [this] { Start(); });
  while (here.map().self().empty()) here.map_changed().Wait(Instant::Never());
  return here;
}

void Endpoint::DropLinks() {
  for (uint32_t i = 0; i < hubs_.size(); ++i) {
    PostCall(around_.node.env().executor(), i, [this, i] { hubs_[i]->DropLinks(); });
  }
}

void Endpoint::Start() {
  if (std::exchange(started_, true)) return;
  env::Executor& executor = around_.node.env().executor();
  SpawnFiber(executor, [this] { KeepMap(); });
  for (uint32_t i = 0; i < hubs_.size(); ++i) {
    PostCall(executor, i,
             [this, i, &executor] { SpawnFiber(executor, [this, i] { hubs_[i]->Run(); }); });
  }
}

// New routes wake it at once. What they leave out, such as health and replicas, is seen within a tick.
void Endpoint::KeepMap() {
  env::Env& env = around_.node.env();
  auto map = std::make_shared<const ClusterMap>();
  CacheRelease caches(around_.node);
  OwnerStatus own{.life = env.entropy().Next()};
  for (;; around_.node.state(0).waits.Of("slot").Wait(env.clock().Now() + kLinkTick)) {
    if (member_ == nullptr || member_->data().loading) continue;
    const OwnerStatus before = own;
    Update(&own);
    caches.Update(*member_);
    std::vector<MapNode> nodes = ClusterMap::NodesOf(member_->view());
    const NodeId& self = member_->view().self().id;
    if (nodes != map->nodes() || self != map->self()) {
      map = std::make_shared<const ClusterMap>(self, std::move(nodes));
    } else if (own == before) {
      continue;
    }
    hubs_[0]->Adopt(map, own);
    for (uint32_t i = 1; i < hubs_.size(); ++i) {
      PostCall(env.executor(), i, [this, i, map, own] { hubs_[i]->Adopt(map, own); });
    }
  }
}

void Endpoint::Update(OwnerStatus* own) {
  const NodeId& primary = member_->view().self().primary;
  const Lineage& lineage = around_.replication.stream().lineage();
  // A replica that resumes keeps its earlier id as the second one; a full copy does not.
  if (!primary.empty() && lineage.id() != history_ && lineage.id2() != history_) {
    own->life = around_.node.env().entropy().Next();
  }
  history_ = lineage.id();
  // A replica that has lost its primary still has the data. One that never reached it would answer that no key exists.
  const Replication::DataPosition position = around_.replication.Position();
  const bool follows = position.synced && (position.link_up || own->follows == primary);
  own->follows = follows ? primary : NodeId();
  own->lacks_link =
      !primary.empty() && (!position.link_up || member_->view().self().data.link_broken);
}

}  // namespace norn::net::endpoint
