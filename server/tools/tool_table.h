#pragma once
// Lists the tools of norn-server with their arguments, flags and functions, for --help and for the parser of a command line.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/tool_call.h"

namespace norn::server {

struct ToolFlag {
  std::string_view name;
  std::string_view value;  // the placeholder for its value; empty: the flag takes none
  std::string_view meaning;
};

struct Tool {
  std::string_view name;
  std::string_view arguments;
  std::string_view summary;
  ToolFunction* run = nullptr;  // null: the tool is a config::Action
  std::span<const ToolFlag> own_flags = {};
  int addresses_max = 0;  // how many of its first arguments may be addresses of servers
  int places = 0;         // how many paths or names follow those
  std::string_view more_places =
      {};  // if not empty, further arguments with this suffix are places too
  // One address may follow its place. The tool takes the flags for logins only then, because --user is also a server's directive.
  bool may_add_address = false;
};

std::span<const Tool> Tools();

// Returns the tool that `flag` starts, or null.
const Tool* FindTool(std::string_view flag);

// Returns the tool's own flags and, if it connects to servers, the flags for logins and TLS.
std::vector<ToolFlag> FlagsOf(const Tool& tool);

// Returns the text for `norn-server TOOL --help`.
std::string HelpOf(const Tool& tool);

}  // namespace norn::server
