#include "engine/elastic/failure_domains.h"

#include <algorithm>

namespace norn::elastic {
namespace {

using DomainField = std::string NodeFacts::*;

std::set<std::string> KnownDomains(const Nodes& nodes, DomainField field) {
  std::set<std::string> domains;
  for (const NodeFacts* node : nodes) {
    if (!(node->*field).empty() && !node->away) domains.insert(node->*field);
  }
  return domains;
}

uint32_t CountDomains(const Round& round, const Nodes& nodes, DomainField field) {
  const auto unknown =
      std::ranges::count_if(nodes, [&](const NodeFacts* node) { return (node->*field).empty(); });
  return std::min(static_cast<uint32_t>(std::ssize(KnownDomains(nodes, field)) + unknown),
                  round.shard_size());
}

}  // namespace

Domains::Domains(const Round& round, const Nodes& nodes)
    : zones_(KnownDomains(nodes, &NodeFacts::zone)), hosts_(KnownDomains(nodes, &NodeFacts::host)) {
  const bool other_zones = zones_.size() < round.zone_count;
  const bool other_hosts = hosts_.size() < round.host_count;
  leave_others_ = other_zones || other_hosts;
  if (other_hosts && !other_zones) zones_.clear();
}

uint32_t CountZones(const Round& round, const Nodes& nodes) {
  return CountDomains(round, nodes, &NodeFacts::zone);
}

uint32_t CountHosts(const Round& round, const Nodes& nodes) {
  return CountDomains(round, nodes, &NodeFacts::host);
}

uint32_t SpreadOf(const Round& round, const Nodes& nodes) {
  return CountZones(round, nodes) * (round.shard_size() + 1) + CountHosts(round, nodes);
}

bool LackZone(const Round& round, const Nodes& nodes) {
  return CountZones(round, nodes) < std::min(round.shard_size(), round.zone_count);
}

bool LackHost(const Round& round, const Nodes& nodes) {
  return CountHosts(round, nodes) < std::min(round.shard_size(), round.host_count);
}

}  // namespace norn::elastic
