#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/env/env.h"

namespace norn::net {

// The steps by which a connection to a service's port, such as Sentinel's, becomes a client of the
// node.
struct ClientEntrance {
  using Names = std::vector<std::string>;  // the names in a client's certificate

  // Performs the TLS handshake, and stores the certificate's names. Returns null if the handshake
  // fails. Parks.
  std::function<std::unique_ptr<env::Stream>(std::unique_ptr<env::Stream>, Names*)> secure;
  // Serves or refuses the client on a new fiber. With `tls_ports`, redirections name the TLS ports
  // of other nodes.
  std::function<void(std::unique_ptr<env::Stream>, const Names&, bool tls_ports)> admit;
};

}  // namespace norn::net
