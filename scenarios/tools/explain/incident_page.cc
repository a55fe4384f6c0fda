#include "scenarios/tools/explain/incident_page.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "scenarios/testbed/trace/page/json_text.h"
#include "scenarios/testbed/trace/page/run_page.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/role_book.h"
#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;
using Track = Timeline::Track;

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr std::string_view kNoNodeServed = "no node of these logs served";

class Drawing {
 public:
  explicit Drawing(const Incident& incident)
      : incident_(incident), roles_(incident), failovers_(FindFailovers(incident)) {}

  Timeline Draw() {
    AddClusterLane();
    AddOutages();
    AddLanes();
    AddLives();
    AddRoles();
    std::stable_sort(changes_.begin(), changes_.end(),
                     [](const Change& a, const Change& b) { return a.at_ns < b.at_ns; });
    for (Change& change : changes_) {
      timeline_.Tell(change.lane, change.track, std::max<int64_t>(change.at_ns, 0),
                     std::move(change.state));
    }
    for (const Failover& failover : failovers_) AddVotes(failover);
    for (const Event& event : incident_.events) AddEvent(event);
    // An outage that begins with the last line needs room to be seen.
    const int64_t end_ns = Since(incident_.end_ns);
    const bool ends_down =
        !cluster_outages_.empty() && cluster_outages_.back().to_ns == Failover::kNever;
    timeline_.End(end_ns + 1 + (ends_down ? end_ns / 10 : 0));
    return std::move(timeline_);
  }

 private:
  struct Change {
    int64_t at_ns;
    size_t lane;
    Track track;
    Timeline::State state;
  };

  int64_t Since(int64_t at_ns) const { return at_ns - incident_.begin_ns; }

  void Note(size_t node, Track track, int64_t at_ns, Timeline::State state) {
    if (lanes_[node] == kNoLane) return;
    changes_.push_back({Since(at_ns), lanes_[node], track, std::move(state)});
  }

  // The states of a lane of outages, by the time at which each begins.
  using Bar = std::map<int64_t, Timeline::State>;

  void AddBar(const Bar& bar, size_t lane) {
    for (const auto& [at_ns, state] : bar)
      changes_.push_back({Since(at_ns), lane, Track::kLife, state});
  }

  // Replaces what the bar shows as served in that time.
  static void Interrupt(Bar& bar, int64_t from_ns, int64_t to_ns, const Timeline::State& state) {
    for (const int64_t at_ns : {from_ns, to_ns}) {
      const auto after = bar.upper_bound(at_ns);
      if (at_ns != Failover::kNever && after != bar.begin())
        bar.try_emplace(at_ns, std::prev(after)->second);
    }
    for (auto at = bar.lower_bound(from_ns); at != bar.end() && at->first < to_ns; ++at) {
      if (at->second.value == "served") at->second = state;
    }
  }

  // Most nodes have the cluster down for a moment of each failover, which the lane of its shard shows.
  bool IsPartOfFailover(const ClusterOutage& outage) const {
    return outage.to_ns - outage.from_ns < kSecondNs &&
           std::ranges::any_of(failovers_, [&outage](const Failover& one) {
             return one.from_ns() <= outage.from_ns && outage.from_ns <= one.served_ns;
           });
  }

  // Adds a lane for the times in which no node served. It is named after the nodes that are known.
  void AddClusterLane() {
    Bar bar;
    for (const ClusterOutage& outage : cluster_outages_) {
      if (IsPartOfFailover(outage)) continue;
      bar[outage.from_ns] = {.value = "unknown", .words = "no line dates the end of a process"};
      bar[outage.proved_ns] = {.value = "outage", .words = std::string(kNoNodeServed)};
      if (outage.to_ns != Failover::kNever) bar[outage.to_ns] = {.value = "served"};
    }
    const bool lacks_log = std::ranges::any_of(
        incident_.nodes, [](const Incident::Node& node) { return node.sources.empty(); });
    if (!bar.empty())
      AddBar(bar, timeline_.AddLane(lacks_log ? "nodes with logs" : "whole cluster"));
  }

  // A bar for each shard whose slots had no primary: on top, as that is what clients felt.
  void AddOutages() {
    std::map<size_t, size_t> lanes;  // by the nodes of each shard
    std::map<size_t, Bar> bars;      // by lane
    for (const Failover& failover : failovers_) {
      if (failover.manual) continue;
      std::vector<size_t> members = failover.replicas;
      members.insert(members.begin(), {failover.primary, failover.winner});
      std::erase(members, Incident::kNoNode);
      if (members.empty()) continue;
      const auto known =
          std::ranges::find_if(members, [&](size_t node) { return lanes.contains(node); });
      const std::string primary = OldPrimaryText(incident_, failover, "");
      const size_t lane =
          known != members.end()
              ? lanes[*known]
              : timeline_.AddLane(primary.empty() ? "shard of " + incident_.nodes[members[0]].name
                                                  : "slots of " + primary);
      for (const size_t node : members) lanes[node] = lane;
      AddOutage(failover, bars[lane]);
    }
    for (auto& [lane, bar] : bars) {
      for (const ClusterOutage& outage : cluster_outages_) {
        if (IsPartOfFailover(outage)) continue;
        Interrupt(bar, outage.proved_ns, outage.to_ns,
                  {.value = "outage", .words = std::string(kNoNodeServed)});
      }
      for (const Failover& failover : failovers_) {
        if (!failover.manual && failover.winner != Incident::kNoNode &&
            lanes.at(failover.winner) == lane)
          DoubtService(failover, bar);
      }
      AddBar(bar, lane);
    }
  }

  // Only an outage whose end is logged is drawn as one to its end.
  void AddOutage(const Failover& failover, Bar& bar) const {
    const auto change = [&](int64_t at_ns, const char* value) {
      bar[at_ns] = {.value = value, .words = HeadlineOf(incident_, failover)};
    };
    const bool nobody = failover.outcome == Failover::Outcome::kNobody;
    const bool failed = failover.has_outage() || failover.account != nullptr;
    if (failover.from_ns() < failover.begin.at_ns) change(failover.from_ns(), "unknown");
    change(failover.begin.at_ns, (failover.end_known && failed) || nobody ? "outage" : "unknown");
    if (nobody) change(failover.until_ns, "unknown");
    if (failover.served_ns != Failover::kNever) change(failover.served_ns, "served");
  }

  // The slots are not known to be served while their winner has ended or has the cluster down, until it follows another node.
  void DoubtService(const Failover& failover, Bar& bar) const {
    const Timeline::State unknown{.value = "unknown",
                                  .words = NameOf(incident_, failover.winner) + " did not serve"};
    int64_t since_ns = Failover::kNever;
    for (const Event& event : incident_.Since(failover.served_ns + 1)) {
      if (event.is_victory() &&
          (event.node == failover.primary || failover.HasReplica(event.node)) &&
          event.node != failover.winner)
        return Interrupt(bar, std::min(since_ns, event.at_ns), event.at_ns, unknown);
      if (event.node != failover.winner) continue;
      if (event.Is({Kind::kStopped, Kind::kCrashed, Kind::kClusterDown}) ||
          (event.kind == Kind::kLastSign && incident_.IsMissed(event)))
        since_ns = std::min(since_ns, event.at_ns);
      if (since_ns != Failover::kNever &&
          event.Is({Kind::kClusterUp, Kind::kServesSlots, Kind::kFollows}))
        Interrupt(bar, std::exchange(since_ns, Failover::kNever), event.at_ns, unknown);
      if (event.kind == Kind::kFollows) return;
    }
    if (since_ns != Failover::kNever) Interrupt(bar, since_ns, Failover::kNever, unknown);
  }

  // Nodes of which there is nothing to draw are left out.
  void AddLanes() {
    std::set<size_t> shown;
    for (const Event& event : incident_.events) shown.insert(event.node);
    for (const Failover& failover : failovers_) {
      shown.insert({failover.primary, failover.winner});
      shown.insert(failover.replicas.begin(), failover.replicas.end());
    }
    for (size_t i = 0; i < incident_.nodes.size(); ++i) {
      lanes_.push_back(shown.contains(i) ? timeline_.AddLane(incident_.nodes[i].name) : kNoLane);
    }
  }

  // Draws a node that was declared failed as down until its own next line. If that comes at once, it was only cut off.
  void AddVerdict(const Event& verdict) {
    int64_t from_ns = verdict.at_ns;
    for (const Failover& failover : failovers_) {
      if (failover.primary == verdict.about && failover.declared_ns == verdict.at_ns &&
          !failover.guessed) {
        from_ns = failover.from_ns();
      }
    }
    const Event* const before = incident_.LastUntil(
        verdict.at_ns, [&verdict](const Event& own) { return own.node == verdict.about; });
    for (const Event& own : incident_.Since(before != nullptr ? before->at_ns : verdict.at_ns)) {
      if (own.node != verdict.about) continue;
      const bool paused = own.kind == Kind::kStoodStill && own.at_ns <= verdict.at_ns &&
                          own.resumed_ns() >= verdict.at_ns;
      if (paused) return;
      if (own.at_ns <= verdict.at_ns) {
        from_ns = std::max(from_ns, own.at_ns);
        continue;
      }
      if (own.at_ns < verdict.at_ns + kSecondNs) return;
      if (own.kind == Kind::kLastSign) continue;
      Note(verdict.about, Track::kLife, own.at_ns, {.value = "up"});
      break;
    }
    Note(verdict.about, Track::kLife, from_ns, {.value = "down"});
  }

  // A healthy node may log nothing for days, so its last line is not the time of its end.
  void AddSilence(const Event& last) {
    const auto start = std::ranges::find_if(incident_.events, [&last](const Event& event) {
      return event.kind == Kind::kStarted && event.node == last.node && event.at_ns >= last.at_ns;
    });
    const int64_t until_ns = start == incident_.events.end() ? INT64_MAX : start->at_ns;
    const auto failure = std::ranges::find_if(failovers_, [&](const Failover& one) {
      return one.primary == last.node &&
             one.begin.basis == net::status::OutageBegin::Basis::kFailure && !one.guessed &&
             !one.manual && one.from_ns() >= last.at_ns && one.from_ns() < until_ns;
    });
    if (failure == failovers_.end()) {
      Note(last.node, Track::kLife, last.at_ns,
           {.value = last.of == Incident::kEndsRecording ? "down" : "unknown"});
    } else {
      Note(last.node, Track::kLife, failure->from_ns(), {.value = "down"});
    }
  }

  void AddLives() {
    for (size_t i = 0; i < incident_.nodes.size(); ++i) {
      if (!incident_.nodes[i].sources.empty()) {
        Note(i, Track::kLife, incident_.begin_ns, {.value = "up"});
      }
    }
    for (const Event& event : incident_.events) {
      const bool verdict = event.is_verdict();
      if (event.Is({Kind::kStopped, Kind::kCrashed}) && event.amount == Incident::kUndated) {
        AddSilence(event);
      } else if (event.Is({Kind::kStopped, Kind::kCrashed})) {
        Note(event.node, Track::kLife, event.at_ns, {.value = "down"});
      } else if (event.kind == Kind::kLastSign && incident_.IsMissed(event)) {
        AddSilence(event);
      } else if (event.kind == Kind::kStoodStill) {
        Note(event.node, Track::kLife, event.at_ns, {.value = "paused"});
        Note(event.node, Track::kLife, event.resumed_ns(), {.value = "up"});
      } else if (verdict) {
        AddVerdict(event);
      } else if (event.kind == Kind::kStarted) {
        Note(event.node, Track::kLife, event.at_ns, {.value = "up"});
      } else if (event.kind == Kind::kSeesAgain) {
        Note(event.about, Track::kLife, event.at_ns, {.value = "up"});
      } else if (event.kind == Kind::kClusterUp || event.kind == Kind::kClusterDown) {
        const char* const state = event.kind == Kind::kClusterUp ? "ok" : "fail";
        Note(event.node, Track::kService, event.at_ns, {.value = state});
      }
    }
  }

  // A shard has the number of its first primary; who takes over its slots takes over the number.
  void AddRoles() {
    std::map<size_t, size_t> shards;
    std::map<size_t, uint64_t> epochs;
    const auto shard_of = [&shards](size_t primary) {
      return shards.try_emplace(primary, primary).first->second;
    };
    for (const Event& event : incident_.events) {
      if (event.kind == Kind::kWinsElection) {
        const auto won = std::find_if(failovers_.begin(), failovers_.end(), [&](const auto& one) {
          return one.winner == event.node && one.served_ns == event.at_ns;
        });
        const bool known = won != failovers_.end() && won->primary != Incident::kNoNode;
        shards[event.node] = known ? shard_of(won->primary) : event.node;
        epochs[event.node] = event.epoch;
      }
      if (!event.Is({Kind::kIsPrimary, Kind::kServesSlots}) && !event.changes_role()) continue;
      if (roles_.RoleOf(event.node, event.at_ns) == RoleBook::Role::kWithoutData) continue;
      const size_t primary = roles_.PrimaryOf(event.node, event.at_ns);
      const bool leads = roles_.RoleOf(event.node, event.at_ns) == RoleBook::Role::kPrimary;
      const size_t of = leads ? event.node : primary;
      Timeline::State state{.value = leads ? "primary" : "replica"};
      if (of != Incident::kNoNode) {
        state.shard = static_cast<int64_t>(shard_of(of));
        state.epoch = epochs[of];
        if (!leads) state.words = "follows " + incident_.nodes[of].name;
      }
      Note(event.node, Track::kRole, event.at_ns, std::move(state));
    }
  }

  void Arrow(std::string_view kind, size_t from_node, size_t to_node, int64_t sent_ns,
             int64_t arrived_ns, std::string words) {
    if (from_node == to_node || from_node == Incident::kNoNode || to_node == Incident::kNoNode)
      return;
    const size_t from = lanes_[from_node], to = lanes_[to_node];
    if (from == kNoLane || to == kNoLane) return;
    const int64_t sent = std::max<int64_t>(Since(sent_ns), 0);
    timeline_.Add(Timeline::Arrow{.kind = kind,
                                  .from = from,
                                  .to = to,
                                  .sent_ns = sent,
                                  .arrived_ns = std::max(sent, Since(arrived_ns)),
                                  .words = std::move(words)});
  }

  // A log tells when a vote was given, not when it arrived.
  void AddVotes(const Failover& failover) {
    for (const Attempt& attempt : failover.attempts) {
      for (const auto& [kind, votes] :
           {std::pair{"grant", &attempt.granted}, std::pair{"denial", &attempt.denied}}) {
        for (const size_t index : *votes) {
          const Event& vote = incident_.events[index];
          // When it was sent, only the candidate says.
          Arrow("request", attempt.candidate, vote.node,
                attempt.told ? attempt.asked_ns : vote.at_ns, vote.at_ns,
                fmt::format("asks for a vote, epoch {}", attempt.epoch));
          Arrow(kind, vote.node, attempt.candidate, vote.at_ns, vote.at_ns,
                SentenceOf(incident_, roles_, vote, {vote.node}));
        }
      }
    }
  }

  void AddEvent(const Event& event) {
    if (event.kind == Kind::kHearsFailed) {
      Arrow("fail", event.from, event.node, event.at_ns, event.at_ns,
            "says that " + incident_.nodes[event.about].name + " has failed");
    }
    if (event.kind == Kind::kHandsOver) {
      Arrow("manual", event.about, event.node, event.at_ns, event.at_ns,
            "asks its primary to hand over");
    }
    if (event.line.empty()) return;
    timeline_.Add(Timeline::Event{Since(event.at_ns), lanes_[event.node], "log", event.line});
  }

  static constexpr size_t kNoLane = SIZE_MAX;

  const Incident& incident_;
  const RoleBook roles_;
  const std::vector<Failover> failovers_;
  const std::vector<ClusterOutage> cluster_outages_ = FindClusterOutages(incident_, roles_);
  std::vector<size_t> lanes_;  // by node
  std::vector<Change> changes_;
  Timeline timeline_;
};

}  // namespace

Timeline TimelineOf(const Incident& incident) { return Drawing(incident).Draw(); }

std::string IncidentPage(const Incident& incident, std::string_view telling) {
  const int64_t local_ns = incident.begin_ns + incident.zone_s.value_or(0) * kSecondNs;
  const Calendar date = CalendarOf(local_ns / kSecondNs);
  const double clock_s = date.hour * 3600 + date.minute * 60 + date.second +
                         static_cast<double>(local_ns % kSecondNs) / 1e9;
  return PageOf(PageData({{"story", "Incident of " + DateText(local_ns)},
                          {"telling", telling},
                          {"clock", JsonFixed(clock_s, 3)}},
                         TimelineOf(incident), JsonArray({})));
}

}  // namespace norn::scenarios
