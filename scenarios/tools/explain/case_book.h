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

namespace norn::scenarios {

struct FailoverCase : Failover {
  // An end, a lost connection and a verdict belong together when they are not further apart.
  static constexpr int64_t kTogetherNs = 120'000'000'000;
  // A replica that is connected again after less was not without its primary.
  static constexpr int64_t kSoonNs = 3'000'000'000;
  // Clocks of nodes agree within this, once they are aligned.
  static constexpr int64_t kClockNs = 200'000'000;

  int64_t after_ns = INT64_MIN;  // signs before this time belong to an earlier case
  int64_t last_ns = INT64_MIN;   // of its last event
  int64_t tried_ns = kNever;     // a replica first set out to replace it
  int64_t proven_ns =
      kNever;  // the first sign before the verdict that is more than one lost connection
  int64_t back_ns = kNever;  // the first sign that the shard may have a primary again
  int64_t up_ns = kNever;    // a node for which it had taken the cluster down has it up again
  int64_t left_ns = kNever;  // a candidate whose primary no line names got another one
  uint64_t epoch = 0;        // of the winner; 0: not known
  bool named = false;        // one line names both the winner and the old primary
  bool unreachable = false;  // the replica that a user asked could not reach its primary
  bool hearsay = false;      // one node alone heard the verdict, which a partition may have held up
  bool up_by_return = false;       // at `up_ns` that node had just reached a failed one again
  bool of_replica = false;         // the node that failed was known to be a replica
  std::set<size_t> accusers = {};  // the nodes that logged the verdict in their present life

  bool is_over() const { return winner != Incident::kNoNode; }
  bool is_open() const { return !is_over() && closed_ns == kNever; }
  bool took_cluster_down() const { return up_ns != kNever; }
  bool HasCandidate(size_t node) const;
};

class CaseBook {
 public:
  // News of an election reaches all nodes within this time.
  static constexpr int64_t kNewsNs = 1'000'000'000;
  // A manual failover is given up long before.
  static constexpr int64_t kManualNs = 30'000'000'000;

  struct NodeState {
    int64_t back_ns = INT64_MIN;      // the last sign that it led its shard, or was reachable again
    int64_t replaced_ns = INT64_MIN;  // a replica took over from it
    int64_t promoted_ns = INT64_MIN;
    int64_t reached_ns = INT64_MIN;   // it last cleared the verdict on another node
    int64_t slotless_ns = INT64_MIN;  // another node last saw it as a replica, or without slots
    int64_t slots_ns = INT64_MIN;     // another node last saw it with slots
    int64_t followed_ns = INT64_MIN;  // it last named a primary
    int64_t started_ns = INT64_MIN;
    int64_t reset_ns = INT64_MIN;
    int64_t logged_start_ns = INT64_MIN;  // not of a recording, which tells each change of primary
    int64_t handover_ns = INT64_MIN;      // its primary paused writes for it
    int64_t gave_up_ns = INT64_MIN;       // its last manual failover timed out
    int64_t seized_ns = INT64_MIN;        // a user last told it to take over without votes
    int64_t joined_ns = INT64_MIN;        // it last had the cluster up after a start, or ran again
    int64_t down_ns = INT64_MIN;          // the cluster last went down for it
    // It synced while this primary was known to be down, so the line that named another one may be missing.
    size_t doubted_primary = Incident::kNoNode;
    int64_t unreachable_ns =
        Failover::kNever;   // its first attempt to reconnect with its primary that failed
    bool starting = false;  // it has not had the cluster up since it started
    bool lost_primary = false;
    bool cluster_down = false;
    bool logs_as_primary = false;  // the mark of the line at hand; the next may have the same time
  };

  // Both outlive it.
  CaseBook(const Incident& incident, const RoleBook& roles)
      : incident_(incident), roles_(roles), nodes_(incident.nodes.size()) {}

  const std::deque<FailoverCase>& all() const { return cases_; }
  // Those that an event may still belong to.
  const std::vector<std::reference_wrapper<FailoverCase>>& recent() const { return recent_; }
  NodeState& state(size_t node) { return nodes_[node]; }
  const NodeState& state(size_t node) const { return nodes_[node]; }
  bool IsReplaced(size_t node) const { return nodes_[node].replaced_ns > nodes_[node].promoted_ns; }
  // Returns Incident::kNoNode also where the line that named its new primary must be missing.
  size_t PrimaryOf(size_t replica, int64_t at_ns) const;

  // Returns the last of the recent cases that fits, or null.
  template <typename Fits>
  FailoverCase* Last(Fits fits) const {
    const auto found = std::find_if(recent_.rbegin(), recent_.rend(), fits);
    return found == recent_.rend() ? nullptr : &found->get();
  }
  // Returns the open case of that primary, or null.
  FailoverCase* OpenOf(size_t primary) const;
  // Tells whether an event at that time cannot belong to the case any more.
  bool IsPast(const FailoverCase& one, int64_t at_ns) const;

  FailoverCase& Open(size_t primary, int64_t at_ns);
  // Returns the case that a replica tries to end. Two shards are two, though their primaries are not known.
  FailoverCase& CaseOf(size_t replica, size_t primary, int64_t at_ns);
  // As CaseOf; a replica that has not heard yet that another one won still takes part in that case.
  FailoverCase& ElectionOf(size_t replica, int64_t at_ns);

 private:
  void ForgetOldCases();

  const Incident& incident_;
  const RoleBook& roles_;
  std::vector<NodeState> nodes_;
  std::deque<FailoverCase> cases_;  // references stay valid while it grows
  std::vector<std::reference_wrapper<FailoverCase>> recent_;
};

}  // namespace norn::scenarios
