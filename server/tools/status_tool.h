#pragma once
// norn-server --status (net/status/tool).

#include "server/tools/tool_call.h"

namespace norn::server {

// The exit code is 0 for healthy, 1 for degraded, and 2 for down, unreachable or any error.
ToolFunction RunStatus;

}  // namespace norn::server
