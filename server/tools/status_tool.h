#pragma once
// norn-server --status HOST:PORT [CONFIG] [options] (net/status/tool).

#include <absl/status/statusor.h>
#include <optional>
#include <string>
#include <vector>
#include "engine/config/config.h"
#include "server/tools/tool_login.h"

namespace norn::server {

struct StatusRequest {
  std::string address;
  bool json = false;
  std::optional<std::string> web_port = {};
  std::optional<std::string> html_file = {};
  std::optional<std::string> bundle_directory = {};
};

// Takes the request out of `args`, if they have one.
absl::StatusOr<std::optional<StatusRequest>> TakeStatusRequest(std::vector<std::string>* args);

// Returns the exit code: 0 for healthy, 1 for degraded, and 2 for down, unreachable or any error.
int RunStatusTool(const StatusRequest& request, const config::Config& config,
                  const ToolLogin& login);

}  // namespace norn::server
