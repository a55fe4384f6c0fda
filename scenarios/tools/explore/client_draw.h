#pragma once
// Lets the clients of a drawn scenario vary their connections and their keys (testbed/clients/README.md).

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Sets `clients.varied`, gives some clusters several databases, and lets some nodes serve batches or
// move connections. Draws by the seed alone, so that the other draws stay as they are.
void VaryClients(Scenario* scenario);

}  // namespace norn::scenarios
