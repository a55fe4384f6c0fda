#pragma once
// TCP and Unix sockets for the executors of one node.

#include <mutex>
#include <string_view>
#include <vector>

#include "engine/env/network.h"
#include "server/env/name_resolver.h"
#include "server/env/shared_listener.h"
#include "server/env/socket_address.h"

namespace norn::server {

class RealNetwork : public env::Network {
 public:
  // `env` outlives it.
  explicit RealNetwork(env::Env& env) : names_(env) {}

  absl::StatusOr<std::unique_ptr<env::Listener>> Listen(std::string_view address,
                                                        const env::ListenOptions& options) override;
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address,
                                                       Instant deadline) override;

  // The local address of connections from here on, without a port; "": the kernel's choice. Any thread. InvalidArgument: it is none.
  absl::Status SetSource(std::string_view address);
  // Returns the addresses of all open listening sockets. Any thread.
  std::vector<std::string> ListeningAddresses();

 private:
  ResolvedAddresses Resolve(std::string_view address, Instant deadline);

  SocketAddress source();

  NameResolver names_;
  std::mutex source_mutex_;
  SocketAddress source_;
  ListenerTable listeners_;
};

}  // namespace norn::server
