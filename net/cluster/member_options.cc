#include "net/cluster/member_options.h"

#include <algorithm>

#include "engine/base/plant.h"
#include "engine/config/node_timeout.h"

namespace norn::net {
namespace {

// Of times that an option may make longer than any clock: eleven days, and what is derived from them still fits.
constexpr int64_t kTimeMaxMs = 1'000'000'000;
// A shorter lease would not outlast a sync or a busy moment. Valkey: accepts less, but checks its peers only this often.
constexpr int64_t kNodeTimeoutMinMs = 100;

// The controller places replicas itself, and a node that it has emptied must not copy another shard.
bool ReplicasMigrate(const config::Options& options) {
  return options.cluster_allow_replica_migration && !options.elastic_shards.on();
}

}  // namespace

cluster::MemberOptions MemberOptionsFrom(const config::Options& o, uint16_t bus_port,
                                         const config::ReplicaOf& upstream, NodeDuty duty) {
  cluster::MemberOptions result;
  const Duration timeout =
      Duration::Millis(std::clamp<int64_t>(o.cluster_node_timeout, kNodeTimeoutMinMs, kTimeMaxMs));
  result.topology.node_timeout = timeout;
  result.topology.allow_replica_migration = ReplicasMigrate(o);
  result.topology.require_full_coverage = o.cluster_require_full_coverage || o.cluster_single_shard;
  result.topology.ping_interval =
      std::min(Duration::Millis(std::min<int64_t>(o.cluster_ping_interval, kTimeMaxMs)), timeout);
  result.topology.forget_ttl = Duration::Seconds(
      static_cast<int64_t>(std::min<uint64_t>(o.cluster_blacklist_ttl, kTimeMaxMs)));
  result.election.node_timeout = timeout;
  if (config::HasShortNodeTimeout(o)) {
    result.short_default = Duration::Millis(config::kShortNodeTimeoutMs);
    result.election.long_default = config::LongNodeTimeout(o);
    // The member shortens the timeout once it knows the levels of all members.
    result.topology.node_timeout = result.election.node_timeout = result.election.long_default;
  }
  result.election.manual_timeout = Duration::Millis(o.cluster_manual_failover_timeout);
  result.election.validity_factor = o.cluster_replica_validity_factor;
  result.election.replica_ping_period = Duration::Seconds(o.repl_ping_replica_period);
  result.no_failover = o.cluster_replica_no_failover == config::NoFailover::kYes;
  result.election.sync = {.target = o.target_sync_replicas, .minimum = o.min_sync_replicas};
  if (!upstream.host.empty()) result.election.sync = {};  // that server acknowledges the writes
  result.election.unclean_recovery = o.sync_unclean_recovery;
  result.single_shard = o.cluster_single_shard;
  result.sentinel = {.port = static_cast<uint16_t>(o.sentinel_port),
                     .tls_port = static_cast<uint16_t>(o.sentinel_tls_port),
                     .upstream_host = upstream.host,
                     .upstream_port = static_cast<uint16_t>(upstream.port)};
  result.witness = o.cluster_witness || duty.witness;
  result.endpoint_only = o.endpoint_only || duty.retired;
  result.old_bus = o.cluster_old_bus;
  result.allow_replica_migration = ReplicasMigrate(o);
  result.migration_barrier =
      static_cast<uint32_t>(std::max(o.cluster_migration_barrier, o.min_sync_replicas));
  const auto port = [](int64_t announced, int64_t real) {
    return static_cast<uint16_t>(announced != 0 ? announced : real);
  };
  result.announced = {.ip = o.cluster_announce_ip,
                      .port = port(o.cluster_announce_port, o.port),
                      .tls_port = port(o.cluster_announce_tls_port, o.tls_port),
                      .bus_port = port(o.cluster_announce_bus_port, bus_port)};
  result.hostname = o.cluster_announce_hostname;
  result.human_name = o.cluster_announce_human_nodename;
  result.client_ipv4 = o.cluster_announce_client_ipv4;
  result.client_ipv6 = o.cluster_announce_client_ipv6;
  result.client_port = static_cast<uint16_t>(o.cluster_announce_client_port);
  result.client_tls_port = static_cast<uint16_t>(o.cluster_announce_client_tls_port);
  if (cluster::PingExtensions::MayCarry(o.availability_zone)) result.zone = o.availability_zone;
  result.tls = o.tls_cluster;
  result.preferred_endpoint = o.cluster_preferred_endpoint_type == config::EndpointType::kHostname
                                  ? cluster::MemberOptions::Endpoint::kHostname
                              : o.cluster_preferred_endpoint_type == config::EndpointType::kUnknown
                                  ? cluster::MemberOptions::Endpoint::kUnknown
                                  : cluster::MemberOptions::Endpoint::kIp;
  return result;
}

}  // namespace norn::net
