// All checks. A new checker is a file that defines its factory, a CheckId, and a row here.

#include <array>
#include <memory>
#include "scenarios/testbed/checkers/checker.h"

namespace norn::scenarios {

using CheckerFactory = std::unique_ptr<Checker>(const CheckerContext&);
CheckerFactory MakeLinearizabilityChecker, MakeResumeChecker, MakeFewElectionsChecker,
    MakeDecisionsReplayChecker, MakeInnerRulesChecker, MakeShortTurnsChecker, MakeMovedKeysChecker,
    MakePositionChecker, MakeBestRecoversChecker, MakeLastCopyChecker;

constinit const std::array<CheckRow, kCheckCount> kChecks = {{
    {CheckId::kNoExtraReply, "no_extra_reply", scope::kStandalone,
     "nothing arrives that was not requested, and everything that arrives is a reply"},
    {CheckId::kReplyOrder, "reply_order", scope::kStandalone,
     "replies arrive in the order of the commands: each unique token returns to where it was sent"},
    {CheckId::kConnection, "connection", scope::kStandalone | scope::kSteps | scope::kDrill,
     "without faults no connection closes and no command exceeds its timeout"},
    {CheckId::kLinearizability, "linearizability", scope::kStandalone,
     "the replies have an order that the reference keyspace allows, in every group of keys",
     MakeLinearizabilityChecker},
    {CheckId::kModelEquality, "model_equality", scope::kStandalone,
     "at the end, without load, SCAN, KEYS, DBSIZE and GET of every key describe the same "
     "keyspace"},
    {CheckId::kStartOrReason, "start_or_reason", scope::kStandalone,
     "a node restarts with what its disk kept, or names the damaged file that prevents it"},
    {CheckId::kDurablePrefix, "durable_prefix", scope::kStandalone,
     "after a restart the data is a prefix of what was executed, with all that the options promise "
     "to keep",
     nullptr, kAllFaults & ~FaultsOf({FaultKind::kWipe, FaultKind::kDiskSwap})},
    {CheckId::kExpiredNeverSeen, "expired_never_seen", scope::kStandalone,
     "no node returns a value after its deadline, whatever its role and link", nullptr,
     kAllFaults & ~kClockFaults},
    {CheckId::kWaitNeverOverReports, "wait_never_over_reports", scope::kStandalone,
     "after the primary is lost for good, at least as many replicas have a write as its WAIT "
     "returned"},
    {CheckId::kEndKeepsAll, "end_keeps_all", scope::kStandalone,
     "after a planned shutdown of the primary, every replica has all that it acknowledged"},
    {CheckId::kSameHistorySameData, "same_history_same_data", scope::kStandalone | scope::kCluster,
     "nodes at one offset of one replication history have the same DEBUG DIGEST"},
    {CheckId::kContinueAlongHistory, "continue_along_history", scope::kAll,
     "a node has the data of its offset, also when it starts, resumes or takes over, and reaches "
     "its primary's history, offset and data",
     MakeResumeChecker},
    {CheckId::kBoundedFullSyncs, "bounded_full_syncs", scope::kStandalone | scope::kCluster,
     "after healing, nodes agree with few full synchronizations; during faults these become ever "
     "rarer"},
    {CheckId::kReplicasConverge, "replicas_converge", scope::kStandalone | scope::kCluster,
     "after healing and without writes, every replica has its primary's history, offset and data"},
    {CheckId::kRolesSurvive, "roles_survive", scope::kStandalone,
     "a node that restarts with the file written by CONFIG REWRITE has the role it had then"},
    {CheckId::kOneClaimant, "one_claimant", scope::kEveryCluster,
     "no two nodes claim a slot with the same config epoch, and no node assigns slots to "
     "a replica"},
    {CheckId::kEpochsNeverFall, "epochs_never_fall", scope::kEveryCluster,
     "the epochs of a node never decrease, and at the end no two primaries share one"},
    {CheckId::kVoteOnce, "vote_once", scope::kEveryCluster,
     "a voter votes for one candidate in each ballot of a shard, also across restarts"},
    {CheckId::kBackedPromotions, "backed_promotions", scope::kEveryCluster,
     "a node that takes over a shard has the votes of a quorum"},
    {CheckId::kCopiedPromotions, "copied_promotions", scope::kEveryCluster,
     "a replica that was assigned to a shard is not elected before it has copied the "
     "data"},
    {CheckId::kBestPromotions, "best_promotions", scope::kEveryCluster,
     "no eligible replica that the new primary could reach had more data, and no later term was "
     "led a moment ago; what a primary "
     "held back during a manual failover, its successor has"},
    {CheckId::kOneWriter, "one_writer", scope::kEveryCluster,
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
     "what a new primary had lost does not return with a replica that has copied it"},
    {CheckId::kFewElections, "few_elections", scope::kAnyCluster,
     "no shard changes its primary without a fault, and a fault changes it few times",
     MakeFewElectionsChecker},
    {CheckId::kSlotsServed, "slots_served", scope::kCluster | scope::kSteps,
     "soon after the last fault every slot accepts writes"},
    {CheckId::kViewsConverge, "views_converge", scope::kCluster,
     "soon after the last fault all live nodes agree on members, roles, slots and "
     "failures; one primary for each shard, no replication loops"},
    {CheckId::kRedirectsReach, "redirects_reach", scope::kCluster,
     "without faults, redirects lead from any node to a slot's owner in at most 5 hops"},
    {CheckId::kForgottenStays, "forgotten_stays", scope::kEveryCluster,
     "a forgotten node returns only after its time has passed, or by an order"},
    {CheckId::kTiesGoToData, "ties_go_to_data", scope::kEveryCluster,
     "of two primaries of a shard with the same epoch, the one with more data stays"},
    {CheckId::kBoundedOutage, "bounded_outage", scope::kCluster | scope::kSteps,
     "while a quorum and a replica with data live, each slot soon has a primary that "
     "accepts writes; a replica with older data may wait for a newer one"},
    {CheckId::kShortPause, "short_pause", scope::kCluster,
     "without faults, a manual failover delays writes for at most 100 ms"},
    {CheckId::kOneHolder, "one_holder", scope::kCluster,
     "without faults, the keys of a moved slot are only in the shard that owns it"},
    {CheckId::kNoneRefused, "none_refused", scope::kCluster,
     "without faults, a manual failover delays clients but refuses no command"},
    {CheckId::kServiceLevel, "service_level", scope::kCluster,
     "the share of requests that [ending] requires is answered correctly and in time, "
     "faults or not"},
    {CheckId::kDecisionsReplay, "decisions_replay", scope::kEveryCluster,
     "a node's recorded inputs, replayed, lead to the same decisions", MakeDecisionsReplayChecker},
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
    {CheckId::kInnerRules, "inner_rules", scope::kAll & ~scope::kStandalone,
     "at every step, no node acknowledges more than its disk has, a data id returns only "
     "with its data, a voter table has one successor, and search indexes and key groups "
     "agree with the keys",
     MakeInnerRulesChecker},
    {CheckId::kShortTurns, "short_turns", scope::kAll,
     "between two yields no thread does more housekeeping than its clients may wait for",
     MakeShortTurnsChecker},
    {CheckId::kMovedKeysEqual, "moved_keys_equal", scope::kEveryCluster,
     "when slots change their owner in one piece, the target has the source's keys of all "
     "databases",
     MakeMovedKeysChecker},
    {CheckId::kKeyspaceModel, "keyspace_model", scope::kSteps,
     "a key that is overwritten and deleted has its last value; replicas and logs have what WAIT "
     "and WAITAOF confirm; a drawn key has its type, database, TTLs and whole value"},
    {CheckId::kPositionTrue, "position_true", scope::kClusterSteps,
     "a node's term and offset describe its data", MakePositionChecker},
    {CheckId::kBestRecovers, "best_recovers", scope::kClusterSteps,
     "no restarted node leads while a member that answers or loads is ahead",
     MakeBestRecoversChecker},
    {CheckId::kLastCopyKept, "last_copy_kept", scope::kClusterSteps,
     "no unclean election erases the last durable copy of a write", MakeLastCopyChecker},
}};

}  // namespace norn::scenarios
