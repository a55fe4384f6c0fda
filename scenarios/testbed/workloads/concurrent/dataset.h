#pragma once
// All that a backup must keep, read from a cluster or a single server in a form that can be compared.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "net/backup/tool/primaries.h"
#include "scenarios/testbed/operations/steps/caller.h"

namespace norn::scenarios::workloads {

// From "key 0 NAME" to the digest and the expiry of its value; and "library NAME" and "index 0 NAME" with empty values. Keys that expire
// within minutes are left out, because the clocks of nodes differ.
using Dataset = std::map<std::string, std::string>;

// Asks the primaries; outside a cluster, the first node. Nullopt: one does not answer.
std::optional<Dataset> ReadClusterDataset(Site& site);

// Returns one reply for each command, or none.
using AskServer = std::function<std::vector<Reply>(const Commands&)>;
// Adds what one server has. Returns false if it does not answer.
bool ReadServer(Site& site, const AskServer& ask, Dataset* dataset);

// Returns the first difference, or "". Only what was the same before and after the backup is compared: a fleet's load goes on.
std::string WhatIsNotRestored(const Dataset& before, const Dataset& restored, const Dataset& after);

// Returns how the backup tool reaches that node, or that address.
net::backup::Access AccessToNode(Site& site, size_t node, Duration patience);
net::backup::Access AccessToAddress(Site& site, std::string address);

}  // namespace norn::scenarios::workloads
