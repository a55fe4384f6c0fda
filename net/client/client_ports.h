#pragma once
// ClientPorts: listens for clients on every executor, at the addresses that the options name, and accepts their connections.
//
// Executor 0, unless a function says otherwise.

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

// By which port a client comes.
struct PortKind {
  enum class Kind : uint8_t { kNode, kEndpoint, kEndpointReads };
  Kind kind = Kind::kNode;
  bool tls = false;
};

class ClientPorts {
 public:
  // Both are called on the executor that accepts.
  struct Hooks {
    // Parks until a port of the endpoint may accept its first client.
    std::function<void()> await_endpoint;
    // Takes a new connection. Must not park.
    std::function<void(uint32_t executor, std::unique_ptr<env::Stream> stream, PortKind port)>
        admit;
  };

  ClientPorts(Node& node, Hooks hooks);

  // Listens where `options` say and nowhere else. After an error it listens where it did before. Parks.
  absl::Status Listen(const config::Options& options);
  // Connections wait in the listeners' backlogs until this is called. Never parks.
  void StartAccepting();
  bool accepting() const { return executors_[0]->open; }

  // For a shutdown that may be called off. Both park.
  void Close(bool only_endpoint);
  void Reopen();
  // Has all listeners closed, for the end of the node. Any executor; never parks.
  void Stop();

 private:
  struct OpenAddress {
    std::string address;
    std::unique_ptr<env::Listener> listener;
  };
  struct PerExecutor {
    explicit PerExecutor(env::Executor& executor) : opening(executor) {}
    std::vector<OpenAddress> listeners;
    bool open = false;  // connections are served (StartAccepting)
    WaitQueue opening;
  };

  absl::Status ListenAnew(const std::vector<BindAddress>& places,
                          const env::ListenOptions& options);
  absl::Status ListenOnAll(std::vector<BindAddress> places, const env::ListenOptions& options);
  absl::Status ListenOnEvery(const std::string& address, const env::ListenOptions& options);
  void CloseAddresses(const std::vector<std::string>& addresses);
  void AcceptLoop(uint32_t executor, env::Listener* listener, PortKind port);

  env::Env& env_;
  Node& node_;
  const Hooks hooks_;
  std::vector<std::unique_ptr<PerExecutor>> executors_;
  std::vector<std::string> addresses_;  // that every executor listens on
};

// InvalidArgument: a port of the endpoint is set without a cluster, or has the number of another port.
absl::Status CheckEndpointPorts(const config::Options& options);
// Logs a warning if other machines can use the node without a password or a certificate.
void WarnIfOpenToAll(ExecutorState& state);

}  // namespace norn::net
