#pragma once
// Reports what would differ if a norn server replaced another server. In a cluster, each non-norn primary is compared with its norn
// replicas, or else with the given server. It also estimates what value-compression would save.

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "net/compare/server_facts.h"

namespace norn::net::compare {

struct Request {
  std::string old_address;
  std::string new_address;           // empty: only the estimate
  size_t compression_bytes_min = 1;  // value-compression-min; at least 1
};

// Each dialer's logins go only to its address and to the nodes of that server's cluster.
struct Dialers {
  Dialer for_old;
  Dialer for_new;
};

// Prints the report, and returns the number of differences. Returns an error if a server could not be queried. Parks.
absl::StatusOr<size_t> CompareServers(env::Env& env, const Dialers& dialers, const Request& request,
                                      const Tell& tell);

}  // namespace norn::net::compare
