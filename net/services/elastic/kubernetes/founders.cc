#include "net/services/elastic/kubernetes/founders.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/line_pace.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "net/services/elastic/kubernetes/api_objects.h"
#include "net/services/elastic/kubernetes/kubernetes_provider.h"

namespace norn::net::elastic {
namespace {

constexpr Duration kRaiseTryMax = Duration::Seconds(10);
constexpr Duration kRaisePause = Duration::Seconds(1);

absl::Status RaiseOnce(env::Logger& log, Provider& provider, uint32_t founders, uint32_t members,
                       Instant deadline) {
  const absl::StatusOr<Fleet> fleet = provider.Read(deadline);
  // A size of 0 was set by an operator, and this pod is about to terminate.
  if (!fleet.ok() || fleet->size == 0 || fleet->size >= founders) return fleet.status();
  const uint32_t size = std::max(founders, members);
  absl::Status raised = provider.Resize(*fleet, size, deadline);
  if (raised.ok())
    log.Notice("Raised the StatefulSet {} from {} to {} pods.", fleet->name, fleet->size, size);
  return raised;
}

// Repeats `attempt`, which takes a deadline, until it succeeds. `goal` follows "Cannot".
template <typename Attempt>
void RetryAtApiServer(env::Env& env, env::Logger& log, std::string_view goal, Attempt attempt) {
  LinePace pace(Duration::Seconds(60));
  for (;;) {
    const absl::Status status = attempt(env.clock().Now() + kRaiseTryMax);
    if (status.ok()) return;
    if (!absl::IsAborted(status) && pace.Due(MessageOf(status), env.clock().Now())) {
      log.Warning("Cannot {}: {}", goal, MessageOf(status));
    }
    env.executor().Park(env.clock().Now() + kRaisePause);
  }
}

}  // namespace

uint32_t SizeOfMembers(const cluster::Topology& view, std::string_view set) {
  uint32_t size = 0;
  for (const cluster::ClusterNode* node : view.in_order()) {
    const std::string_view host = node->told.hostname;
    for (const std::string_view name :
         {host.substr(0, host.find('.')), std::string_view(node->told.human_name)}) {
      if (const auto ordinal = OrdinalInSet(name, set)) size = std::max(size, *ordinal + 1);
    }
  }
  return std::min(size, kFleetSizeMax);
}

void RaiseToFounders(env::Env& env, env::Logger& log, Provider& provider, uint32_t founders,
                     uint32_t members) {
  RetryAtApiServer(
      env, log, fmt::format("make sure that the StatefulSet has its first {} pods", founders),
      [&](Instant deadline) { return RaiseOnce(log, provider, founders, members, deadline); });
}

absl::Status StartRaisingToFounders(Node& node, const cluster::Topology& view) {
  const config::Options& options = node.config().options;
  if (options.elastic_provider != config::ElasticProvider::kKubernetes || options.endpoint_only) {
    return absl::OkStatus();
  }
  const absl::StatusOr<KubernetesSetup> setup = KubernetesSetup::From(options);
  if (!setup.ok()) return setup.status();
  SpawnFiber(node.env().executor(),
             [&node, setup = *setup, founders = static_cast<uint32_t>(options.cluster_founders),
              members = SizeOfMembers(view, setup->set)] {
               env::Env& env = node.env();
               env::Logger& log = node.state(0).log;
               RaiseToFounders(env, log, *MakeKubernetesProvider(env, setup), founders, members);
               RetryAtApiServer(env, log, "claim the StatefulSet's number of pods",
                                [&](Instant deadline) { return ClaimSize(env, setup, deadline); });
             });
  return absl::OkStatus();
}

}  // namespace norn::net::elastic
