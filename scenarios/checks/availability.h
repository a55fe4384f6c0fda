#pragma once
// Which slots are served, and whether the cluster could serve the others: what bounded_outage excuses. ServiceWatch measures the times.
//
// With synchronous replication an outage has two more excuses, both from server/manual/durability.md: no member of the in-sync set
// can be elected, or the primary reaches fewer replicas than min-sync-replicas.

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/checks/in_sync_book.h"
#include "scenarios/checks/seen_cluster.h"
#include "scenarios/checks/service_watch.h"

namespace norn::scenarios {

class Availability {
 public:
  // `watched`: slots that are to be served.
  Availability(const SeenCluster& seen, std::vector<SlotId> watched, const ServiceBounds& bounds,
               CheckTallies& tallies)
      : seen_(seen), watched_(std::move(watched)), watch_(bounds, tallies) {}

  // The cluster is whole: from now on it has to serve.
  void Begin() { begun_ = true; }
  // Looks at the slots, if that is due.
  void Look();
  // The node has started again and speaks on the bus; it has no view until its start ends.
  void Returned(NodeNumber node) { returned_.insert(node); }
  void Died(NodeNumber node, FilesKeep files);
  // Some fault is at work.
  void Trouble() { watch_.Trouble(seen_.now_ns()); }
  // The node answered a client with that error.
  void Refused(NodeNumber by, const std::string& error);

 private:
  enum class Voters : uint8_t { kAll, kThatAdmitIt };

  void NoteDataId(NodeNumber node);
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
  ServiceWatch watch_;
  InSyncBook in_sync_;
  bool begun_ = false;
  std::set<NodeNumber> returned_;  // since the last look
};

}  // namespace norn::scenarios
