#include "scenarios/tools/explain/advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

#include "net/status/tool/problems.h"
#include "scenarios/tools/explain/sentences.h"
#include "scenarios/tools/processes/shell_word.h"

namespace norn::scenarios {
namespace {

using Event = Incident::Event;
using Kind = Incident::Kind;

// Why a replica gets no copy.
struct CopyObstacle {
  std::string_view marks[4];  // of which the line has one
  std::string_view why;       // {r} is the replica, {p} the primary, {m} the mark
  std::string_view remedy;
  std::string_view command = {};
  bool on_primary = false;
};

constexpr CopyObstacle kCopyObstacles[] = {
    {{"NOAUTH", "WRONGPASS", "invalid password", "password configured"},
     "{p} refused to let {r} replicate ({m}): primaryauth (masterauth) is missing or wrong",
     "Give every node the password for its primary, also in its configuration file:",
     "CONFIG SET masterauth PASSWORD"},
    {{"NOPERM", "DENIED"},
     "{p} refused to let {r} replicate ({m}), by an ACL or by protected-mode",
     "Allow the replica's user PSYNC, REPLCONF and PING, from the replica's address."},
    {{"output buffer"},
     "{p} closed the connection of {r}: new writes overflowed its output buffer",
     "Raise client-output-buffer-limit above what is written during a full sync. That takes as "
     "much memory.",
     "CONFIG SET client-output-buffer-limit 'slave 2gb 1gb 300'",
     true},
    {{"timedout", "Timeout receiving bulk"},
     "the connection of {r} with {p} was silent for longer than repl-timeout",
     "Raise it on both nodes above the time that a snapshot takes:",
     "CONFIG SET repl-timeout 600",
     true},
    {{"RDB format version"},
     "{r} cannot read the snapshot of {p}, which is a newer release",
     "Upgrade the replica."},
    {{"TLS", "SSL"},
     "the {m} handshake of {r} with {p} fails",
     "Check the certificates and tls-replication of both nodes."},
    {{"No space left", "Permission denied", "Read-only file", "fork: "},
     "the snapshot for {r} could not be written (\"{m}\")",
     "Give the node disk space and memory, or sync without a disk (repl-diskless-sync)."},
};

// Tells whether the replica gave that reason, or was given it.
bool HasReason(const Incident& incident, const Failover& failover, size_t replica, Reason reason) {
  const auto gives_it = [&](const Event& event) {
    return event.reason == reason &&
           (event.kind == Kind::kDeniesVote ? event.about : event.node) == replica;
  };
  return incident.LastUntil(failover.to_ns(), gives_it, failover.from_ns()) != nullptr;
}

// Tells whether the primary's process has ended, by its own log or by its port, and CLUSTER NODES agrees that it still has its slots and
// only this replica.
bool HasOnlyOneSuccessor(const Incident& incident, const Failover& failover) {
  if (failover.replicas.size() != 1) return false;
  const size_t primary = failover.primary, replica = failover.replicas[0];
  const Event* const last = incident.LastUntil(Failover::kNever, [&](const Event& event) {
    return event.node == primary || (event.kind == Kind::kSeesAgain && event.about == primary) ||
           (event.is_connection_refused() && event.node == replica &&
            event.at_ns >= failover.from_ns());
  });
  return last != nullptr && last->Is({Kind::kStopped, Kind::kCrashed, Kind::kCannotReachPrimary}) &&
         incident.all_nodes && !failover.guessed &&
         std::ranges::all_of(incident.listed, [&](const auto& entry) {
           return (entry.second.primary == primary) == (entry.first == replica);
         });
}

// Adds what a replica's log says about its data and its right to take over.
void AddLoggedFacts(const Incident& incident, const Failover& failover, size_t replica,
                    net::status::LayoutNode& node, net::status::NodeReport& report) {
  const auto has = [&](Reason reason) { return HasReason(incident, failover, replica, reason); };
  const Event* const last = incident.LastUntil(Failover::kNever, [replica](const Event& event) {
    return event.node == replica &&
           (event.is_connection() ||
            event.Is({Kind::kStarted, Kind::kCopiesAll, Kind::kNeedsCopy}));
  });
  node.has_data = (last == nullptr || last->is_connection()) && !has(Reason::kNoData) &&
                  !has(Reason::kForeignData);
  if (has(Reason::kForbidden)) node.line.flags |= cluster::node_flag::kNoFailover;
  if (has(Reason::kDataTooOld)) report.fields["cluster_recovery_wait"] = "data-too-old";
}

// Returns lines of CLUSTER NODES, by node, for a failed primary and its replicas.
std::map<size_t, Incident::Listing> ListingOf(const Failover& failover) {
  const cluster::NodeId id = *cluster::NodeId::Parse(std::string(cluster::kNodeIdChars, '1'));
  std::map<size_t, Incident::Listing> listed;
  for (const size_t replica : failover.replicas) listed[replica].line.replica_of = id;
  listed[failover.primary] = {.failed = true, .line = {.id = id, .slots = cluster::SlotSet::All()}};
  return listed;
}

bool IsWitness(const Incident& incident, size_t node) {
  const Event* const last = incident.LastUntil(Failover::kNever, [node](const Event& event) {
    return event.node == node &&
           (event.is_victory() || event.Is({Kind::kIsWitness, Kind::kHasNoSlots, Kind::kFollows}));
  });
  return last != nullptr && last->kind == Kind::kIsWitness;
}

// Tells whether the node's last start line names norn 0.6.0 or later.
bool RestartsSafely(const Incident& incident, size_t node) {
  const Event* const start = incident.LastUntil(Failover::kNever, [node](const Event& event) {
    return event.node == node && event.kind == Kind::kStarted && !event.line.empty();
  });
  const auto runs = [start](std::string_view version) {
    return start->Says(fmt::format("norn is starting: version={}", version));
  };
  constexpr std::string_view kOlder[] = {"0.0.", "0.1.", "0.2.", "0.3.", "0.4.", "0.5."};
  return start != nullptr && runs("") && std::ranges::none_of(kOlder, runs);
}

// A recording has no lines.
bool HasNornEvents(const Incident& incident) {
  return std::ranges::any_of(incident.events, [](const Event& event) {
    return event.Is({Kind::kBeginsTerm, Kind::kIsWitness, Kind::kHasNoSlots}) ||
           (event.kind == Kind::kStarted && (event.line.empty() || event.Says("norn is")));
  });
}

// CLUSTER NODES shows a witness, which votes, as a primary without slots.
bool HasUnknownVoter(const net::status::Layout& layout) {
  return layout.electorate.norn_rules && std::ranges::any_of(layout.nodes, [](const auto& node) {
           return node.is_primary() && node.line.slots.empty() && !node.witness;
         });
}

}  // namespace

std::string CommandFor(const Incident& incident, size_t node, std::string_view command) {
  const std::string address = node == Incident::kNoNode ? "" : incident.nodes[node].address;
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) {
    return fmt::format(
        "redis-cli -h HOST -p PORT {}{}", command,
        node == Incident::kNoNode ? "" : "  # on " + ShellWord(NameOf(incident, node)));
  }
  return fmt::format("redis-cli {}-p {} {}",
                     colon == 0 ? "" : "-h " + ShellWord(address.substr(0, colon)) + " ",
                     ShellWord(address.substr(colon + 1)), command);
}

Step StepOf(const net::status::Step& step) {
  return {step.Sentences(), fmt::format("{}", fmt::join(step.commands, "\n"))};
}

bool HasValkeyLines(const Incident& incident) {
  return std::ranges::any_of(incident.events, [](const Event& event) {
    return event.kind == Kind::kPlansElection || event.Says("oO0");
  });
}

Incident::Finding Diagnose(const Incident& incident, size_t primary, const Failover* failover) {
  namespace shared = net::status;
  const auto entry = incident.listed.find(primary);
  const bool is_listed =
      entry != incident.listed.end() && !entry->second.answers() && !entry->second.slots.empty();
  shared::ClusterStatus status;
  std::vector<size_t> nodes;  // of the incident, by their index in the status
  for (const auto& [node, listing] : is_listed ? incident.listed : ListingOf(*failover)) {
    nodes.push_back(node);
    auto& shown = status.layout.nodes.emplace_back(
        shared::LayoutNode{.line = listing.line, .up = listing.answers()});
    auto& seen = status.nodes.emplace_back(shared::NodeStatus{
        .name = node == Incident::kNoNode ? "the old primary" : NameOf(incident, node),
        .state = shown.up ? shared::NodeState::kUp : shared::NodeState::kSilent,
        .suspected = !shown.up});
    if (failover != nullptr && failover->HasReplica(node))
      AddLoggedFacts(incident, *failover, node, shown, seen.report);
    shown.witness = shown.is_primary() && shown.line.slots.empty() && IsWitness(incident, node);
    shown.eligible = (shown.line.flags & cluster::node_flag::kNoFailover) == 0;
  }
  // If no line names the server, Valkey's rules give the more careful advice.
  const bool is_norn = HasNornEvents(incident);
  DeriveVotes(is_norn && !HasValkeyLines(incident), status);
  status.shards = status.layout.Shards();
  const auto shard = std::ranges::find_if(status.shards, [&](const shared::LayoutShard& one) {
    return nodes[one.primary()] == primary;
  });
  const shared::Problem problem = DiagnoseShard(
      status, *shard,
      {.shell_command =
           [&](size_t node, std::string_view command) {
             return CommandFor(incident, nodes[node], command);
           },
       .has_all_nodes = is_listed && incident.all_nodes && !HasUnknownVoter(status.layout),
       .proves_promotion =
           is_listed && failover != nullptr && HasOnlyOneSuccessor(incident, *failover),
       .lacks_listing = !is_listed || !incident.all_nodes,
       .restarts_safely = [&](size_t node) { return RestartsSafely(incident, nodes[node]); }});
  Incident::Finding finding{.is_down = true, .text = problem.text};
  if (problem.code == "no-majority" && !is_norn && !HasValkeyLines(incident))
    finding.text += " Which server runs is unknown: in norn, replicas vote too.";
  for (const shared::Step& step : problem.steps) finding.steps.push_back(StepOf(step));
  return finding;
}

std::vector<Step> SyncAdvice(const Incident& incident, size_t node, std::string_view sync_state) {
  const net::status::ClusterStatus status{
      .layout = {.nodes = {{}}},
      .nodes = {{.name = NameOf(incident, node),
                 .report = {.at = {}, .fields = {{"sync_state", std::string(sync_state)}}}}}};
  const auto command = [&](size_t, std::string_view text) {
    return CommandFor(incident, node, text);
  };
  std::vector<Step> steps;
  for (const net::status::Step& step : DiagnoseShard(status, {{0}}, {command}).steps)
    steps.push_back(StepOf(step));
  return steps;
}

std::vector<Step> AdviceOf(const Incident& incident, const Failover& failover) {
  if (incident.findings || failover.winner != Incident::kNoNode || failover.replicas.empty())
    return {};
  const auto refused = std::ranges::find_if(failover.replicas, [&](size_t replica) {
    return HasReason(incident, failover, replica, Reason::kOldSlots);
  });
  if (refused != failover.replicas.end()) {
    return {{fmt::format("Never send {} CLUSTER REPLICATE or RESET: it may hold the only copy. See "
                         "who owns the slots:",
                         NameOf(incident, *refused)),
             CommandFor(incident, *refused, "CLUSTER NODES")},
            {"From Valkey 7.2.10, 8.0.5 and 8.1.2 on, wait: the next attempt wins."},
            {"Take over only if the failed primary owns them, and is down for good (these logs do "
             "not prove it). "
             "That can lose the writes that the replica lacks; if the primary lives, those of one "
             "of the two.",
             CommandFor(incident, *refused, "CLUSTER FAILOVER TAKEOVER")}};
  }
  // What is not known is for the logs that are missing.
  if (failover.outcome != Failover::Outcome::kNobody || failover.manual) return {};
  return Diagnose(incident, failover.primary, &failover).steps;
}

std::optional<Evidence> ObstacleOf(const Incident& incident, size_t replica, size_t primary,
                                   int64_t to_ns) {
  const bool has_log = replica != Incident::kNoNode && !incident.nodes[replica].sources.empty();
  std::optional<Evidence> found;
  incident.LastUntil(to_ns, [&](const Event& event) {
    if (has_log ? event.node == replica && event.is_connection()
                : event.node == primary && event.kind == Kind::kReplicaHasCopy)
      return true;
    const bool of_primary = event.node == primary ||
                            (primary == Incident::kNoNode && event.kind == Kind::kDropsReplica);
    if ((event.node != replica && !of_primary) ||
        !event.Is({Kind::kIsRefused, Kind::kCannotReachPrimary, Kind::kDropsReplica,
                   Kind::kDiskFails, Kind::kOutOfMemory}))
      return false;
    for (const CopyObstacle& row : kCopyObstacles) {
      const auto* const mark = std::ranges::find_if(
          row.marks, [&event](std::string_view one) { return !one.empty() && event.Says(one); });
      if (mark == std::end(row.marks)) continue;
      const size_t from = of_primary ? event.node : primary;
      found = Evidence{.line = &event, .remedy = {std::string(row.remedy)}};
      found->text = fmt::format(
          "At {} {}.", ClockText(incident, event.last_ns()),
          fmt::format(fmt::runtime(row.why), fmt::arg("p", NameOf(incident, from)),
                      fmt::arg("m", *mark),
                      fmt::arg("r", replica == Incident::kNoNode ? "a replica"
                                                                 : NameOf(incident, replica))));
      if (!row.command.empty())
        found->remedy.command = CommandFor(incident, row.on_primary ? from : replica, row.command);
      return true;
    }
    return false;
  });
  return found;
}

const Event* UnfinishedCopy(const Incident& incident, size_t primary, int64_t to_ns) {
  if (primary == Incident::kNoNode || incident.nodes[primary].sources.empty()) return nullptr;
  // A replica that asks twice for its data, and is dropped each time, has not got it.
  const Event* dropped = nullptr;
  int drops = 0;
  incident.LastUntil(to_ns, [&](const Event& event) {
    if (event.node != primary) return false;
    if (event.kind == Kind::kDropsReplica && event.details != "lost" && drops++ == 0)
      dropped = &event;
    const bool succeeds = event.kind == Kind::kReplicaHasCopy ||
                          (event.kind == Kind::kServesReplica && event.Says("accepted"));
    return drops > 1 || event.kind == Kind::kStarted || (succeeds && drops == 0);
  });
  return drops > 1 ? dropped : nullptr;
}

}  // namespace norn::scenarios
