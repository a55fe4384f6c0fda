#pragma once
// ClientPorts: listens for clients at the addresses that the options name, and accepts their
// connections.
//
// Used only on thread 0, unless a function's comment says otherwise.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/env/env.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/wire/address_text.h"

namespace norn::net {

// The kind of port to which a client has connected.
struct PortKind {
  enum class Kind : uint8_t { kNode, kEndpoint, kEndpointReads };
  Kind kind = Kind::kNode;
  bool tls = false;
};

class ClientPorts {
 public:
  struct Hooks {
    // Parks until a port of the endpoint may accept its first client.
    std::function<void()> await_endpoint;
    // Takes ownership of a new connection. Must not park.
    std::function<void(std::unique_ptr<env::Stream> stream, PortKind port)> admit;
  };

  ClientPorts(Node& node, Hooks hooks);

  // Listens at the addresses in `options`, and closes all other listeners. After an error, the
  // previous addresses are restored.
  absl::Status Listen(const config::Options& options);
  // Starts accepting connections. Until this call they wait in the listeners' backlogs. Never
  // parks.
  void StartAccepting();
  bool accepting() const { return accepting_; }

  // Close closes the listeners for a shutdown, and Reopen opens them again if that shutdown is
  // aborted.
  void Close(bool only_endpoint);
  void Reopen();
  // Asks thread 0 to close the listeners, because the node ends. Runs on any thread, and never
  // parks.
  void Stop();

 private:
  struct OpenAddress {
    std::string address;
    std::unique_ptr<env::Listener> listener;
  };

  absl::Status ListenAnew(const std::vector<BindAddress>& places,
                          const env::ListenOptions& options);
  absl::Status ListenOnAll(std::vector<BindAddress> places, const env::ListenOptions& options);
  absl::Status ListenAt(const std::string& address, const env::ListenOptions& options);
  void CloseAddresses(const std::vector<std::string>& addresses);
  void AcceptLoop(env::Listener* listener, PortKind port);

  env::Env& env_;
  Node& node_;
  const Hooks hooks_;
  std::vector<OpenAddress> listeners_;  // a closed one stays until its AcceptLoop has ended
  std::vector<std::string> addresses_;  // of the listeners that are not closed
  bool accepting_ = false;
  WaitQueue awaiting_start_;
};

// Returns InvalidArgument if two ports have the same number, or a port of the endpoint is set
// without a cluster.
absl::Status CheckDistinctPorts(const config::Options& options);
// Logs a warning if other machines can use the node without a password or a certificate.
void WarnIfOpenToAll(ExecutorState& state);

}  // namespace norn::net
