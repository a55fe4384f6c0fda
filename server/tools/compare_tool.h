#pragma once
// norn-server --compare OLD [NEW] [CONFIG] [options] (net/compare).

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "absl/status/statusor.h"
#include "engine/base/status.h"
#include "net/compare/compare.h"
#include "server/process/signals.h"
#include "server/tools/tool_call.h"
#include "server/tools/tool_dialer.h"
#include "server/tools/tool_node.h"

namespace norn::server {

// Returns the exit code: 0 without differences, 2 with some, and 1, as for a wrong option, if the servers could not be compared.
inline absl::StatusOr<int> RunCompare(const ToolCall& call, const config::Config& config) {
  const ToolLogin& login = call.login;
  net::compare::Request request{login.servers.front().address,
                                login.servers.size() > 1 ? login.servers.back().address : ""};
  IgnoreNuisanceSignals();
  const auto compare = [&](Node& node) -> absl::StatusOr<size_t> {
    const config::Options& options = node.config().options;
    ToolDialer tool_dialer(node.env(), config, login);
    tool_dialer.IgnoreEndpointTls();
    if (absl::Status status = tool_dialer.Prepare(); !status.ok()) return status;
    const net::compare::Dialers dialers{.for_old = tool_dialer.ForLinks(login.servers.front()),
                                        .for_new = tool_dialer.ForLinks(login.servers.back())};
    request.compression_bytes_min =
        static_cast<size_t>(std::max<int64_t>(options.value_compression_min, 1));
    return net::compare::CompareServers(node.env(), dialers, request, PrintLine);
  };
  return RunWithIdleNode(config, [&](Node& node) {
    const absl::StatusOr<size_t> differences = compare(node);
    if (differences.ok()) return *differences == 0 ? 0 : 2;
    fmt::print(stderr, "norn-server: the comparison failed: {}\n", MessageOf(differences.status()));
    return 1;
  });
}

}  // namespace norn::server
