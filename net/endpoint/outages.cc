#include "net/endpoint/outages.h"

#include <algorithm>

namespace norn::net::endpoint {
namespace {

// O2. A supervisor restarts a small node within this time.
constexpr Duration kRestartWait = Duration::Seconds(1);

bool HasPossibleSuccessor(const ClusterMap& map, const MapNode& owner) {
  return std::ranges::any_of(map.ReplicasOf(owner), [](const MapNode* replica) {
    return replica->health != cluster::Health::kFailed;
  });
}

}  // namespace

void Outages::OnMap(const ClusterMap& before, const ClusterMap& after) {
  refusals_.clear();
  std::erase_if(lost_, [&](const auto& entry) {
    const MapNode* const was = before.Find(entry.first);
    const MapNode* const is = after.Find(entry.first);
    if (was == nullptr || is == nullptr || is->slots.empty()) return true;
    return was->health != cluster::Health::kUp && is->health == cluster::Health::kUp;
  });
}

Outages::Loss& Outages::LossOf(const NodeId& owner, Instant now) {
  return lost_.try_emplace(owner, Loss{.silent_since = now}).first->second;
}

void Outages::OnUnreachable(const MapNode& owner, Instant now) {
  Loss& loss = LossOf(owner.id, now);
  if (!loss.unreachable_since) loss.unreachable_since = now;
  if (owner.health == cluster::Health::kFailed && !loss.failed_since) loss.failed_since = now;
}

void Outages::OnSilent(const NodeId& owner, Instant now) { LossOf(owner, now); }

void Outages::OnPlannedStop(const NodeId& owner, Instant now) { LossOf(owner, now).planned = true; }

std::optional<Instant> Outages::SilentSince(const NodeId& owner) const {
  const auto found = lost_.find(owner);
  return found == lost_.end() ? std::nullopt : std::optional(found->second.silent_since);
}

Instant Outages::WaitUntil(const ClusterMap& map, const NodeId& owner, Duration timeout) const {
  const auto found = lost_.find(owner);
  if (found == lost_.end() || !found->second.unreachable_since) return Instant::Never();
  const Loss& loss = found->second;
  const Instant until = *loss.unreachable_since + timeout;
  const MapNode* const node = map.Find(owner);
  if (!loss.failed_since || loss.planned || node == nullptr || HasPossibleSuccessor(map, *node)) {
    return until;
  }
  return std::min(until, *loss.failed_since + kRestartWait);
}

Instant Outages::OnRefused(const NodeId& owner, bool write, Instant now, Duration timeout) {
  Refusals& refusals = refusals_.try_emplace({owner, write}, Refusals{now, now}).first->second;
  if (now - refusals.last > timeout) refusals.first = now;
  refusals.last = now;
  return refusals.first;
}

}  // namespace norn::net::endpoint
