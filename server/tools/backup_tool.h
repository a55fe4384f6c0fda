#pragma once
// norn-server --backup, --restore, --list and --forget (net/backup/tool).

#include "server/tools/tool_call.h"

namespace norn::server {

// They print their progress. The exit code is 0 for done, and 1 otherwise.
ToolFunction RunBackup, RunRestore, RunList, RunForget;

}  // namespace norn::server
