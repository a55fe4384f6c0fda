#include "scenarios/tools/explain/reasons.h"

#include <algorithm>
#include <iterator>

#include "engine/base/check.h"

namespace norn::scenarios {
namespace {

constexpr ReasonRow kReasons[] = {
    {Reason::kPrimaryUp, "primary up",
     "The voter had not heard of the failure yet when it was asked, or still reached the primary.",
     "If the voter learnt of it a moment later, the replica was only too early: it asks again "
     "after four node timeouts, so a shorter cluster-node-timeout shortens the wait. If it never "
     "did, look for a cut between this voter and the others, on the port of the cluster bus too.",
     "the primary is up"},
    {Reason::kAlreadyVoted, "already voted",
     "The voter gave its one vote of this epoch to another replica, perhaps of another shard.",
     "Nothing to do: the other replica wins, or the next attempt has a new epoch.",
     "it promised a later ballot"},
    {Reason::kVotedLately, "voted lately",
     "The voter voted for a replica of the same primary less than two node timeouts ago (Redis, "
     "and Valkey to 8.0).",
     "Nothing to do: the replica asks again. A shorter cluster-node-timeout shortens the wait.",
     ""},
    {Reason::kOldEpoch, "old epoch",
     "The replica asked for an epoch that is over, as it had missed an election.",
     "Nothing to do: it learns the present epoch, and asks again.", ""},
    {Reason::kOldSlots, "old slots",
     "The replica missed that its primary raised its config epoch, or another node owns a slot of "
     "the shard now.",
     "Do not send the replica CLUSTER REPLICATE or CLUSTER RESET before you know which: in the "
     "first case it holds the only copy of the data.",
     "the shard has a later primary"},
    {Reason::kNotAReplica, "not a replica", "To the voter the candidate is a primary itself.",
     "Compare CLUSTER NODES of both: one of them has an old view.", ""},
    {Reason::kPrimaryUnknown, "primary unknown",
     "The voter does not know the primary that the replica follows: it was forgotten (CLUSTER "
     "FORGET), or they never met.",
     "Compare CLUSTER NODES of both.", ""},
    {Reason::kNotReady, "not ready",
     "The voter started a moment ago, and may have promised something before.",
     "Nothing to do: it votes again after the node timeout.",
     "it started a moment ago, or knows too little"},
    {Reason::kNotAMember, "not a member",
     "The voter (norn) does not know the candidate as a member of that shard.",
     "Compare CLUSTER SHARDS of both nodes.",
     "it does not know this node as a member of the shard"},
    {Reason::kLeaseHeld, "lease held",
     "The primary may still accept writes, as its lease from the voter (norn) is not over.",
     "Nothing to do: the lease ends within three quarters of cluster-node-timeout.",
     "the primary's lease still holds"},
    {Reason::kLessData, "less data", "Another replica of the shard has more of the data (norn).",
     "Nothing to do: that one is elected. If it is not, look at why not.",
     "another replica has more data"},
    {Reason::kNoData, "no data",
     "The replica has not completed its first synchronization, or restarted without its data.",
     "Start the old primary again: it has the data.", "this node has no data", true},
    {Reason::kOldData, "old data",
     "The replica's data predates the last failover of the shard, and a node with newer data may "
     "return (norn).",
     "Start the node with the newer data.", "later data may come back yet"},
    {Reason::kNotInSync, "not in sync",
     "The replica is not in the shard's in-sync set, so it may lack acknowledged writes (norn).",
     "Start a member of the set with its data.", "this node is not in the in-sync set"},
    {Reason::kDataTooOld, "data too old",
     "Before the primary failed, the replica had been without it for longer than "
     "cluster-replica-validity-factor x cluster-node-timeout + repl-ping-replica-period (160 s by "
     "default).",
     "Find out why it was disconnected: an unfinished copy, a wrong password, a full output "
     "buffer.",
     "", true},
    {Reason::kWaiting, "waiting",
     "The last attempt of the replica is less than four node timeouts ago.",
     "Nothing to do: it asks again. Look at why that attempt failed.", ""},
    {Reason::kExpired, "expired",
     "The replica had too few votes within two node timeouts, and gave up this attempt.",
     "Look at which voters did not answer, or why they denied.", ""},
    {Reason::kNoMajority, "no majority",
     "More than half of all votes are needed, those of failed nodes counted. In Redis and Valkey "
     "only primaries with slots vote; in norn replicas and witnesses do too.",
     "Bring back failed nodes, or the network between them.", ""},
    {Reason::kMinority, "minority", "The replica (norn) reaches no more than half of the voters.",
     "Bring back failed nodes, or the network between the replica and the others.", "", true},
    {Reason::kForbidden, "forbidden", "The replica is configured never to take over on its own.",
     "Start the old primary again, or change that setting.", "", true},
    {Reason::kForeignData, "foreign data",
     "The dataset of the replica belongs to another shard (norn).",
     "It may be elected once it has copied its primary's data.", "", true},
    {Reason::kAwaitsMember, "awaits member",
     "The replica (norn) waits for its primary or another member that may have more data.",
     "Start the node that its log names in \"Waiting for node\", or let the wait run out.", "",
     true},
    {Reason::kShutsDown, "shuts down", "The replica (norn) was writing its final snapshot.",
     "Start it again, or the old primary.", "", true},
    {Reason::kHopeless, "hopeless",
     "So many voters denied the vote that a majority was out of reach.",
     "Nothing to do: the replica starts another election at once, with a new epoch.", ""},
    {Reason::kOvertaken, "overtaken",
     "Another node claimed an equal or later epoch while the replica waited for votes.",
     "Nothing to do: the replica asks again with a new epoch.", ""},
    {Reason::kSilent, "silent", "The replica knew of the failure, and says nothing of an election.",
     "Look at cluster-replica-no-failover, and in CLUSTER NODES at whether it followed this "
     "primary. "
     "Redis and Valkey name other reasons only cluster-node-timeout + 5 s after the failure: the "
     "log "
     "may end before.",
     ""},
};

}  // namespace

std::span<const ReasonRow> Reasons() { return kReasons; }

const ReasonRow& RowOf(Reason reason) {
  const auto* const row =
      std::find_if(std::begin(kReasons), std::end(kReasons),
                   [reason](const ReasonRow& one) { return one.reason == reason; });
  CHECK(row != std::end(kReasons));
  return *row;
}

}  // namespace norn::scenarios
