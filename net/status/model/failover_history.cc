#include "net/status/model/failover_history.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include "absl/strings/str_split.h"
#include "engine/base/check.h"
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
  // Another node's FAIL may come before this node has confirmed that the process has ended.
  if (node.health != cluster::Health::kUp) {
    return member.detector().Refuses(node.id) ? FailoverCause::kProcessEnded
                                              : FailoverCause::kSilent;
  }
  if (node.data.loading || node.data.never_led) return FailoverCause::kRestarted;
  if (node.data.disk_stalled) return FailoverCause::kDiskStalled;
  if (node.told.norn_level > 0 && node.data.has_data && cluster::ShowsUnfit(node))
    return FailoverCause::kGaveWay;
  return std::nullopt;
}

std::string_view WordsOf(FailoverCause cause) {
  return std::array{"planned",      "it fell silent",   "its process ended",
                    "it restarted", "its disk stalled", "it gave way"}
      .at(static_cast<size_t>(cause));
}

// Returns what the failure detector knows of the node now.
OutageSigns SignsOf(const cluster::FailureDetector& detector, const cluster::NodeId& id,
                    Instant now) {
  const Instant heard = now - detector.SilenceOf(id, now);
  OutageSigns signs{.heard_ns = heard.ns};
  // A link that goes down counts as a ping.
  if (const auto asked = detector.PingSentAt(id); asked && *asked >= heard)
    signs.missed_ns = (*asked).ns;
  if (detector.Refuses(id)) signs.failed_ns = now.ns;
  if (detector.IsGone(id)) signs.failed_ns = detector.GoneSince(id).ns;
  return signs;
}

}  // namespace

std::string_view NameOf(FailoverCause cause) {
  return kFailoverCauses.at(static_cast<size_t>(cause));
}

std::string OutageText(const Failover& failover) {
  const std::string_view cause = WordsOf(failover.cause);
  if (failover.duration_ms < 0) {
    return failover.cause == FailoverCause::kPlanned
               ? ": most likely planned, as no node that answers saw a fault"
               : fmt::format(": {}; no node that answers saw the outage begin", cause);
  }
  const std::string text =
      failover.duration_ms < 1000
          ? fmt::format(" in {} ms: {}", failover.duration_ms, cause)
          : fmt::format(" in {:.1f} s: {}", static_cast<double>(failover.duration_ms) / 1000,
                        cause);
  if (failover.counted_from == OutageBegin::Basis::kFailure) return text;
  return fmt::format("{} ({})", text, CountedFrom(failover.counted_from));
}

std::string FailoverLogLine(const Failover& failover) {
  CHECK(failover.duration_ms >= 0);
  return fmt::format(
      "Node {} replaced node {} in epoch {} ({}). The outage lasted {} milliseconds, {}.",
      failover.to.view(), failover.from.view(), failover.epoch, WordsOf(failover.cause),
      failover.duration_ms, CountedFrom(failover.counted_from));
}

std::string FailoversText(std::span<const Failover> failovers) {
  std::string text;
  for (const Failover& one : failovers) {
    text += fmt::format("{} {} {} {} {} {} {}\n", one.unix_ms, one.duration_ms, NameOf(one.cause),
                        one.epoch, one.from.view(), one.to.view(),
                        kOutageBasisNames.at(static_cast<size_t>(one.counted_from)));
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
    const auto* const basis = std::ranges::find(kOutageBasisNames, words.back());
    if (basis != kOutageBasisNames.end())
      failovers.back().counted_from =
          static_cast<OutageBegin::Basis>(basis - kOutageBasisNames.begin());
  }
  return failovers;
}

// Keeps the earliest sign of each kind. A later sign may give silence a more exact cause.
void FailoverHistory::NoteTrouble(const cluster::Member& member, Instant now,
                                  Leadership& leadership) {
  const cluster::ClusterNode* const node = member.view().Find(leadership.primary);
  const auto cause = node == nullptr ? std::nullopt : TroubleOf(member, *node);
  if (!cause) return;
  const bool was_silent = leadership.cause == FailoverCause::kSilent;
  if (leadership.cause != FailoverCause::kPlanned && !was_silent) return;
  leadership.cause = *cause;
  // A node that has started since cannot tell when it began.
  if (!leadership.was_heard) return;
  OutageSigns& signs = leadership.signs;
  // Such a primary is still heard, and its trouble began at some time before its report.
  if (cause == FailoverCause::kDiskStalled || cause == FailoverCause::kGaveWay) {
    if (!was_silent) signs = {.missed_ns = now.ns};
    return;
  }
  const OutageSigns present = SignsOf(member.detector(), node->id, now);
  // A primary that has restarted is heard again, so only the signs from before its report tell of its end.
  if (!was_silent && cause != FailoverCause::kRestarted) signs = present;
  signs.failed_ns = std::min(signs.failed_ns, present.failed_ns);
  signs.missed_ns = std::min(signs.missed_ns, now.ns);
}

std::vector<Failover> FailoverHistory::Observe(const cluster::Member& member, Instant now,
                                               WallTime wall) {
  std::vector<Failover> ended;
  const cluster::Topology& view = member.view();
  const bool is_current =
      now - std::exchange(observed_at_, now) < kObservedGapMax && view.self().hears_quorum;
  for (const auto& [id, node] : view.nodes()) {
    if (!node.owns_slots() || view.PrimaryOfShard(node.shard) != &node) continue;
    Leadership& known = shards_.try_emplace(node.shard, Leadership{.primary = id}).first->second;
    const bool is_self = &node == &view.self();
    NoteTrouble(member, now, known);
    if (known.primary != id) {
      if (known.cause == FailoverCause::kPlanned)
        known.signs = {.failed_ns = is_self && ordered_at_ != Instant::Never()
                                        ? ordered_at_.ns
                                        : OutageSigns::kNone};
      const OutageBegin begin = BeginOfOutage(known.signs);
      const int64_t duration_ms =
          begin.at_ns == OutageSigns::kNone ? -1 : Duration::Nanos(now.ns - begin.at_ns).millis();
      if (is_self || (is_current && known.was_heard && known.primary != view.self().id)) {
        ended.push_back({wall.unix_ms(), duration_ms, known.cause, node.config_epoch, known.primary,
                         id, begin.basis});
        failovers_.push_back(ended.back());
      }
      if (failovers_.size() > kKeptMax) failovers_.erase(failovers_.begin());
      known = {.primary = id};
    }
    if (TroubleOf(member, node)) continue;
    known = {.primary = id, .was_heard = node.offset_at != Instant::Past()};
    if (known.was_heard && !is_self) known.signs = SignsOf(member.detector(), id, now);
  }
  ordered_at_ = member.election().manual_running() ? std::min(ordered_at_, now) : Instant::Never();
  std::erase_if(shards_,
                [&view](const auto& shard) { return view.MembersOf(shard.first).empty(); });
  return ended;
}

}  // namespace norn::net::status
