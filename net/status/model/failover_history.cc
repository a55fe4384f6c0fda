#include "net/status/model/failover_history.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include "absl/strings/str_split.h"
#include "engine/base/number.h"

namespace norn::net::status {
namespace {

constexpr auto kFailoverCauses = std::to_array<std::string_view>(
    {"planned", "silent", "process-ended", "restarted", "disk-stalled", "gave-way"});
// After a longer gap, this node has stood still.
constexpr Duration kObservedGapMax = Duration::Seconds(1);
constexpr int64_t kUnixMsMax = int64_t{1} << 46;

std::optional<FailoverCause> TroubleOf(const cluster::Member& member,
                                       const cluster::ClusterNode& node) {
  if (member.detector().IsGone(node.id)) return FailoverCause::kProcessEnded;
  if (node.health != cluster::Health::kUp) return FailoverCause::kSilent;
  if (node.data.loading || node.data.never_led) return FailoverCause::kRestarted;
  if (node.data.disk_stalled) return FailoverCause::kDiskStalled;
  if (node.told.norn_level > 0 && node.data.has_data && cluster::ShowsUnfit(node))
    return FailoverCause::kGaveWay;
  return std::nullopt;
}

}  // namespace

std::string_view NameOf(FailoverCause cause) {
  return kFailoverCauses.at(static_cast<size_t>(cause));
}

std::string FailoversText(std::span<const Failover> failovers) {
  std::string text;
  for (const Failover& one : failovers) {
    text += fmt::format("{} {} {} {} {} {}\n", one.unix_ms, one.duration_ms, NameOf(one.cause),
                        one.epoch, one.from.view(), one.to.view());
  }
  return text;
}

std::vector<Failover> ParseFailovers(const std::string& text) {
  std::vector<Failover> failovers;
  for (const auto line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words.size() < 6) continue;
    const int64_t unix_ms = ParseInt64(words[0]).value_or(-1);
    const auto* const cause = std::ranges::find(kFailoverCauses, words[2]);
    const auto from = cluster::NodeId::Parse(words[4]);
    const auto to = cluster::NodeId::Parse(words[5]);
    if (unix_ms < 0 || unix_ms > kUnixMsMax || cause == kFailoverCauses.end() || !from || !to)
      continue;
    failovers.push_back({.unix_ms = unix_ms,
                         .duration_ms = ParseInt64(words[1]).value_or(-1),
                         .cause = static_cast<FailoverCause>(cause - kFailoverCauses.begin()),
                         .epoch = ParseUint64(words[3]).value_or(0),
                         .from = *from,
                         .to = *to});
  }
  return failovers;
}

// The first sign gives the time. Another node's FAIL may come before this node's own evidence that the process has ended.
void FailoverHistory::NoteTrouble(const cluster::Member& member, Instant now,
                                  Leadership& leadership) {
  const cluster::ClusterNode* const node = member.view().Find(leadership.primary);
  const auto cause = node == nullptr ? std::nullopt : TroubleOf(member, *node);
  if (!cause) return;
  if (leadership.cause != FailoverCause::kPlanned && leadership.cause != FailoverCause::kSilent)
    return;
  leadership.cause = *cause;
  // A node that has started since cannot tell when it began.
  if (!leadership.was_heard) return;
  Instant since = now;
  if (cause == FailoverCause::kSilent) since = now - member.detector().SilenceOf(node->id, now);
  if (cause == FailoverCause::kProcessEnded) since = member.detector().GoneSince(node->id);
  leadership.since = std::min(leadership.since, since);
}

void FailoverHistory::Observe(const cluster::Member& member, Instant now, WallTime wall) {
  const cluster::Topology& view = member.view();
  const bool is_current =
      now - std::exchange(observed_at_, now) < kObservedGapMax && view.self().hears_quorum;
  for (const auto& [id, node] : view.nodes()) {
    if (!node.owns_slots() || view.PrimaryOfShard(node.shard) != &node) continue;
    Leadership& known = shards_.try_emplace(node.shard, Leadership{.primary = id}).first->second;
    const bool is_self = &node == &view.self();
    NoteTrouble(member, now, known);
    if (known.primary != id) {
      if (is_self && known.cause == FailoverCause::kPlanned) known.since = ordered_at_;
      const int64_t duration_ms =
          known.since == Instant::Never() ? -1 : (now - known.since).millis();
      if (is_self || (is_current && known.was_heard && known.primary != view.self().id)) {
        failovers_.push_back(
            {wall.unix_ms(), duration_ms, known.cause, node.config_epoch, known.primary, id});
      }
      if (failovers_.size() > kKeptMax) failovers_.erase(failovers_.begin());
      known = {.primary = id};
    }
    if (!TroubleOf(member, node))
      known = {.primary = id, .was_heard = node.offset_at != Instant::Past()};
  }
  ordered_at_ = member.election().manual_running() ? std::min(ordered_at_, now) : Instant::Never();
  std::erase_if(shards_,
                [&view](const auto& shard) { return view.MembersOf(shard.first).empty(); });
}

}  // namespace norn::net::status
