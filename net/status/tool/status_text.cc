#include "net/status/tool/status_text.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include "absl/strings/str_split.h"
#include "engine/base/one_line.h"
#include "engine/base/plain_text.h"
#include "engine/cluster/slots/slot_migration.h"
#include "engine/elastic/round.h"
#include "engine/families/server/info.h"
#include "net/status/tool/key_usage.h"
#include "net/status/tool/problems.h"
#include "net/status/tool/standbys.h"
#include "net/wire/utc_time.h"

namespace norn::net::status {
namespace {

using ::norn::elastic::Counted;

constexpr size_t kTextWidth = 110;
constexpr size_t kShownRowsMax = 18;
constexpr size_t kShownProblemsMax = 8;
constexpr size_t kShownLossesMax = 6;
constexpr size_t kNamedPlacesMax = 4;
constexpr size_t kShownTiersMax = 6;
constexpr size_t kShownStandbysMax = 6;
constexpr size_t kShownFailoversMax = 4;

std::string MillisText(int64_t ms) {
  return ms < 1000 ? fmt::format("{} ms", ms)
                   : fmt::format("{:.1f} s", static_cast<double>(ms) / 1000);
}

NodeRow RowOf(const ClusterStatus& status, size_t index, std::optional<size_t> shard) {
  const LayoutNode& node = status.layout.nodes[index];
  const NodeReport& report = status.nodes[index].report;
  const auto figure = [&report](std::string_view field) {
    return report.fields.contains(field) ? std::optional(report.Number(field)) : std::nullopt;
  };
  NodeRow row{.node = index,
              .shard = shard,
              .role = node.is_primary() ? "no-slots" : "replica",
              .memory_bytes = figure("used_memory"),
              .memory_max_bytes = figure("maxmemory"),
              .compression_saved_bytes = figure("compression_saved_bytes"),
              .keys = report.Keys(),
              .clients = figure("connected_clients"),
              .uptime_s = figure("uptime_in_seconds"),
              .ops_per_second = figure("instantaneous_ops_per_sec")};
  if (const auto on = figure("value_compression")) row.value_compression = *on == 1;
  if (node.witness) row.role = "witness";
  if (node.endpoint_only) row.role = "endpoint";
  for (const std::string server : {"redis", "valkey", "norn"}) {
    if (report.fields.contains(server + "_version"))
      row.version = server + " " + report.Text(server + "_version");
  }
  // Before its first save, a server reports the time of its start. It counts failed saves too.
  const int64_t age_s = std::max<int64_t>(
      WallTime{report.Number("server_time_usec")}.unix_s() - report.Number("rdb_last_save_time"),
      0);
  const bool may_have_none = report.Text("rdb_last_bgsave_status") == "err" &&
                             age_s + 1 >= report.Number("uptime_in_seconds");
  if (report.Number("rdb_saves") > 0 && !may_have_none) row.snapshot_age_s = age_s;
  if (report.Number("archive_active") == 1) row.archive_lag_ms = figure("archive_lag_milliseconds");
  row.role = status.nodes[index].is_rival ? "primary" : row.role;
  if (!shard || status.nodes[index].is_rival) return row;
  const LayoutNode& primary = status.layout.nodes[status.shards[*shard].primary()];
  row.role = &primary == &node ? "primary" : "replica";
  if (primary.in_sync_set || node.in_sync_set)
    row.in_sync = node.in_sync_set && report.Text("sync_member") != "0";
  if (&primary != &node && primary.up && status.nodes[index].has_answered())
    row.lag_bytes = std::max<int64_t>(primary.offset - node.offset, 0);
  return row;
}

std::string PlaceName(const ClusterStatus& status, const Loss& loss) {
  return fmt::format("{} {}", NameOf(loss.kind),
                     loss.kind == LossKind::kNode ? status.nodes[loss.nodes[0]].name : loss.place);
}

// Returns the words that follow "Losing PLACE would".
std::string Consequence(const ClusterStatus& status, const Loss& loss) {
  if (loss.is_everything) return "lose every copy: no node is elsewhere";
  std::string erased = "lose the only copy of " + ClusterStatus::ShardNames(loss.erased);
  if (loss.stopped.empty() || loss.stopped == loss.erased) return erased;
  const std::string stops = "stop " + ClusterStatus::ShardNames(loss.stopped);
  switch (loss.cause) {
    case StopCause::kTooFewReplicas:
      return stops + ": too few replicas would be left for writes";
    case StopCause::kNoSuccessor:
      return stops + ": no replica that can be elected would be left";
    case StopCause::kNoMajority:
      return fmt::format("{}: {} would be left, and {} are needed", stops,
                         Counted(static_cast<uint64_t>(loss.votes_left), "vote"),
                         status.layout.electorate.quorum());
    case StopCause::kNoElections:
      return "stop writes until a replica is promoted: only a cluster has elections";
    default:
      return fmt::format("{}, and {}", stops, erased);
  }
}

// Returns one line for all fatal losses that have the same consequence.
std::vector<std::string> LossLines(const ClusterStatus& status) {
  std::vector<std::string> lines;
  std::map<std::string, std::vector<std::string>> places;  // by consequence
  for (const Loss& loss : status.losses) {
    if (!loss.is_fatal()) continue;
    const std::string consequence = Consequence(status, loss);
    if (!places.contains(consequence)) lines.push_back(consequence);
    places[consequence].push_back(PlaceName(status, loss));
  }
  for (std::string& line : lines) {
    std::vector<std::string>& names = places[line];
    if (const size_t count = names.size(); count > kNamedPlacesMax) {
      names.resize(kNamedPlacesMax);
      names.back() = fmt::format("one of {} more", count - kNamedPlacesMax + 1);
    }
    const std::string last = (names.size() > 1 ? " or " : "") + names.back();
    names.pop_back();
    line = fmt::format("Losing {}{} would {}.", fmt::join(names, ", "), last, line);
  }
  return lines;
}

// Returns a clause, or "" if the operator has said so or the node does not tell.
std::string WhyAsynchronous(const ClusterStatus& status, const NodeReport& member) {
  const std::string cause = member.Text("cluster_sync_off_by");
  const std::string id = member.Text("cluster_sync_off_by_node");
  if (cause.empty() || cause == "target-sync-replicas") return "";
  if (id.empty()) return " by default, because of " + cause;
  const std::vector<size_t> nodes =
      status.NodesWhere([&](size_t i) { return status.layout.nodes[i].line.id.view() == id; });
  return fmt::format(" while {} {}", nodes.empty() ? id : status.NamesOf(nodes),
                     cause == "other-server"  ? "runs Valkey or Redis"
                     : cause == "old-release" ? "runs norn 0.7.0"
                     : cause == "option-off"  ? "has target-sync-replicas 0"
                                              : "is silent");
}

// Returns what a failover can lose under the settings of one member, as server/manual/guarantees.md states it.
std::string FailoverExposure(const ClusterStatus& status, const NodeReport& member) {
  if (member.Text("sync_set").empty()) {
    return "the writes that the replica has not received: replication is asynchronous" +
           WhyAsynchronous(status, member);
  }
  if (member.Text("sync_set").find(',') == std::string::npos)
    return "the writes since the last replica left the in-sync set, if you force it";
  const auto lag = member.settings.find("durability-max-lag");
  if (lag == member.settings.end())
    return "the writes that durability-max-lag allows, if it is set";
  return lag->second == "0" ? "no acknowledged write: replication is synchronous"
                            : fmt::format("{} s of writes: see durability-max-lag", lag->second);
}

// Returns what a crash of all members can lose under the settings of one of them.
std::string RestartExposure(const NodeReport& member) {
  const bool has_aof = member.Number("aof_enabled") == 1;
  const auto found = member.settings.find(has_aof ? "appendfsync" : "save");
  if (found == member.settings.end())
    return fmt::format("an unknown amount: the AOF is {}, and CONFIG GET is refused",
                       has_aof ? "on" : "off");
  if (!has_aof) {
    const std::string option = member.Text("aof_off_by");
    return fmt::format(
        "{} the AOF is off{}",
        found->second.empty() ? "all keys: there are no save points, and"
                              : "the writes since the last snapshot:",
        option.empty() || option == "appendonly" ? "" : " by default, because of " + option);
  }
  const std::string first_rewrite = member.Text("aof_first_rewrite");
  if (first_rewrite == "failed")
    return "the writes since the last snapshot: the AOF could not be created";
  if (first_rewrite == "pending")
    return "the data that is in no file yet: the AOF's first rewrite has not ended";
  const auto pauses = member.settings.find("no-appendfsync-on-rewrite");
  if (pauses != member.settings.end() && pauses->second == "yes")
    return "the last 30 s or so of writes, if the power fails: no-appendfsync-on-rewrite is yes";
  if (found->second == "always") return "no acknowledged write: appendfsync is always";
  return fmt::format("the last {} of writes, if the power fails: appendfsync is {}",
                     found->second == "no" ? "30 s or so" : "second or two", found->second);
}

// Keeps the first lines, and points to the JSON for the others.
std::vector<std::string> Shortened(std::vector<std::string> lines, size_t count) {
  if (lines.size() <= count) return lines;
  lines[count] = "--json lists more.";
  lines.resize(count + 1);
  return lines;
}

// Nodes choose parts of the text, and it goes to a terminal.
void AppendLine(std::string& out, std::string_view line) {
  line = line.substr(0, line.find_last_not_of(' ') + 1);
  while (!line.empty()) {
    const size_t bytes = Utf8CharacterBytes(line);
    out += bytes == 0 || LeadingControlBytes(line) > 0 ? "?" : line.substr(0, bytes);
    line.remove_prefix(std::max<size_t>(bytes, 1));
  }
  out += '\n';
}

void AppendWrapped(std::string& out, std::string line, const std::string& text) {
  const size_t indent = line.size();
  for (const auto word : absl::StrSplit(text, ' ')) {
    if (line.size() > indent && line.size() + word.size() > kTextWidth)
      AppendLine(out, std::exchange(line, std::string(indent, ' ')));
    line += std::string(word) + ' ';
  }
  AppendLine(out, line);
}

void AppendSection(std::string& out, std::string_view title,
                   const std::vector<std::string>& lines) {
  if (!lines.empty()) out += fmt::format("\n{}\n", title);
  for (const std::string& line : lines) AppendWrapped(out, "  ", line);
}

void AppendProblems(std::string& out, std::span<const Problem> problems) {
  if (!problems.empty()) out += '\n';
  for (const Problem& problem : problems.first(std::min(problems.size(), kShownProblemsMax))) {
    AppendWrapped(out, problem.severity == Problem::Severity::kNote ? "  - " : "  ! ",
                  problem.text);
    size_t number = 0;
    for (const Step& step : problem.steps) {
      AppendWrapped(out, fmt::format("    {}. ", ++number), step.Sentences());
      for (const std::string& command : step.commands) AppendLine(out, "         " + command);
    }
  }
  if (problems.size() > kShownProblemsMax)
    out += fmt::format("  --json lists {} more.\n", problems.size() - kShownProblemsMax);
}

void AppendTable(std::string& out, const TextTable& table) {
  if (table.empty()) return;
  std::vector<std::string> lines(table.size());
  for (size_t column = 0; column < table[0].size(); ++column) {
    size_t width = 0;
    for (const auto& row : table) width = std::max(width, row[column].size());
    for (size_t i = 0; i < table.size(); ++i)
      lines[i] += fmt::format("{:<{}}  ", table[i][column], width);
  }
  out += '\n';
  for (const std::string& line : lines) AppendLine(out, line);
}

void AppendNodes(std::string& out, const ClusterStatus& status) {
  std::vector<NodeRow> rows = NodeRows(status);
  if (rows.size() > kShownRowsMax) {
    std::map<std::optional<size_t>, int> trouble;  // by shard
    for (const NodeRow& row : rows) {
      if (status.nodes[row.node].state != NodeState::kUp ||
          status.layout.nodes[row.node].link_broken)
        trouble[row.shard] |= 1;
      if (row.shard && !status.serves[*row.shard]) trouble[row.shard] |= 2;
    }
    std::ranges::stable_sort(rows, {},
                             [&trouble](const NodeRow& row) { return -trouble[row.shard]; });
    rows.resize(kShownRowsMax);
  }
  AppendTable(out, NodeTable(status, rows));
  if (rows.size() < status.nodes.size())
    out +=
        fmt::format("--json, --html and --web list {} more.\n", status.nodes.size() - rows.size());
}

}  // namespace

std::vector<NodeRow> NodeRows(const ClusterStatus& status) {
  std::vector<NodeRow> rows;
  std::vector<bool> listed(status.nodes.size());
  for (size_t shard = 0; shard < status.shards.size(); ++shard) {
    for (const size_t member : status.shards[shard].members) {
      rows.push_back(RowOf(status, member, shard));
      listed[member] = true;
    }
  }
  for (size_t i = 0; i < listed.size(); ++i) {
    if (!listed[i]) rows.push_back(RowOf(status, i, std::nullopt));
  }
  return rows;
}

TextTable NodeTable(const ClusterStatus& status, std::span<const NodeRow> rows) {
  TextTable table = {{"shard", "node", "role", "state", "zone", "version", "votes", "in sync",
                      "lag", "keys", "memory", "compression", "on SSD", "clients", "ops/s",
                      "uptime", "saved", "archive"}};
  const auto shown = [](std::optional<int64_t> figure, std::string (*text)(int64_t)) {
    return figure ? text(*figure) : "";
  };
  const bool is_cluster = status.layout.is_cluster;
  for (const NodeRow& row : rows) {
    const LayoutNode& node = status.layout.nodes[row.node];
    std::string memory = shown(row.memory_bytes, BytesText);
    if (const int64_t limit = row.memory_max_bytes.value_or(0); limit > 0)
      memory += fmt::format(" {}%", row.memory_bytes.value_or(0) * 100 / limit);
    const int64_t saved = row.compression_saved_bytes.value_or(0);
    const bool compresses = saved > 0 || row.value_compression.value_or(false);
    const NodeReport& report = status.nodes[row.node].report;
    const bool begins_shard = is_cluster && row.shard && !node.line.slots.empty();
    table.push_back(
        {begins_shard ? fmt::format("{}: {}", *row.shard + 1, SlotsText(node.line.slots))
                      : (row.shard ? "" : "none"),
         status.nodes[row.node].name, std::string(row.role),
         std::string(NameOf(status.nodes[row.node].state)), node.line.availability_zone,
         row.version, is_cluster ? std::to_string(node.votes) : "",
         row.in_sync ? (*row.in_sync ? "yes" : "no") : "", shown(row.lag_bytes, BytesText),
         shown(row.keys, std::to_string), memory, compresses ? "saves " + BytesText(saved) : "",
         report.Number("tier_size") > 0 ? BytesText(report.Number("tier_cold_bytes")) : "",
         shown(row.clients, std::to_string), shown(row.ops_per_second, std::to_string),
         shown(row.uptime_s, AgeText), shown(row.snapshot_age_s, AgeText),
         shown(row.archive_lag_ms, MillisText)});
  }
  for (size_t column = table[0].size(); column-- > 0;) {
    if (std::any_of(table.begin() + 1, table.end(),
                    [column](const auto& row) { return !row[column].empty(); }))
      continue;
    for (auto& row : table) row.erase(row.begin() + static_cast<std::ptrdiff_t>(column));
  }
  return table;
}

std::string Summary(const ClusterStatus& status) {
  if (status.verdict == Verdict::kUnreachable ||
      (!status.problems.empty() && status.problems[0].code == kTwoPrimaries))
    return status.problems.at(0).text;
  const auto serving = std::ranges::count(status.serves, true);
  std::string text = fmt::format("{} of {} shards serve", serving, status.shards.size());
  if (status.shards.size() == 1)
    text = fmt::format("the {} {}", status.layout.is_cluster ? "shard" : "server",
                       serving == 1 ? "serves" : "does not serve");
  if (serving == 1 && status.nodes[status.shards[0].primary()].report.is_standby())
    text += " reads as a standby";
  if (!status.unassigned.empty())
    text += fmt::format(", {} slots have no owner", status.unassigned.count());
  // The cluster does not hear a node whose messages wait for its disk.
  const std::vector<size_t> up = status.NodesWhere(
      [&](size_t i) { return status.layout.nodes[i].up || status.CannotSave(i); });
  if (status.nodes.size() > 1)
    text += fmt::format(", {} of {} nodes are up", up.size(), status.nodes.size());
  const auto fatal = std::ranges::find_if(
      status.losses, [](const Loss& loss) { return loss.is_fatal() && !loss.is_everything; });
  if (status.verdict == Verdict::kDown || !status.layout.is_cluster || fatal == status.losses.end())
    return text + ".";
  return fmt::format("{}. It would not survive the loss of {}.", text, PlaceName(status, *fatal));
}

std::vector<std::string> ExposureLines(const ClusterStatus& status) {
  // The shards, by event and loss.
  std::map<std::pair<std::string_view, std::string>, std::vector<size_t>> shards;
  for (size_t i = 0; i < status.shards.size(); ++i) {
    const std::vector<size_t>& members = status.shards[i].members;
    const auto member = std::ranges::find_if(members, [&](size_t node) {
      return status.nodes[node].report.fields.contains("aof_enabled");
    });
    if (member == members.end()) continue;
    const NodeReport& report = status.nodes[*member].report;
    if (members.size() > 1) shards[{"A failover", FailoverExposure(status, report)}].push_back(i);
    shards[{members.size() > 1 ? "A crash of all members" : "A crash", RestartExposure(report)}]
        .push_back(i);
  }
  std::vector<std::string> lines;
  lines.reserve(shards.size());
  for (const auto& [exposure, some] : shards) {
    const bool is_all = some.size() == status.shards.size();
    lines.push_back(fmt::format("{}{} can lose {}.", exposure.first,
                                is_all ? "" : " in " + ClusterStatus::ShardNames(some),
                                exposure.second));
  }
  return lines;
}

std::vector<std::string> TierLines(const ClusterStatus& status) {
  std::vector<std::string> lines;
  for (const NodeStatus& node : status.nodes) {
    const auto bytes = [&node](std::string_view field) {
      return BytesText(node.report.Number(field));
    };
    const auto count = [&node](std::string_view field, std::string_view noun) {
      return Counted(static_cast<uint64_t>(node.report.Number(field)), noun);
    };
    if (node.report.Number("tier_size") == 0) continue;
    lines.push_back(fmt::format(
        "{}: {} in {} of {}; {} must stay in memory; {}, {} late; {} written.", node.name,
        count("tier_cold_values", "value"), bytes("tier_cold_bytes"), bytes("tier_size"),
        bytes("tier_resident_only_bytes"), count("tier_reads", "read"),
        node.report.Number("tier_late_reads"), bytes("tier_written_bytes")));
  }
  return lines;
}

std::vector<std::string> SurvivalLines(const ClusterStatus& status) {
  std::vector<std::string> lines;
  if (status.shards.empty()) return lines;
  const cluster::Electorate& electorate = status.layout.electorate;
  if (status.layout.is_cluster) {
    lines.push_back(fmt::format(
        "Votes: {} of {} reachable, {} needed.{}{}", status.layout.ReachableVotes(),
        electorate.size, electorate.quorum(),
        electorate.norn_rules ? "" : " Only primaries vote, as Redis or Valkey nodes are members.",
        status.votes_estimated ? " That is an estimate: nodes before 0.6.0 do not report votes."
                               : ""));
  }
  for (std::string& line : Shortened(LossLines(status), kShownLossesMax))
    lines.push_back(std::move(line));
  std::vector<std::string> survived;
  for (const LossKind kind : {LossKind::kZone, LossKind::kHost, LossKind::kNode}) {
    bool any_fatal = false;
    bool any_survived = false;
    for (const Loss& loss : status.losses) {
      if (loss.kind == kind) (loss.is_fatal() ? any_fatal : any_survived) = true;
    }
    if (any_survived)
      survived.push_back(
          fmt::format("any {} {}", any_fatal ? "other" : "one",
                      kind == LossKind::kHost ? "host with several nodes" : NameOf(kind)));
  }
  if (!survived.empty() && status.verdict != Verdict::kDown)
    lines.push_back(fmt::format("It survives the loss of {}.", fmt::join(survived, ", or of ")));
  if (!status.survival_unknown.empty())
    lines.push_back(fmt::format("No loss is known to be safe while {}.", status.survival_unknown));
  return lines;
}

std::string FailoverLine(const ClusterStatus& status, const Failover& failover) {
  return fmt::format("{} replaced {}{}", status.NameOfId(failover.to),
                     status.NameOfId(failover.from), OutageText(failover));
}

std::string AgeText(int64_t seconds) {
  constexpr int64_t kMinute = 60, kHour = 3600, kDay = 86'400;
  if (seconds < 2 * kMinute) return fmt::format("{} s", seconds);
  if (seconds < 2 * kHour) return fmt::format("{} min", seconds / kMinute);
  return seconds < 2 * kDay ? fmt::format("{} h", seconds / kHour)
                            : fmt::format("{} d", seconds / kDay);
}

std::string BytesText(int64_t bytes) { return HumanBytes(static_cast<uint64_t>(bytes)); }

std::string SlotsText(const SlotSet& slots) {
  return slots.Ranges().size() == 1 ? cluster::RangesText(slots) : Counted(slots.count(), "slot");
}

std::string ClockText(int64_t unix_ms) {
  std::string text = IsoTime(unix_ms);
  std::ranges::replace(text, 'T', ' ');
  return text.substr(0, text.find('.')) + " UTC";
}

std::string StatusText(const ClusterStatus& status) {
  std::string out;
  AppendLine(out,
             absl::AsciiStrToUpper(std::string(NameOf(status.verdict))) + ": " + Summary(status));
  if (status.verdict == Verdict::kUnreachable) return out;
  AppendProblems(out, status.problems);
  AppendSection(out, "What a failure can lose", ExposureLines(status));
  AppendNodes(out, status);
  AppendTable(out, KeyGroupTable(status));
  AppendTable(out, KeyPrefixTable(status));
  if (status.prefixes_are_late)
    out += "\nThe key prefixes are still being counted. A later status will list them.\n";
  AppendSection(out, "Standbys", Shortened(StandbyLines(status), kShownStandbysMax));
  AppendSection(out, "Values on SSD", Shortened(TierLines(status), kShownTiersMax));
  AppendSection(out, "What it would survive", SurvivalLines(status));
  if (!status.failovers.empty()) out += "\nLast failovers\n";
  for (const Failover& failover :
       std::span(status.failovers).first(std::min(status.failovers.size(), kShownFailoversMax))) {
    AppendLine(
        out, fmt::format("  {}  {}", ClockText(failover.unix_ms), FailoverLine(status, failover)));
  }
  return out;
}

}  // namespace norn::net::status
