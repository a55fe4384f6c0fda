#pragma once
// norn-server --compare OLD [NEW] [CONFIG] [options] (net/compare).

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/status.h"
#include "net/compare/compare.h"
#include "server/process/signals.h"
#include "server/tools/tool_dialer.h"
#include "server/tools/tool_node.h"

namespace norn::server {

// Takes the request off the front of `args`, if it is there.
inline absl::StatusOr<std::optional<net::compare::Request>> TakeCompareRequest(
    std::vector<std::string>* args) {
  if (args->empty() || args->front() != "--compare") return std::optional<net::compare::Request>();
  const auto is_address = [args](size_t at) {
    return at < args->size() && (*args)[at].find(':') != std::string::npos;
  };
  if (!is_address(1)) {
    return absl::InvalidArgumentError(
        "usage: norn-server --compare OLD_HOST:PORT [NEW_HOST:PORT] [CONFIG] [options]");
  }
  const bool has_new = is_address(2) && !(*args)[2].starts_with("--");
  net::compare::Request request{(*args)[1], has_new ? (*args)[2] : ""};
  args->erase(args->begin(), args->begin() + (has_new ? 3 : 2));
  return std::optional(std::move(request));
}

// Returns the exit code: 0 without differences, 2 with some, and 1, as for a wrong option, if the servers could not be compared.
inline int RunCompareTool(net::compare::Request request, const config::Config& config,
                          const ToolLogin& login) {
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
