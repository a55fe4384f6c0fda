#include "scenarios/tools/explain/case_joins.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace norn::scenarios {
namespace {

class CaseJoiner {
 public:
  CaseJoiner(const Incident& incident, const RoleBook& roles, std::vector<FailoverCase> cases)
      : incident_(incident), roles_(roles), found_(std::move(cases)) {}

  std::vector<FailoverCase> Joined() && {
    DropJoined();
    JoinStrangers();
    JoinOutrun();
    // Without a cluster there are no elections.
    if (incident_.IsOfCluster()) AddUndeclared();
    JoinSilent();
    return std::move(found_);
  }

 private:
  using Kind = Incident::Kind;
  using Event = Incident::Event;
  using Outcome = Failover::Outcome;
  static constexpr int64_t kSecondNs = 1'000'000'000;
  static constexpr int64_t kSoonNs = FailoverCase::kSoonNs;
  static constexpr int64_t kClockNs = FailoverCase::kClockNs;

  void DropJoined() {
    std::erase_if(found_, [](const FailoverCase& one) { return one.closed_ns == INT64_MIN; });
  }

  // Returns, by each election of a replica whose primary no line names, the failures that were declared and not over when it began.
  std::map<size_t, std::vector<size_t>> FailuresOfStrangers() const {
    std::multimap<int64_t, size_t> strangers;  // by their beginning
    for (size_t i = 0; i < found_.size(); ++i) {
      if (found_[i].primary == Incident::kNoNode && !found_[i].manual)
        strangers.emplace(found_[i].lost_ns, i);
    }
    std::map<size_t, std::vector<size_t>> failures;
    for (size_t i = 0; i < found_.size(); ++i) {
      const FailoverCase& one = found_[i];
      if (one.primary == Incident::kNoNode || one.declared_ns == Failover::kNever || one.of_replica)
        continue;
      const int64_t over_ns = std::min({one.back_ns, one.closed_ns, one.served_ns});
      for (auto at = strangers.lower_bound(one.declared_ns - kSecondNs); at != strangers.end();
           ++at) {
        const FailoverCase& stranger = found_[at->second];
        if (one.last_ns + FailoverCase::kTogetherNs < stranger.lost_ns ||
            over_ns < stranger.lost_ns - kClockNs)
          break;
        const auto has_left = [&](size_t replica) {
          return roles_.HasLeft(replica, one.primary, one.lost_ns, stranger.lost_ns);
        };
        if (one.declared_ns < stranger.after_ns || stranger.HasCandidate(one.primary) ||
            std::ranges::any_of(stranger.replicas, has_left)) {
          continue;
        }
        failures[at->second].push_back(i);
      }
    }
    return failures;
  }

  // Joins the elections of replicas whose primary no line names. If one node alone had failed, it was most likely that one.
  void JoinStrangers() {
    std::map<size_t, std::vector<size_t>> strangers;  // by failure
    for (auto& [i, failures] : FailuresOfStrangers()) {
      const FailoverCase& stranger = found_[i];
      const auto follows_it_now = [&](size_t failure) {
        return stranger.is_over() &&
               incident_.nodes[found_[failure].primary].later_primary == stranger.winner;
      };
      if (std::ranges::count_if(failures, follows_it_now) == 1) {
        failures = {*std::ranges::find_if(failures, follows_it_now)};
      }
      if (failures.size() == 1) strangers[failures[0]].push_back(i);
    }
    for (const auto& [failure, elections] : strangers) {
      if (AreOfSeveralShards(elections)) continue;
      for (const size_t i : elections) {
        if (found_[failure].is_over() && !LostTo(found_[i], found_[failure])) continue;
        Join(found_[failure], found_[i]);
        found_[i].closed_ns = INT64_MIN;
      }
    }
    DropJoined();
  }

  // Joins an election to the one whose winner its candidates followed, where no line names the primary of either.
  void JoinOutrun() {
    std::multimap<int64_t, size_t> takeovers;  // by their end
    for (size_t i = 0; i < found_.size(); ++i) {
      const FailoverCase& one = found_[i];
      if (one.primary == Incident::kNoNode && one.outcome == Outcome::kTookOver && one.failed &&
          one.end_known)
        takeovers.emplace(one.served_ns, i);
    }
    for (FailoverCase& election : found_) {
      if (election.primary != Incident::kNoNode || !election.failed || election.replicas.empty())
        continue;
      for (auto at =
               takeovers.lower_bound(std::max(election.lost_ns, election.last_ns - kSecondNs));
           at != takeovers.end() && at->first < election.last_ns + kSoonNs; ++at) {
        FailoverCase& over = found_[at->second];
        if (election.HasCandidate(over.winner) || !LostTo(election, over)) continue;
        Join(over, election);
        election.closed_ns = INT64_MIN;
        break;
      }
    }
    DropJoined();
  }

  // Tells whether the candidates of an election without a winner followed the winner of the other case right after it.
  bool LostTo(const FailoverCase& election, const FailoverCase& over) const {
    if (election.is_over() || over.outcome != Outcome::kTookOver) return false;
    return std::ranges::all_of(election.replicas, [&](size_t replica) {
      const int64_t after_ns = over.served_ns + 2 * kSecondNs;
      return replica == over.winner || (roles_.PrimaryOf(replica, after_ns) == over.winner &&
                                        roles_.FollowsSince(replica, after_ns) >= election.lost_ns);
    });
  }

  static void Join(FailoverCase& known, const FailoverCase& stranger) {
    known.guessed |= !known.is_over();
    known.tried_ns = std::min(known.tried_ns, stranger.tried_ns);
    known.attempts.insert(known.attempts.end(), stranger.attempts.begin(), stranger.attempts.end());
    known.replicas.insert(known.replicas.end(), stranger.replicas.begin(), stranger.replicas.end());
    std::ranges::stable_sort(known.attempts, {}, &Attempt::asked_ns);
    known.after_ns = std::max(known.after_ns, stranger.after_ns);
    known.last_ns = std::max(known.last_ns, stranger.last_ns);
    if (!stranger.is_over()) known.back_ns = std::min(known.back_ns, stranger.back_ns);
    if (known.address.empty()) known.address = stranger.address;
    if (!stranger.is_over()) return;
    // The primary was reachable in between: the time before that is another outage.
    const int64_t back_ns = std::min(known.back_ns, known.closed_ns);
    if (back_ns < stranger.served_ns - kSecondNs && stranger.end_known) {
      known.after_ns = std::max(known.after_ns, back_ns);
      known.failed = false;
      known.declared_ns = Failover::kNever;
      known.lost_ns = std::max(stranger.lost_ns, back_ns);
    }
    known.winner = stranger.winner;
    known.outcome = stranger.outcome;
    known.served_ns = stranger.served_ns;
    known.end_known = stranger.end_known;
    known.requested = stranger.requested;
    known.by_role = stranger.by_role;
  }

  // Replicas of one shard have one primary, one config epoch and one winner, and a voter does not vote for two of them at once.
  bool AreOfSeveralShards(const std::vector<size_t>& elections) const {
    std::set<uint64_t> epochs;
    std::set<size_t> winners;
    std::set<std::string> addresses;
    std::vector<const Event*> votes;
    for (const size_t i : elections) {
      if (found_[i].is_over()) winners.insert(found_[i].winner);
      if (!found_[i].address.empty()) addresses.insert(found_[i].address);
      for (const Attempt& attempt : found_[i].attempts) {
        if (attempt.config_epoch != 0) epochs.insert(attempt.config_epoch);
        for (const size_t vote : attempt.granted) votes.push_back(&incident_.events[vote]);
      }
    }
    if (epochs.size() > 1 || winners.size() > 1 || addresses.size() > 1) return true;
    std::ranges::stable_sort(votes, {}, &Event::at_ns);
    std::map<size_t, const Event*> last;  // by voter
    for (const Event* vote : votes) {
      const Event* const before = std::exchange(last[vote->node], vote);
      if (before != nullptr && before->about != vote->about &&
          vote->at_ns - before->at_ns < kSecondNs) {
        return true;
      }
    }
    return false;
  }

  // Adds the primaries that are gone for a replica while no majority says so.
  void AddUndeclared() {
    // By node: until when there is a case with it as the primary, and as a candidate.
    std::vector<int64_t> missed_ns(incident_.nodes.size(), INT64_MIN), stands_ns = missed_ns;
    for (const FailoverCase& one : found_) {
      const auto extend = [&one](int64_t& until_ns) {
        until_ns = std::max(until_ns, std::min(one.served_ns, one.closed_ns));
      };
      if (one.primary != Incident::kNoNode) extend(missed_ns[one.primary]);
      for (const size_t replica : one.replicas) extend(stands_ns[replica]);
      for (const Attempt& attempt : one.attempts) extend(stands_ns[attempt.candidate]);
    }
    for (size_t i = 0; i < incident_.events.size(); ++i) {
      const Event& event = incident_.events[i];
      if (event.kind != Kind::kLosesPrimary || !roles_.HasOwnPrimary(event.node, event.at_ns))
        continue;
      const size_t primary = roles_.PrimaryOf(event.node, event.at_ns);
      if (primary == Incident::kNoNode) continue;
      const bool known =
          std::max(missed_ns[primary], stands_ns[event.node]) > event.at_ns - kSecondNs;
      if (known || !StaysLost(i) || incident_.LivesOn(primary, event.at_ns + kSoonNs)) continue;
      missed_ns[primary] = Failover::kNever;
      FailoverCase& one = found_.emplace_back();
      one.primary = primary;
      one.lost_ns = one.last_ns = event.at_ns;
      one.after_ns = event.at_ns - kSoonNs;
    }
  }

  // Joins a replica that tries in vain to reach a primary which no line names, and asks for no votes. If it heard of one failure only
  // meanwhile, that was most likely its primary's.
  void JoinSilent() {
    std::map<size_t, std::pair<int64_t, int64_t>>
        cut_off;  // by replica: its first and last attempt
    for (const Event& event : incident_.events) {
      if (event.is_connection() || event.kind == Kind::kIsPrimary) cut_off.erase(event.node);
      if (event.kind != Kind::kCannotReachPrimary) continue;
      cut_off.try_emplace(event.node, event.at_ns, 0).first->second.second =
          std::max(event.at_ns, event.until_ns);
    }
    for (const auto& [replica, times] : cut_off) {
      std::vector<FailoverCase*> heard;
      bool known = roles_.PrimaryOf(replica, times.second) != Incident::kNoNode;
      for (FailoverCase& one : found_) {
        known |= one.HasCandidate(replica) && one.last_ns >= times.first;
        if (one.accusers.contains(replica) && !one.of_replica && one.declared_ns >= times.first) {
          heard.push_back(&one);
        }
      }
      if (known || heard.size() != 1 || heard[0]->is_over() ||
          heard[0]->declared_ns > times.second || heard[0]->back_ns != Failover::kNever) {
        continue;
      }
      heard[0]->replicas.push_back(replica);
      heard[0]->guessed = true;
      if (heard[0]->address.empty()) heard[0]->address = roles_.AddressOf(replica, times.second);
    }
  }

  // The logs go on, and the replica neither has a primary again, nor is one, nor was about to stop.
  bool StaysLost(size_t lost) const {
    const Event& event = incident_.events[lost];
    for (size_t i = lost; i < incident_.events.size(); ++i) {
      const Event& next = incident_.events[i];
      if (next.node != event.node) continue;
      const bool stops = next.kind == Kind::kStopping || next.kind == Kind::kStopped;
      if (next.is_connection() || next.kind == Kind::kIsPrimary ||
          (stops && next.at_ns - event.at_ns <= kSoonNs)) {
        return false;
      }
    }
    return incident_.end_ns - event.at_ns > kSoonNs;
  }

  const Incident& incident_;
  const RoleBook& roles_;
  std::vector<FailoverCase> found_;
};

}  // namespace

std::vector<FailoverCase> JoinCases(const Incident& incident, const RoleBook& roles,
                                    std::vector<FailoverCase> cases) {
  return CaseJoiner(incident, roles, std::move(cases)).Joined();
}

}  // namespace norn::scenarios
