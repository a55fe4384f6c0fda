#pragma once
// All that a backup must keep, read from a cluster or a single server in a form that can be compared.

#include <map>
#include <optional>
#include <string>

#include "net/backup/tool/primaries.h"
#include "scenarios/testbed/workloads/reference/reference_server.h"

namespace norn::scenarios::workloads {

// From "key 0 NAME" to the digest and the expiry of its value; and "library NAME" and "index 0 NAME" with empty values. Keys that expire
// within minutes are left out, because the clocks of nodes differ.
using Dataset = std::map<std::string, std::string>;

// Asks the primaries; outside a cluster, the first node. Nullopt: one does not answer.
std::optional<Dataset> ReadClusterDataset(Site& site);
Dataset ReadReferenceDataset(Site& site, ReferenceServer& server);

// Returns the first difference, or "". Only what was the same before and after the backup is compared: a fleet's load goes on.
std::string WhatIsNotRestored(const Dataset& before, const Dataset& restored, const Dataset& after);

// Returns how the backup tool reaches that node, or the single server.
net::backup::Access AccessToNode(Site& site, size_t node, Duration patience);
net::backup::Access AccessToReference(Site& site, const ReferenceServer& server);

}  // namespace norn::scenarios::workloads
