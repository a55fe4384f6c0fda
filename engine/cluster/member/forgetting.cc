#include "engine/cluster/member/forgetting.h"

#include <fmt/format.h>

#include <variant>

#include "engine/base/check.h"

namespace norn::cluster {
namespace {

// Returns another member of the shard of `node`, a primary if there is one; or its own id.
NodeId OtherMemberOfShard(const Topology& view, const ClusterNode& node) {
  NodeId other = node.id;
  if (node.shard == view.self().shard) return other;
  for (const ClusterNode* member : view.MembersOf(node.shard)) {
    if (member != &node && (other == node.id || member->is_primary())) other = member->id;
  }
  return other;
}

}  // namespace

bool Forgetting::Remove(const NodeId& id, Instant now) {
  const ClusterNode* node = context_.view->Find(id);
  const uint32_t seat = node == nullptr ? 0 : node->seat;
  const ClusterShardId shard = node == nullptr ? ClusterShardId() : node->shard;
  const NodeId heir = node == nullptr ? id : OtherMemberOfShard(*context_.view, *node);
  if (!context_.view->Forget(id, now)) return false;
  context_.Note(member_action::Log::Level::kNotice,
                fmt::format("Node {} was removed from the cluster.", id.view()));
  pardoned_.erase(id);
  peers_.Forget(id, seat, now);
  context_.detector->Forget(seat);
  for (const ElectionAction& action : context_.election->OnForgotten(id, shard, now)) {
    const auto* const tell = std::get_if<election_action::Tell>(&action);
    if (tell != nullptr) context_.Note(member_action::Log::Level::kWarning, tell->line);
  }
  // Also those that were given up to it: its shard still has to say whether it took them.
  open_slots_.Rename([](SlotId) { return true; },
                     [&](const NodeId& other) { return other == id ? heir : other; });
  const auto is_with = [&](SlotId, const NodeId& other) { return other == id; };
  open_slots_.EndMigratingIf(is_with);
  open_slots_.EndImportingIf(is_with);
  context_.Changed(true);
  return true;
}

void Forgetting::RemoveByOrder(const NodeId& id, Instant now) {
  CHECK(Remove(id, now));
  to_tell_[id] = now + context_.options.topology.forget_ttl;
}

void Forgetting::Pardon(const NodeId& id, Instant now) {
  const TopologyOptions& options = context_.options.topology;
  // A message that was long on its way makes the overruled FORGET look younger.
  const Duration delay_max =
      context_.view->IsForgotten(id, now) ? options.node_timeout : Duration{};
  context_.view->Pardon(id);
  to_tell_.erase(id);
  pardoned_[id] = now + options.forget_ttl + delay_max;
}

bool Forgetting::IsPardoned(const ForgottenNode& told, Instant now) const {
  const auto pardon = pardoned_.find(told.id);
  if (pardon == pardoned_.end() || now >= pardon->second) return false;
  return told.ttl_s <= static_cast<uint64_t>((pardon->second - now).millis() / 1000);
}

const std::map<NodeId, Instant>& Forgetting::ToTell(Instant now) {
  std::erase_if(to_tell_, [now](const auto& entry) { return entry.second < now; });
  return to_tell_;
}

}  // namespace norn::cluster
