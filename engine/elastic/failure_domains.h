#pragma once
// Zones and hosts: what fails together. A shard is spread over as many zones as it can be, and then over as many hosts.

#include <cstdint>
#include <set>
#include <string>

#include "engine/elastic/round.h"

namespace norn::elastic {

// The domains that some nodes occupy, and that another node of their shard should avoid.
class Domains {
 public:
  // Leaves out nodes that are away. Once all zones are occupied, only hosts are avoided.
  Domains(const Round& round, const Nodes& nodes);

  bool HasZoneOf(const NodeFacts& node) const { return zones_.contains(node.zone); }
  bool HasHostOf(const NodeFacts& node) const { return hosts_.contains(node.host); }
  bool Contain(const NodeFacts& node) const { return HasZoneOf(node) || HasHostOf(node); }
  // Tells whether the cluster has a node in a zone or on a host that is not among them.
  bool leave_others() const { return leave_others_; }

 private:
  std::set<std::string> zones_;
  std::set<std::string> hosts_;
  bool leave_others_ = false;
};

// Both count at most a shard's size. A node whose zone or host is not known counts as one of its own.
uint32_t CountZones(const Round& round, const Nodes& nodes);
uint32_t CountHosts(const Round& round, const Nodes& nodes);
// Returns a number that grows with the zones, and for equal zones with the hosts.
uint32_t SpreadOf(const Round& round, const Nodes& nodes);

// Tell whether the cluster has the zones, or the hosts, for a wider spread.
bool LackZone(const Round& round, const Nodes& nodes);
bool LackHost(const Round& round, const Nodes& nodes);

}  // namespace norn::elastic
