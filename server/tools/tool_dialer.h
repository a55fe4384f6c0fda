#pragma once
// Connects a tool to servers and chooses its login, from the tool's flags and URLs, a configuration and valkey-cli's variables.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/config.h"
#include "engine/env/env.h"
#include "engine/tls/context.h"
#include "engine/tls/handshake_turns.h"
#include "net/peer/server_link.h"
#include "server/tools/tool_login.h"

namespace norn::server {

// Runs on the fibers of one executor.
class ToolDialer {
 public:
  // All arguments outlive the dialer.
  ToolDialer(env::Env& env, const config::Config& config, const ToolLogin& login);

  // Makes endpoint-tls have no effect, for a tool whose addresses are not those of the configuration's node. Call it before Prepare.
  void IgnoreEndpointTls() { tls_options_.endpoint_tls = false; }
  // Checks the login and loads the TLS files. Must succeed before the first connection. Parks.
  absl::Status Prepare();

  // Returns true if the tool uses TLS for the nodes that it discovers.
  bool nodes_use_tls() const { return nodes_use_tls_; }
  // Returns the one login for a tool that cannot try several. The login of replication comes before requirepass.
  net::Credentials SingleLogin() const;
  // Returns the dialer for one of the tool's addresses and the nodes of its cluster. The result refers to this object.
  net::Dialer ForLinks(const ServerUrl& server);
  net::Dialer ForLinks() { return ForLinks(login_.servers.front()); }

 private:
  std::optional<net::Credentials> GivenLogin(const ServerUrl& server) const;
  std::vector<net::Credentials> Logins(const ServerUrl& server) const;
  bool UsesTls(std::string_view address) const;
  absl::StatusOr<std::shared_ptr<const tls::Context>> ContextFor(const std::string& host);
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address, Instant deadline);
  // `host` is the name that the server's certificate must have, if names are checked.
  absl::StatusOr<std::unique_ptr<env::Stream>> ConnectWithTls(std::string_view address,
                                                              const std::string& host,
                                                              Instant deadline);

  env::Env& env_;
  const config::Config& config_;
  const ToolLogin& login_;
  config::Options tls_options_;
  bool nodes_use_tls_ = false;
  // Public CAs sign for anyone, so with them a certificate must also name the server. With the operator's own CAs the signature
  // is enough, as it is for valkey-cli and between nodes.
  bool checks_names_ = false;
  std::map<std::string, std::shared_ptr<const tls::Context>> contexts_;  // by host
  tls::HandshakeTurns turns_;
};

}  // namespace norn::server
