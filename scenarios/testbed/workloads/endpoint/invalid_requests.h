#pragma once
// Requests that are invalid in every state of a cluster. The other checkers notice if one has an effect.

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Sends them to normal ports and endpoints until the calm, and requires an error in reply to each. Requires: the scenario has an endpoint.
void KeepSendingInvalidRequests(Stage& stage);

}  // namespace norn::scenarios::workloads
