#pragma once
// BindNames: the IP addresses of the host names that this process listens on or connects from.
//
// A name stands for one address, as in Valkey: one of this machine, and IPv4 before IPv6. The name keeps that address for as long as the
// machine has it, so that all ports of a node listen at the same address, whatever the resolver says later.

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/env/name_resolver.h"
#include "server/env/socket_address.h"

namespace norn::server {

// All methods run on any thread.
class BindNames {
 public:
  // Looks up the host of "HOST:PORT", unless it is no name or has its address. Waits for as long as `look_up` does.
  void Resolve(std::string_view address, const NameResolver::LookUp& look_up);

  // As ParseSocketAddress, but also takes a name that Resolve has seen. NotFound: its lookup has failed. Never waits for a lookup.
  absl::StatusOr<SocketAddress> Parse(std::string_view address);

 private:
  std::mutex mutex_;
  std::map<std::string, absl::StatusOr<SocketAddress>, std::less<>> by_name_;  // with port 0
};

}  // namespace norn::server
