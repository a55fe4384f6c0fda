#include "net/elastic/ground.h"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "net/elastic/provider.h"

namespace norn::net::elastic {

const cluster::ClusterNode* Ground::Find(std::string_view id) const {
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

uint32_t Ground::ReplicasWanted() const {
  constexpr int64_t kReplicasMax = 16;
  const config::Options& o = options();
  const int64_t wanted =
      std::max({o.elastic_replicas, o.min_sync_replicas, o.min_replicas_to_write});
  return static_cast<uint32_t>(std::min(wanted, kReplicasMax));
}

absl::StatusOr<planning::Response> Ground::Ask(const std::string& id,
                                               const planning::Request& request,
                                               Instant deadline) const {
  if (id == view().self().id.view()) return respond(id, request);
  const PeerCommand command = {"CLUSTER", "ELASTIC", "PEER", planning::Encode(request)};
  const auto replies = pool.Ask({.node = id, .kind = LinkKind::kShared}, {&command, 1}, deadline);
  if (replies.ok() && !replies->front().IsError()) {
    std::optional<planning::Response> response = planning::DecodeResponse(replies->front().text);
    if (!response) return absl::UnavailableError("sent a malformed reply");
    return *std::move(response);
  }
  const absl::Status failure =
      replies.ok() ? RefusalOfPeer(replies->front().text) : replies.status();
  // PeerPool tells its failures apart only by their text.
  const auto has = [&](std::string_view part) {
    return MessageOf(failure).find(part) != std::string_view::npos;
  };
  if (has("TRYAGAIN")) return absl::UnavailableError("does not know the node that asks");
  if (has("too old") || has("ERR unknown")) return absl::UnimplementedError(failure.message());
  return absl::UnavailableError(failure.message());
}

std::optional<NumberedName> ParseNumberedName(std::string_view name) {
  const size_t dash = name.rfind('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const std::optional<uint64_t> number = ParseUint64(name.substr(dash + 1));
  if (!number || *number >= kFleetSizeMax) return std::nullopt;
  return NumberedName{name.substr(0, dash), static_cast<uint32_t>(*number)};
}

// Nodes of one machine may share a host name, so only a numbered one counts.
std::string StableNameOf(const cluster::ClusterNode& node) {
  if (!node.told.human_name.empty()) return node.told.human_name;
  std::string label = node.told.hostname.substr(0, node.told.hostname.find('.'));
  return ParseNumberedName(label) ? label : "";
}

std::string ShownNameOf(const cluster::ClusterNode& node) {
  std::string name = StableNameOf(node);
  return name.empty() ? node.id.short_name() : name;
}

std::vector<std::string> DrainedNames(const config::Options& options) {
  return absl::StrSplit(options.elastic_drain, absl::ByAnyChar(" \t"), absl::SkipEmpty());
}

}  // namespace norn::net::elastic
