#include "scenarios/tools/explain/old_primary.h"

#include <algorithm>

namespace norn::scenarios {
namespace {

class OldPrimary {
 public:
  OldPrimary(const Incident& incident, const RoleBook& roles, const CaseBook& book,
             const FailoverCase& one)
      : incident_(incident),
        roles_(roles),
        book_(book),
        one_(one),
        winner_(book.state(one.winner)),
        named_ns_(roles.FollowsSince(one.winner, one.served_ns - 1)) {}

  bool IsProved() const {
    return IsConfirmed() && !IsChangingHands() && !MayLackANaming() &&
           (one_.primary == Incident::kNoNode || !IsContradicted());
  }

 private:
  static constexpr int64_t kNewsNs = CaseBook::kNewsNs;

  bool IsConfirmed() const {
    return one_.failed ||
           winner_.handover_ns >= std::max(one_.served_ns - CaseBook::kManualNs, one_.lost_ns);
  }

  // Tells whether another node may have led the shard a moment before.
  bool IsChangingHands() const {
    const int64_t since_ns = one_.served_ns - kNewsNs;
    const auto may_have_won = [this](const Attempt& attempt) {
      return attempt.candidate != one_.winner && !attempt.granted.empty();
    };
    // CLUSTER NODES shows that winner in the same shard.
    const auto won_just_before = [&](const FailoverCase& other) {
      return other.outcome == Failover::Outcome::kTookOver && other.served_ns > since_ns &&
             incident_.nodes[other.winner].later_primary == one_.winner;
    };
    return roles_.FollowsSince(one_.winner, one_.served_ns) > since_ns ||
           winner_.followed_ns == one_.served_ns ||
           (one_.primary != Incident::kNoNode &&
            book_.state(one_.primary).replaced_ns > since_ns) ||
           (!one_.end_known && std::ranges::any_of(one_.attempts, may_have_won)) ||
           HasOther(won_just_before);
  }

  // Tells whether the winner may have got another primary without a line that says so.
  bool MayLackANaming() const {
    if (named_ns_ == INT64_MIN) return false;
    const bool log_breaks_off =
        HasLog(one_.winner) &&
        (roles_.LastLineOf(one_.winner) < one_.served_ns || winner_.logged_start_ns > named_ns_);
    const bool by_hearsay = winner_.followed_ns < named_ns_;
    const auto is_down = [](const FailoverCase& other) {
      return other.is_open() && other.declared_ns != Failover::kNever &&
             other.back_ns == Failover::kNever;
    };
    return log_breaks_off || roles_.MayHaveMoved(one_.winner, one_.served_ns - 1) ||
           (by_hearsay && HasOther(is_down));
  }

  // Tells whether a line shows that the node was no primary by then, or that the winner had another one.
  bool IsContradicted() const {
    const size_t primary = one_.primary;
    const int64_t before_ns = one_.served_ns - FailoverCase::kClockNs;
    const bool was_replica =
        roles_.RoleOf(primary, before_ns) == RoleBook::Role::kReplica &&
        roles_.RoleOf(primary, one_.served_ns - 1) == RoleBook::Role::kReplica &&
        (!HasLog(primary) || roles_.LastLineOf(primary) > book_.state(primary).promoted_ns);
    const bool has_left = one_.from_ns() < before_ns &&
                          roles_.PrimaryOf(one_.winner, one_.from_ns()) == primary &&
                          roles_.PrimaryOf(one_.winner, before_ns) != primary;
    const auto hands_over = [&](const FailoverCase& other) {
      return other.requested && other.primary != primary && other.primary != Incident::kNoNode &&
             other.last_ns + kNewsNs > one_.served_ns && other.HasCandidate(one_.winner);
    };
    return one_.of_replica || was_replica || book_.state(primary).slotless_ns > named_ns_ ||
           has_left || winner_.doubted_primary == primary || HasOther(hands_over);
  }

  bool HasLog(size_t node) const { return !incident_.nodes[node].sources.empty(); }
  template <typename Fits>
  bool HasOther(Fits fits) const {
    return book_.Last([&](const FailoverCase& other) { return &other != &one_ && fits(other); }) !=
           nullptr;
  }

  const Incident& incident_;
  const RoleBook& roles_;
  const CaseBook& book_;
  const FailoverCase& one_;
  const CaseBook::NodeState& winner_;
  const int64_t named_ns_;  // of the last line that names the winner's primary
};

}  // namespace

bool IsOldPrimaryProved(const Incident& incident, const RoleBook& roles, const CaseBook& book,
                        const FailoverCase& one) {
  return OldPrimary(incident, roles, book, one).IsProved();
}

}  // namespace norn::scenarios
