#include "server/local/ports.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <fstream>
#include <utility>

#include "server/env/errno_status.h"

namespace norn::server::local {

absl::StatusOr<KeptPort> KeepPort(uint16_t wanted) {
  Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) return ErrnoStatus(errno, "a port for a node: socket");
  const int on = 1;
  ::setsockopt(socket.fd(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(wanted);
  socklen_t length = sizeof(address);
  auto* const raw = reinterpret_cast<sockaddr*>(&address);
  if (::bind(socket.fd(), raw, length) != 0 || ::getsockname(socket.fd(), raw, &length) != 0) {
    if (wanted != 0) return KeepPort(0);
    return ErrnoStatus(errno, "a port for a node: bind");
  }
  return KeptPort{std::move(socket), ntohs(address.sin_port)};
}

// The file is only a preference: nodes find each other at new ports too.
absl::StatusOr<KeptPorts> KeepPortsOf(const std::string& folder) {
  const std::string path = folder + "/ports";
  PortPair wanted;
  if (!(std::ifstream(path) >> wanted.client >> wanted.bus) || wanted.client == wanted.bus)
    wanted = {};
  absl::StatusOr<KeptPort> client = KeepPort(wanted.client);
  if (!client.ok()) return client.status();
  absl::StatusOr<KeptPort> bus = KeepPort(wanted.bus);
  if (!bus.ok()) return bus.status();
  std::ofstream(path) << client->number << ' ' << bus->number << '\n';
  return KeptPorts{*std::move(client), *std::move(bus)};
}

}  // namespace norn::server::local
