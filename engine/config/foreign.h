#pragma once
// Directives of Redis, Valkey and their modules that norn has no option for, so that their files work here. What only tunes another
// program is passed over. What promises access control, a limit or data keeps the server from starting, unless its value asks for none.

#include <optional>
#include <string>
#include <string_view>

namespace norn::config {

struct ForeignVerdict {
  std::string refusal;  // why the server must not start; empty: the line is passed over
  std::string remark;   // for the log; empty: nothing is lost
};

// `name` in lower case, `value` its only word. Nullopt: no server knows it.
std::optional<ForeignVerdict> JudgeForeign(std::string_view name, std::string_view value);

// Whether CONFIG REWRITE leaves such a line as it is.
bool IsForeign(std::string_view name);

// Whether the arguments of a `loadmodule` line with this path are defaults of time series.
bool IsTimeSeriesModule(std::string_view path);

// An option of a module: "json.max-path-limit". It needs the module's loadmodule line.
bool IsOfModule(std::string_view name);

}  // namespace norn::config
