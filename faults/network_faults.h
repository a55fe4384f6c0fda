#pragma once
// NetworkFaults: faults of the links between machines, and between machines and clients: cuts of every shape, resets, latency, loss, low
// bandwidth, refusals, flipped bits. What a cut holds back arrives when it ends, as with TCP.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "faults/fault_tracker.h"
#include "faults/machine_set.h"
#include "faults/wires.h"

namespace norn::faults {

class NetworkFaults {
 public:
  // Keeps the references.
  NetworkFaults(const Targets& targets, MachineSet& machines, FaultTracker& tracker);

  // Returns whether it fired. A fault that is not of the network never does.
  bool Fire(const PlannedFault& fault);
  // Restores the links that are slowed or cut one way, and cancels cuts that have not begun. The tracker ends the other faults.
  void Heal();
  // Whether no link is slowed or cut one way.
  bool quiet() const { return faulty_links_.empty(); }

 private:
  // Between a client and a server, or two servers.
  struct Link {
    uint64_t number = 0;
    sim::NodeIndex host;
    sim::NodeIndex server;
    const Bystander* client = nullptr;
  };
  struct FaultyLink {
    Link link;
    Wires::Id ailment = 0;
  };

  bool FireReset(const PlannedFault& fault);
  bool FireSlowLink(const PlannedFault& fault);
  bool FireHalfOpen(const PlannedFault& fault);
  bool FirePartition(const PlannedFault& fault);
  bool Ail(const PlannedFault& fault, Directions directions, const Ailment& ailment,
           uint64_t sim::LinkCounters::*counter);
  bool Cut(const PlannedFault& fault, Directions directions);
  bool FireWholeLink(const PlannedFault& fault);
  bool FirePartialPartition(const PlannedFault& fault);
  bool FireSplit(const PlannedFault& fault);
  Directions AcrossSides() const;
  bool FireMajoritiesRing(const PlannedFault& fault);
  bool FireIsolate(const PlannedFault& fault);
  bool FireSwizzle(const PlannedFault& fault);
  void CutInTurn(const MachineState& one, Duration span, const std::shared_ptr<bool>& met);
  Directions AwayFromOthers(const MachineState& one) const;
  Directions AwayFromClients(const MachineState& one) const;
  bool FireRefused(const PlannedFault& fault);
  bool FireCorrupt(const PlannedFault& fault);
  bool FireClientsCut(const PlannedFault& fault);

  Link PairNumber(uint64_t number) const;  // of two machines
  Link ClientNumber(uint64_t number) const;
  uint64_t ClientLinks() const;
  std::optional<Link> LinkOf(const PlannedFault& fault) const;
  std::optional<Link> PairOf(const PlannedFault& fault) const;
  // That is neither slowed nor cut one way.
  std::optional<Link> HealthyLinkOf(const PlannedFault& fault) const;
  uint64_t ConnectionsLost() const;
  Direction OneWay(const Link& link, bool other) const;
  void Ail(const Link& link, bool other, const Ailment& ailment);
  void RestoreLink(const Link& link);

  const Targets& targets_;
  MachineSet& machines_;
  FaultTracker& tracker_;
  Wires own_wires_;
  Wires& wires_;
  std::map<uint64_t, FaultyLink> faulty_links_;
  std::set<std::pair<sim::NodeIndex, sim::NodeIndex>> corrupt_;
  uint64_t heals_ = 0;
};

}  // namespace norn::faults
