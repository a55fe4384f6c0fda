#pragma once
// The cases of an incident while its events are sorted into them (failover_cases.h), and what the events so far say of each node.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <vector>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios::inference {

using Event = Incident::Event;
using Kind = Incident::Kind;
using Outcome = Failover::Outcome;
using Role = RoleBook::Role;

constexpr size_t kNoNode = Incident::kNoNode;
constexpr int64_t kNever = Failover::kNever;

// Every time window of the cases and the rules is one of these.
constexpr int64_t kAtOnceNs = 20'000'000;        // a message takes less
constexpr int64_t kClockNs = 200'000'000;        // aligned clocks agree, and a vote is answered
constexpr int64_t kNewsNs = 1'000'000'000;       // news reaches all nodes
constexpr int64_t kRetryNs = 1'150'000'000;      // a replica reconnects, or acts on a verdict
constexpr int64_t kSoonNs = 3'000'000'000;       // a node that starts has joined the others
constexpr int64_t kManualNs = 30'000'000'000;    // a manual failover has long been given up
constexpr int64_t kFailureNs = 120'000'000'000;  // an end, a lost connection and a verdict are one
constexpr int64_t kIdleNs = 300'000'000'000;     // a candidate has asked again

struct FailoverCase : Failover {
  int64_t after_ns = INT64_MIN;    // signs before this time belong to an earlier case
  int64_t known_ns = kNever;       // of its first event
  int64_t last_ns = INT64_MIN;     // of its last event
  int64_t tried_ns = kNever;       // a replica first set out to replace it
  int64_t back_ns = kNever;        // the first sign that the shard may have a primary again
  int64_t left_ns = kNever;        // a candidate whose primary no line names got another one
  uint64_t epoch = 0;              // of the winner; 0: not known
  bool named = false;              // one line names both the winner and the old primary
  bool by_time = false;            // only their times link the primary and the candidates
  bool unreachable = false;        // the replica that a user asked could not reach its primary
  bool took_down = false;          // the cluster was down for a node because of it
  bool of_replica = false;         // the node that failed was known to have no slots
  std::set<size_t> accusers = {};  // the nodes that logged the verdict in their present life

  bool is_over() const { return winner != kNoNode; }
  bool is_open() const { return !is_over() && closed_ns == kNever; }
  bool HasCandidate(size_t node) const { return HasReplica(node) || HasAsked(node); }
  // Tells whether an event at that time cannot belong to it any more.
  bool IsPast(int64_t at_ns) const;
  // Takes the replicas and elections of a case of the same failure, which is then dropped.
  void TakeCandidatesOf(FailoverCase& other);
};

class CaseBook {
 public:
  struct NodeState {
    int64_t back_ns = INT64_MIN;      // the last sign that it led its shard, or was reachable again
    int64_t replaced_ns = INT64_MIN;  // a replica took over from it
    int64_t promoted_ns = INT64_MIN;
    int64_t slots_ns = INT64_MIN;         // another node last saw it with slots
    int64_t followed_ns = INT64_MIN;      // it last named a primary
    int64_t started_ns = INT64_MIN;       // or was reset
    int64_t logged_start_ns = INT64_MIN;  // not of a recording, which tells each change of primary
    int64_t handover_ns = INT64_MIN;      // its primary paused writes for it
    int64_t gave_up_ns = INT64_MIN;       // its last manual failover timed out
    int64_t seized_ns = INT64_MIN;        // a user last told it to take over without votes
    int64_t down_ns = INT64_MIN;          // the cluster last went down for it
    int64_t unreachable_ns = kNever;      // its first attempt to reconnect that failed
    bool starting = false;                // it has not had the cluster up since it started
    bool lost_primary = false;
    bool cluster_down = false;
    bool logs_as_primary = false;  // the mark of the line at hand; the next may have the same time
  };

  // All three outlive it; `rule_use` may be null.
  CaseBook(const Incident& of, const RoleBook& its_roles, RuleUse* rule_use)
      : incident(of), roles(its_roles), use(rule_use), nodes_(of.nodes.size()) {}

  // Those that an event may still belong to.
  const std::vector<std::reference_wrapper<FailoverCase>>& recent() const { return recent_; }
  NodeState& state(size_t node) { return nodes_[node]; }
  const NodeState& state(size_t node) const { return nodes_[node]; }
  bool IsReplaced(size_t node) const { return nodes_[node].replaced_ns > nodes_[node].promoted_ns; }
  // Returns kNoNode also where the line that named its new primary must be missing.
  size_t PrimaryOf(size_t replica, int64_t at_ns) const;

  // Returns the last of the recent cases that fits, or null.
  template <typename Fits>
  FailoverCase* Last(Fits fits) const {
    const auto found = std::find_if(recent_.rbegin(), recent_.rend(), fits);
    return found == recent_.rend() ? nullptr : &found->get();
  }
  // These return the open case of that primary and of that candidate, or null.
  FailoverCase* OpenOf(size_t primary) const;
  FailoverCase* OpenFor(size_t candidate) const;

  FailoverCase& Open(size_t primary, int64_t at_ns);
  // Returns the case that a replica tries to end. Two shards are two, though their primaries are not known.
  FailoverCase& CaseOf(size_t replica, size_t primary, int64_t at_ns);
  // As CaseOf; a replica that has not heard yet that another one won still takes part in that case.
  FailoverCase& ElectionOf(size_t replica, int64_t at_ns);
  // Removes the cases that were joined with others. Ends the sorting: none is recent any more.
  void DropJoined();

  const Incident& incident;
  const RoleBook& roles;
  RuleUse* const use;
  std::deque<FailoverCase> cases;  // references stay valid while it grows

 private:
  void ForgetOldCases();

  std::vector<NodeState> nodes_;
  std::vector<std::reference_wrapper<FailoverCase>> recent_;
};

}  // namespace norn::scenarios::inference
