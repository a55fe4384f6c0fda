#pragma once
// Stands in for the kernel where a simulated node has the option memory-limit: ends the process once it holds more, which fails the run.
//
// It measures the data and the buffers themselves, not the node's account of them. The program and the allocator take nothing here.

#include "engine/env/env.h"

namespace norn::net {
class NodeHost;
}

namespace norn::scenarios {

// Spawns a fiber that checks the node until its process ends; none without the option. Requires that the node has started.
void EnforceMemoryLimit(env::Env& env, net::NodeHost& host);

}  // namespace norn::scenarios
