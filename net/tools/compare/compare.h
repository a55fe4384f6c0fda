#pragma once
// Says what would differ if a server of norn took the place of another one. In a cluster, each primary that is not norn is compared with
// its replicas that are, or else with the given server.

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "net/tools/compare/server_facts.h"

namespace norn::net::compare {

struct Request {
  std::string old_address;
  std::string new_address;
};

// Tells the report, and returns the count of differences. An error: a server could not be asked. Parks.
absl::StatusOr<size_t> CompareServers(env::Env& env, const Dialer& dialer, const Request& request,
                                      const Tell& tell);

}  // namespace norn::net::compare
