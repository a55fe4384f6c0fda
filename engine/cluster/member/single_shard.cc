#include "engine/cluster/member/single_shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

namespace norn::cluster {
namespace {

constexpr Duration kNotMetLogPause = Duration::Seconds(10);

// A node that was away may not know the present members of its own shard, but they know it or its peers.
bool NamesMember(const Topology& view, const BusHeader& header, const BusBody& body) {
  if (!header.replica_of.empty() && view.Find(header.replica_of) != nullptr) return true;
  const auto* beat = std::get_if<Heartbeat>(&body);
  if (beat == nullptr) return true;  // only a heartbeat makes members
  // A forgotten primary may name no member but the receiver, and must hear of its successor.
  if (view.HasSlots(beat->extensions.shard_id)) return true;
  return std::ranges::any_of(
      beat->gossip, [&](const GossipEntry& entry) { return view.Find(entry.id) != nullptr; });
}

}  // namespace

std::string_view WhyNotMet(const MemberContext& context, const Arrival& arrival,
                           const BusBody& body) {
  if (arrival.sender != nullptr) return {};
  const bool single = (arrival.header.message_flags & message_flag::kSingleShard) != 0;
  if (single != context.options.single_shard) {
    return single ? "it has cluster-single-shard, and this node has not"
                  : "this node has cluster-single-shard, and it has not";
  }
  if (!single || arrival.header.slots.empty()) return {};
  const auto owns_slots = [](const auto& entry) { return entry.second.owns_slots(); };
  if (std::ranges::none_of(context.view->nodes(), owns_slots)) return {};
  if (NamesMember(*context.view, arrival.header, body)) return {};
  return "its shard owns slots too, and cluster-single-shard allows no second shard";
}

void NoteNotMet(MemberContext& context, std::string_view ip, std::string_view why, Instant now) {
  const Instant last = context.stranger_refused_at;
  if (last != Instant::Past() && now - last < kNotMetLogPause) return;
  context.stranger_refused_at = now;
  context.Note(member_action::Log::Level::kWarning,
               fmt::format("Refusing to meet the node at {}: {}.", ip, why));
}

}  // namespace norn::cluster
