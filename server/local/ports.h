#pragma once
// Ports on loopback that the system gives to no other program, also while the node that uses them is down.
//
// A socket is bound to the port with SO_REUSEADDR and never listens. Linux then lets a listener bind to it, but does not choose it for
// a connection or for a bind to port 0.

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "server/local/descriptor.h"
#include "server/local/node_configs.h"

namespace norn::server::local {

struct KeptPort {
  Descriptor socket;
  uint16_t number = 0;
};

// Returns `wanted`, or another port if that is 0 or taken.
absl::StatusOr<KeptPort> KeepPort(uint16_t wanted);

struct KeptPorts {
  PortPair numbers() const { return {client.number, bus.number}; }

  KeptPort client;
  KeptPort bus;
};

// Returns the ports that the file `ports` of a folder names, as far as they are free, and stores them there. Blocks.
absl::StatusOr<KeptPorts> KeepPortsOf(const std::string& folder);

}  // namespace norn::server::local
