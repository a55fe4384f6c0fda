#pragma once
// What helps, as commands with the address that they go to, their condition and their price. A command that can lose data is given only
// where the logs prove its condition; otherwise a harmless one that finds it out.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// Returns "redis-cli -h 192.0.2.1 -p 6379 CLUSTER NODES", with as much of the node's address as is known.
std::string CommandFor(const Incident& incident, size_t node, std::string_view command);

// For a failover that has not ended.
std::vector<Step> AdviceOf(const Incident& incident, const Failover& failover);
// Returns the advice to start a failed primary again, after the data of its replica is saved.
std::vector<Step> RestartAdvice(const Incident& incident, size_t primary, size_t replica);

// Returns what has kept a replica from a copy between its last sync and that time, by its log or its primary's. Either node may be
// kNoNode.
std::optional<Evidence> ObstacleOf(const Incident& incident, size_t replica, size_t primary,
                                   int64_t to_ns);
// Returns the line in which a primary last ended a full sync itself, if no replica has completed one since; otherwise null.
const Incident::Event* UnfinishedCopy(const Incident& incident, size_t primary, int64_t to_ns);

}  // namespace norn::scenarios
