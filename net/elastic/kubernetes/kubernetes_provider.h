#pragma once
// The provider `kubernetes`: the nodes are the pods of this node's own StatefulSet. It needs `get` and `patch` on that set's scale.
// If it may also list EndpointSlices, it reads the pods' zones and hosts from those of the set's headless Service, which needs no right outside
// the namespace.

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/node/node.h"
#include "net/elastic/provider.h"

namespace norn::net::elastic {

struct KubernetesSetup {
  // The names come from the node's: the pod "norn-3.norn-nodes.shop.svc" is of the set "norn", behind the Service "norn-nodes".
  // InvalidArgument: says which option is missing.
  static absl::StatusOr<KubernetesSetup> From(const config::Options& options);

  std::string address;  // of the API server
  std::string account;  // folder
  std::string set;
  std::string service;  // empty: zones are not read
};

// Neither parks. Errors are those of KubernetesSetup::From.
std::unique_ptr<Provider> MakeKubernetesProvider(env::Env& env, const KubernetesSetup& setup);
absl::StatusOr<std::unique_ptr<Provider>> MakeKubernetesProvider(Node& node);

}  // namespace norn::net::elastic
