#include "net/services/elastic/kubernetes/kubernetes_provider.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "net/services/elastic/kubernetes/api_client.h"
#include "net/services/elastic/kubernetes/api_objects.h"
#include "net/wire/address_text.h"

namespace norn::net::elastic {
namespace {

// A recreated pod may be in another zone. The planner acts on uneven zones after 5 s, so it must hear of that sooner.
constexpr Duration kZonesPeriod = Duration::Millis(1500);
constexpr Duration kZonesPeriodWhilePodsCome = Duration::Millis(500);
constexpr Duration kZonesPeriodWithoutRight = Duration::Seconds(60);

// Cuts the first label off a host name.
std::string_view CutLabel(std::string_view& name) {
  const std::string_view label = name.substr(0, name.find('.'));
  name.remove_prefix(std::min(label.size() + 1, name.size()));
  return label;
}

class KubernetesProvider : public Provider {
 public:
  KubernetesProvider(env::Env& env, const KubernetesSetup& setup)
      : env_(env),
        set_(setup.set),
        service_(setup.service),
        api_(env, setup.address, setup.account) {
    CHECK(IsApiWord(set_));
    CHECK(service_.empty() || IsApiWord(service_));
  }

  absl::StatusOr<Fleet> Read(Instant deadline) override {
    const absl::StatusOr<std::string> space = api_.Namespace();
    if (!space.ok()) return space.status();
    const absl::StatusOr<std::string> body = api_.Get(ScalePath(*space), deadline);
    if (!body.ok()) return body.status();
    std::optional<Scale> scale = ParseScale(*body);
    if (!scale) return absl::UnavailableError("the API server's reply is no Scale");
    if (scale->replicas > kFleetSizeMax) {
      return absl::OutOfRangeError(
          fmt::format("the StatefulSet {} has more than {} pods", set_, kFleetSizeMax));
    }
    if (ZonesAreDue(scale->replicas)) ReadZones(*space, deadline);
    zones_.erase(zones_.lower_bound(scale->replicas), zones_.end());
    Fleet fleet{.size = scale->replicas,
                .version = std::move(scale->version),
                .name = set_,
                .zones = zones_,
                .hosts = hosts_};
    std::erase_if(fleet.zones, [](const auto& pod) { return pod.second.empty(); });
    return fleet;
  }

  absl::Status Resize(const Fleet& seen, uint32_t size, Instant deadline) override {
    CHECK(IsApiWord(seen.version));  // without one the patch would be unconditional
    const absl::StatusOr<std::string> space = api_.Namespace();
    if (!space.ok()) return space.status();
    const std::string patch =
        fmt::format(R"({{"metadata":{{"resourceVersion":"{}"}},"spec":{{"replicas":{}}}}})",
                    seen.version, size);
    return api_.MergePatch(ScalePath(*space) + "?fieldManager=norn", patch, deadline).status();
  }

  // Only an apply records an owner without changing the value.
  absl::Status Claim(const Fleet& seen, Instant deadline) {
    CHECK(IsApiWord(seen.version));
    const absl::StatusOr<std::string> space = api_.Namespace();
    if (!space.ok()) return space.status();
    const std::string scale = fmt::format(
        R"({{"apiVersion":"autoscaling/v1","kind":"Scale",)"
        R"("metadata":{{"name":"{}","resourceVersion":"{}"}},"spec":{{"replicas":{}}}}})",
        set_, seen.version, seen.size);
    return api_.Apply(ScalePath(*space) + "?fieldManager=norn&force=true", scale, deadline)
        .status();
  }

 private:
  std::string ScalePath(std::string_view space) const {
    return fmt::format("/apis/apps/v1/namespaces/{}/statefulsets/{}/scale", space, set_);
  }

  bool ZonesAreDue(uint32_t size) const {
    if (service_.empty()) return false;
    if (!zones_asked_at_) return true;
    const Duration period = zones_denied_          ? kZonesPeriodWithoutRight
                            : zones_.size() < size ? kZonesPeriodWhilePodsCome
                                                   : kZonesPeriod;
    return env_.clock().Now() - *zones_asked_at_ >= period;
  }

  // After a failure the zones stay as they were: scaling does not depend on them.
  void ReadZones(std::string_view space, Instant deadline) {
    zones_asked_at_ = env_.clock().Now();
    const absl::StatusOr<std::string> body =
        api_.Get(fmt::format("/apis/discovery.k8s.io/v1/namespaces/{}/endpointslices"
                             "?labelSelector=kubernetes.io%2Fservice-name%3D{}",
                             space, service_),
                 deadline);
    zones_denied_ = absl::IsPermissionDenied(body.status());
    if (!body.ok()) return;
    if (auto zones = ParseZones(*body, set_)) zones_ = *std::move(zones);
    if (auto hosts = ParseHosts(*body, set_)) hosts_ = *std::move(hosts);
  }

  env::Env& env_;
  const std::string set_;
  const std::string service_;
  ApiClient api_;
  std::map<uint32_t, std::string> zones_;  // "": the pod's host has none
  std::map<uint32_t, std::string> hosts_;
  std::optional<Instant> zones_asked_at_;
  bool zones_denied_ = false;
};

}  // namespace

absl::StatusOr<KubernetesSetup> KubernetesSetup::From(const config::Options& options) {
  const std::string& address = options.elastic_provider_address;
  const size_t colon = address.rfind(':');
  const bool is_address = colon != std::string::npos && !HostOfAddress(address).empty() &&
                          ParseInt64(std::string_view(address).substr(colon + 1)) &&
                          address.find_first_of(" \t\r\n/") == std::string::npos;
  if (!is_address) {
    return absl::InvalidArgumentError(
        "elastic-provider kubernetes needs the API server as host:port, in "
        "elastic-provider-address "
        "or in a pod's KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT");
  }
  std::string_view hostname = options.cluster_announce_hostname;
  std::string_view pod = CutLabel(hostname);
  if (!options.cluster_announce_human_nodename.empty())
    pod = options.cluster_announce_human_nodename;
  const std::string_view set = pod.substr(0, pod.rfind('-'));
  if (!IsApiWord(set) || !OrdinalInSet(pod, set)) {
    return absl::InvalidArgumentError(
        "elastic-provider kubernetes needs the pod's name, such as norn-0, as "
        "cluster-announce-human-nodename or at the beginning of cluster-announce-hostname");
  }
  const std::string_view service = CutLabel(hostname);
  return KubernetesSetup{.address = address,
                         .account = options.elastic_kubernetes_account,
                         .set = std::string(set),
                         .service = std::string(IsApiWord(service) ? service : "")};
}

std::unique_ptr<Provider> MakeKubernetesProvider(env::Env& env, const KubernetesSetup& setup) {
  return std::make_unique<KubernetesProvider>(env, setup);
}

absl::Status ClaimSize(env::Env& env, KubernetesSetup setup, Instant deadline) {
  setup.service.clear();  // it needs no zones
  KubernetesProvider provider(env, setup);
  const absl::StatusOr<Fleet> fleet = provider.Read(deadline);
  return fleet.ok() ? provider.Claim(*fleet, deadline) : fleet.status();
}

absl::StatusOr<std::unique_ptr<Provider>> MakeKubernetesProvider(Node& node) {
  const absl::StatusOr<KubernetesSetup> setup = KubernetesSetup::From(node.config().options);
  if (!setup.ok()) return setup.status();
  return MakeKubernetesProvider(node.env(), *setup);
}

}  // namespace norn::net::elastic
