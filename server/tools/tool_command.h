#pragma once
// Parses norn-server's command line by tool_table.h: finds the tool, takes out its flags and arguments, and reports mistyped flags.
// The rest is a configuration.

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/tools/tool_call.h"
#include "server/tools/tool_table.h"

namespace norn::server {

struct ToolCommand {
  const Tool* tool = nullptr;  // null: the command line starts a server
  bool wants_help = false;
  ToolCall call = {};
  absl::Status error = {};  // never shows a password
};

// Removes all from `args` that belongs to the tool. The arguments of a server stay as they are.
ToolCommand TakeToolCommand(std::vector<std::string>* args);

}  // namespace norn::server
