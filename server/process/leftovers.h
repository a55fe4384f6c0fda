#pragma once
// Files that a killed server was still writing: each as large as the data, and nobody's.

#include "engine/config/options.h"
#include "engine/env/logger.h"

namespace norn::server {

// Removes them from the working directory and the folder of the append-only log, with a line for each. Only files with names that this
// server gives to unfinished ones, and that no process has open. Requires: called before the node starts.
void RemoveLeftovers(const config::Options& options, env::Logger& log);

}  // namespace norn::server
