#pragma once
// The typed client sends commands of all families to keys of its own, and checks every reply.
// ../reference/typed_client.md has its rules. Its code is in ../endpoint, since it may use endpoints.

#include <cstddef>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Works until the calm, and checks its keys once all has healed. Each client of a run has another `number`. Only client 0 starts a
// reference server; the others compare replicas with their primaries.
void RunTypedClient(Stage& stage, size_t number);

}  // namespace norn::scenarios::workloads
