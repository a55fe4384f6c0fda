#include "net/services/elastic/providers.h"

#include "net/services/elastic/kubernetes/kubernetes_provider.h"
#include "net/services/elastic/provider/local_provider.h"

namespace norn::net::elastic {

absl::StatusOr<std::unique_ptr<Provider>> MakeProvider(Node& node, PeerDirectory& peers) {
  const config::Options& options = node.state(0).options();
  // Such a node never runs the controller, and need not have its rights.
  if (options.endpoint_only) return std::unique_ptr<Provider>();
  switch (options.elastic_provider) {
    case config::ElasticProvider::kNone:
      break;
    case config::ElasticProvider::kKubernetes:
      return MakeKubernetesProvider(node);
    case config::ElasticProvider::kLocal:
      if (options.elastic_provider_address.empty() || peers.Keys().secrets.empty()) {
        return absl::InvalidArgumentError(
            "a node with elastic-provider local needs elastic-provider-address and cluster-secret");
      }
      return std::unique_ptr<Provider>(std::make_unique<LocalProvider>(
          node.env(), options.elastic_provider_address, [&peers] { return peers.Keys().secrets; }));
  }
  return std::unique_ptr<Provider>();
}

}  // namespace norn::net::elastic
