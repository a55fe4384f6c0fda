#pragma once
// The roles that a node has by its options.

#include <algorithm>
#include <vector>

#include "scenarios/testbed/nodes/server_host.h"

namespace norn::scenarios {

inline bool IsWitnessHost(const ServerHost& host) {
  return host.Option("cluster-witness") == "yes";
}

inline bool IsDataHost(const ServerHost& host) {
  return !IsWitnessHost(host) && host.Option("endpoint-only") != "yes";
}

// Tells whether `host` is a witness whose vote some data node does not count yet. Under Valkey's rules it never gets one.
inline bool AwaitsVote(const ServerHost& host, const std::vector<ServerHost*>& hosts) {
  if (!IsWitnessHost(host) || host.view() == nullptr) return false;
  return std::ranges::any_of(hosts, [&host](const ServerHost* other) {
    const NodeView* const view = other->view();
    if (view == nullptr || !IsDataHost(*other) || !view->electorate().norn_rules) return false;
    const cluster::ClusterNode* const witness = view->Find(host.view()->self().id);
    return witness == nullptr || view->VotesOf(*witness) == 0;
  });
}

}  // namespace norn::scenarios
