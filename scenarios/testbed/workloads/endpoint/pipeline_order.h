#pragma once
// The part of the watcher `pipelines` that checks endpoint-strict-order: the order of writes across slots.

#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {

// Runs until the stage is calm. Does nothing if the option is off, or an endpoint may run an earlier release.
void KeepCheckingOrderAcrossSlots(Stage& stage, const Door& door);

}  // namespace norn::scenarios::workloads
