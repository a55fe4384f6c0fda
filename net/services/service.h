#pragma once
// Service: a part of a node that lives above the engine and the cluster, such as the controller or Sentinel's port. NodeHost makes one
// of each kind in net/service_list.cc, and calls them in that order.
//
// Calls come from a fiber of executor 0, and may park, unless they say otherwise. An error of the first three stops the start.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/config/config.h"
#include "engine/metrics/node_metrics.h"
#include "engine/node/node.h"
#include "net/client/client_entrance.h"
#include "net/cluster/cluster_extension.h"
#include "net/cluster/cluster_view.h"

namespace norn::net {

class PeerPool;
class Service;
class Replication;
class TlsEndpoint;
namespace endpoint {
class Hub;
}

// What a service may use. Its constructor copies what it needs; all that is referred to outlives the service.
struct ServiceContext {
  Node& node;
  Replication& replication;
  TlsEndpoint& tls;
  // These three are null outside a cluster.
  ClusterView* cluster;
  PeerPool* peers;
  PeerLinks* links;
  ClientEntrance entrance;
  // ProcessHooks::more_figures, which is set after the constructor.
  const std::function<std::string()>& more_figures;
  const std::vector<std::unique_ptr<Service>>& services;  // all of them, once they are made
};

class Service : public ClusterExtension {
 public:
  // Loads what decides who may log in. The node does not listen yet.
  virtual absl::Status LoadUsers() { return absl::OkStatus(); }
  // The node listens and has read nodes.conf, but has not loaded its data.
  virtual absl::Status Prepare() { return absl::OkStatus(); }
  // The data is loaded, and the cluster has started.
  virtual absl::Status Start() { return absl::OkStatus(); }

  // In a cluster, for each executor's endpoint in turn, before LoadUsers. Never parks.
  virtual void OnEndpoint(endpoint::Hub& /*hub*/) {}
  // CONFIG SET is about to put `after` in force. After an error nothing has changed.
  virtual absl::Status OnOptions(config::Effect /*effect*/, const config::Options& /*after*/) {
    return absl::OkStatus();
  }

  // Adds its reasons why the probes should fail. Never parks.
  virtual void AddToReadiness(Readiness& /*readiness*/) {}

  // The node is about to exit. Never parks.
  virtual void Stop() {}
  // Saves what must outlive a planned stop. Any executor; parks for about a second at most.
  virtual void Flush() {}
};

}  // namespace norn::net
