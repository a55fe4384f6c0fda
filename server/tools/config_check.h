#pragma once
// Runs `norn-server --check` on a configuration. It reads the configuration and the files that it names, reports every error that
// would stop a start, and neither opens a port nor touches the data.

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/config/file.h"
#include "server/tools/tool_login.h"

namespace norn::server {

// The rules of elastic-provider local, which `main` passes in from server/local.
struct LocalProviderRules {
  bool (*is_parent)(const config::Options& options);
  absl::Status (*check)(const config::Options& options);
};

// Returns true if `path` is a configuration by its content or its name, or is "-" or a pipe.
bool IsConfigFile(const std::string& path);

// Prints the errors and a summary. If there are none and `login` has an address, goes on with RunRestartCheck. Returns the exit code:
// 0 without errors, 1 with errors, and 2 if a pipe holds no configuration or the node cannot be compared.
int RunConfigCheck(const config::CommandLine& command_line, std::string_view stdin_text,
                   const config::FileAccess& files, const config::Variables& variables,
                   LocalProviderRules local, const ToolLogin& login);

}  // namespace norn::server
