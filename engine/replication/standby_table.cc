#include "engine/replication/standby_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn {

const Replica* StandbyTable::FindFeed(std::string_view id) const {
  const Replica* latest = nullptr;
  for (const auto& [client, feed] : feeds_.all()) {
    const bool is_later = latest == nullptr || feed.last_ack >= latest->last_ack;
    if (feed.facts.standby == id && is_later) latest = &feed;
  }
  return latest;
}

const Replica* StandbyTable::FindStreaming(std::string_view id) const {
  const Replica* const feed = FindFeed(id);
  const bool streams = feed != nullptr && feed->state == ReplicaState::kOnline && feed->acked >= 0;
  return streams ? feed : nullptr;
}

void StandbyTable::OnRequest(const std::string& id, bool is_blocked, Instant now) {
  if (listed_.size() >= kListedMax && !listed_.contains(id)) {
    const auto oldest = std::ranges::min_element(listed_, {}, [this](const auto& entry) {
      return std::pair(FindFeed(entry.first) != nullptr, entry.second.seen_at);
    });
    if (FindFeed(oldest->first) == nullptr) listed_.erase(oldest);
  }
  Listed& standby = listed_[id];
  standby.seen_at = now;
  standby.is_blocked = is_blocked;
}

void StandbyTable::OnAck(const Replica& feed) {
  const auto found = listed_.find(feed.facts.standby);
  if (found == listed_.end()) return;
  found->second.acked = feed.acked;
  found->second.meter.Reach(feed.acked);
}

void StandbyTable::Sample(StreamOffset end, Duration kept, Instant now) {
  for (auto& [id, standby] : listed_) {
    if (FindFeed(id) != nullptr) standby.seen_at = now;
    standby.meter.Sample(now, end);
  }
  std::erase_if(
      listed_, [&](const auto& entry) { return kept.ns > 0 && now - entry.second.seen_at > kept; });
}

void StandbyTable::DropSamples() {
  for (auto& [id, standby] : listed_) standby.meter.DropSamples();
}

void StandbyTable::Forget(std::string_view id) {
  if (const auto found = listed_.find(id); found != listed_.end()) listed_.erase(found);
}

std::string StandbyTable::InfoLines(StreamOffset end, Instant now) const {
  std::string lines;
  int index = 0;
  for (const auto& [id, standby] : listed_) {
    const std::string_view state = FindStreaming(id) != nullptr ? "streaming"
                                   : FindFeed(id) != nullptr    ? "syncing"
                                   : standby.is_blocked         ? "blocked"
                                                                : "down";
    lines += fmt::format("standby{}:id={},state={},lag_seconds={},lag_bytes={}\r\n", index++, id,
                         state, standby.meter.LagSeconds(now),
                         standby.acked < 0 ? -1 : std::max<StreamOffset>(end - standby.acked, 0));
  }
  return lines;
}

}  // namespace norn
