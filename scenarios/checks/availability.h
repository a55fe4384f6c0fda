#pragma once
// Which slots are served, and whether the cluster could serve the others: what bounded_outage excuses. ServiceWatch measures the times.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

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
  // Some fault is at work.
  void Trouble() { watch_.Trouble(seen_.now_ns()); }
  // The node answered a client with that error.
  void Refused(NodeNumber by, const std::string& error);

 private:
  SlotService ServiceOf(SlotId slot) const;
  // Returns how a replica could end the outage of that primary's slots.
  SlotService Succession(NodeNumber owner) const;
  bool Reaches(NodeNumber one, NodeNumber other) const;
  bool ReachesQuorum(NodeNumber from) const;
  bool ReachesPrimaries(NodeNumber from) const;
  bool Outvotes(NodeNumber candidate, NodeNumber owner) const;
  bool HasOldData(NodeNumber node) const;

  const SeenCluster& seen_;
  const std::vector<SlotId> watched_;
  ServiceWatch watch_;
  bool begun_ = false;
};

}  // namespace norn::scenarios
