#pragma once
// How the tools connect and log in: by the options of a replica, or by the variable of redis-cli.

#include <fmt/format.h>
#include <cstdlib>
#include <string_view>
#include "engine/base/words.h"
#include "engine/config/config.h"
#include "net/peer/server_link.h"

namespace norn::server {

inline bool NodesSpeakTls(const config::Options& options) {
  return options.tls_cluster || options.tls_replication;
}

// Returns options under which a tool speaks TLS to that address if it may be an endpoint with endpoint-tls.
inline config::Options WithTlsFor(std::string_view address, config::Options options) {
  const auto is_port = [address](int64_t port) {
    return address.ends_with(fmt::format(":{}", port));
  };
  const bool may_be_endpoint = options.endpoint_port == 0 || is_port(options.endpoint_port) ||
                               is_port(options.endpoint_read_port);
  options.tls_cluster |= options.endpoint_tls && may_be_endpoint;
  return options;
}

// `tls` outlives the result.
inline net::Dialer ToolDialer(const config::Config& config, net::TlsEndpoint& tls) {
  const config::Options& options = config.options;
  net::Dialer dialer;
  dialer.connect = [&tls](std::string_view address, Instant deadline) {
    return tls.Connect(address, net::PeerLinkPurpose(tls), deadline);
  };
  if (!options.requirepass.empty()) dialer.credentials.push_back({.password = options.requirepass});
  if (!options.primaryauth.empty()) dialer.credentials.push_back(net::NodeCredentials(options));
  if (const char* const password = std::getenv("REDISCLI_AUTH")) {
    dialer.credentials.push_back({.password = password});
  }
  for (const config::Directive& rename : config.renames) {
    if (!rename.words[2].empty()) dialer.renames[Lower(rename.words[1])] = rename.words[2];
  }
  return dialer;
}

}  // namespace norn::server
