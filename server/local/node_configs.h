#pragma once
// The user gives one configuration. From it come the parent's, which has the endpoint and the metrics, and each node's.
//
// Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/config/config.h"

namespace norn::server::local {

inline constexpr std::string_view kLoopback = "127.0.0.1";
inline constexpr std::string_view kSetName = "node";
inline constexpr std::string_view kSecretFile = "cluster.secret";
inline constexpr std::string_view kLogFile = "norn.log";

// Of one process, on kLoopback.
struct PortPair {
  uint16_t client = 0;
  uint16_t bus = 0;
};

// What all processes of one run share.
struct Wiring {
  uint16_t parent_bus_port = 0;
  uint16_t first_bus_port = 0;  // of node 0
  uint16_t provider_port = 0;
  bool founded = false;  // from then on no node may found a cluster
  size_t cpus = 1;
};

// Tells whether this process is to be a parent. Its nodes have elastic-provider-address.
bool IsParent(const config::Options& options);
// InvalidArgument: names an option that the provider cannot honour.
absl::Status CheckParentOptions(const config::Options& options);

std::string NodeName(uint32_t number);
std::string NodeFolder(const std::string& dir, uint32_t number);

// Both require CheckParentOptions, and an absolute `dir`. The parent takes the user's `port`, unless that is 0 or the default.
config::Config ParentConfig(config::Config user, const Wiring& wiring, PortPair ports);
// Returns the text of a configuration file. It holds passwords.
std::string NodeConfigText(config::Config user, const Wiring& wiring, uint32_t number,
                           PortPair ports);

}  // namespace norn::server::local
