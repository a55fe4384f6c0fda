#pragma once
// The HTTP side of a node, for monitoring and orchestrators: /metrics and the probes at `metrics-port`, and the remote storage of
// Prometheus. One request a connection. Where the node has a `tls-port`, a connection may begin with TLS.
//
// No kind of request can crowd out another. Writes, reads and scrapes have a limit each. Probes need none: they ask only what
// executor 0 knows, and so never wait. A connection without a request is closed when newer ones need its place.
//
// Lives on executor 0.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/metrics/node_metrics.h"
#include "engine/node/node.h"
#include "net/http/prometheus_storage.h"
#include "net/wire/address_text.h"

namespace norn::net {

class Cluster;
class PeerPool;
namespace endpoint {
class Hub;
}

class MetricsServer {
 public:
  MetricsServer(Node& node, TlsEndpoint& tls, ClientEntrance entrance)
      : node_(node), storage_(node, tls, std::move(entrance)) {}

  // Listens where `options` say and nowhere else. After an error, which names the address, it listens where it did before. Parks.
  absl::Status Listen(const config::Options& options);
  // Refuses a port that is also one of clients: the system would share the connections out between both.
  static absl::Status CheckPort(const config::Options& options);
  // The node has loaded its data, and has joined its cluster.
  // `cluster` is null outside one.
  void OnStarted(Cluster* cluster) {
    started_ = true;
    cluster_ = cluster;
  }
  // In a cluster, before that. `hub` is executor 0's. Both outlive it.
  void SetClusterLinks(PeerPool& peers, const endpoint::Hub& hub) {
    peers_ = &peers;
    hub_ = &hub;
  }
  void Stop();
  PrometheusStorage& storage() { return storage_; }
  // As ProcessHooks::more_figures.
  void set_more_figures(std::function<std::string()> more) { more_figures_ = std::move(more); }
  HttpResponse Ready() { return Probe(WhyNotReady); }

 private:
  class Idle;

  absl::Status Open(const std::vector<BindAddress>& places);
  void AcceptLoop(std::shared_ptr<env::Listener> listener);
  void CloseOldestIdle();
  void CountRejected();
  void Serve(const std::shared_ptr<env::Stream>& transport);
  // Makes the TLS handshake if the client begins one. The result has no stream if the connection has ended.
  HttpConnection Greet(const std::shared_ptr<env::Stream>& transport, Instant deadline);
  // Returns nullopt if the response is sent already.
  std::optional<HttpResponse> Answer(std::string_view head, HttpConnection& connection);
  HttpResponse Probe(std::string (*why_not)(const Readiness&));
  HttpResponse Scrape(const HttpRequest& request);
  HttpResponse ProbeInStep();
  std::string CutOffOwner() const;
  std::string IndispensableNext() const;
  std::string ClusterInfo();
  std::string SearchInfo();

  Node& node_;
  PrometheusStorage storage_;
  std::function<std::string()> more_figures_;
  std::vector<BindAddress> places_;
  std::vector<std::shared_ptr<env::Listener>> listeners_;
  // Connections before their request or after their response, oldest first.
  std::map<uint64_t, std::shared_ptr<env::Stream>> idle_;
  uint64_t idle_count_ = 0;  // ever
  size_t scrapes_ = 0;
  bool started_ = false;
  bool was_in_step_ = false;
  Cluster* cluster_ = nullptr;
  PeerPool* peers_ = nullptr;
  const endpoint::Hub* hub_ = nullptr;
};

}  // namespace norn::net
