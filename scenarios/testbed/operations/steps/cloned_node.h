#pragma once
// The step `clone`: a copy of a running node's disk is started on a new machine.
//
// The clone must take no write, must not be taken for the node by any other node, and must exit by
// itself. That is promised only while the other nodes reach the original. So the step waits for a
// cluster without faults, and the clone's machine is switched off when a fault begins.

#include <cstddef>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Returns when the clone has exited, or after `lasts`. Returns false if no clone was started.
bool CloneNode(Stage& stage, size_t node, Duration lasts);

}  // namespace norn::scenarios::workloads
