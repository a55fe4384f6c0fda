#pragma once
// The check copies_equal: a replica, and a node that restarted from its files, hold what the primary held.
//
// Data is read with the commands that clients use. That shows what DEBUG DIGEST leaves out: the exact deadlines of keys and fields, and
// the groups, consumers and pending entries of streams.

#include <map>
#include <string>
#include <vector>

#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {

// By key: type, deadline and value as text, equal wherever the data is equal.
using Contents = std::map<std::string, std::string>;

// Reads these keys of the selected database. Requires: `link` lets errors about data pass.
Contents ReadKeys(Link& link, const std::vector<std::string>& keys);
// Returns the first difference, or "".
std::string Difference(const Contents& original, const Contents& copy);

// Tells whether that field of XINFO STREAM may differ between equal copies: when a consumer was last active, how entries are packed,
// and the records of producers, which expire by each node's clock.
bool IsLocalStreamDetail(const std::string& name);

// Waits until `replica` is connected and has applied all that `primary` has written so far.
void AwaitReplica(Site& site, size_t primary, size_t replica);
// Waits until a node neither saves a snapshot nor rewrites its log.
void AwaitFiles(Link& link, Site& site);
// Compares all data of a replica with its primary's. Requires: no client writes.
void CompareReplica(Site& site, size_t primary, size_t replica);
// Compares every replica of a site without a cluster.
void CompareReplicas(Site& site);
// Kills and starts node 0, which saves first if it has no log, and compares its data. Requires: no client writes, no deadline is near.
void CompareAfterRestart(Site& site);

}  // namespace norn::scenarios::workloads
