#pragma once
// Translates a node's configuration into the options of its member (engine/cluster/member).

#include <cstdint>

#include "engine/config/options.h"
#include "net/cluster/cluster_view.h"

namespace norn::net {

// The bus port is the client port plus this, unless cluster-port is set.
inline constexpr int64_t kBusPortOffset = 10000;

// Returns the port that nodes tell each other first, and that the bus port follows.
inline int64_t ClientPort(const config::Options& options) {
  return options.tls_cluster ? options.tls_port : options.port;
}

// `upstream`: the outside server that the shard copies, if any.
cluster::MemberOptions MemberOptionsFrom(const config::Options& options, uint16_t bus_port,
                                         const config::ReplicaOf& upstream, NodeDuty duty);

}  // namespace norn::net
