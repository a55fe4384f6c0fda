// The services of a node. A new one takes a directory beside this file, and a row here.

#include "net/services/backup/snapshot_offer.h"
#include "net/services/elastic/elastic.h"
#include "net/services/meter/usage_aggregator.h"
#include "net/services/prometheus/metrics_server.h"
#include "net/services/sentinel/sentinel_port.h"
#include "net/services/service.h"
#include "net/services/shared_config/shared_config.h"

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

constexpr ServiceKind kServiceKinds[] = {
    {InCluster<elastic::Elastic>, elastic::CheckElasticOptions},
    {InCluster<SentinelPort>, CheckSentinelOptions},
    {OnEveryNode<UsageAggregator>},
    {InCluster<SharedConfig>},
    {OnEveryNode<backup::SnapshotOffer>},
    {OnEveryNode<MetricsServer>,
     MetricsServer::CheckPort},  // last: /ready says that all have started
};

}  // namespace

std::span<const ServiceKind> ServiceKinds() { return kServiceKinds; }

}  // namespace norn::net
