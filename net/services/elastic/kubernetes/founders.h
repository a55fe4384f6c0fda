#pragma once
// A manifest with a fixed number of pods sets it again at each upgrade and rollback, and so terminates pods that hold data. A new
// release therefore specifies none, and Kubernetes starts one pod. There is no controller yet, so that pod requests the others.

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "engine/cluster/view/topology.h"
#include "engine/env/logger.h"
#include "engine/node/node.h"
#include "net/services/elastic/provider/provider.h"

namespace norn::net::elastic {

// Returns the size at which `set` has a pod for each member of `view` whose name is known.
uint32_t SizeOfMembers(const cluster::Topology& view, std::string_view set);

// Returns once the set has had at least `founders` pods. Raises a smaller one to `founders`, or to `members` if that is more: a
// release that is installed again on its old volumes needs its voters. The controller never goes below the founders, so this never
// undoes its work. Parks.
void RaiseToFounders(env::Env& env, env::Logger& log, Provider& provider, uint32_t founders,
                     uint32_t members);

// Does that and then ClaimSize, on a fiber of its own, if elastic-provider is kubernetes. Errors are those of KubernetesSetup::From.
// Requires: executor 0.
absl::Status StartRaisingToFounders(Node& node, const cluster::Topology& view);

}  // namespace norn::net::elastic
