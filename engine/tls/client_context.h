#pragma once
// Makes the TLS context of a tool that connects to servers. Unlike a node, a tool needs no certificate of its own.

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "engine/tls/context.h"

namespace norn::tls {

// The server's certificate must be signed by a CA that `options` name. If `checks_name` is set, it must also name `host`, a DNS name or
// an IP address. InvalidArgument: names the file that cannot be used. Parks.
absl::StatusOr<std::shared_ptr<const Context>> MakeClientContext(env::Env& env,
                                                                 const config::Options& options,
                                                                 const std::string& host,
                                                                 bool checks_name);

}  // namespace norn::tls
