#pragma once
// Remote write and remote read of Prometheus, at /api/v1/write and /api/v1/read of `metrics-port`.
//
//   admitted -> logged in -> body read -> queue -> running -> answered
//
// A request logs in before its body takes any memory, and waits for its turn only when the body has arrived: a slow sender delays no
// other request, and a disconnect can be detected in the queue. Only a few large bodies are read ahead, though; the others wait in
// their transport. Writes and reads have a queue each.
//
// Lives on executor 0.

#include <optional>

#include "engine/node/node.h"
#include "net/services/prometheus/call.h"
#include "net/services/prometheus/local_client.h"
#include "net/services/prometheus/turns.h"
#include "net/services/prometheus/write_forwarder.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

class PrometheusStorage {
 public:
  PrometheusStorage(Node& node, TlsEndpoint& tls, ClientEntrance entrance);

  const ClientEntrance& entrance() const { return entrance_; }
  // In a cluster, before the first request.
  void set_peers(PeerPool& peers) { forwarder_.emplace(peers); }

  static bool Serves(const HttpRequest& request);
  // Reads the body from the connection. Returns the response, or nullopt if it has sent it. Requires Serves. Parks.
  std::optional<HttpResponse> Answer(const HttpRequest& request, HttpConnection& connection);

 private:
  // The limits and queues for one kind of request.
  struct Room {
    const size_t admitted_max;
    Turns turns;
    Turns intakes;  // for large bodies, until their request runs
    size_t admitted = 0;
  };

  std::optional<HttpResponse> Run(HttpCall& call, Room& room);

  Node& node_;
  TlsEndpoint& tls_;
  const ClientEntrance entrance_;
  std::optional<WriteForwarder> forwarder_;
  Room writes_;
  Room reads_;
};

}  // namespace norn::net
