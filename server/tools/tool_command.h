#pragma once
// Makes the first pass over norn-server's command line: finds the tool, takes out its login, and reports mistyped flags. Each tool
// then takes its own arguments, and the rest is a configuration.

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/tools/tool_login.h"
#include "server/tools/tool_table.h"

namespace norn::server {

struct ToolCommand {
  const Tool* tool = nullptr;  // null: the command line starts a server
  bool wants_help = false;
  ToolLogin login = {};
  absl::Status error = {};  // never shows a password
};

// Removes the flags for logins and TLS from `args`, replaces URLs of servers by HOST:PORT, and moves the tool's name to the front.
// The arguments of a server stay as they are.
ToolCommand TakeToolCommand(std::vector<std::string>* args);

}  // namespace norn::server
