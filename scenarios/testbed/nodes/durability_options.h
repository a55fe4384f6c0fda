#pragma once
// The defaults of appendonly, target-sync-replicas and sync-unclean-recovery in a simulation. A scenario that does not name these options
// has them off. With "default" for either of the first two, its nodes have the defaults of a real server instead, and its save points.
//
// Checkers read the drawn options, so those hold the values that the nodes will choose. The nodes get none of them.

#include <string_view>

#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

inline constexpr std::string_view kRealDefaults = "default";

// Replaces that value of appendonly or target-sync-replicas, if the options have it. With `mixes_releases` they promise only what 0.7.0 keeps.
void ResolveRealDefaults(bool is_cluster, bool mixes_releases, ServerOptions* drawn);
// Tells whether a node with these options has sync-unclean-recovery.
bool RecoversUncleanly(const ServerOptions& drawn);
// Tells whether the options leave appendonly to each release's own default.
bool LeavesLogToRelease(const ServerOptions& drawn);
// Returns the options that a process is started with.
ServerOptions OptionsOfProcess(ServerOptions drawn);

}  // namespace norn::scenarios
