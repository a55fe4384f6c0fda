#pragma once
// The HTTP side of a node, for monitoring and orchestrators: /metrics and the probes at `metrics-port`, and the remote storage of
// Prometheus. One request a connection. Where the node has a `tls-port`, a connection may begin with TLS.
//
// No kind of request can starve another. Writes, reads and scrapes have a limit each. Probes need none: they ask only what
// executor 0 knows, and so never wait. A connection without a request is closed when newer ones need room.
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
#include "net/endpoint/cluster_map.h"
#include "net/services/prometheus/prometheus_storage.h"
#include "net/services/service.h"
#include "net/wire/address_text.h"

namespace norn::net {

class MetricsServer final : public Service {
 public:
  explicit MetricsServer(const ServiceContext& service);

  // Refuses a port that is also a client port: the OS would distribute the connections between both listeners.
  static absl::Status CheckPort(const config::Options& options);
  // Tells what /ready says. May park.
  bool IsReady() { return Ready().status == HttpResponse().status; }

  // ---- Service ----
  absl::Status Prepare() override { return Listen(node_.state(0).options()); }
  absl::Status Start() override;
  void OnEndpoint(endpoint::Hub& hub) override {
    if (hub_ == nullptr) hub_ = &hub;
  }
  absl::Status OnOptions(config::Effect effect, const config::Options& after) override {
    return effect == config::Effect::kMetrics ? Listen(after) : absl::OkStatus();
  }
  void Stop() override;

 private:
  class Idle;

  // Listens where `options` say and nowhere else. After an error, which names the address, it keeps the previous addresses.
  // Parks.
  absl::Status Listen(const config::Options& options);
  HttpResponse Ready();
  absl::Status Open(const std::vector<BindAddress>& places);
  void AcceptLoop(std::shared_ptr<env::Listener> listener);
  void CloseOldestIdle();
  void CountRejected();
  void Serve(const std::shared_ptr<env::Stream>& transport);
  // Makes the TLS handshake if the client begins one. The result has no stream if the connection has ended.
  HttpConnection Greet(const std::shared_ptr<env::Stream>& transport, Instant deadline);
  // Returns nullopt if the response is sent already.
  std::optional<HttpResponse> Answer(std::string_view head, HttpConnection& connection);
  HttpResponse Probe(std::string (*why_not)(const Readiness&), std::string cut_off_owner);
  HttpResponse Scrape(const HttpRequest& request);
  HttpResponse ProbeInStep();
  // Returns the owners of slots to which the endpoint has long had no working link.
  std::vector<const endpoint::MapNode*> UnreachedOwners() const;
  bool AwaitsVote() const;
  std::string IndispensableNext() const;
  std::string ClusterInfo();
  std::string SearchInfo();

  Node& node_;
  PrometheusStorage storage_;
  const std::function<std::string()>& more_figures_;
  const std::vector<std::unique_ptr<Service>>& services_;
  ClusterView* const own_cluster_;  // null outside a cluster
  PeerPool* const peers_;           // likewise
  std::vector<BindAddress> places_;
  std::vector<std::shared_ptr<env::Listener>> listeners_;
  // Connections before their request or after their response, oldest first.
  std::map<uint64_t, std::shared_ptr<env::Stream>> idle_;
  uint64_t idle_count_ = 0;  // ever
  size_t scrapes_ = 0;
  bool started_ = false;
  bool was_in_step_ = false;
  ClusterView* cluster_ = nullptr;  // own_cluster_, once it has started
  endpoint::Hub* hub_ = nullptr;    // executor 0's
};

}  // namespace norn::net
