#pragma once
// Remote write and remote read of Prometheus, at /api/v1/write and /api/v1/read of `metrics-port`.
//
// Each request becomes an ordinary client of its node, over a connection in memory, and sends TS._PUT or TS._FETCH. So users, protected
// mode, maxmemory, appendfsync and synchronous replication apply as they do to any client. In a cluster, a write that the node
// redirects has passed the user's rules, and is forwarded as `primaryuser`, over the pool of links.
//
// Lives on executor 0.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/node/node.h"
#include "net/peer/peer_pool.h"
#include "net/wire/http.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

// How a connection that came by another port becomes a client.
struct ClientEntrance {
  using Names = std::vector<std::string>;  // in a client's certificate

  // Makes the TLS handshake; returns null if it fails. Parks.
  std::function<std::unique_ptr<env::Stream>(std::unique_ptr<env::Stream>, Names*)> secure;
  // Serves or refuses the client in a fiber of its own. `tls_ports`: redirections name those.
  std::function<void(std::unique_ptr<env::Stream>, const Names&, bool tls_ports)> admit;
};

struct HttpConnection {
  std::unique_ptr<env::Stream> stream;
  bool tls = false;
  ClientEntrance::Names names = {};
};

class PrometheusStorage {
 public:
  PrometheusStorage(Node& node, TlsEndpoint& tls, ClientEntrance entrance)
      : node_(node), tls_(tls), entrance_(std::move(entrance)) {}

  const ClientEntrance& entrance() const { return entrance_; }
  // In a cluster, before the first request.
  void set_peers(PeerPool& peers) { peers_ = &peers; }

  static bool Serves(const HttpRequest& request);
  // Reads the body from the connection, and answers. Requires Serves. Parks.
  HttpResponse Answer(const HttpRequest& request, HttpConnection& connection);

 private:
  class Exchange;

  Node& node_;
  TlsEndpoint& tls_;
  const ClientEntrance entrance_;
  PeerPool* peers_ = nullptr;
};

}  // namespace norn::net
