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

struct CheckRow {
  CheckId id;
  std::string_view name;
  std::string_view doc;
};

// A run is named after the first of these that failed: causes before consequences.
inline constexpr std::array<CheckRow, kCheckCount> kChecks = {{
    {CheckId::kNoExtraReply, "no_extra_reply",
     "nothing arrives that was not requested, and everything that arrives is a reply"},
    {CheckId::kReplyOrder, "reply_order",
     "replies arrive in the order of the commands: each unique token returns to where it was sent"},
    {CheckId::kConnection, "connection",
     "without faults no connection closes and no command exceeds its timeout"},
    {CheckId::kExactModel, "exact_model",
     "one client, no faults: every reply equals the reference keyspace's, byte for byte"},
    {CheckId::kLinearizability, "linearizability",
     "the replies have an order that the reference keyspace allows, in every group of keys"},
    {CheckId::kModelEquality, "model_equality",
     "at the end, without load, SCAN, KEYS, DBSIZE and GET of every key describe the same "
     "keyspace"},
    {CheckId::kStartOrReason, "start_or_reason",
     "a node restarts with what its disk kept, or names the damaged file that prevents it"},
    {CheckId::kDurablePrefix, "durable_prefix",
     "after a restart the data is a prefix of what was executed, with all that the options promise "
     "to keep"},
    {CheckId::kExpiredNeverSeen, "expired_never_seen",
     "no node returns a value after its deadline, whatever its role and link"},
    {CheckId::kWaitNeverOverReports, "wait_never_over_reports",
     "after the primary is lost for good, at least as many replicas have a write as its WAIT "
     "returned"},
    {CheckId::kEndKeepsAll, "end_keeps_all",
     "after a planned shutdown of the primary, every replica has all that it acknowledged"},
    {CheckId::kSameHistorySameData, "same_history_same_data",
     "nodes at one offset of one replication history have the same DEBUG DIGEST"},
    {CheckId::kContinueAlongHistory, "continue_along_history",
     "a node that resumes has the data of its offset at that moment, and reaches its primary's "
     "history, offset and data"},
    {CheckId::kBoundedFullSyncs, "bounded_full_syncs",
     "after healing, nodes agree with few full synchronizations; during faults these become ever "
     "rarer"},
    {CheckId::kReplicasConverge, "replicas_converge",
     "after healing and without writes, every replica has its primary's history, offset and data"},
    {CheckId::kRolesSurvive, "roles_survive",
     "a node that restarts with the file written by CONFIG REWRITE has the role it had then"},
    {CheckId::kOneClaimant, "one_claimant",
     "cluster: no two nodes claim a slot with the same config epoch, and no node assigns slots to "
     "a replica"},
    {CheckId::kEpochsNeverFall, "epochs_never_fall",
     "cluster: the epochs of a node never decrease, and at the end no two primaries share one"},
    {CheckId::kVoteOnce, "vote_once",
     "cluster: a voter votes for one candidate in each ballot of a shard, also across restarts"},
    {CheckId::kBackedPromotions, "backed_promotions",
     "cluster: a node that takes over a shard has the votes of a quorum"},
    {CheckId::kCopiedPromotions, "copied_promotions",
     "cluster: a replica that was assigned to a shard is not elected before it has copied the "
     "data"},
    {CheckId::kBestPromotions, "best_promotions",
     "cluster: no eligible replica that the new primary could reach had more data; what a primary "
     "held back during a manual failover, its successor has"},
    {CheckId::kFailByQuorum, "fail_by_quorum",
     "cluster: a node is declared failed only while a quorum of voters suspects it"},
    {CheckId::kOneWriter, "one_writer",
     "cluster: at no instant can two nodes accept writes for one slot, and none did"},
    {CheckId::kOneOrder, "one_order",
     "cluster: while one node is primary, the writes of a key have one order that all replies "
     "show"},
    {CheckId::kLossModel, "loss_model",
     "cluster: acknowledged writes are lost only if their primary died or was cut off, the latest "
     "first; no order to change roles, move slots or stop loses one"},
    {CheckId::kWaitedSurvives, "waited_survives",
     "cluster: a write that every replica had is not lost when one of them takes over"},
    {CheckId::kNoResurrection, "no_resurrection",
     "cluster: what a new primary had lost does not return with a later one"},
    {CheckId::kFewElections, "few_elections",
     "cluster: no shard changes its primary without a fault, and a fault changes it few times"},
    {CheckId::kSlotsServed, "slots_served",
     "cluster: soon after the last fault every slot accepts writes"},
    {CheckId::kViewsConverge, "views_converge",
     "cluster: soon after the last fault all live nodes agree on members, roles, slots and "
     "failures; one primary for each shard, no replication loops"},
    {CheckId::kRedirectsReach, "redirects_reach",
     "cluster: without faults, redirects lead from any node to a slot's owner in at most 5 hops"},
    {CheckId::kForgottenStays, "forgotten_stays",
     "cluster: a forgotten node returns only after its time has passed, or by an order"},
    {CheckId::kTiesGoToData, "ties_go_to_data",
     "cluster: of two primaries of a shard with the same epoch, the one with more data stays"},
    {CheckId::kBoundedOutage, "bounded_outage",
     "cluster: while a quorum and a replica with data live, each slot soon has a primary that "
     "accepts writes; a replica with older data may wait for a newer one"},
    {CheckId::kShortPause, "short_pause",
     "cluster: without faults, a manual failover delays writes for at most 100 ms"},
    {CheckId::kOneHolder, "one_holder",
     "cluster: without faults, the keys of a moved slot are only in the shard that owns it"},
    {CheckId::kNoneRefused, "none_refused",
     "cluster: without faults, a manual failover delays clients but refuses no command"},
    {CheckId::kVerdictsTold, "verdicts_told",
     "cluster: with a healthy network, the first node to declare a failure informs all others"},
    {CheckId::kServiceLevel, "service_level",
     "cluster: the share of requests that [ending] requires is answered correctly and in time, "
     "faults or not"},
    {CheckId::kDecisionsReplay, "decisions_replay",
     "cluster: a node's recorded inputs, replayed, lead to the same decisions"},
    {CheckId::kErrorsJustified, "errors_justified",
     "a node refuses a command (OOM, MISCONF, NOPERM, CLUSTERDOWN ...) only for a cause that is "
     "there"},
    {CheckId::kRepliesTrue, "replies_true",
     "drill: every reply shows what the keys held at one moment, and no element is lost or "
     "repeated"},
    {CheckId::kCopiesEqual, "copies_equal",
     "drill: replicas, files and copies of a key hold the same values, deadlines and stream groups "
     "as the original"},
    {CheckId::kOptionsHold, "options_hold",
     "drill: limits, ACL rules, certificates and cluster options have the effect that they "
     "promise"},
    {CheckId::kInnerRules, "inner_rules",
     "drill: at every step, no node acknowledges more than its disk has, a data id returns only "
     "with its data, a voter table has one successor, and a search index equals its keys"},
    {CheckId::kShortTurns, "short_turns",
     "drill: between two yields no thread does more housekeeping than its clients may wait for"},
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
