#include "scenarios/tools/explain/advice.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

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
     "Raise client-output-buffer-limit above what is written during a full sync. Price: that much "
     "memory.",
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

class Adviser {
 public:
  Adviser(const Incident& incident, const Failover& failover)
      : incident_(incident), failover_(failover), replica_(failover.replicas.front()) {}

  std::vector<Step> Advise() {
    const bool refused = LineOf(Reason::kOldSlots) != nullptr;
    if (refused) AddOldSlots();
    // What is not known is for the logs that are missing.
    if (failover_.outcome != Failover::Outcome::kNobody || (failover_.manual && !refused))
      return steps_;
    // It still needs the votes, so this cannot make a second primary.
    if (const Event* const line = LineOf(Reason::kForbidden)) {
      steps_.push_back(
          {fmt::format(
               "Let {} ask for votes, if it may take over. Price: the writes that it lacks.",
               NameOf(incident_, line->node)),
           CommandFor(incident_, line->node, "CONFIG SET cluster-replica-no-failover no")});
    }
    if (failover_.primary != Incident::kNoNode) {
      for (Step& step : RestartAdvice(incident_, failover_.primary, replica_))
        steps_.push_back(std::move(step));
    }
    if (!refused) AddPromotion();
    return steps_;
  }

 private:
  const Event* LineOf(Reason reason) const {
    const auto gives_it = [&](const Event& event) {
      return event.reason == reason &&
             failover_.HasReplica(event.kind == Kind::kDeniesVote ? event.about : event.node);
    };
    return incident_.LastUntil(failover_.to_ns(), gives_it, failover_.from_ns());
  }

  void Add(std::string text, std::string_view command) {
    steps_.push_back({std::move(text), CommandFor(incident_, replica_, command)});
  }

  // Tells whether the primary's process has ended, by its own log or by its port, and CLUSTER NODES agrees that it still has its slots
  // and only this replica.
  bool IsOnlyHeir() const {
    const size_t primary = failover_.primary;
    const Event* const last = incident_.LastUntil(Failover::kNever, [&](const Event& event) {
      return event.node == primary || (event.kind == Kind::kSeesAgain && event.about == primary) ||
             (event.is_connection_refused() && event.node == replica_ &&
              event.at_ns >= failover_.from_ns());
    });
    return last != nullptr &&
           last->Is({Kind::kStopped, Kind::kCrashed, Kind::kCannotReachPrimary}) &&
           failover_.replicas.size() == 1 && incident_.all_nodes && !failover_.guessed &&
           incident_.listed.contains(primary) &&
           std::ranges::all_of(incident_.listed, [&](const auto& entry) {
             if (entry.first == primary)
               return !entry.second.slots.empty() && !entry.second.answers();
             return (entry.second.primary == primary) == (entry.first == replica_);
           });
  }

  void AddOldSlots() {
    Add(fmt::format("Never send {} CLUSTER REPLICATE or RESET: it may hold the only copy. See who "
                    "owns the slots:",
                    name_),
        "CLUSTER NODES");
    Add("Only if the failed primary owns them, and is down for good (these logs do not prove it). "
        "Price: the writes that the replica lacks; if the primary lives, those of one of the two.",
        "CLUSTER FAILOVER TAKEOVER");
    steps_.push_back({"From Valkey 7.2.10, 8.0.5 and 8.1.2 on, the next attempt wins."});
  }

  // The replica with the data, by a command that needs less than an election.
  void AddPromotion() {
    const bool too_old = LineOf(Reason::kDataTooOld) != nullptr;
    if (!too_old && !LineOf(Reason::kNoMajority) && !LineOf(Reason::kExpired) &&
        !LineOf(Reason::kMinority) && failover_.declared_ns != Failover::kNever)
      return;
    const Event* const last = incident_.LastUntil(Failover::kNever, [this](const Event& event) {
      return event.node == replica_ &&
             (event.is_connection() ||
              event.Is({Kind::kStarted, Kind::kCopiesAll, Kind::kNeedsCopy}));
    });
    if ((last != nullptr && !last->is_connection()) || LineOf(Reason::kNoData) ||
        LineOf(Reason::kForeignData)) {
      return Add(
          fmt::format(
              "Do not promote {} manually before you have counted its keys: it may have no copy.",
              name_),
          "DBSIZE");
    }
    if (IsOnlyHeir()) {
      return Add(fmt::format(
                     "If {} cannot be started again. Price: the writes that {} had not received{}.",
                     NameOf(incident_, failover_.primary), name_,
                     too_old ? ""
                             : "; there is no vote, so the old primary must stay down until it can "
                               "see the others"),
                 too_old ? "CLUSTER FAILOVER FORCE" : "CLUSTER FAILOVER TAKEOVER");
    }
    Add("These logs do not prove that a manual promotion is safe. Give explain this output too:",
        "CLUSTER NODES");
  }

  const Incident& incident_;
  const Failover& failover_;
  const size_t replica_;
  const std::string name_ = NameOf(incident_, replica_);
  std::vector<Step> steps_;
};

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

std::vector<Step> RestartAdvice(const Incident& incident, size_t primary, size_t replica) {
  return {
      {fmt::format("First copy the data folder of {}. Then save a new snapshot, and copy that too:",
                   NameOf(incident, replica)),
       CommandFor(incident, replica, "BGSAVE")},
      {fmt::format("Then start {} again, only if it has its data on disk: if it starts empty, "
                   "it empties its replicas.",
                   NameOf(incident, primary))}};
}

std::vector<Step> AdviceOf(const Incident& incident, const Failover& failover) {
  if (failover.winner != Incident::kNoNode || failover.replicas.empty()) return {};
  return Adviser(incident, failover).Advise();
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
