#include "scenarios/tools/explain/case_book.h"

namespace norn::scenarios {

bool FailoverCase::HasCandidate(size_t node) const {
  return std::ranges::find(replicas, node) != replicas.end() ||
         std::ranges::find(attempts, node, &Attempt::candidate) != attempts.end();
}

FailoverCase* CaseBook::OpenOf(size_t primary) const {
  if (primary == Incident::kNoNode) return nullptr;
  return Last(
      [primary](const FailoverCase& one) { return one.primary == primary && one.is_open(); });
}

// Keeps the search short in a log of thousands of failovers. No line is so late that each node has failed several times since.
void CaseBook::ForgetOldCases() {
  const size_t kept = 100 + 4 * nodes_.size();
  if (cases_.size() % kept != 0 || recent_.size() <= kept) return;
  const auto old_end = recent_.end() - static_cast<ptrdiff_t>(kept);
  const auto is_done = [](const FailoverCase& one) { return !one.is_open(); };
  recent_.erase(std::remove_if(recent_.begin(), old_end, is_done), old_end);
}

FailoverCase& CaseBook::Open(size_t primary, int64_t at_ns) {
  ForgetOldCases();
  FailoverCase& one = recent_.emplace_back(cases_.emplace_back());
  one.primary = primary;
  one.lost_ns = one.last_ns = at_ns;
  if (primary == Incident::kNoNode) return one;
  const NodeState& state = nodes_[primary];
  one.after_ns = std::max({state.back_ns, state.replaced_ns, state.promoted_ns});
  return one;
}

size_t CaseBook::PrimaryOf(size_t replica, int64_t at_ns) const {
  const size_t primary = roles_.PrimaryOf(replica, at_ns - 1);
  if (primary == Incident::kNoNode) return Incident::kNoNode;
  const int64_t since_ns = roles_.FollowsSince(replica, at_ns - 1);
  const NodeState& state = nodes_[primary];
  // A replica that starts connects to the primary that it had, which may be a replica by now.
  const RoleBook::Role role = roles_.RoleOf(primary, at_ns);
  const bool replaced =
      state.replaced_ns > since_ns || (IsReplaced(primary) && role != RoleBook::Role::kPrimary);
  const bool follows = role == RoleBook::Role::kReplica && state.promoted_ns == INT64_MIN &&
                       roles_.RoleOf(primary, at_ns - kNewsNs) == role;
  const bool outdated = (replaced && state.replaced_ns + kNewsNs < at_ns) || follows ||
                        nodes_[replica].promoted_ns > since_ns;
  // It may have got another primary after its log ends.
  const bool ended = since_ns != INT64_MIN && !incident_.nodes[replica].sources.empty() &&
                     roles_.LastLineOf(replica) + kNewsNs < at_ns;
  return outdated || ended ? Incident::kNoNode : primary;
}

bool CaseBook::IsPast(const FailoverCase& one, int64_t at_ns) const {
  // A candidate asks again within four node timeouts; after this long it is another failure.
  constexpr int64_t kIdleNs = 300'000'000'000;
  if (std::min(one.back_ns, one.left_ns) < at_ns - kNewsNs) return true;
  // A candidate whose own lines are missing may have won with these votes.
  const bool may_have_won = !one.failed && !one.attempts.empty() && !one.attempts.back().told &&
                            !one.attempts.back().granted.empty();
  if (may_have_won) {
    const Attempt& last = one.attempts.back();
    const bool covered = roles_.FirstLineOf(last.candidate) <= last.asked_ns;
    if (one.last_ns + (covered ? kNewsNs : kNewsNs / 4) < at_ns) return true;
  }
  if (one.manual) return one.lost_ns + kManualNs < at_ns;
  return one.primary == Incident::kNoNode && one.last_ns + kIdleNs < at_ns;
}

FailoverCase& CaseBook::CaseOf(size_t replica, size_t primary, int64_t at_ns) {
  const std::string& address = roles_.AddressOf(replica, at_ns - 1);
  FailoverCase* found = OpenOf(primary);
  if (found == nullptr) {
    found = Last([&](const FailoverCase& one) {
      if (!one.is_open() || (one.primary != Incident::kNoNode && primary != Incident::kNoNode))
        return false;
      if (!address.empty() && !one.address.empty()) return address == one.address;
      return one.HasCandidate(replica) && !roles_.HasLeft(replica, one.primary, one.lost_ns, at_ns);
    });
  }
  int64_t after_ns = nodes_[replica].promoted_ns;
  if (found != nullptr && IsPast(*found, at_ns)) {
    found->closed_ns = at_ns;
    after_ns =
        std::max(after_ns, found->back_ns == Failover::kNever ? found->last_ns : found->back_ns);
    found = nullptr;
  }
  if (found == nullptr) {
    found = &Open(primary, at_ns);
    found->after_ns = std::max(found->after_ns, after_ns);
  }
  if (found->primary == Incident::kNoNode) found->primary = primary;
  if (found->address.empty()) found->address = address;
  if (!found->HasCandidate(replica)) found->replicas.push_back(replica);
  found->tried_ns = std::min(found->tried_ns, at_ns);
  found->last_ns = at_ns;
  return *found;
}

FailoverCase& CaseBook::ElectionOf(size_t replica, int64_t at_ns) {
  size_t primary = PrimaryOf(replica, at_ns);
  FailoverCase* const late = Last([&](const FailoverCase& one) {
    return one.outcome == Failover::Outcome::kTookOver && at_ns < one.served_ns + kNewsNs &&
           (primary == Incident::kNoNode ? one.HasCandidate(replica) : one.primary == primary);
  });
  if (late != nullptr) return *late;
  // It has declared another node failed, and not this one: the line that named that node its primary may be missing.
  const auto is_accused = [replica](const FailoverCase& one) {
    return one.is_open() && !one.of_replica && one.back_ns == Failover::kNever &&
           one.accusers.contains(replica);
  };
  if (OpenOf(primary) == nullptr && Last(is_accused) != nullptr) primary = Incident::kNoNode;
  return CaseOf(replica, primary, at_ns);
}

}  // namespace norn::scenarios
