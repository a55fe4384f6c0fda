#include "scenarios/tools/explain/failovers.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "scenarios/tools/explain/failover_cases.h"
#include "scenarios/tools/explain/rules.h"

namespace norn::scenarios {
namespace inference {
namespace {

// Combines the evidence: sets all that is said of a failover from the case as it was sorted, and from what the rules have found.
void Conclude(const Failover& sorted, FailoverCase& one) {
  std::vector<Evidence> all = std::move(one.evidence);
  static_cast<Failover&>(one) = sorted;
  const auto has = [&all](Claim claim, const Event* line) {
    return std::ranges::any_of(
        all, [&](const Evidence& other) { return other.claim == claim && other.line == line; });
  };
  const auto end = [&one](Outcome outcome, size_t winner, int64_t at_ns) {
    one.outcome = outcome;
    one.winner = winner;
    one.served_ns = at_ns;
    one.end_known = false;
  };
  int64_t confirmed_ns = kNever, doubt_ns = INT64_MIN;
  for (const Evidence& found : all) {
    const Claim claim = found.claim;
    if (claim == Claim::kOtherPrimary) one.guessed = true;
    if (claim == Claim::kAlive) one.alive_ns = std::max(one.alive_ns, found.at_ns);
    if (claim == Claim::kMissed && !has(Claim::kNoSign, found.line)) {
      one.failed |= found.line->node == one.primary;
      if (has(Claim::kConfirmed, found.line)) confirmed_ns = std::min(confirmed_ns, found.at_ns);
      if (found.at_ns < one.from_ns()) one.begin_known = !has(Claim::kLateSign, found.line);
      one.lost_ns = std::min(one.lost_ns, found.at_ns);
    }
    if (claim == Claim::kReturned) end(Outcome::kReturned, one.primary, found.at_ns);
    if (claim == Claim::kLikelyWinner && !one.is_over())
      end(Outcome::kProbably, found.node, found.at_ns);
    for (Attempt& attempt : one.attempts) {
      attempt.lost |= claim == Claim::kLostElection && attempt.candidate == found.node &&
                      attempt.asked_ns == found.at_ns && !attempt.won;
    }
    if (claim == Claim::kNoWinner) end(Outcome::kNobody, kNoNode, kNever);
    if (claim == Claim::kNoWinner) one.until_ns = found.at_ns;
    if (claim == Claim::kNoSureReturn) {
      one.seen_again_ns = std::min(one.seen_again_ns, one.served_ns);
      end(Outcome::kNotKnown, kNoNode, kNever);
    }
    one.never_replaced |= claim == Claim::kNeverReplaced;
    if (claim == Claim::kMayHaveMoved) one.unsure.push_back(found.node);
    if (claim == Claim::kMayHaveServed) doubt_ns = std::max(doubt_ns, found.at_ns);
    if (claim >= Claim::kNoData && claim <= Claim::kMayLackWrites && !one.data) one.data = found;
    if (claim >= Claim::kWhyNoTakeover) one.causes.push_back(found);
  }
  one.evidence = std::move(all);
  if (one.manual) return;
  // The outage counts from the first sign that proves something, and not before the last doubt.
  const int64_t verdict_ns = one.declared_ns != kNever ? one.declared_ns : one.tried_ns;
  const int64_t proved_ns = std::min({verdict_ns, confirmed_ns, one.served_ns});
  if (proved_ns != kNever && proved_ns >= one.from_ns() + kNewsNs) one.doubted_ns = proved_ns;
  one.begin_known &= one.doubted_ns == INT64_MIN;
  if (one.begin_known || doubt_ns < one.from_ns() + kNewsNs || doubt_ns > one.served_ns) return;
  // A primary that served then may have done so until the next request for votes.
  const auto next = std::ranges::find_if(
      one.attempts, [doubt_ns](const Attempt& attempt) { return attempt.asked_ns >= doubt_ns; });
  if (next != one.attempts.end()) doubt_ns = std::min(next->asked_ns, one.served_ns);
  one.doubted_ns = std::max(one.doubted_ns, doubt_ns);
}

// Sets `begin` and `account`. Requires: all else is concluded.
void ConcludeBegin(FailoverCase& one) {
  using net::status::OutageSigns;
  using Basis = net::status::OutageBegin::Basis;
  OutageSigns signs{.failed_ns = one.begin_known ? one.lost_ns : OutageSigns::kNone,
                    .missed_ns = one.outage_ns()};
  const bool is_doubted = one.outage_ns() != one.from_ns();
  // The node that timed the outage may be the only one that missed the primary.
  const bool may_have_served =
      is_doubted && std::ranges::count(one.evidence, Claim::kMayHaveServed, &Evidence::claim) > 0;
  for (const Evidence& found : one.evidence) {
    if (found.claim == Claim::kLastHeard && !is_doubted && one.account == nullptr)
      signs.heard_ns = found.at_ns;
    if (found.claim != Claim::kTimedByNode) continue;
    one.account = found.line;
    if (may_have_served) continue;
    if (found.line->Says(CountedFrom(Basis::kLastHeard))) {
      signs.heard_ns = found.at_ns;
      // The closed connection of a primary that had fallen silent before is not the failure.
      if (found.line->Says("process ended")) signs.missed_ns = found.at_ns;
    } else if (found.line->Says(CountedFrom(Basis::kFailure))) {
      signs.failed_ns = std::min(signs.failed_ns, found.at_ns);
    } else {
      signs.missed_ns = std::min(signs.missed_ns, found.at_ns);
    }
  }
  one.begin = BeginOfOutage(signs);
}

// Asks the questions about one case in their order.
class Inquiry {
 public:
  Inquiry(const CaseBook& book, FailoverCase& one) : book_(book), one_(one), sorted_(one) {
    sorted_.evidence.clear();
    Conclude(sorted_, one_);
  }

  void AskAll() {
    AskOnce({Claim::kOtherPrimary});
    if (!one_.manual) AskOfSigns();
    if (!one_.is_over()) AskOnce({Claim::kReturned, Claim::kLikelyWinner});
    for (const Attempt& attempt : sorted_.attempts)
      Add(Claim::kLostElection, {book_, one_, nullptr, attempt.candidate, &attempt});
    if (!one_.is_over()) AskOnce({Claim::kNoWinner});
    if (one_.outcome == Outcome::kReturned) AskOnce({Claim::kNoSureReturn});
    if (one_.outcome == Outcome::kReturned) AskOnce({Claim::kNeverReplaced});
    for (const size_t replica : sorted_.replicas)
      Add(Claim::kMayHaveMoved, {book_, one_, nullptr, replica});
    if (!one_.manual) AskOnce({Claim::kMayHaveServed, Claim::kTimedByNode, Claim::kLastHeard});
    AskOfDataAndCauses();
    ConcludeBegin(one_);
  }

  void AskOfDataAndCauses() {
    if (one_.is_takeover()) {
      AskOnce({Claim::kNoData, Claim::kAllData, Claim::kOldData, Claim::kLacksWrites,
               Claim::kRecentData, Claim::kMayLackWrites});
    }
    AskOnce({Claim::kWhyNoTakeover, Claim::kWhyNoCopy, Claim::kWhyGone});
  }

  void AskOfSigns() {
    AskOnce({Claim::kAlive});
    int64_t from_ns = std::max(one_.after_ns, one_.known_ns - kFailureNs);
    if (one_.alive_ns != INT64_MIN) from_ns = std::max(from_ns, one_.alive_ns - kClockNs);
    for (const Event& line : book_.incident.Between(from_ns, one_.known_ns)) {
      const Scene scene{book_, one_, &line};
      if (!Ask(Claim::kMissed, scene, &one_.evidence)) continue;
      for (const Claim claim : {Claim::kNoSign, Claim::kLateSign, Claim::kConfirmed})
        Ask(claim, scene, &one_.evidence);
    }
    Conclude(sorted_, one_);
  }

 private:
  void Add(Claim claim, const Scene& scene) {
    if (Ask(claim, scene, &one_.evidence)) Conclude(sorted_, one_);
  }
  void AskOnce(std::initializer_list<Claim> claims) {
    for (const Claim claim : claims) Add(claim, {book_, one_});
  }

  const CaseBook& book_;
  FailoverCase& one_;
  Failover sorted_;
};

// Tells whether both are known to be about the same slots.
bool IsSameShard(const Failover& before, const Failover& later) {
  for (const size_t node : {before.primary, before.winner}) {
    if (node != kNoNode && (node == later.primary || node == later.winner)) return true;
  }
  if (before.winner == kNoNode && before.primary == kNoNode &&
      std::ranges::find_first_of(before.replicas, later.replicas) != before.replicas.end()) {
    return true;
  }
  return before.HasReplica(later.winner);
}

}  // namespace

const std::vector<Rule>& AllRules() {
  static const std::vector<Rule> rules = [] {
    std::vector<Rule> all;
    for (const auto table :
         {SortingRules(), OutageRules(), OutcomeRules(), DataRules(), CauseRules()})
      all.insert(all.end(), table.begin(), table.end());
    std::ranges::stable_sort(all, {}, &Rule::claim);
    return all;
  }();
  return rules;
}

bool Ask(Claim claim, const Scene& scene, std::vector<Evidence>* evidence) {
  RuleUse* const use = scene.book.use;
  const std::vector<Rule>& rules = AllRules();
  bool any = false;
  for (auto rule = std::ranges::lower_bound(rules, claim, {}, &Rule::claim);
       rule != rules.end() && rule->claim == claim; ++rule) {
    if (use != nullptr && use->left_out == rule->name) continue;
    Found found = rule->look(scene);
    if (!found.holds) continue;
    any = true;
    if (use != nullptr) use->held.insert(rule->name);
    if (evidence == nullptr) continue;
    found.rule = rule->name;
    found.claim = claim;
    if (scene.line != nullptr) found.line = scene.line;
    if (found.node == kNoNode) found.node = scene.node;
    if (found.at_ns == 0) found.at_ns = found.line ? found.line->at_ns : scene.one.known_ns;
    evidence->push_back(static_cast<Evidence&&>(found));
  }
  return any;
}

}  // namespace inference

std::vector<Failover> FindFailovers(const Incident& incident, RuleUse* use) {
  using namespace inference;
  const RoleBook roles(incident);
  CaseBook book(incident, roles, use);
  SortIntoCases(book);
  JoinCases(book);
  std::vector<Failover> failovers;
  for (FailoverCase one : book.cases) {
    if (one.of_replica && one.replicas.empty() && !one.is_over()) continue;
    CompleteCase(book, one);
    Inquiry(book, one).AskAll();
    if (one.is_over()) one.closed_ns = std::min(one.closed_ns, one.served_ns + kSoonNs);
    if (one.by_role) one.outcome = Outcome::kProbably;
    failovers.push_back(static_cast<Failover&&>(one));
  }
  std::ranges::stable_sort(failovers, {}, &Failover::from_ns);
  return failovers;
}

Failover PromotionAt(const Incident& incident, const RoleBook& roles, const Incident::Event& told) {
  using namespace inference;
  CaseBook book(incident, roles, nullptr);
  FailoverCase& one = book.CaseOf(told.node, roles.PrimaryOf(told.node, told.at_ns - kAtOnceNs),
                                  told.at_ns - kAtOnceNs);
  one.outcome = Outcome::kTookOver;
  one.winner = told.node;
  one.known_ns = one.lost_ns;
  one.served_ns = told.at_ns;
  Inquiry inquiry(book, one);
  inquiry.AskOfSigns();
  inquiry.AskOfDataAndCauses();
  return static_cast<Failover&&>(one);
}

const Incident::Event* UpAgainAfter(const Incident& incident, const Failover& failover) {
  using namespace inference;
  if (failover.declared_ns == kNever) return nullptr;
  std::map<size_t, int64_t> verdicts;  // by node
  std::set<size_t> down;
  for (const Event& event : incident.Since(failover.declared_ns)) {
    if (down.empty() && event.at_ns > failover.declared_ns + kFailureNs) break;
    if (event.is_verdict() && event.about == failover.primary)
      verdicts.try_emplace(event.node, event.at_ns);
    const auto verdict = verdicts.find(event.node);
    if (verdict == verdicts.end()) continue;
    if (event.kind == Kind::kClusterDown && event.at_ns < verdict->second + kClockNs)
      down.insert(event.node);
    // A node that starts has forgotten the verdict.
    if (event.kind == Kind::kStarted) down.erase(event.node);
    if (event.kind == Kind::kClusterUp && down.contains(event.node)) return &event;
  }
  return nullptr;
}

bool TookPart(const Incident& incident, const Failover& failover, size_t replica) {
  using namespace inference;
  if (std::ranges::count(failover.unsure, replica) > 0) return false;
  if (failover.HasAsked(replica)) return true;
  // Its last event before the failover may have been repeated since.
  const int64_t from_ns = failover.from_ns() - kClockNs;
  const Event* const before = incident.LastUntil(
      from_ns, [replica](const Event& event) { return event.IsLineOf(replica); });
  const auto takes_part = [&](const Event& event) {
    // A connection that outlasts the verdict may have been one with another primary.
    const bool loses =
        event.kind == Kind::kLosesPrimary && event.at_ns - kClockNs <= failover.declared_ns;
    const bool acts =
        loses || event.Is({Kind::kCannotReachPrimary, Kind::kPlansElection, Kind::kCannotElect,
                           Kind::kAskedToTakeOver, Kind::kHandoverTimedOut});
    return (About(replica, Kind::kHandsOver)(event) || (acts && event.node == replica)) &&
           event.last_ns() >= from_ns;
  };
  return std::ranges::any_of(incident.Between(before != nullptr ? before->at_ns : from_ns,
                                              std::min(failover.served_ns, failover.until_ns)),
                             takes_part);
}

std::vector<const Failover*> LastOfShards(const Incident& incident,
                                          const std::vector<Failover>& failovers, int64_t at_ns) {
  using namespace inference;
  std::vector<const Failover*> last;
  for (const Failover& failover : failovers) {
    // A handover that did not come about changes nothing.
    if ((failover.manual && !failover.is_takeover()) || failover.from_ns() > at_ns) continue;
    std::erase_if(last, [&](const Failover* before) { return IsSameShard(*before, failover); });
    last.push_back(&failover);
  }
  // A later failover is missing in these logs.
  const RoleBook roles(incident);
  std::erase_if(last, [&](const Failover* one) {
    return one->winner != kNoNode && roles.RoleOf(one->winner, at_ns) == Role::kReplica &&
           roles.LastLineOf(one->winner) >= one->served_ns;
  });
  return last;
}

}  // namespace norn::scenarios
