#pragma once
// The checks that a scenario may ask for, and what each found in one run.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace norn::scenarios {

enum class CheckId : uint8_t {
  kNoExtraReply,
  kReplyOrder,
  kConnection,
  kExactModel,
  kLinearizability,
  kModelEquality,
  kStartOrReason,
  kDurablePrefix,
  kExpiredNeverSeen,
  kWaitNeverOverReports,
  kEndKeepsAll,
  kSameHistorySameData,
  kContinueAlongHistory,
  kBoundedFullSyncs,
  kReplicasConverge,
  kRolesSurvive,
  kOneClaimant,
  kEpochsNeverFall,
  kVoteOnce,
  kBackedPromotions,
  kCopiedPromotions,
  kBestPromotions,
  kFailByQuorum,
  kOneWriter,
  kOneOrder,
  kLossModel,
  kWaitedSurvives,
  kNoResurrection,
  kFewElections,
  kSlotsServed,
  kViewsConverge,
  kRedirectsReach,
  kForgottenStays,
  kTiesGoToData,
  kBoundedOutage,
  kShortPause,
  kOneHolder,
  kNoneRefused,
  kVerdictsTold,
  kServiceLevel,
  kDecisionsReplay,
  kErrorsJustified,
  kRepliesTrue,
  kCopiesEqual,
  kOptionsHold,
  kInnerRules,
  kShortTurns,
};
inline constexpr size_t kCheckCount = 47;

// A set of kinds of scenario.
using Scope = uint32_t;

namespace scope {
inline constexpr Scope kStandalone = 1U << 0;  // one node, or a primary with replicas; no steps
inline constexpr Scope kCluster = 1U << 1;     // no steps
inline constexpr Scope kStandaloneSteps = 1U << 2;
inline constexpr Scope kClusterSteps = 1U << 3;
inline constexpr Scope kDrill = 1U << 4;  // any but `script`

inline constexpr Scope kSteps = kStandaloneSteps | kClusterSteps;
inline constexpr Scope kAnyCluster = kCluster | kClusterSteps;
inline constexpr Scope kAll = kStandalone | kCluster | kSteps | kDrill;
}  // namespace scope

struct CheckRow {
  CheckId id;
  std::string_view name;
  Scope scope;
  std::string_view doc;

  constexpr bool AppliesTo(Scope any) const { return (scope & any) != 0; }
};

// A run is named after the first of these that failed: causes before consequences.
inline constexpr std::array<CheckRow, kCheckCount> kChecks = {{
    {CheckId::kNoExtraReply, "no_extra_reply", scope::kStandalone,
     "nothing arrives that was not requested, and everything that arrives is a reply"},
    {CheckId::kReplyOrder, "reply_order", scope::kStandalone,
     "replies arrive in the order of the commands: each unique token returns to where it was sent"},
    {CheckId::kConnection, "connection", scope::kStandalone | scope::kSteps | scope::kDrill,
     "without faults no connection closes and no command exceeds its timeout"},
    {CheckId::kExactModel, "exact_model", scope::kStandalone,
     "one client, no faults: every reply equals the reference keyspace's, byte for byte"},
    {CheckId::kLinearizability, "linearizability", scope::kStandalone,
     "the replies have an order that the reference keyspace allows, in every group of keys"},
    {CheckId::kModelEquality, "model_equality", scope::kStandalone,
     "at the end, without load, SCAN, KEYS, DBSIZE and GET of every key describe the same "
     "keyspace"},
    {CheckId::kStartOrReason, "start_or_reason", scope::kStandalone,
     "a node restarts with what its disk kept, or names the damaged file that prevents it"},
    {CheckId::kDurablePrefix, "durable_prefix", scope::kStandalone,
     "after a restart the data is a prefix of what was executed, with all that the options promise "
     "to keep"},
    {CheckId::kExpiredNeverSeen, "expired_never_seen", scope::kStandalone,
     "no node returns a value after its deadline, whatever its role and link"},
    {CheckId::kWaitNeverOverReports, "wait_never_over_reports", scope::kStandalone,
     "after the primary is lost for good, at least as many replicas have a write as its WAIT "
     "returned"},
    {CheckId::kEndKeepsAll, "end_keeps_all", scope::kStandalone,
     "after a planned shutdown of the primary, every replica has all that it acknowledged"},
    {CheckId::kSameHistorySameData, "same_history_same_data", scope::kStandalone | scope::kCluster,
     "nodes at one offset of one replication history have the same DEBUG DIGEST"},
    {CheckId::kContinueAlongHistory, "continue_along_history", scope::kStandalone | scope::kSteps,
     "a node that resumes has the data of its offset at that moment, and reaches its primary's "
     "history, offset and data"},
    {CheckId::kBoundedFullSyncs, "bounded_full_syncs", scope::kStandalone | scope::kCluster,
     "after healing, nodes agree with few full synchronizations; during faults these become ever "
     "rarer"},
    {CheckId::kReplicasConverge, "replicas_converge", scope::kStandalone | scope::kCluster,
     "after healing and without writes, every replica has its primary's history, offset and data"},
    {CheckId::kRolesSurvive, "roles_survive", scope::kStandalone,
     "a node that restarts with the file written by CONFIG REWRITE has the role it had then"},
    {CheckId::kOneClaimant, "one_claimant", scope::kAnyCluster,
     "no two nodes claim a slot with the same config epoch, and no node assigns slots to "
     "a replica"},
    {CheckId::kEpochsNeverFall, "epochs_never_fall", scope::kAnyCluster,
     "the epochs of a node never decrease, and at the end no two primaries share one"},
    {CheckId::kVoteOnce, "vote_once", scope::kAnyCluster,
     "a voter votes for one candidate in each ballot of a shard, also across restarts"},
    {CheckId::kBackedPromotions, "backed_promotions", scope::kAnyCluster,
     "a node that takes over a shard has the votes of a quorum"},
    {CheckId::kCopiedPromotions, "copied_promotions", scope::kAnyCluster,
     "a replica that was assigned to a shard is not elected before it has copied the "
     "data"},
    {CheckId::kBestPromotions, "best_promotions", scope::kAnyCluster,
     "no eligible replica that the new primary could reach had more data; what a primary "
     "held back during a manual failover, its successor has"},
    {CheckId::kFailByQuorum, "fail_by_quorum", scope::kAnyCluster,
     "a node is declared failed only while a quorum of voters suspects it"},
    {CheckId::kOneWriter, "one_writer", scope::kAnyCluster,
     "at no instant can two nodes accept writes for one slot, and none did"},
    {CheckId::kOneOrder, "one_order", scope::kCluster | scope::kSteps,
     "while one node is primary, the writes of a key have one order that all replies "
     "show"},
    {CheckId::kLossModel, "loss_model", scope::kCluster | scope::kSteps,
     "acknowledged writes are lost only if their primary died or was cut off, the latest "
     "first; no order to change roles, move slots or stop loses one"},
    {CheckId::kWaitedSurvives, "waited_survives", scope::kAnyCluster,
     "a write that every replica had is not lost when one of them takes over"},
    {CheckId::kNoResurrection, "no_resurrection", scope::kAnyCluster,
     "what a new primary had lost does not return with a later one"},
    {CheckId::kFewElections, "few_elections", scope::kCluster,
     "no shard changes its primary without a fault, and a fault changes it few times"},
    {CheckId::kSlotsServed, "slots_served", scope::kCluster,
     "soon after the last fault every slot accepts writes"},
    {CheckId::kViewsConverge, "views_converge", scope::kCluster,
     "soon after the last fault all live nodes agree on members, roles, slots and "
     "failures; one primary for each shard, no replication loops"},
    {CheckId::kRedirectsReach, "redirects_reach", scope::kCluster,
     "without faults, redirects lead from any node to a slot's owner in at most 5 hops"},
    {CheckId::kForgottenStays, "forgotten_stays", scope::kAnyCluster,
     "a forgotten node returns only after its time has passed, or by an order"},
    {CheckId::kTiesGoToData, "ties_go_to_data", scope::kAnyCluster,
     "of two primaries of a shard with the same epoch, the one with more data stays"},
    {CheckId::kBoundedOutage, "bounded_outage", scope::kCluster,
     "while a quorum and a replica with data live, each slot soon has a primary that "
     "accepts writes; a replica with older data may wait for a newer one"},
    {CheckId::kShortPause, "short_pause", scope::kCluster,
     "without faults, a manual failover delays writes for at most 100 ms"},
    {CheckId::kOneHolder, "one_holder", scope::kCluster,
     "without faults, the keys of a moved slot are only in the shard that owns it"},
    {CheckId::kNoneRefused, "none_refused", scope::kCluster,
     "without faults, a manual failover delays clients but refuses no command"},
    {CheckId::kVerdictsTold, "verdicts_told", scope::kAnyCluster,
     "with a healthy network, the first node to declare a failure informs all others"},
    {CheckId::kServiceLevel, "service_level", scope::kCluster,
     "the share of requests that [ending] requires is answered correctly and in time, "
     "faults or not"},
    {CheckId::kDecisionsReplay, "decisions_replay", scope::kCluster,
     "a node's recorded inputs, replayed, lead to the same decisions"},
    {CheckId::kErrorsJustified, "errors_justified", scope::kAll,
     "a node refuses a command (OOM, MISCONF, NOPERM, CLUSTERDOWN ...) only for a cause that is "
     "there"},
    {CheckId::kRepliesTrue, "replies_true", scope::kSteps | scope::kDrill,
     "every reply shows what the keys held at one moment, and no element is lost or "
     "repeated"},
    {CheckId::kCopiesEqual, "copies_equal", scope::kSteps | scope::kDrill,
     "replicas, files and copies of a key hold the same values, deadlines and stream groups "
     "as the original"},
    {CheckId::kOptionsHold, "options_hold", scope::kSteps | scope::kDrill,
     "limits, ACL rules, certificates and cluster options have the effect that they "
     "promise"},
    {CheckId::kInnerRules, "inner_rules", scope::kSteps | scope::kDrill,
     "at every step, no node acknowledges more than its disk has, a data id returns only "
     "with its data, a voter table has one successor, and a search index equals its keys"},
    {CheckId::kShortTurns, "short_turns", scope::kSteps | scope::kDrill,
     "between two yields no thread does more housekeeping than its clients may wait for"},
}};

// What one check did in one run.
struct CheckTally {
  uint64_t examined = 0;
  uint64_t failures = 0;
  std::string message;  // of the first failure

  void Fail(std::string why) {
    if (failures++ == 0) message = std::move(why);
  }
};

using CheckTallies = std::array<CheckTally, kCheckCount>;

inline CheckTally& At(CheckTallies& tallies, CheckId id) {
  return tallies[static_cast<size_t>(id)];
}

}  // namespace norn::scenarios
