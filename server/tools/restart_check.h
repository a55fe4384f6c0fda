#pragma once
// Runs the second half of `norn-server --check FILE ADDRESS`: it lists what a restart with that file would change on the running node.

#include "engine/config/file.h"
#include "engine/config/load_report.h"
#include "engine/env/env.h"
#include "server/tools/tool_login.h"

namespace norn::server {

// Prints the changes and a summary. Returns the exit code: 0, or 2 if the node does not tell all. Requires a configuration without
// errors, and one address in `login`. Parks.
int RunRestartCheck(env::Env& env, const config::LoadReport& loaded,
                    const config::FileAccess& files, const ToolLogin& login);

}  // namespace norn::server
