#include "scenarios/tools/explain/case_book.h"

namespace norn::scenarios::inference {

bool FailoverCase::IsPast(int64_t at_ns) const {
  if (std::min(back_ns, left_ns) < at_ns - kNewsNs) return true;
  // A candidate whose own lines are missing may have won with these votes.
  if (!failed && !attempts.empty() && !attempts.back().told && !attempts.back().granted.empty() &&
      last_ns + kClockNs < at_ns)
    return true;
  if (manual) return lost_ns + kManualNs < at_ns;
  return primary == kNoNode && last_ns + kIdleNs < at_ns;
}

void FailoverCase::TakeCandidatesOf(FailoverCase& other) {
  after_ns = std::max(after_ns, other.after_ns);
  tried_ns = std::min(tried_ns, other.tried_ns);
  attempts.insert(attempts.end(), other.attempts.begin(), other.attempts.end());
  std::ranges::stable_sort(attempts, {}, &Attempt::asked_ns);
  replicas.insert(replicas.end(), other.replicas.begin(), other.replicas.end());
  other = {};
  other.closed_ns = INT64_MIN;
}

void CaseBook::DropJoined() {
  recent_.clear();
  std::erase_if(cases, [](const FailoverCase& one) { return one.closed_ns == INT64_MIN; });
}

FailoverCase* CaseBook::OpenFor(size_t candidate) const {
  return Last(
      [&](const FailoverCase& one) { return one.is_open() && one.HasCandidate(candidate); });
}

FailoverCase* CaseBook::OpenOf(size_t primary) const {
  if (primary == kNoNode) return nullptr;
  return Last(
      [primary](const FailoverCase& one) { return one.primary == primary && one.is_open(); });
}

// Keeps the search short in a log of thousands of failovers. No line is so late that each node has failed several times since.
void CaseBook::ForgetOldCases() {
  const size_t kept = 100 + 4 * nodes_.size();
  if (cases.size() % kept != 0 || recent_.size() <= kept) return;
  const auto old_end = recent_.end() - static_cast<ptrdiff_t>(kept);
  const auto is_done = [](const FailoverCase& one) { return !one.is_open(); };
  recent_.erase(std::remove_if(recent_.begin(), old_end, is_done), old_end);
}

FailoverCase& CaseBook::Open(size_t primary, int64_t at_ns) {
  ForgetOldCases();
  FailoverCase& one = recent_.emplace_back(cases.emplace_back());
  one.primary = primary;
  one.lost_ns = one.last_ns = at_ns;
  if (primary == kNoNode) return one;
  const NodeState& state = nodes_[primary];
  one.after_ns = std::max({state.back_ns, state.replaced_ns, state.promoted_ns});
  return one;
}

size_t CaseBook::PrimaryOf(size_t replica, int64_t at_ns) const {
  const size_t primary = roles.PrimaryOf(replica, at_ns - 1);
  if (primary == kNoNode) return kNoNode;
  const int64_t since_ns = roles.FollowsSince(replica, at_ns - 1);
  const NodeState& state = nodes_[primary];
  // A replica that starts connects to the primary that it had, which may be a replica by now.
  const Role role = roles.RoleOf(primary, at_ns);
  const bool replaced =
      state.replaced_ns > since_ns || (IsReplaced(primary) && role != Role::kPrimary);
  const bool follows = role == Role::kReplica && state.promoted_ns == INT64_MIN &&
                       roles.RoleOf(primary, at_ns - kNewsNs) == role;
  const bool outdated = (replaced && state.replaced_ns + kNewsNs < at_ns) || follows ||
                        nodes_[replica].promoted_ns > since_ns;
  // It may have got another primary after its log ends.
  const bool ended = since_ns != INT64_MIN && !incident.nodes[replica].sources.empty() &&
                     roles.LastLineOf(replica) + kNewsNs < at_ns;
  return outdated || ended ? kNoNode : primary;
}

FailoverCase& CaseBook::CaseOf(size_t replica, size_t primary, int64_t at_ns) {
  const std::string& address = roles.AddressOf(replica, at_ns - 1);
  FailoverCase* found = OpenOf(primary);
  if (found == nullptr) {
    found = Last([&](const FailoverCase& one) {
      if (!one.is_open() || (one.primary != kNoNode && primary != kNoNode)) return false;
      if (!address.empty() && !one.address.empty()) return address == one.address;
      return one.HasCandidate(replica);
    });
  }
  int64_t after_ns = nodes_[replica].promoted_ns;
  if (found != nullptr && found->IsPast(at_ns)) {
    found->closed_ns = at_ns;
    after_ns = std::max(after_ns, found->back_ns == kNever ? found->last_ns : found->back_ns);
    found = nullptr;
  }
  if (found == nullptr) {
    found = &Open(primary, at_ns);
    found->after_ns = std::max(found->after_ns, after_ns);
  }
  if (found->primary == kNoNode) found->primary = primary;
  if (found->address.empty()) found->address = address;
  if (!found->HasCandidate(replica)) found->replicas.push_back(replica);
  found->tried_ns = std::min(found->tried_ns, at_ns);
  found->last_ns = at_ns;
  return *found;
}

FailoverCase& CaseBook::ElectionOf(size_t replica, int64_t at_ns) {
  const size_t primary = PrimaryOf(replica, at_ns);
  FailoverCase* const late = Last([&](const FailoverCase& one) {
    return one.outcome == Outcome::kTookOver && at_ns < one.served_ns + kNewsNs &&
           (primary == kNoNode ? one.HasCandidate(replica) : one.primary == primary);
  });
  if (late != nullptr) return *late;
  return CaseOf(replica, primary, at_ns);
}

}  // namespace norn::scenarios::inference
