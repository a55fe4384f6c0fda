#pragma once
// NameResolver: looks host names up, with a deadline.
//
// The system's resolver cannot be interrupted, and takes many seconds while its server is silent. So each lookup has a detached thread:
// neither the disk's threads nor the exit wait for it. Callers that ask for the same address meanwhile share it.

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/time.h"
#include "engine/env/env.h"
#include "server/env/socket_address.h"

namespace norn::server {

using ResolvedAddresses = absl::StatusOr<std::vector<SocketAddress>>;

// Returns all addresses of "host:port", in the system's order. Blocks its thread.
ResolvedAddresses LookUpName(const std::string& address);

class NameResolver {
 public:
  using LookUp = std::function<ResolvedAddresses(const std::string& address)>;

  // `look_up` may still run when the resolver is gone.
  explicit NameResolver(env::Env& env, LookUp look_up = LookUpName)
      : env_(env), look_up_(std::move(look_up)) {}

  // Unavailable: the name has no address. DeadlineExceeded. Runs on any executor; parks.
  ResolvedAddresses Resolve(const std::string& address, Instant deadline);

 private:
  struct Lookup;

  // Returns the lookup that is under way, or a new one; null: there is no thread for it now.
  std::shared_ptr<Lookup> Join(const std::string& address);

  env::Env& env_;
  const LookUp look_up_;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Lookup>> lookups_;  // by address
};

}  // namespace norn::server
