#pragma once
// Connections to other nodes of the cluster that follow what the bus knows (link_monitor.h).
//
// Runs on a fiber of any executor. The stream stays on that executor.

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/time.h"
#include "engine/env/network.h"
#include "net/peer/directory.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

struct BusNews;

// What the owner of a link knows about its silence. Neither function may park, and each may be null.
struct SilenceHooks {
  // As LinkWatch::Hooks::expects_input, but asked only while a fiber waits for input. Null: the link carries requests that may take
  // long and must not be repeated, so its silence proves nothing.
  std::function<bool(const BusNews&)> expects_input = nullptr;
  // The monitor has closed the link.
  std::function<void()> on_closed = nullptr;
};

struct PeerRoute {
  std::string node;     // its id
  std::string ip;       // where the bus has the node
  std::string address;  // what to connect to
  TlsEndpoint::Purpose purpose;
};

// As TlsEndpoint::Connect, but gives up a silent address that the node has left meanwhile.
//
// The monitor closes the stream if it is suspect and silent, and either the node has left `to.ip` or its owner expects input. Parks.
absl::StatusOr<std::unique_ptr<env::Stream>> ConnectToPeer(TlsEndpoint& tls,
                                                           PeerDirectory& directory,
                                                           const PeerRoute& to, SilenceHooks hooks,
                                                           Instant deadline);

}  // namespace norn::net
