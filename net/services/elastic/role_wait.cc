#include "net/services/elastic/role_wait.h"

#include "absl/cleanup/cleanup.h"
#include "engine/base/number.h"
#include "engine/cluster/view/forming.h"
#include "engine/fiber/spawn.h"
#include "net/services/elastic/context.h"

namespace norn::net::elastic {
namespace {

constexpr Duration kReplicasAskMax = Duration::Seconds(4);

}  // namespace

bool RoleWait::AwaitsRole(const cluster::Topology& view) {
  const config::Options& options = node_.state(0).options();
  if (!options.elastic_shards.on() ||
      !cluster::AwaitsRole(view, static_cast<size_t>(options.elastic_replicas))) {
    answer_.reset();
    return false;
  }
  const cluster::ClusterNode* const controller = ControllerOf(view);
  if (controller == nullptr) return true;
  if (!asking_) {
    SpawnFiber(node_.env().executor(), [this, id = controller->id] { AskController(id); });
    asking_ = true;
  }
  return !answer_ || answer_->controller != controller->id ||
         cluster::AwaitsRole(view, answer_->replicas);
}

// By CONFIG GET, which a controller of an older release answers too.
void RoleWait::AskController(const cluster::NodeId& controller) {
  const absl::Cleanup done = [this] { asking_ = false; };
  const PeerCommand command = {"CONFIG", "GET", "elastic-replicas"};
  const auto replies = pool_.Ask({.node = controller.str()}, {&command, 1},
                                 node_.env().clock().Now() + kReplicasAskMax);
  if (!replies.ok() || replies->front().elements.size() != 2) return;
  if (const std::optional<uint64_t> replicas = ParseUint64(replies->front().elements[1].text)) {
    answer_ = {controller, *replicas};
  }
}

}  // namespace norn::net::elastic
