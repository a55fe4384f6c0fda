// Trouble that no election shows.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/rules.h"
#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios {
namespace inference {
namespace {

using State = Episode::State;

// Follows each node from a start, or from the loss of its primary, to the next full sync.
class RestartWatch {
 public:
  RestartWatch(const Incident& incident, const RoleBook& roles, Episodes& episodes)
      : incident_(incident), roles_(roles), episodes_(episodes), nodes_(incident.nodes.size()) {
    for (const Event& event : incident_.events) Take(event);
    for (const Restart& restart : restarts_) Tell(restart);
  }

 private:
  static constexpr size_t kNoRestart = SIZE_MAX;

  struct Restart {
    const Event* start = nullptr;
    const Event* stop = nullptr;
    bool loaded = false;
    bool leads = false;    // it served a replica, or logged the cluster as up, as a primary
    bool has_all = false;  // its files have every acknowledged write
    bool killed = false;   // its host ran on, and kept what was not synced
    bool from_log = false;
    bool served = false;              // a replica
    const Event* lack = nullptr;      // another node, or its own last life, had more
    std::vector<size_t> copied = {};  // the replicas that replaced their data with its own
  };
  struct NodeWatch {
    const Event* last = nullptr;
    size_t restart = kNoRestart;    // of its present life, if it was a primary before
    const Event* lost = nullptr;    // it has been without its primary since
    const Event* loaded = nullptr;  // since then
    const Event* first = nullptr;   // the start with which its recording begins, until it serves
    bool saved = false;             // a snapshot, at its shutdown
    bool killed = false;
  };

  void Take(const Event& event) {
    NodeWatch& node = nodes_[event.node];
    const Event* const before = node.last;
    const bool stopped = before && before->kind == Kind::kStopped && event.kind == Kind::kLastSign;
    if (!stopped &&
        !event.Is({Kind::kIsPrimary, Kind::kIsReplica, Kind::kLoaded, Kind::kBeginsTerm}))
      node.last = &event;
    if (event.kind == Kind::kStarted) {
      // A recording does not tell of loads, and norn loads before it names itself.
      const bool loaded = event.line.empty() || (node.loaded && node.loaded->amount != 0 &&
                                                 node.loaded->at_ns + kNewsNs > event.at_ns);
      const bool saved = node.saved, killed = node.killed;
      node = {.last = &event, .loaded = loaded ? node.loaded : nullptr};
      if (before == nullptr && event.line.empty()) node.first = &event;
      if (before == nullptr || !roles_.MayOwnSlots(event.node, before->at_ns)) return;
      node.restart = restarts_.size();
      const Event* const stop = before->kind == Kind::kStopped ? before : nullptr;
      return restarts_.push_back({.start = &event,
                                  .stop = stop,
                                  .loaded = loaded,
                                  .has_all = stop && saved,
                                  .killed = killed});
    }
    // A crash may destroy the recording of the life before.
    if (event.kind == Kind::kConfirmed && node.first != nullptr)
      restarts_.push_back({.start = node.first, .loaded = true, .leads = true});
    if (event.is_victory() || event.kind == Kind::kServesSlots) node.first = nullptr;
    if (event.about != kNoNode) nodes_[event.about].killed |= FindsEnded(event, event.about);
    node.saved |= event.kind == Kind::kStopping && event.Says("Saving");
    if (event.kind == Kind::kLosesPrimary) node.lost = &event;
    if (event.kind == Kind::kLosesPrimary) node.loaded = nullptr;
    // A line without a count follows the one with it.
    const bool counted = event.amount < 0 && node.loaded != nullptr && !event.Says("append");
    if (event.kind == Kind::kLoaded && !counted) node.loaded = &event;
    if (event.kind == Kind::kHasCopied && node.lost != nullptr) Copied(event, node);
    if (event.is_connection()) node.lost = nullptr;
    if (event.changes_role()) node.restart = kNoRestart;
    if (node.restart == kNoRestart) return;
    Restart& restart = restarts_[node.restart];
    restart.loaded |= node.loaded != nullptr && (node.loaded->amount != 0 || restart.has_all);
    restart.from_log |= node.loaded != nullptr && node.loaded->Says("append");
    const bool resumes = event.kind == Kind::kServesReplica && event.Says("accepted") &&
                         !restart.served && restart.killed;
    restart.served |= event.kind == Kind::kServesReplica;
    restart.has_all |= restart.from_log && (restart.stop || resumes || event.Says("fsync always"));
    if (event.Is({Kind::kReplicaIsAhead, Kind::kLacksWrites}) && ProvesLoss(incident_, event))
      restart.lack = &event;
    // A primary that has loaded its data soon hears of its successor. An empty norn node may own no slots.
    const bool is_up =
        event.kind == Kind::kClusterUp && (restart.loaded || !restart.start->Says("norn"));
    const auto follows = [&event](const Event& later) {
      return later.node == event.node && later.changes_role();
    };
    const bool is_alone = nodes_.size() == 1 && roles_.RoleOf(event.node, kNever) == Role::kPrimary;
    restart.leads |= event.kind == Kind::kConfirmed || (event.kind == Kind::kReady && is_alone) ||
                     (event.kind == Kind::kHandsOver && restart.served) ||
                     ((is_up || event.kind == Kind::kServesReplica) &&
                      roles_.RoleOf(event.node, event.at_ns) == Role::kPrimary &&
                      !incident_.LastUntil(event.at_ns + kSoonNs, follows, event.at_ns));
  }

  void Copied(const Event& event, const NodeWatch& replica) {
    const size_t primary = roles_.PrimaryOf(event.node, event.at_ns);
    const size_t restart = primary == kNoNode ? kNoRestart : nodes_[primary].restart;
    const bool empty = replica.loaded != nullptr && replica.loaded->amount == 0;
    if (restart != kNoRestart && replica.lost->at_ns < restarts_[restart].start->at_ns + kSoonNs) {
      return restarts_[restart].copied.push_back(event.node);
    }
    if (!empty || !roles_.HasOwnPrimary(event.node, replica.lost->at_ns)) return;
    episodes_.push_back(
        {.at_ns = replica.lost->at_ns,
         .state = State::kDataLost,
         .now = fmt::format("{} lost its primary, and at {} replaced its data with a full copy of "
                            "{}, which had no keys.",
                            NameOf(incident_, event.node), ClockText(incident_, event.at_ns),
                            PrimaryText(incident_, roles_, event.node, event.at_ns)),
         .causes = {"A primary that restarts without its data empties its replicas. Its log would "
                    "say whether it did."},
         .steps = {{std::string(kSecure)}}});
  }

  void Tell(const Restart& restart) {
    const size_t node = restart.start->node;
    const int64_t at_ns = restart.start->at_ns;
    if (!restart.leads || roles_.RoleOf(node, at_ns + kSoonNs) == Role::kWithoutData) return;
    const bool told = std::ranges::any_of(episodes_, [&](const Episode& episode) {
      const Failover* const one = episode.failover;
      return one && one->primary == node && !one->manual && one->from_ns() <= at_ns + kSoonNs &&
             one->served_ns >= at_ns;
    });
    const bool synchronous = InSyncSetOf(incident_, node, node, at_ns) != nullptr;
    const bool has_all = restart.loaded && (synchronous || (restart.has_all && !restart.lack));
    if (told && has_all) return;
    const std::string name = NameOf(incident_, node);
    Episode& episode = episodes_.emplace_back(Episode{.at_ns = at_ns});
    episode.headline = fmt::format(
        "{} restarted{}, and went on as a primary.", name,
        restart.stop == nullptr || !incident_.has_times
            ? ""
            : fmt::format(" {} after it had shut down", SpanText(at_ns - restart.stop->at_ns)));
    if (!told && (restart.served || incident_.IsOfCluster()))
      episode.causes = {
          "No replica takes over from a primary that answers again before it is declared failed."};
    episode.data_unknown = !has_all;
    if (!restart.loaded) episode.data = fmt::format("No line says that {} loaded any keys. ", name);
    if (restart.loaded && !has_all) episode.data = "Writes that were not in its files are lost. ";
    if (!restart.copied.empty())
      episode.data += NamesText(incident_, restart.copied) +
                      " took a full copy of it, in place of the old data. ";
    if (!episode.data.empty()) episode.data.pop_back();
    if (has_all || (restart.loaded && !restart.lack)) return;
    episode.state = State::kDataLost;
    episode.now =
        fmt::format("{} is a primary since its restart at {}, most likely without its {}.", name,
                    ClockText(incident_, at_ns), restart.loaded ? "last writes" : "data");
    episode.steps = {
        {std::string(kSecure) + " Count the keys:", CommandFor(incident_, node, "DBSIZE")},
        {"To prevent this, turn on persistence (appendonly yes), or restart a primary only after a "
         "replica has taken over."}};
  }

  static constexpr std::string_view kSecure =
      "Look for an older snapshot of these nodes before they save a new one.";

  const Incident& incident_;
  const RoleBook& roles_;
  Episodes& episodes_;
  std::vector<NodeWatch> nodes_;
  std::vector<Restart> restarts_;
};

// Adds what --status found when it collected the bundle. That is later than every line, so no earlier episode says that slots are served.
void AddFindings(const Incident& incident, Episodes& episodes) {
  const bool is_down = std::ranges::any_of(*incident.findings, &Incident::Finding::is_down);
  for (Episode& one : episodes) {
    if (is_down && one.state == State::kServed) one.state = State::kPast;
  }
  // Of episodes that are equally bad, the last is told first.
  for (auto one = incident.findings->rbegin(); one != incident.findings->rend(); ++one) {
    episodes.push_back({.at_ns = incident.end_ns,
                        .state = one->is_down ? State::kDown : State::kAtRisk,
                        .now = one->is_down
                                   ? "Slots took no writes when the bundle was collected."
                                   : "Slots had two primaries when the bundle was collected.",
                        .causes = {one->text},
                        .steps = one->steps,
                        .data_unknown = true});
  }
}

void AddListedOutages(const Incident& incident, Episodes& episodes) {
  if (incident.findings) return AddFindings(incident, episodes);
  for (const auto& entry : incident.listed) {
    const size_t node = entry.first;
    if (entry.second.slots.empty() || entry.second.answers()) continue;
    const auto last = std::find_if(episodes.rbegin(), episodes.rend(), [node](const Episode& one) {
      return one.failover != nullptr && one.failover->primary == node;
    });
    // The list is older than the logs.
    if (last != episodes.rend() && last->failover->winner != kNoNode) continue;
    Episode& episode =
        last != episodes.rend() ? *last : episodes.emplace_back(Episode{.at_ns = incident.end_ns});
    episode.state = State::kDown;
    episode.now =
        fmt::format("CLUSTER NODES shows slots {} still on {}, which {}.", entry.second.slots,
                    NameOf(incident, node),
                    entry.second.failed ? "is declared failed (fail)" : "does not answer (fail?)");
    Incident::Finding finding = Diagnose(incident, node, episode.failover);
    episode.causes.insert(
        finding.text.starts_with("No majority") ? episode.causes.begin() : episode.causes.end(),
        finding.text);
    if (episode.steps.empty()) episode.steps = std::move(finding.steps);
    for (Episode& won : episodes) {
      if (won.state == State::kServed && won.failover != nullptr && won.failover->winner == node)
        won.state = State::kPast;
    }
  }
}

// Replicas that are without their primary at the end of their logs. Unless an obstacle says why, only where no other episode does.
void AddCutOffReplicas(const Incident& incident, const RoleBook& roles, Episodes& episodes) {
  const bool explained = !episodes.empty() || incident.findings.has_value();
  std::map<size_t, std::pair<const Event*, const Event*>>
      losses;  // by replica: the first sign, the last
  for (const Event& event : incident.events) {
    if (event.is_connection() ||
        event.Is({Kind::kIsPrimary, Kind::kWinsElection, Kind::kToldToLead})) {
      losses.erase(event.node);
    } else if (event.is_loss() || event.kind == Kind::kIsRefused) {
      losses.try_emplace(event.node, &event, &event).first->second.second = &event;
    }
  }
  for (const auto& [replica, signs] : losses) {
    const Event& last = *signs.second;
    const std::optional<Evidence> obstacle =
        ObstacleOf(incident, replica, roles.PrimaryOf(replica, last.at_ns), kNever);
    const auto has_it = [&](const Episode& one) {
      return std::ranges::count(one.causes, obstacle->text) > 0;
    };
    if (obstacle ? std::ranges::any_of(episodes, has_it) : explained) continue;
    const bool alive =
        obstacle || last.kind == Kind::kIsRefused || last.details == Incident::kLoadFailed;
    Episode& episode = episodes.emplace_back(
        Episode{.at_ns = signs.first->at_ns, .state = alive ? State::kAtRisk : State::kNotKnown});
    episode.now = fmt::format(
        "{} has been cut off from {} since {}{}{}", NameOf(incident, replica),
        PrimaryText(incident, roles, replica, last.at_ns), ClockText(incident, episode.at_ns),
        last.details.empty() || obstacle ? "" : " (error: " + last.details + ")",
        alive ? ": it has no current copy to take over with."
        : incident.nodes[replica].only_warnings
            ? ". Whether it took over is not known from warnings alone."
            : ", and logs no takeover.");
    if (obstacle) {
      episode.causes = {obstacle->text};
      episode.steps = {obstacle->remedy};
    } else if (!alive) {
      episode.causes = {
          "A replica takes over only after a majority has declared the failure, or when a "
          "Sentinel or a user promotes it. Neither is in these lines: their logs would say why."};
      episode.steps = {{"See what it is now:", CommandFor(incident, replica, "ROLE")}};
    }
  }
  for (size_t primary = 0; primary < incident.nodes.size(); ++primary) {
    const Event* const dropped = UnfinishedCopy(incident, primary, kNever);
    const std::optional<Evidence> obstacle =
        dropped ? ObstacleOf(incident, kNoNode, primary, dropped->at_ns) : std::nullopt;
    const auto has_it = [&](const Episode& one) {
      return std::ranges::count(one.steps, obstacle->remedy.text, &Step::text) > 0;
    };
    if (!obstacle || std::ranges::any_of(episodes, has_it)) continue;
    const Event* const asks = incident.LastUntil(dropped->at_ns, By(primary, Kind::kServesReplica));
    episodes.push_back(
        {.at_ns = dropped->at_ns,
         .state = State::kAtRisk,
         .now = fmt::format("The replica {}of {} never completes its copy, so it cannot take over.",
                            asks != nullptr ? asks->details + " " : "", NameOf(incident, primary)),
         .causes = {obstacle->text},
         .steps = {obstacle->remedy}});
  }
}

// Suspicions that no majority confirmed, and moves that look like a failover.
void AddNonFailures(const Incident& incident, Episodes& episodes) {
  const bool explained = !episodes.empty();
  std::set<size_t> told;
  for (const Event& event : incident.events) {
    if (event.is_verdict()) told.insert(event.about);
  }
  for (const Event& event : incident.events) {
    const std::string who = NameOf(incident, event.node), other = NameOf(incident, event.about);
    if (event.kind == Kind::kSuspects && !explained && told.insert(event.about).second) {
      episodes.push_back(
          {event.at_ns,
           fmt::format("{} got no answer from {}, and no line says that a majority declared it "
                       "failed. No replica may ask for votes before that verdict.",
                       who, other)});
    }
    if (event.kind != Kind::kFollows) continue;
    const auto gives = [&event](const Event& move) {
      return move.node == event.node && About(event.about, Kind::kMovesSlots)(move);
    };
    if (incident.LastUntil(event.at_ns, gives, event.at_ns - kSoonNs) == nullptr) continue;
    episodes.push_back(
        {event.at_ns,
         fmt::format("No failover: the last slot of the shard of {} moved to {}, and {} "
                     "follows it (cluster-allow-replica-migration).",
                     who, other, who)});
  }
}

// Losses that norn nodes log, where no failover or restart tells of them.
void AddLoggedLosses(const Incident& incident, const RoleBook& roles, Episodes& episodes) {
  for (const Event& event : incident.events) {
    if (!event.Is({Kind::kBeginsTerm, Kind::kEndsWrites, Kind::kDiscards})) continue;
    const bool discards = event.kind == Kind::kDiscards;
    if (event.kind == Kind::kEndsWrites || (discards && !event.Says("acknowledged"))) {
      const Event* const led = incident.LastUntil(event.at_ns, [&event](const Event& one) {
        return one.node == event.node && one.kind == Kind::kBeginsTerm;
      });
      const auto has_new_primary = [&](const Episode& one) {
        return (!one.data.empty() || one.data_unknown) && one.at_ns <= event.at_ns + kNewsNs &&
               (led == nullptr || one.at_ns > led->at_ns);
      };
      if (std::ranges::any_of(episodes, has_new_primary)) continue;
      episodes.push_back({.at_ns = event.at_ns,
                          .headline = fmt::format("The shard of {} got a new primary. That node's "
                                                  "log would say when, and with what data.",
                                                  NameOf(incident, event.node)),
                          .data_unknown = true});
      continue;
    }
    const auto tells_it = [&](const Episode& one) {
      return one.state == State::kDataLost && one.at_ns <= event.at_ns + kNewsNs &&
             (one.data + one.now).find(NameOf(incident, event.node)) != std::string::npos;
    };
    const std::string text = discards ? SentenceOf(incident, roles, event, {event.node}) + "."
                                      : LoggedLoss(incident, &event).text;
    if (!text.empty() && std::ranges::none_of(episodes, tells_it))
      episodes.push_back({.at_ns = event.at_ns, .state = State::kDataLost, .now = text});
  }
}

// Tells of the time between the two lines, unless a failover does.
void AddPastOutage(const Incident& incident, const Event& down, const Event& up,
                   Episodes& episodes) {
  const auto tells_it = [&](const Episode& one) {
    return one.failover
               ? one.at_ns <= down.at_ns + kSoonNs && one.failover->to_ns() >= down.at_ns - kSoonNs
               : one.state == State::kServed && one.at_ns + kSoonNs >= down.at_ns;
  };
  if (up.at_ns < down.at_ns + kNewsNs || std::ranges::any_of(episodes, tells_it)) return;
  episodes.push_back(
      {.at_ns = down.at_ns,
       .state = State::kServed,
       .now = fmt::format("The cluster was down for {} from {} on, for {}: it reached no majority "
                          "of the voters, or a slot had no primary.",
                          NameOf(incident, down.node), ClockText(incident, down.at_ns),
                          SpanText(up.at_ns - down.at_ns))});
}

// The nodes whose last cluster state is down, unless a later line of any node shows a change.
void AddClusterDown(const Incident& incident, Episodes& episodes) {
  std::map<size_t, const Event*> down;  // by node: its first line
  bool minority = false;
  for (const Event& event : incident.events) {
    if (event.kind == Kind::kClusterUp || event.is_victory() || event.kind == Kind::kSeesTakeover) {
      for (const auto& [node, line] : std::exchange(down, {}))
        AddPastOutage(incident, *line, event, episodes);
    }
    if (event.Is({Kind::kStarted, Kind::kStopped})) down.erase(event.node);
    if (event.kind != Kind::kClusterDown) continue;
    minority = (minority && !down.empty()) || !event.details.empty();
    // A primary that was replaced may not know it.
    const auto replaces_it = [&event](const Episode& one) {
      return one.state != State::kPast && one.state != State::kNotKnown && one.failover &&
             one.failover->is_takeover() && one.failover->primary == event.node;
    };
    if (std::ranges::none_of(episodes, replaces_it)) down.try_emplace(event.node, &event);
  }
  if (down.empty()) return;
  std::vector<size_t> nodes;
  Episode episode{.at_ns = kNever, .state = State::kNotKnown};
  for (const auto& [node, event] : down) {
    nodes.push_back(node);
    episode.at_ns = std::min(episode.at_ns, event->at_ns);
    if (!incident.nodes[node].only_warnings) episode.state = State::kDown;
  }
  episode.now =
      fmt::format("The cluster is down for {} since {}{}", NamesText(incident, nodes),
                  ClockText(incident, episode.at_ns),
                  episode.state == State::kDown ? " (commands get CLUSTERDOWN)."
                                                : ", or was: warnings alone do not show its end.");
  // The one failure whose end is not known is what took it down.
  const auto is_open = [](const Episode& one) {
    return one.state == State::kNotKnown && one.failover && one.failover->failed &&
           one.failover->winner == kNoNode;
  };
  if (const auto open = std::ranges::find_if(episodes, is_open); open != episodes.end()) {
    open->state = episode.state;
    open->now = episode.now;
    return;
  }
  if (std::ranges::count(episodes, State::kDown, &Episode::state) > 0) {
    return std::ranges::find(episodes, State::kDown, &Episode::state)
        ->details.push_back(episode.now);
  }
  episode.causes = {
      minority
          ? "It reached no majority of the primaries: most of them were down, or it was cut off."
          : "A node logs that when it reaches no majority of the voters, or when a slot has no "
            "primary."};
  episode.steps = {{"Give explain this output too, and the logs of the other primaries:",
                    CommandFor(incident, nodes[0], "CLUSTER NODES")}};
  episodes.push_back(std::move(episode));
}

// Follows whether each node with a log serves, to find the times in which none does.
class ServiceTracker {
 public:
  ServiceTracker(const Incident& incident, const RoleBook& roles)
      : incident_(incident), roles_(roles), nodes_(incident.nodes.size()) {
    for (const Event& event : incident.events)
      nodes_[event.node].logs_state |= event.kind == Kind::kClusterUp;
  }

  std::vector<ClusterOutage> Outages() {
    for (const Event& event : incident_.events) {
      while (!pause_ends_.empty() && *pause_ends_.begin() <= event.at_ns)
        Conclude(pause_ends_.extract(pause_ends_.begin()).value());
      if (Take(event)) Conclude(event.at_ns);
    }
    for (const int64_t at_ns : pause_ends_) Conclude(at_ns);
    std::erase_if(outages_, [](const ClusterOutage& one) { return one.proved_ns == kNever; });
    return std::move(outages_);
  }

 private:
  // The best first.
  enum class Service : uint8_t { kServes, kNotKnown, kRefuses, kGone };
  struct Node {
    Service service = Service::kServes;
    int64_t paused_until_ns = INT64_MIN;
    bool logs_state = false;  // its log would show when the cluster is up again
  };

  // Returns false if the event changes nothing.
  bool Take(const Event& event) {
    Node& node = nodes_[event.node];
    const bool is_recorded = event.of == Incident::kEndsRecording;
    if (event.Is({Kind::kClusterUp, Kind::kServesSlots})) {
      node.service = Service::kServes;
    } else if (event.kind == Kind::kClusterDown && !incident_.nodes[event.node].only_warnings) {
      node.service = Service::kRefuses;
    } else if (event.Is({Kind::kStopped, Kind::kCrashed})) {
      node.service =
          event.amount != Incident::kUndated || is_recorded ? Service::kGone : Service::kNotKnown;
    } else if (event.kind == Kind::kLastSign && incident_.IsMissed(event)) {
      node.service = is_recorded ? Service::kGone : std::max(node.service, Service::kNotKnown);
    } else if (event.kind == Kind::kStarted && node.service != Service::kServes) {
      node.service = node.logs_state ? Service::kGone : Service::kServes;
    } else if (event.kind == Kind::kStoodStill) {
      pause_ends_.insert(node.paused_until_ns = event.resumed_ns());
    } else if ((event.is_verdict() || event.kind == Kind::kSuspects) &&
               nodes_[event.about].service == Service::kNotKnown) {
      nodes_[event.about].service = Service::kGone;
    } else {
      return event.changes_role();
    }
    return true;
  }

  bool is_open() const { return !outages_.empty() && outages_.back().to_ns == kNever; }

  // Returns the best service of any node. That a single node has ended says nothing of a cluster.
  Service BestAt(int64_t at_ns) const {
    Service best = Service::kGone;
    size_t logs = 0;
    bool refuses = false;
    size_t members = 0;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (incident_.nodes[i].sources.empty()) continue;
      const Service service =
          at_ns < nodes_[i].paused_until_ns ? Service::kGone : nodes_[i].service;
      ++logs;
      refuses |= service == Service::kRefuses;
      if (roles_.RoleOf(i, at_ns) == Role::kWithoutData) continue;
      ++members;
      // A replica that starts has the cluster up until it misses its primary, so only the primary's log ends an outage.
      const size_t primary = roles_.PrimaryOf(i, at_ns);
      if (is_open() && service == Service::kServes && primary != kNoNode &&
          !incident_.nodes[primary].sources.empty())
        continue;
      best = std::min(best, service);
    }
    if (members == 0) return refuses ? Service::kRefuses : Service::kServes;
    return refuses || logs > 1 ? best : Service::kServes;
  }

  void Conclude(int64_t at_ns) {
    const Service best = BestAt(at_ns);
    if (best == Service::kServes) {
      if (is_open()) outages_.back().to_ns = at_ns;
      return;
    }
    ClusterOutage& outage =
        is_open() ? outages_.back() : outages_.emplace_back(ClusterOutage{.from_ns = at_ns});
    if (best != Service::kNotKnown) outage.proved_ns = std::min(outage.proved_ns, at_ns);
    outage.all_gone |= best == Service::kGone;
  }

  const Incident& incident_;
  const RoleBook& roles_;
  std::vector<Node> nodes_;
  std::multiset<int64_t> pause_ends_;
  std::vector<ClusterOutage> outages_;
};

// No failover tells of the time in which all nodes were gone, because none was left to declare a failure.
void AddTotalOutages(const Incident& incident, const RoleBook& roles, Episodes& episodes) {
  for (const ClusterOutage& outage : FindClusterOutages(incident, roles)) {
    if (!outage.all_gone || outage.to_ns == kNever) continue;
    episodes.push_back(
        {.at_ns = outage.proved_ns,
         .state = State::kServed,
         .now =
             fmt::format("An outage ended at {}. No node of these logs served from {} on, for {} "
                         "{}: all that hold data were down or stood still.",
                         ClockText(incident, outage.to_ns), ClockText(incident, outage.proved_ns),
                         outage.from_ns < outage.proved_ns ? "at least" : "about",
                         SpanText(outage.to_ns - outage.proved_ns))});
  }
}

// The last word has the last known state of every node. If none is a primary that runs, or has heard from one, nothing is served.
void AddMissingPrimary(const Incident& incident, const RoleBook& roles, Episodes& episodes) {
  std::map<size_t, const Event*> last;  // by node: its last line on itself or on its primary
  int64_t served_ns = INT64_MIN;
  for (const Episode& one : episodes) {
    if (one.state < State::kAtRisk) return;
    if (one.state != State::kServed) continue;
    served_ns = std::max(served_ns, one.failover ? one.failover->served_ns : one.at_ns);
  }
  for (const Event& event : incident.events) {
    if (event.is_loss() || event.is_victory() || event.is_connection() ||
        event.Is({Kind::kIsRefused, Kind::kStarted, Kind::kStopped, Kind::kCrashed,
                  Kind::kToldToLead, Kind::kIsPrimary, Kind::kCopiesAll}))
      last[event.node] = &event;
  }
  std::vector<size_t> nodes;
  std::set<std::string> unlinked;  // the addresses that answer NOMASTERLINK
  const Event* latest = nullptr;
  for (const auto& [node, event] : last) {
    const bool leads = roles.RoleOf(node, kNever) == Role::kPrimary;
    const bool ended = event->Is({Kind::kStopped, Kind::kCrashed});
    if (event->Says("NOMASTERLINK")) {
      unlinked.insert(roles.AddressOf(node, kNever));
    } else if (!ended && (leads || !event->is_loss() || event->details == Incident::kLoadFailed)) {
      return;
    }
    nodes.push_back(node);
    if ((leads || !ended) && (latest == nullptr || event->last_ns() > latest->last_ns()))
      latest = event;
  }
  if (latest == nullptr || latest->last_ns() <= served_ns) return;
  episodes.push_back(
      {.at_ns = latest->at_ns,
       .state = unlinked.size() > 1 ? State::kDown : State::kNotKnown,
       .now =
           unlinked.size() > 1
               ? fmt::format(
                     "No node is a primary: {} are replicas, and refuse each other (NOMASTERLINK).",
                     NamesText(incident, nodes))
               : fmt::format("At the end of the logs of {}, no node is a primary that runs, or has "
                             "a link to one.",
                             NamesText(incident, nodes)),
       .steps = {{"See what each node is now:", CommandFor(incident, latest->node, "ROLE")}}});
}

// That no line tells of trouble does not show that nodes serve. A line must, after the last start or end of a primary.
void AddMissingEvidence(const Incident& incident, const RoleBook& roles, Episodes& episodes) {
  int64_t served_ns = incident.listed.empty() ? INT64_MIN : kNever;
  std::set<size_t> replaced;
  for (const Episode& one : episodes) {
    if (one.state < State::kAtRisk) return;
    if (one.state <= State::kServed) served_ns = std::max(served_ns, one.at_ns);
    if (one.failover == nullptr || !one.failover->is_takeover()) continue;
    replaced.insert(one.failover->primary);
    replaced.erase(one.failover->winner);
  }
  const Event* doubt = nullptr;
  for (const Event& event : incident.Since(served_ns)) {
    const bool leads = roles.MayOwnSlots(event.node, kNever) && !replaced.contains(event.node);
    if (leads && event.Is({Kind::kStarted, Kind::kStopped, Kind::kCrashed})) doubt = &event;
    if (event.is_victory() || event.is_connection() || (leads && event.kind == Kind::kReady) ||
        event.Is({Kind::kClusterUp, Kind::kServesSlots, Kind::kServesReplica, Kind::kToldToLead,
                  Kind::kSeesTakeover}) ||
        event.Says("+switch-master")) {
      served_ns = event.at_ns;
      doubt = nullptr;
    }
  }
  if (served_ns != INT64_MIN && doubt == nullptr) return;
  episodes.push_back(
      {.at_ns = doubt ? doubt->at_ns : incident.begin_ns,
       .headline =
           episodes.empty() ? "These logs do not show a primary that failed or was replaced." : "",
       .state = State::kNotKnown,
       .now = fmt::format(
           "No line shows that the nodes serve{}.",
           doubt ? " since " + LifeSentence(*doubt, NameOf(incident, doubt->node)) : "")});
}

}  // namespace
}  // namespace inference

std::vector<ClusterOutage> FindClusterOutages(const Incident& incident, const RoleBook& roles) {
  if (!incident.IsOfCluster() || !incident.has_times) return {};
  return inference::ServiceTracker(incident, roles).Outages();
}

void AddTroubles(const Incident& incident, const RoleBook& roles, Episodes& episodes) {
  inference::AddCutOffReplicas(incident, roles, episodes);
  inference::AddNonFailures(incident, episodes);
  const inference::RestartWatch restarts(incident, roles, episodes);
  inference::AddListedOutages(incident, episodes);
  inference::AddClusterDown(incident, episodes);
  inference::AddMissingPrimary(incident, roles, episodes);
  inference::AddLoggedLosses(incident, roles, episodes);
  inference::AddMissingEvidence(incident, roles, episodes);
  inference::AddTotalOutages(incident, roles, episodes);
}

}  // namespace norn::scenarios
