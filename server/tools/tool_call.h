#pragma once
// A tool's command line, once tool_command.h has parsed it by the tool's row of tool_table.cc.

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/config.h"
#include "server/tools/tool_login.h"

namespace norn::server {

struct ToolCall {
  bool Has(std::string_view flag) const { return !Values(flag).empty(); }
  // Returns the last value of the flag, or `otherwise`.
  std::string Value(std::string_view flag, std::string otherwise = "") const {
    return Has(flag) ? Values(flag).back() : std::move(otherwise);
  }
  // Returns one value for each use of the flag; "" for a flag that takes none.
  std::vector<std::string> Values(std::string_view flag) const {
    std::vector<std::string> values;
    for (const auto& [name, value] : flags) {
      if (name == flag) values.push_back(value);
    }
    return values;
  }

  ToolLogin login = {};                  // has the addresses: at least one if the tool takes any
  std::vector<std::string> places = {};  // the arguments after those: at least Tool::places
  std::vector<std::pair<std::string_view, std::string>> flags = {};
};

// Runs a tool in place of the server, and returns its exit code. An error says what is wrong with the command line.
using ToolFunction = absl::StatusOr<int>(const ToolCall& call, const config::Config& config);

}  // namespace norn::server
