#pragma once
// The HTTP side of a node, for monitoring and orchestrators: /metrics, /health, /ready at `metrics-port`, and the remote storage of
// Prometheus. One request a connection, a few connections at once. Where the node has a `tls-port`, a connection may begin with TLS.
//
// Lives on executor 0.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/node/node.h"
#include "net/prometheus_storage.h"
#include "net/wire/address_text.h"

namespace norn::net {

class MetricsServer {
 public:
  MetricsServer(Node& node, TlsEndpoint& tls, ClientEntrance entrance)
      : node_(node), storage_(node, tls, std::move(entrance)) {}

  // Listens where `options` say and nowhere else. After an error, which names the address, it listens where it did before. Parks.
  absl::Status Listen(const config::Options& options);
  void Stop();
  PrometheusStorage& storage() { return storage_; }

 private:
  absl::Status Open(const std::vector<BindAddress>& places);
  void AcceptLoop(std::shared_ptr<env::Listener> listener);
  void Serve(HttpConnection connection);
  // Makes the TLS handshake if the client begins one. Returns false if the connection has ended.
  bool Greet(HttpConnection& connection);
  HttpResponse Answer(const HttpRequest& request);
  std::string ClusterInfo();

  Node& node_;
  PrometheusStorage storage_;
  std::vector<BindAddress> places_;
  std::vector<std::shared_ptr<env::Listener>> listeners_;
  size_t connections_ = 0;
};

}  // namespace norn::net
