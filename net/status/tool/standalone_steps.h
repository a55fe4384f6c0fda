#pragma once
// The advice for a replica whose primary is away, and which no election promotes. Pure.

#include <absl/functional/function_ref.h>
#include <string>
#include <string_view>
#include <vector>
#include "net/status/tool/cluster_status.h"

namespace norn::net::status {

// The risk of starting a primary that does not compare its data with its replicas'.
inline constexpr const char* kRestartRisk =
    "every key that a primary's files lack: if it starts empty, it empties its replicas";

// Tells whether the replica is outside the cluster of its primary, whose shard fails over without it.
bool CopiesShardMember(const NodeReport& replica);

// `may_run`: the primary's process is not known to have ended. `command` returns the shell command that sends its arguments to the replica.
std::vector<Step> StepsWithoutElection(const std::string& primary, const NodeStatus& replica,
                                       bool may_run,
                                       absl::FunctionRef<std::string(std::string_view)> command);

}  // namespace norn::net::status
