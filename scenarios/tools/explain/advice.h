#pragma once
// What helps. Why a shard does not serve, and what to do about it, is decided by the code of `norn-server --status`
// (net/status/tool/problems.h), to which this file gives what the logs show.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/status/tool/cluster_status.h"
#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// Returns "redis-cli -h 192.0.2.1 -p 6379 CLUSTER NODES", with as much of the node's address as is known.
std::string CommandFor(const Incident& incident, size_t node, std::string_view command);

// Converts a step of the status.
Step StepOf(const net::status::Step& step);

// Tells whether a line is one that only Valkey and Redis write.
bool HasValkeyLines(const Incident& incident);

// Returns why the slots of a failed primary have no new one, and what to do. `failover` is null if only CLUSTER NODES shows the failure.
Incident::Finding Diagnose(const Incident& incident, size_t primary, const Failover* failover);
// Returns the steps for a node that takes no writes, and would report this `sync_state` in INFO.
std::vector<Step> SyncAdvice(const Incident& incident, size_t node, std::string_view sync_state);
// For a failover that has not ended.
std::vector<Step> AdviceOf(const Incident& incident, const Failover& failover);

// Returns what has kept a replica from a copy between its last sync and that time, by its log or its primary's. Either node may be
// kNoNode.
std::optional<Evidence> ObstacleOf(const Incident& incident, size_t replica, size_t primary,
                                   int64_t to_ns);
// Returns the line in which a primary last ended a full sync itself, if no replica has completed one since; otherwise null.
const Incident::Event* UnfinishedCopy(const Incident& incident, size_t primary, int64_t to_ns);

}  // namespace norn::scenarios
