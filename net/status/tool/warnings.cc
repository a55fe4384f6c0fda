// Faults that stop no shard, and work in progress. The nodes that have the same one share a line.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <map>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "net/peer/key_report_replies.h"
#include "net/status/tool/problems.h"
#include "net/status/tool/standbys.h"
#include "net/status/tool/status_text.h"

namespace norn::net::status {
namespace {

using Severity = Problem::Severity;

struct Subject {
  const LayoutNode& node;
  NodeState state;
  const NodeReport& report;
  bool through_endpoint;
  bool all_serve;
  bool has_rivals;            // two primaries claim the same slots
  const NodeReport* primary;  // of its shard; null: it is in none
  bool has_replicas;
};

struct Warning {
  Severity severity;
  std::string_view code;
  std::string_view text;
  std::string_view advice;
  bool (*holds)(const Subject&);
  std::string_view detail_field = {};  // of INFO, or kError; shown of the first node
};

// Stands for the error that the tool got from a node.
constexpr std::string_view kError = "error";

constexpr int64_t kArchiveLagMsMax = 60'000;

// A certificate gets a note in its last month, and makes the verdict DEGRADED in its last week.
constexpr int64_t kSecondsPerDay = 86'400;
constexpr int64_t kCertificateNotedS = 30 * kSecondsPerDay;
constexpr int64_t kCertificateUrgentS = 7 * kSecondsPerDay;

struct CertificateKind {
  std::string_view field;  // as in tls_server_cert_serial
  std::string_view subject;
  std::string_view advice;
};

// clang-format off
constexpr CertificateKind kCertificateKinds[] = {
    {"server", "The server certificate", "Renew tls-cert-file, since clients refuse an expired certificate."},
    {"alt", "The second server certificate", "Renew tls-alt-cert-file, since clients refuse an expired certificate."},
    {"client", "The client certificate", "Renew tls-client-cert-file, since other nodes refuse an expired certificate."},
    {"ca", "A CA certificate", "Renew it, or remove it from tls-ca-cert-file or tls-ca-cert-dir if it has signed nothing that is in use."},
};
// clang-format on

bool IsDenied(const Subject& s) { return s.report.outcome == NodeReport::Outcome::kDenied; }
bool IsOutOfReach(const Subject& s) {
  return s.state == NodeState::kUnasked && s.report.outcome == NodeReport::Outcome::kNoConnection;
}
bool Syncs(const Subject& s) { return s.report.Number("master_sync_in_progress") == 1; }

// The tool's own connection may have taken the last place, or a reserved one.
bool HasNoRoomForClients(const Subject& s) {
  const int64_t limit = s.report.Number("maxclients");
  return limit > 0 && s.report.Number("connected_clients") >= limit;
}

bool HasWaitingEndpoint(const Subject& s) {
  return s.all_serve && s.node.up && s.report.fields.contains("status_unreached") &&
         (s.report.Text("cluster_shared_current") == "0" ||
          s.report.Text("cluster_routes_known") == "0");
}

bool LacksAof(const Subject& s) {
  return s.report.Text("aof_first_rewrite") == "failed" &&
         s.report.Text("aof_last_write_status") == "ok";
}

bool FailsToPersist(const Subject& s) {
  return (s.node.up && s.node.disk_stalled) || s.report.Text("rdb_last_bgsave_status") == "err" ||
         s.report.Text("aof_last_write_status") == "err" ||
         (s.report.Text("aof_last_bgrewrite_status") == "err" && !LacksAof(s));
}

bool HidesKeyGroups(const Subject& s) {
  return s.report.has_key_groups() && s.report.error.empty() && !s.report.key_groups;
}

// Tells whether the memory that the node cannot evict is at 98% of its limit.
bool IsFull(const Subject& s) {
  const int64_t maxmemory = s.report.Number("maxmemory");
  const int64_t limit = maxmemory > 0 ? maxmemory : s.report.Number("maxmemory_effective");
  const bool node_evicts = s.report.Text("maxmemory_policy") != "noeviction";
  int64_t kept_bytes =
      s.report.Number("used_memory") - s.report.Number("mem_not_counted_for_evict");
  if (maxmemory > 0 && s.report.has_key_groups()) {
    if (!s.report.key_groups) return false;
    kept_bytes -= static_cast<int64_t>(EvictableGroupBytes(*s.report.key_groups, node_evicts));
  } else if (maxmemory > 0 && node_evicts) {
    return false;
  }
  return limit > 0 && kept_bytes >= limit - limit / 50;
}

// Tells whether both the node and its primary have reported their memory, so that a missing field means 0.
bool IsComparable(const Subject& s) {
  return s.primary != nullptr && !s.node.witness && s.primary->fields.contains("used_memory") &&
         s.report.fields.contains("used_memory");
}

// Tells whether the primary's data and so many more bytes exceed the node's memory.
bool Overflows(const Subject& s, int64_t more_bytes) {
  for (const std::string_view field : {"maxmemory", "memory_limit", "total_system_memory"}) {
    if (const int64_t limit = s.report.Number(field); limit > 0)
      return s.primary->Number("used_memory_dataset") + more_bytes > limit;
  }
  return false;
}

bool DiffersInCompression(const Subject& s) {
  return IsComparable(s) &&
         s.primary->Number("value_compression") != s.report.Number("value_compression");
}

bool NeedsCompression(const Subject& s) {
  return DiffersInCompression(s) && s.report.Number("value_compression") == 0 &&
         Overflows(s, s.primary->Number("compression_saved_bytes"));
}

bool LacksTier(const Subject& s) {
  return IsComparable(s) && s.primary->Number("tier_size") > 0 && s.report.Number("tier_size") == 0;
}

bool NeedsTier(const Subject& s) {
  return LacksTier(s) && s.primary->Number("tier_cold_bytes") > 0 &&
         Overflows(s, s.primary->Number("tier_cold_bytes"));
}

// Returns "" if the node has not reported the option, or if the option has no effect there.
std::string EffectiveSetting(const NodeReport& report, std::string_view option) {
  const auto found = report.settings.find(option);
  if (found == report.settings.end() ||
      (option.find("appendfsync") != std::string_view::npos && report.Number("aof_enabled") == 0) ||
      (option == "maxmemory-policy" && report.Number("maxmemory") == 0 &&
       !report.has_key_groups()) ||
      (option == "cluster-node-timeout" && report.Number("cluster_enabled") == 0))
    return "";
  return '"' + found->second + '"';
}

// Returns the values of an option with their nodes; "" if the nodes agree.
std::string Difference(const ClusterStatus& status, std::span<const size_t> nodes,
                       std::string_view option) {
  std::map<std::string, std::vector<size_t>> by_value;
  for (const size_t node : nodes)
    by_value[EffectiveSetting(status.nodes[node].report, option)].push_back(node);
  by_value.erase("");
  if (by_value.size() < 2) return "";
  std::vector<std::string> parts;
  parts.reserve(by_value.size());
  for (const auto& [value, holders] : by_value)
    parts.push_back(fmt::format("{} on {}", value, status.NamesOf(holders)));
  return fmt::format(" {} is {}.", option, fmt::join(parts, ", and "));
}

// All nodes should have the same node timeout, and the members of a shard the same other options. Of each option, one example is shown.
void CompareSettings(ClusterStatus& status) {
  std::string text;
  for (const std::string_view option : kComparedSettings) {
    std::string found;
    if (option == "cluster-node-timeout")
      found = Difference(status, status.NodesWhere([](size_t) { return true; }), option);
    for (size_t i = 0; i < status.shards.size() && found.empty(); ++i)
      found = Difference(status, status.shards[i].members, option);
    text += found;
  }
  if (text.empty()) return;
  status.problems.push_back(
      {.severity = Severity::kNote,
       .code = "settings-differ",
       .text = "Settings differ between members." + text,
       .steps = {{"Give them the same values, or a failover changes how the shard behaves."}}});
}

// clang-format off
constexpr Warning kWarnings[] = {
    {Severity::kDegraded, "silent", "No answer from", "Start each such node again, or repair the network. If one is lost for good, see \"Replace a lost node\" in recovery.md.", [](const Subject& s) { return s.state == NodeState::kSilent && s.all_serve; }, kError},
    {Severity::kDegraded, "silent", "No answer from", "Follow the steps above first, because a start can replace the only copy of some writes. Then ask again.", [](const Subject& s) { return s.state == NodeState::kSilent && !s.all_serve; }, kError},
    {Severity::kDegraded, "node-busy", "A slow command or a slow disk delays the answers and votes of", "SLOWLOG GET there shows a slow command afterwards.", [](const Subject& s) { return s.state == NodeState::kBusy && s.node.line.slots.empty(); }},
    {Severity::kDegraded, "replaced", "A node with another id has taken the address of", "If the old node cannot return, let the new one join. Send CLUSTER FORGET of the old id only when it has no slots.", [](const Subject& s) { return s.state == NodeState::kReplaced; }},
    {Severity::kDegraded, "cut-off", "The cluster does not hear", "Check the port of the cluster bus, and cluster-secret.", [](const Subject& s) { return s.state == NodeState::kCutOff && !s.node.cannot_save; }},
    {Severity::kDegraded, "cannot-save", "The disk of nodes.conf takes no writes, so no vote can come from", "Free or repair that disk. The node's log names the error, and it votes again without a restart.", [](const Subject& s) { return s.node.cannot_save && s.state <= NodeState::kCutOff; }},
    {Severity::kDegraded, "disagrees", "Other owners of slots are seen by", "If that outlasts a failover or a slot move, check the links on the cluster bus.", [](const Subject& s) { return s.state == NodeState::kDisagrees && !s.has_rivals; }},
    {Severity::kDegraded, "sees-down", "Clients still get CLUSTERDOWN from", "", [](const Subject& s) { return s.all_serve && s.node.up && s.report.Text("cluster_state") == "fail"; }},
    {Severity::kDegraded, "denied", "The login, INFO or CLUSTER INFO is refused by", "", IsDenied, kError},
    {Severity::kDegraded, "clients-full", "New clients are refused, and so is this tool, by", "Look for a client that leaks connections, and close some. Then raise maxclients or the memory limit there, if the clients need that.", [](const Subject& s) { return s.report.outcome == NodeReport::Outcome::kFull; }, kError},
    {Severity::kDegraded, "clients-full", "The limit of clients is reached on", "Look in CLIENT LIST for a client that leaks connections, or raise maxclients.", HasNoRoomForClients, "maxclients"},
    {Severity::kDegraded, "protected-mode", "Protected mode refuses other machines, and so this tool, on", "Set a password there, or run this command on that machine.", [](const Subject& s) { return s.report.outcome == NodeReport::Outcome::kProtected; }},
    {Severity::kDegraded, "stopping", "A shutdown is in progress on", "Wait for it to end, or call it off with SHUTDOWN ABORT.", [](const Subject& s) { return s.report.Number("status_shutting_down") == 1; }},
    {Severity::kDegraded, "endpoint-waits", "The endpoint lacks the cluster's routes, users or settings on", "After a start, wait a few seconds. Otherwise repair the network to the other nodes.", HasWaitingEndpoint},
    {Severity::kDegraded, "unasked", "Only the cluster reaches", "Run this command in the nodes' network. A node at maxclients also ends a TLS handshake.", [](const Subject& s) { return IsOutOfReach(s) && !s.through_endpoint; }, kError},
    {Severity::kDegraded, "replica-busy", "INFO is not answered by", "", [](const Subject& s) { return s.state == NodeState::kUp && s.node.line.slots.empty() && !s.report.error.empty(); }, kError},
    {Severity::kDegraded, "full-sync", "A full sync or a load runs on", "", [](const Subject& s) { return s.node.up && !s.node.is_primary() && (Syncs(s) || s.node.loading); }},
    {Severity::kDegraded, "link-down", "Replication is interrupted on", "If its primary is up, the replica's log names the cause.", [](const Subject& s) { return s.node.up && s.node.link_broken && !Syncs(s) && !s.node.loading && !s.report.is_standby(); }, "master_link_error"},
    {Severity::kDegraded, "replica-lag", "Writes that are over a second old are not confirmed by", "Check the replica's network, disk and load. Without synchronous replication, a failover can lose those writes.", [](const Subject& s) { return s.report.is_lagging; }},
    {Severity::kDegraded, "single-copy", "No replica confirms the writes of", "Start or add a replica.", [](const Subject& s) { return s.report.Text("sync_state") == "ok" && s.report.Text("sync_replicas") == "0" && s.has_replicas; }},
    {Severity::kDegraded, "no-aof", "The AOF could not be created, so a crash loses the writes since the last snapshot, on", "Make room for two more snapshots in the data directory, and let the node write there. It tries again by itself, and its log names the cause. CONFIG SET appendonly no accepts the loss.", LacksAof},
    {Severity::kDegraded, "persistence", "Snapshots or the log cannot be written on", "The node's log names the cause.", FailsToPersist},
    {Severity::kDegraded, "memory-full", "Memory is full, and noeviction refuses new data, on", "Delete keys, or raise maxmemory, tier-size or the memory limit.", IsFull},
    {Severity::kDegraded, "compression-needed", "The primary's data does not fit without value-compression on", "Set value-compression yes there and restart it, or give it more memory.", NeedsCompression},
    {Severity::kDegraded, "tier-needed", "The primary's data does not fit without tier-dir on", "Set tier-dir there and restart it, or give it more memory.", NeedsTier},
    {Severity::kDegraded, "tier-failing", "Values cannot be written to the SSD on", "Free or repair the disk of tier-dir. The node's log names the cause.", [](const Subject& s) { return s.report.Number("tier_write_failing") == 1; }},
    {Severity::kDegraded, "paused", "Clients are paused on", "CLIENT UNPAUSE ends that.", [](const Subject& s) { return s.report.Text("paused_reason") == "client_pause"; }},
    {Severity::kDegraded, "archive", "The archive fails or is over a minute behind on", "", [](const Subject& s) { return s.report.Text("archive_state") == "failing" || s.report.Number("archive_lag_milliseconds") > kArchiveLagMsMax; }, "archive_last_error"},
    {Severity::kDegraded, "aside-files", "Files that may be the only copy of some writes were set aside on", "They are named *.aside-* in the data directory. To read one, start another server on a copy that has the name without that ending. Then remove it.", [](const Subject& s) { return s.report.Number("aside_files") > 0 || s.report.Number("cluster_aside_files") > 0; }},
    {Severity::kNote, "aside-deleted", "Files that were set aside have been deleted for aside-max-size on", "The node's log names them.", [](const Subject& s) { return s.report.Number("aside_files_deleted") > 0; }, "aside_files_deleted"},
    {Severity::kNote, "unasked", "Only the endpoint's view is shown of", "Run this command in the nodes' network to see all problems.", [](const Subject& s) { return IsOutOfReach(s) && s.through_endpoint; }},
    {Severity::kNote, "groups-unknown", "A full key group or full memory would go unnoticed, as MEMORY GROUPS is not answered by", "Give the user +memory|groups.", HidesKeyGroups},
    {Severity::kNote, "compression-differs", "value-compression differs from the primary's on", "A node that does not compress may not hold the data of one that does. Give them the same setting.", [](const Subject& s) { return DiffersInCompression(s) && !NeedsCompression(s); }},
    {Severity::kNote, "tier-differs", "The primary keeps values on SSD, but there is no tier-dir on", "A node without it may not hold the primary's data. Give them the same setting.", [](const Subject& s) { return LacksTier(s) && !NeedsTier(s); }},
    {Severity::kNote, "tier-full", "The room for values on SSD is used up, so maxmemory-policy applies, on", "", [](const Subject& s) { return s.report.Number("tier_full") == 1; }},
    {Severity::kNote, "slots-out", "Slots are moving from", "", [](const Subject& s) { return s.report.Number("slot_migrations_out") > 0; }, "slot_migrations_out_slots"},
    {Severity::kNote, "slots-in", "Slots are moving to", "", [](const Subject& s) { return s.node.is_primary() && s.report.Number("slot_migrations_in") > 0; }},
    {Severity::kNote, "open-slots", "A key-by-key move is open on", "CLUSTER NODES there shows the slot in brackets, and cluster.md how to complete it.", [](const Subject& s) { return s.node.is_primary() && !s.node.line.open_slots.empty(); }},
    {Severity::kNote, "follows-outside", "A server outside the cluster is replicated by", "", [](const Subject& s) { return !s.node.line.slots.empty() && s.report.Number("cluster_follows_outside") == 1 && !s.report.is_standby(); }},
};
// clang-format on

// Returns " (ERROR)" if the nodes share it, else each node's own error, or "" if there is none.
std::string ErrorsOf(const ClusterStatus& status, const std::vector<size_t>& nodes) {
  const std::string first = status.nodes[nodes[0]].report.ShortError();
  bool are_equal = true;
  std::string each;
  for (const size_t i : nodes) {
    const NodeReport& report = status.nodes[i].report;
    are_equal = are_equal && report.ShortError() == first;
    if (!report.error.empty())
      each +=
          fmt::format("{}{}: {}", each.empty() ? "" : "; ", report.at.address, report.ShortError());
  }
  return each.empty() ? "" : " (" + (are_equal ? first : each) + ")";
}

void FindFullGroups(ClusterStatus& status) {
  std::map<std::string_view, std::vector<size_t>> nodes_by_group;
  for (size_t i = 0; i < status.nodes.size(); ++i) {
    const auto& groups = status.nodes[i].report.key_groups;
    if (!groups) continue;
    for (const GroupReport& row : *groups) {
      if (row.full != 0) nodes_by_group[row.group.name].push_back(i);
    }
  }
  for (const auto& [group, nodes] : nodes_by_group) {
    status.problems.push_back(
        {.severity = Severity::kDegraded,
         .code = "group-full",
         .text = fmt::format("The key group '{}' is at its cap, and refuses new data, on {}.",
                             group, status.NamesOf(nodes)),
         .steps = {{"Delete keys of that group, or raise its cap in key-groups."}}});
  }
}

// Returns "from a to b, c; from d to e" for the first few nodes from which links are missing.
std::string LinksText(const ClusterStatus& status, std::span<const MissingLink> links) {
  constexpr size_t kNamedSourcesMax = 4;
  std::map<size_t, std::vector<size_t>> targets;
  for (const MissingLink& link : links) targets[link.from].push_back(link.to);
  std::vector<std::string> parts;
  for (const auto& [from, to] : targets | std::views::take(kNamedSourcesMax))
    parts.push_back(fmt::format("from {} to {}", status.nodes[from].name, status.NamesOf(to)));
  if (targets.size() > parts.size())
    parts.push_back(fmt::format("from {} more", targets.size() - parts.size()));
  return fmt::format("{}", fmt::join(parts, "; "));
}

void ReportCuts(ClusterStatus& status) {
  if (!status.endpoint_cuts.empty()) {
    status.problems.push_back(
        {Severity::kDegraded,
         "endpoint-cut",
         fmt::format("An endpoint does not serve all slots, because it has no working link {}.",
                     LinksText(status, status.endpoint_cuts)),
         {{"Repair the network to the primary's client port. If the primary refuses the link, the "
           "endpoint's log says why."}}});
  }
  if (!status.bus_cuts.empty()) {
    status.problems.push_back(
        {Severity::kDegraded,
         "bus-cut",
         fmt::format("Pings on the cluster bus get no answer {}.",
                     LinksText(status, status.bus_cuts)),
         {{"Repair the network between them, or wait a few seconds after a start. A failover may "
           "need that link."}}});
  }
}

// Adds a line for the nodes whose certificate of that kind has between `from_s` and `until_s` left.
void FindEndingCertificates(ClusterStatus& status, const CertificateKind& kind, Severity severity,
                            int64_t from_s, int64_t until_s) {
  const std::string serial_field = fmt::format("tls_{}_cert_serial", kind.field);
  const std::string left_field = fmt::format("tls_{}_cert_expires_in_seconds", kind.field);
  const auto left_s = [&](size_t i) { return status.nodes[i].report.Number(left_field); };
  const std::vector<size_t> nodes = status.NodesWhere([&](size_t i) {
    const std::string serial = status.nodes[i].report.Text(serial_field);
    return !serial.empty() && serial != "none" && left_s(i) >= from_s && left_s(i) < until_s;
  });
  if (nodes.empty()) return;
  const int64_t first_s = left_s(std::ranges::min(nodes, {}, left_s));
  status.problems.push_back(
      {severity,
       "certificate",
       fmt::format("{} {} on {}.", kind.subject,
                   first_s == 0 ? "has expired" : "expires in " + AgeText(first_s),
                   status.NamesOf(nodes)),
       {{fmt::format("{} norn reloads changed files within tls-auto-reload-interval.",
                     kind.advice)}}});
}

// The bus refuses releases before 0.7.0. No node's view then holds for all, so the status promises no survival.
void FindRefusedReleases(ClusterStatus& status) {
  const auto version_of = [&](size_t i) { return status.nodes[i].report.Text("norn_version"); };
  const auto is_refused = [&](size_t i) {
    const std::string version = version_of(i);
    return version.size() > 3 && version.starts_with("0.") && version[2] < '7' && version[3] == '.';
  };
  const auto refuses = [&](size_t i) {
    return !version_of(i).empty() && !is_refused(i) && !version_of(i).starts_with("0.7.");
  };
  const std::vector<size_t> refused = status.NodesWhere(is_refused);
  const std::vector<size_t> refusing = status.NodesWhere(refuses);
  if (!status.layout.is_cluster || refused.empty() || refusing.empty()) return;
  status.losses.clear();
  const bool is_down = std::ranges::count(status.problems, Severity::kDown, &Problem::severity) > 0;
  status.problems.insert(
      status.problems.begin(),
      {is_down ? Severity::kDown : Severity::kDegraded,
       "old-release",
       fmt::format("norn 0.6.0 or earlier runs on {}, and is refused by {}.",
                   status.NamesOf(refused), status.NamesOf(refusing)),
       {{"Upgrade all nodes to 0.7.0 first, or stop all and start them with this release."}}});
}

}  // namespace

void FindWarnings(ClusterStatus& status) {
  const bool all_serve = status.unassigned.empty() && std::ranges::count(status.serves, false) == 0;
  const bool has_rivals = std::ranges::any_of(status.nodes, &NodeStatus::is_rival);
  std::vector<const NodeReport*> primaries(status.nodes.size());
  std::vector<bool> has_replicas(status.nodes.size());
  for (const LayoutShard& shard : status.shards) {
    has_replicas[shard.primary()] = shard.members.size() > 1;
    for (const size_t member : shard.members)
      primaries[member] = &status.nodes[shard.primary()].report;
  }
  for (const Warning& warning : kWarnings) {
    const std::vector<size_t> nodes = status.NodesWhere([&](size_t i) {
      return warning.holds({status.layout.nodes[i], status.nodes[i].state, status.nodes[i].report,
                            status.through_endpoint, all_serve, has_rivals, primaries[i],
                            has_replicas[i]});
    });
    if (nodes.empty()) continue;
    const NodeReport& first = status.nodes[nodes[0]].report;
    std::string detail = first.Text(warning.detail_field);
    if (!detail.empty()) detail = fmt::format(" ({}: {})", warning.detail_field, detail);
    if (warning.detail_field == kError) detail = ErrorsOf(status, nodes);
    status.problems.push_back(
        {warning.severity, warning.code,
         fmt::format("{} {}{}.", warning.text, status.NamesOf(nodes), detail)});
    if (!warning.advice.empty()) status.problems.back().steps = {{std::string(warning.advice)}};
  }
  ReportCuts(status);
  for (const CertificateKind& kind : kCertificateKinds) {
    FindEndingCertificates(status, kind, Severity::kDegraded, 0, 1);
    FindEndingCertificates(status, kind, Severity::kDegraded, 1, kCertificateUrgentS);
    FindEndingCertificates(status, kind, Severity::kNote, kCertificateUrgentS, kCertificateNotedS);
  }
  FindStandbyProblems(status);
  FindFullGroups(status);
  CompareSettings(status);
  FindRefusedReleases(status);
}

}  // namespace norn::net::status
