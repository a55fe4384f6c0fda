// A status as JSON. Later releases may add members, and keep those that are here.

#include <array>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>
#include "net/status/tool/problems.h"
#include "net/status/tool/standbys.h"
#include "net/status/tool/status_text.h"
#include "net/wire/json_text.h"
#include "net/wire/utc_time.h"

namespace norn::net::status {
namespace {

constexpr int kStatusSchema = 1;

template <typename Value>
JsonText OrNull(const std::optional<Value>& value) {
  return value ? JsonText(*value) : JsonText(nullptr);
}
JsonText OrNull(const std::string& text) {
  return text.empty() ? JsonText(nullptr) : JsonText(text);
}

JsonText ShardNumber(size_t shard) { return shard + 1; }

JsonText SlotsJson(const SlotSet& slots) {
  return JsonArray(slots.Ranges(), [](SlotRange range) {
    return JsonArray(std::array{range.first.value, range.last.value});
  });
}

JsonText NamesJson(const ClusterStatus& status, std::span<const size_t> nodes) {
  return JsonArray(nodes, [&status](size_t node) { return status.nodes[node].name; });
}

JsonText StepJson(const Step& step) {
  return JsonObject({{"text", step.text},
                     {"can_lose", OrNull(step.risk)},
                     {"commands", JsonArray(step.commands)}});
}

// Returns what a program that does not know `steps` should run: the last step that has commands, with two exceptions.
Step SingleStep(const Problem& problem) {
  Step single;
  // Every shard serves, so a program must not be led to forget nodes.
  if (problem.code == "no-majority" && problem.severity != Problem::Severity::kDown) return single;
  for (const Step& step : problem.steps) {
    if (step.commands.empty()) continue;
    // The steps for two primaries are a sequence. All others are alternatives.
    if (problem.code != kTwoPrimaries) single.commands.clear();
    single.commands.insert(single.commands.end(), step.commands.begin(), step.commands.end());
    single.risk = step.risk;
  }
  return single;
}

JsonText ProblemJson(const Problem& problem) {
  std::string advice;
  for (const Step& step : problem.steps) advice += (advice.empty() ? "" : " ") + step.Sentences();
  const Step single = SingleStep(problem);
  return JsonObject({{"severity", std::array{"down", "degraded", "note"}.at(
                                      static_cast<size_t>(problem.severity))},
                     {"code", problem.code},
                     {"text", problem.text},
                     {"advice", OrNull(advice)},
                     {"commands", JsonArray(single.commands)},
                     {"can_lose", OrNull(single.risk)},
                     {"steps", JsonArray(problem.steps, StepJson)}});
}

JsonText NodeJson(const ClusterStatus& status, const NodeRow& row) {
  const LayoutNode& node = status.layout.nodes[row.node];
  const NodeStatus& found = status.nodes[row.node];
  const auto tier = [&found](std::string_view field) {
    return found.report.Number("tier_size") > 0 ? JsonText(found.report.Number(field)) : nullptr;
  };
  return JsonObject({{"address", found.name},
                     {"id", OrNull(status.layout.is_cluster ? node.line.id.str() : "")},
                     {"shard", row.shard ? ShardNumber(*row.shard) : nullptr},
                     {"role", row.role},
                     {"state", NameOf(found.state)},
                     {"error", OrNull(found.report.error)},
                     {"zone", OrNull(node.line.availability_zone)},
                     {"version", OrNull(row.version)},
                     {"votes", node.votes},
                     {"in_sync", OrNull(row.in_sync)},
                     {"lag_bytes", OrNull(row.lag_bytes)},
                     {"memory_bytes", OrNull(row.memory_bytes)},
                     {"memory_max_bytes", OrNull(row.memory_max_bytes)},
                     {"value_compression", OrNull(row.value_compression)},
                     {"compression_saved_bytes", OrNull(row.compression_saved_bytes)},
                     {"tier_size", tier("tier_size")},
                     {"tier_cold_values", tier("tier_cold_values")},
                     {"tier_cold_bytes", tier("tier_cold_bytes")},
                     {"tier_resident_only_bytes", tier("tier_resident_only_bytes")},
                     {"tier_reads", tier("tier_reads")},
                     {"tier_late_reads", tier("tier_late_reads")},
                     {"tier_written_bytes", tier("tier_written_bytes")},
                     {"keys", OrNull(row.keys)},
                     {"clients", OrNull(row.clients)},
                     {"uptime_s", OrNull(row.uptime_s)},
                     {"ops_per_second", OrNull(row.ops_per_second)},
                     {"snapshot_age_s", OrNull(row.snapshot_age_s)},
                     {"archive_lag_ms", OrNull(row.archive_lag_ms)},
                     {"aside_files", std::max(found.report.Number("aside_files"),
                                              found.report.Number("cluster_aside_files"))}});
}

JsonText ShardsJson(const ClusterStatus& status) {
  std::vector<JsonText> shards;
  for (size_t i = 0; i < status.shards.size(); ++i) {
    const LayoutShard& shard = status.shards[i];
    shards.push_back(
        JsonObject({{"shard", ShardNumber(i)},
                    {"serves", static_cast<bool>(status.serves[i])},
                    {"slots", SlotsJson(status.layout.nodes[shard.primary()].line.slots)},
                    {"nodes", NamesJson(status, shard.members)}}));
  }
  return JsonArray(shards);
}

JsonText VotesJson(const ClusterStatus& status) {
  const cluster::Electorate& electorate = status.layout.electorate;
  if (electorate.size == 0) return nullptr;
  return JsonObject({{"total", electorate.size},
                     {"needed", electorate.quorum()},
                     {"reachable", status.layout.ReachableVotes()},
                     {"rules", electorate.norn_rules ? "norn" : "valkey"},
                     {"estimated", status.votes_estimated}});
}

JsonText LossJson(const ClusterStatus& status, const Loss& loss) {
  return JsonObject(
      {{"kind", NameOf(loss.kind)},
       {"name", loss.kind == LossKind::kNode ? status.nodes[loss.nodes[0]].name : loss.place},
       {"survivable", !loss.is_fatal()},
       {"cause", NameOf(loss.cause)},
       {"votes_left", loss.votes_left},
       {"stops", JsonArray(loss.stopped, ShardNumber)},
       {"loses_only_copy_of", JsonArray(loss.erased, ShardNumber)}});
}

JsonText FailoverJson(const ClusterStatus& status, const Failover& failover) {
  return JsonObject(
      {{"time", IsoTime(failover.unix_ms)},
       {"from", status.NameOfId(failover.from)},
       {"to", status.NameOfId(failover.to)},
       {"epoch", failover.epoch},
       {"cause", NameOf(failover.cause)},
       {"duration_ms", failover.duration_ms < 0 ? JsonText(nullptr) : failover.duration_ms}});
}

JsonText StandbyJson(const ClusterStatus& status, const StandbyLink& link) {
  return JsonObject({{"node", status.nodes[link.node].name},
                     {"side", link.is_source ? "source" : "standby"},
                     {"peer", link.peer},
                     {"state", link.state},
                     {"lag_s", OrNull(link.lag_s)},
                     {"lag_bytes", OrNull(link.lag_bytes)}});
}

JsonText KeyGroupJson(const GroupReport& row) {
  return JsonObject({{"group", row.group.name},
                     {"policy", config::GroupPolicyName(row.group.policy)},
                     {"keys", row.sums.keys},
                     {"memory_bytes", row.sums.bytes},
                     {"memory_max_bytes", row.group.cap_bytes},
                     {"hits", row.counters.hits},
                     {"misses", row.counters.misses},
                     {"evicted_keys", row.counters.evicted_keys},
                     {"rejected_writes", row.counters.rejected_writes},
                     {"full_primaries", row.full}});
}

JsonText PrefixJson(const PrefixRow& row) {
  return JsonObject({{"db", row.db.value},
                     {"prefix", row.prefix},
                     {"keys", row.sums.keys},
                     {"expiring_keys", row.sums.deadlines},
                     {"memory_bytes", row.sums.bytes}});
}

}  // namespace

std::string StatusJson(const ClusterStatus& status) {
  const auto of_status = [&status](auto to_json) {
    return std::bind_front(to_json, std::cref(status));
  };
  const JsonText json = JsonObject(
      {{"schema", kStatusSchema},
       {"time", IsoTime(status.unix_ms)},
       {"verdict", NameOf(status.verdict)},
       {"summary", Summary(status)},
       {"problems", JsonArray(status.problems, ProblemJson)},
       {"exposure", JsonArray(ExposureLines(status))},
       {"shards", ShardsJson(status)},
       {"unassigned_slots", SlotsJson(status.unassigned)},
       {"nodes", JsonArray(NodeRows(status), of_status(NodeJson))},
       {"key_groups", status.key_groups ? JsonArray(*status.key_groups, KeyGroupJson) : nullptr},
       {"prefixes", status.prefixes ? JsonArray(status.prefixes->rows, PrefixJson) : nullptr},
       {"standbys", JsonArray(StandbyLinks(status), of_status(StandbyJson))},
       {"votes", VotesJson(status)},
       {"losses", JsonArray(status.losses, of_status(LossJson))},
       {"failovers", JsonArray(status.failovers, of_status(FailoverJson))}});
  return json.text() + "\n";
}

}  // namespace norn::net::status
