#pragma once
// What the true state says about nodes without files: when an empty member has to lead, and which snapshots do not count.
// The rules are those of "Which node leads after a restart" in server/manual/recovery.md, for asynchronous replication.

#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

// Tells whether the node starts with save points or an AOF.
bool KeepsFiles(const ServerHost& host);

// Tells whether the node's shard is a cache: no member keeps files.
bool IsInCache(const SeenCluster& seen, const Disruptions& disruptions, NodeNumber node);

// Tells whether the node runs without data, and must lead after the long wait if it has a quorum: no member that is up has data, and
// the node is its shard's primary or a replica in a cache. A snapshot of the absent primary excuses a replica, unless that has
// `cluster-replica-validity-factor 0`.
bool MustLeadEmpty(const SeenCluster& seen, const Disruptions& disruptions, NodeNumber node);

// Tells whether the node is a restarted replica without save points or an AOF, and has only the data of a snapshot that it has loaded.
// Such a replica does not outrank its restarted primary.
bool HasLeftoverSnapshot(const SeenCluster& seen, const Disruptions& disruptions, NodeNumber node);

}  // namespace norn::scenarios
