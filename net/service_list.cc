// The services of a node. A new one takes a directory in services/, and a row here.

#include "net/service_list.h"

#include "net/backup/archiver/archiver.h"
#include "net/backup/service/snapshot_offer.h"
#include "net/services/elastic/elastic.h"
#include "net/services/meter/usage_aggregator.h"
#include "net/services/prometheus/metrics_server.h"
#include "net/services/sentinel/sentinel_port.h"
#include "net/services/shared_config/shared_config.h"
#include "net/status/service/status_service.h"

namespace norn::net {
namespace {

template <typename Kind>
std::unique_ptr<Service> OnEveryNode(const ServiceContext& context) {
  return std::make_unique<Kind>(context);
}

template <typename Kind>
std::unique_ptr<Service> InCluster(const ServiceContext& context) {
  return context.cluster == nullptr ? nullptr : OnEveryNode<Kind>(context);
}

constexpr config::Effect kClusterEffects[] = {config::Effect::kCluster};
constexpr config::Effect kPortEffects[] = {config::Effect::kTls, config::Effect::kListeners};

constexpr ServiceKind kServiceKinds[] = {
    {InCluster<elastic::Elastic>, elastic::CheckElasticOptions, kClusterEffects},
    {InCluster<SentinelPort>, CheckSentinelOptions},
    {OnEveryNode<UsageAggregator>},
    {InCluster<SharedConfig>},
    {OnEveryNode<backup::SnapshotOffer>},
    {archive::Archiver::Make, archive::Archiver::CheckOptions},
    {OnEveryNode<status::StatusService>},
    // It comes last, since /ready says that all have started.
    {OnEveryNode<MetricsServer>, MetricsServer::CheckPort, kPortEffects},
};

}  // namespace

std::span<const ServiceKind> ServiceKinds() { return kServiceKinds; }

}  // namespace norn::net
