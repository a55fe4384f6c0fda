#include "engine/cluster/member/failover_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace norn::cluster {
namespace {

using Level = member_action::Log::Level;

// Steps come every 100 ms.
constexpr Duration kPauseMin = Duration::Seconds(1);
constexpr Duration kOverdue = Duration::Seconds(1);
constexpr Duration kRepeatMin = Duration::Seconds(1);
constexpr Duration kRepeat = Duration::Seconds(60);

std::string_view NameOf(DenialReason reason) {
  switch (reason) {
    case DenialReason::kNotReady:
      return "it started a moment ago, or knows too little";
    case DenialReason::kNotACandidate:
      return "it does not know this node as a member of the shard";
    case DenialReason::kOldBallot:
      return "it promised a later ballot";
    case DenialReason::kStaleConfig:
      return "the shard has a later primary";
    case DenialReason::kPrimaryUp:
      return "the primary is up";
    case DenialReason::kLeaseHeld:
      return "the primary's lease still holds";
    case DenialReason::kBetterReplica:
      return "another replica has more data";
    case DenialReason::kNoData:
      return "this node has no data";
    case DenialReason::kOldData:
      return "later data may come back yet";
    case DenialReason::kNotInSync:
      return "this node is not in the in-sync set";
  }
  return "an unknown reason";  // of a later release
}

std::string_view NameOf(Obstacle obstacle) {
  switch (obstacle) {
    case Obstacle::kForbidden:
      return "cluster-replica-no-failover is yes.";
    case Obstacle::kNoData:
      return "This replica has no complete copy of its primary's data.";
    case Obstacle::kNoQuorum:
      return "This replica does not reach a majority of the voters.";
    case Obstacle::kDataTooOld:
      return "Disconnected from primary for longer than cluster-replica-validity-factor allows.";
    case Obstacle::kRestarted:
      return "Disconnected from primary since this node started, so its files may be older than "
             "the primary's. If the primary is lost for good, send CLUSTER FAILOVER FORCE to "
             "the replica with the greatest master_repl_offset.";
    case Obstacle::kOtherMember:
      return "Another member of the shard may have more data.";
    case Obstacle::kNone:
      break;
  }
  return "Waiting for votes, but majority still not reached.";
}

}  // namespace

void FailoverLog::NotePause(Instant now) {
  const Duration gap = now - context_.last_step;
  // Before its first step a node loads its data.
  if (gap < kPauseMin || context_.last_step == context_.born) return;
  context_.Note(Level::kWarning,
                fmt::format("This node stood still for {} milliseconds: it was paused, blocked or "
                            "without CPU time.",
                            gap.millis()));
}

bool FailoverLog::IsOverdue(Instant now) const {
  if (context_.self().is_primary()) return false;
  const ClusterNode* const primary = context_.view->Find(context_.self().primary);
  return primary != nullptr && context_.view->HoldsKeys(*primary) &&
         primary->health == Health::kFailed && now - primary->failed_at >= kOverdue;
}

void FailoverLog::Step(const SelfFacts& facts, Instant now) {
  const bool caught_up = context_.election->HasCaughtUp(facts.history);
  if (!std::exchange(caught_up_, caught_up) && caught_up) {
    context_.Note(Level::kNotice,
                  "All primary replication stream processed, manual failover can start.");
  }
  if (!IsOverdue(now)) {
    logged_at_ = Instant::Past();
    denials_ = 0;
    return;
  }
  const Obstacle obstacle = Election::ObstacleOf(facts);
  const Duration quiet = obstacle == obstacle_ ? kRepeat : kRepeatMin;
  if (logged_at_ != Instant::Past() && now - logged_at_ < quiet) return;
  obstacle_ = obstacle;
  logged_at_ = now;
  denials_ = 0;
  const bool stops = context_.recovery.wait() == ShardRecovery::Wait::kShutdown;
  context_.Note(Level::kWarning,
                fmt::format("Currently unable to failover: {}",
                            stops ? "This replica is shutting down." : NameOf(obstacle)));
}

void FailoverLog::OnDenial(const BallotDenial& denial, Instant now) {
  // The reasons of later releases share the last bit.
  const uint32_t bit = uint32_t{1} << std::min(static_cast<uint32_t>(denial.reason), 31U);
  const bool is_news = IsOverdue(now) && (denials_ & bit) == 0;
  if (is_news) denials_ |= bit;
  context_.Note(is_news ? Level::kNotice : Level::kVerbose,
                fmt::format("Ballot {} denied by {}: {}; it promised {}", denial.ballot,
                            denial.voter.view(), NameOf(denial.reason), denial.seen));
}

}  // namespace norn::cluster
