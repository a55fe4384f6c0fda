#pragma once
// norn-server --check and --repair of data.

#include "server/tools/tool_call.h"

namespace norn::server {

// Both print what they find. The exit code is 0 for whole or repaired, 1 for damaged, and 2 if they are unable to say.
ToolFunction RunCheck, RunRepair;

}  // namespace norn::server
