#include "net/services/elastic/context.h"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "net/peer/rpc.h"
#include "net/services/elastic/provider/provider.h"

namespace norn::net::elastic {

static_assert(kFleetSizeMax == kNumberedNamesMax);

const cluster::ClusterNode* Context::Find(std::string_view id) const {
  const std::optional<cluster::NodeId> parsed = cluster::NodeId::Parse(id);
  return parsed ? view().Find(*parsed) : nullptr;
}

const cluster::ClusterNode* ControllerOf(const cluster::Topology& view) {
  const cluster::ClusterNode* lowest = nullptr;
  for (const auto& [id, one] : view.nodes()) {
    if (!one.owns_slots() || one.health == cluster::Health::kFailed) continue;
    if (lowest == nullptr || one.slots.front().first < lowest->slots.front().first) lowest = &one;
  }
  return lowest;
}

uint32_t Context::ReplicasWanted() const {
  constexpr int64_t kReplicasMax = 16;
  const config::Options& o = options();
  const int64_t wanted =
      std::max({o.elastic_replicas, o.min_sync_replicas, o.min_replicas_to_write});
  return static_cast<uint32_t>(std::min(wanted, kReplicasMax));
}

absl::StatusOr<planning::Response> Context::Ask(const std::string& id,
                                                const planning::Request& request,
                                                Instant deadline) const {
  if (id == view().self().id.view()) return respond(id, request);
  constexpr RpcMethod<planning::Response> kMethod = {"CLUSTER ELASTIC PEER",
                                                     planning::DecodeResponse};
  absl::StatusOr<planning::Response> response =
      CallPeer(pool, id, kMethod, planning::Encode(request), deadline);
  if (response.ok()) return response;
  const PeerError error = PeerErrorOf(response.status());
  if (error == PeerError::kUnknownSender)
    return absl::UnavailableError("does not know the node that asks");
  if (error == PeerError::kTooOld) return absl::UnimplementedError(response.status().message());
  return absl::UnavailableError(response.status().message());
}

std::string ShownNameOf(const cluster::ClusterNode& node) {
  std::string name = StableNameOf(node);
  return name.empty() ? node.id.short_name() : name;
}

std::vector<std::string> DrainedNames(const config::Options& options) {
  return absl::StrSplit(options.elastic_drain, absl::ByAnyChar(" \t"), absl::SkipEmpty());
}

}  // namespace norn::net::elastic
