#pragma once
// TCP and Unix sockets for the executors of one node.

#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "engine/env/host_names.h"
#include "engine/env/network.h"
#include "server/env/bind_names.h"
#include "server/env/name_resolver.h"
#include "server/env/shared_listener.h"
#include "server/env/socket_address.h"

namespace norn::server {

class RealNetwork : public env::Network, public env::HostNames {
 public:
  // `env` outlives it.
  explicit RealNetwork(env::Env& env) : env_(env), names_(env) {}

  absl::StatusOr<std::unique_ptr<env::Listener>> Listen(std::string_view address,
                                                        const env::ListenOptions& options) override;
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address,
                                                       Instant deadline) override;
  std::string NumericAddress(std::string_view address) override;

  // Lets Listen and SetSource take the host name of "HOST:PORT". If the lookup fails, they return its error. Parks on an executor, and
  // blocks any other thread.
  void ResolveBindName(std::string_view address);
  // The local address of connections from here on, without a port; "": the kernel's choice. Any thread. InvalidArgument: it is none.
  // NotFound: it is a name without an address.
  absl::Status SetSource(std::string_view address);
  // Returns the addresses of all open listening sockets. Any thread.
  std::vector<std::string> ListeningAddresses();

 private:
  ResolvedAddresses Resolve(std::string_view address, Instant deadline);

  SocketAddress source();

  env::Env& env_;
  NameResolver names_;
  BindNames bind_names_;
  std::mutex source_mutex_;
  SocketAddress source_;
  ListenerTable listeners_;
};

}  // namespace norn::server
