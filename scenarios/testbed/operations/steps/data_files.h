#pragma once
// What steps do to a node's snapshot and log. Its nodes.conf and data id stay as they are.

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

using DataFiles = std::vector<std::pair<std::string, std::string>>;  // path and bytes

// As they are at this moment.
DataFiles CopyDataFiles(const sim::SimDisk& disk);
// Replaces them all. Parks.
void PutDataFiles(env::Env& env, const DataFiles& files);
// The node's next start writes the files that an operator puts on a new disk.
void PrepareEmptyDisk(Site& site, size_t node);
// Makes a command in the log's last file unreadable, and runs `norn-server --repair`. Requires: the node is down.
void DamageAndRepairLog(Site& site, size_t node);

}  // namespace norn::scenarios::workloads
