#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/env/env.h"

namespace norn::net {

// How a connection that came by another port becomes a client.
struct ClientEntrance {
  using Names = std::vector<std::string>;  // in a client's certificate

  // Makes the TLS handshake; returns null if it fails. Parks.
  std::function<std::unique_ptr<env::Stream>(std::unique_ptr<env::Stream>, Names*)> secure;
  // Serves or refuses the client in a fiber of its own. `tls_ports`: redirections name those.
  std::function<void(std::unique_ptr<env::Stream>, const Names&, bool tls_ports)> admit;
};

}  // namespace norn::net
