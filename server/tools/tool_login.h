#pragma once
// Holds what a tool's command line says about logins and TLS, in the flags and URLs of valkey-cli.

#include <optional>
#include <string>
#include <vector>

#include "server/tools/server_url.h"

namespace norn::server {

struct ToolLogin {
  std::string user = {};                     // --user
  std::optional<std::string> password = {};  // -a, --pass
  bool tls = false;                          // --tls
  std::string ca_file = {};                  // --cacert
  std::string cert_file = {};                // --cert
  std::string key_file = {};                 // --key
  std::vector<ServerUrl> servers = {};       // the tool's addresses
};

}  // namespace norn::server
