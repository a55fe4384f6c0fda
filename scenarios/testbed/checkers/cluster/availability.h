#pragma once
// Which slots are served, and whether the cluster could serve the others: what bounded_outage excuses. OutageChecker measures the times.
//
// With synchronous replication an outage has two more excuses, both from net/replication/synchronous.md: no member of the in-sync set
// can be elected, or the primary reaches fewer replicas than min-sync-replicas.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/checkers/cluster/in_sync_book.h"
#include "scenarios/testbed/checkers/cluster/outage_checker.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

class Availability {
 public:
  // `watched`: slots that are to be served.
  Availability(const SeenCluster& seen, std::vector<SlotId> watched, const Disruptions& disruptions,
               OutageChecker& outages)
      : seen_(seen),
        watched_(std::move(watched)),
        disruptions_(disruptions),
        watch_(outages),
        records_(seen.size()) {}

  // The cluster is whole: from now on it has to serve.
  void Begin() { begun_ = true; }
  // Looks at the slots, if that is due.
  void Look();
  // The node has started again and speaks on the bus; it has no view until its start ends.
  void Returned(NodeNumber node) { returned_.insert(node); }
  void Died(NodeNumber node, FilesKeep files);
  // The node answered a client with that error.
  void Refused(NodeNumber by, const std::string& error);

  // Tells the checker whether the cluster is able to serve clients: each shard has a member that may lead, and that reaches a quorum,
  // the other primaries and min-sync-replicas further members. Where a setting or a slow node may stop writes, it is not. Also tells it
  // whether a shard may have to wait for a member with later data.
  void LookForClients();

 private:
  struct NodeRecord {
    int64_t offset = 0;
    Instant replicated_at = Instant::Past();  // in this life
    Instant led_at = Instant::Past();         // as a primary that reached a quorum
    Instant down_since = Instant::Never();    // until its data id is seen again
  };

  enum class Voters : uint8_t { kAll, kThatAdmitIt };

  void Record(NodeNumber node);
  bool MayBeRefusing() const;
  bool KnowEachOther() const;
  std::set<cluster::ClusterShardId> ShardsThatNeedAPrimary() const;
  bool MayLead(NodeNumber node) const;
  bool MayAwaitMember(NodeNumber node) const;
  bool HearsOtherShards(NodeNumber node) const;
  bool MustRecoverUncleanly(NodeNumber node) const;
  bool IsEligible(NodeNumber node) const;
  bool IsQuorum(uint32_t votes, NodeNumber of) const;
  void NoteDataId(NodeNumber node);
  bool AwaitsPrimary(NodeNumber node) const;
  SlotService ServiceOf(SlotId slot) const;
  // Of a primary that holds its lease and refuses writes.
  SlotService Shortage(NodeNumber primary) const;
  // Returns how a replica could end the outage of that primary's slots.
  SlotService Succession(NodeNumber owner) const;
  bool Reaches(NodeNumber one, NodeNumber other) const;
  bool ReachesQuorum(NodeNumber from, Voters voters) const;
  bool Admits(NodeNumber voter, NodeNumber candidate) const;
  bool ReachesPrimaries(NodeNumber from) const;
  bool Outvotes(NodeNumber candidate, NodeNumber owner) const;
  bool IsHeard(NodeNumber node) const;
  bool HasOldData(NodeNumber node) const;

  const SeenCluster& seen_;
  const std::vector<SlotId> watched_;
  const Disruptions& disruptions_;
  OutageChecker& watch_;
  std::vector<NodeRecord> records_;
  bool was_fault_tolerant_ = false;  // before the first fault it could do without any one voter
  InSyncBook in_sync_;
  bool begun_ = false;
  std::set<NodeNumber> returned_;  // since the last look
};

}  // namespace norn::scenarios
