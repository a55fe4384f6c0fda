#include "scenarios/testbed/checkers/cluster/findable.h"

#include <set>
#include <vector>

#include "engine/base/check.h"

namespace norn::scenarios {
namespace {

bool HasAddressOf(const SeenCluster& seen, NodeNumber node, NodeNumber known_node) {
  const cluster::ClusterNode* const known = seen.view(node)->Find(seen[known_node].id);
  return known != nullptr && known->endpoint.ip == seen.host(known_node).node()->ip();
}

bool CanConnect(const SeenCluster& seen, NodeNumber a, NodeNumber b) {
  return HasAddressOf(seen, a, b) || HasAddressOf(seen, b, a);
}

}  // namespace

bool CanFindEachOther(const SeenCluster& seen, NodeNumber one, NodeNumber other) {
  CHECK(seen.Runs(one) && seen.Runs(other));
  if (one == other || CanConnect(seen, one, other)) return true;
  std::set<NodeNumber> found = {one};
  for (std::vector<NodeNumber> pending = {one}; !pending.empty();) {
    const NodeNumber from = pending.back();
    pending.pop_back();
    for (NodeNumber next = 0; next < seen.size(); ++next) {
      if (found.contains(next) || !seen.Runs(next) || !CanConnect(seen, from, next)) continue;
      found.insert(next);
      pending.push_back(next);
    }
  }
  return found.contains(other);
}

}  // namespace norn::scenarios
