#include "engine/cluster/view/forming.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn::cluster {
namespace {

bool KnowsNoOther(Standing standing) {
  return standing == Standing::kEmpty || standing == Standing::kAlone;
}

// Empty: it has none.
std::string StableName(const NodeDescription& told, uint16_t bus_port) {
  if (!told.human_name.empty() || told.hostname.empty()) return told.human_name;
  return fmt::format("{}@{}", told.hostname, bus_port);
}

}  // namespace

Standing StandingOf(const Topology& view, bool has_keys) {
  const auto owns = [](const auto& entry) { return entry.second.owns_slots(); };
  if (std::ranges::any_of(view.nodes(), owns)) return Standing::kServing;
  if (view.nodes().size() > 1) return Standing::kJoining;
  return has_keys ? Standing::kAlone : Standing::kEmpty;
}

bool ShouldMeet(Standing own, Standing seed, bool founds) {
  if (own == Standing::kServing && seed == Standing::kServing) return false;
  return !(founds && KnowsNoOther(own) && KnowsNoOther(seed));
}

std::string WhyNotFound(std::span<const std::optional<SeedAnswer>> answers, size_t founders) {
  CHECK(founders > 0);
  CHECK(founders <= answers.size());
  if (NORN_PLANTED("founds-alone")) answers = answers.first(founders = 1);
  std::set<NodeId> ids;
  for (size_t i = 0; i < answers.size(); ++i) {
    const std::optional<SeedAnswer>& answer = answers[i];
    if (answer && !KnowsNoOther(answer->standing)) {
      return fmt::format("seed {} is in a cluster already", i + 1);
    }
    if (i >= founders) continue;
    if (!answer) return fmt::format("seed {} does not answer", i + 1);
    if (answer->standing != Standing::kEmpty) return fmt::format("seed {} is not empty", i + 1);
    if (!ids.insert(answer->id).second) {
      return fmt::format("seed {} is the same node as an earlier one", i + 1);
    }
  }
  return "";
}

std::vector<NodeId> ReplacedNodes(const Topology& view, uint16_t own_bus_port) {
  const auto name_of = [&](const ClusterNode& node) {
    return StableName(node.told, &node == &view.self() ? own_bus_port : node.endpoint.bus_port);
  };
  std::map<std::string, size_t> running;  // by name
  for (const auto& [id, node] : view.nodes()) {
    if (node.health == Health::kUp) ++running[name_of(node)];
  }
  std::vector<NodeId> replaced;
  for (const auto& [id, old] : view.nodes()) {
    if (old.health != Health::kFailed || old.owns_slots() || id == view.self().primary) continue;
    const std::string name = name_of(old);
    // A name that several running nodes share tells nothing.
    if (!name.empty() && running[name] == 1) replaced.push_back(id);
  }
  return replaced;
}

std::set<NodeId> GoneByName(const Topology& view, uint16_t own_bus_port) {
  std::map<std::string, size_t> running;  // by name
  for (const auto& [id, node] : view.nodes()) {
    if (node.health == Health::kUp) ++running[StableName(node.told, node.endpoint.bus_port)];
  }
  running.erase(StableName(view.self().told, own_bus_port));
  running.erase("");
  std::set<NodeId> gone;
  for (const auto& [id, node] : view.nodes()) {
    if (node.health == Health::kUp) continue;
    if (running[StableName(node.told, node.endpoint.bus_port)] == 1) gone.insert(id);
  }
  return gone;
}

bool IsIndispensable(const Topology& view, const ClusterNode& node) {
  if (node.health != Health::kUp) return false;
  const auto has_copy = [&](const ClusterNode* member) {
    return member->health == Health::kUp && (member->owns_slots() || member->history.has_data);
  };
  if (view.HasSlots(node.shard) && has_copy(&node) &&
      std::ranges::count_if(view.MembersOf(node.shard), has_copy) == 1) {
    return true;
  }
  uint32_t up = 0;
  for (const auto& [id, other] : view.nodes()) {
    if (other.health == Health::kUp) up += view.voters().VotesOf(other);
  }
  const Electorate& electorate = view.voters().electorate();
  return up < electorate.size && up >= electorate.quorum() &&
         up - view.voters().VotesOf(node) < electorate.quorum();
}

bool AwaitsRole(const Topology& view, size_t replicas) {
  const ClusterNode& self = view.self();
  if (!self.is_primary() || self.owns_slots() || self.told.witness || self.told.endpoint_only) {
    return false;
  }
  size_t served_slots = 0;
  for (const ClusterNode* const owner : view.in_order()) {
    if (!owner->owns_slots() || owner->health != Health::kUp) continue;
    served_slots += owner->slot_count;
    size_t up = 0;
    for (const ClusterNode* const member : view.MembersOf(owner->shard)) {
      const bool fills = !member->is_read_only_copy() || self.told.no_failover;
      if (!member->is_primary() && member->health == Health::kUp && fills) ++up;
    }
    if (up < replicas) return true;
  }
  return served_slots < kSlotCount;
}

}  // namespace norn::cluster
