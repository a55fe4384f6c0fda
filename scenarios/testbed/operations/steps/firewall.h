#pragma once
// The steps `firewall` and `suspend`, which block packets in ways that the injector's cuts do not.

#include <functional>

#include "faults/wires.h"
#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// Gives each direction of the step's link its verdict, and returns when that has ended. Returns
// true if a packet has met a verdict.
bool RaiseFirewall(Stage& stage, faults::Wires& wires, const ScriptStep& step);

// Drops all packets to and from the node's machine while `pause` runs, which stops the process. The
// clocks count that time, as env::Clock promises. Returns the result of `pause`.
bool SuspendMachine(Stage& stage, faults::Wires& wires, size_t node,
                    const std::function<bool()>& pause);

}  // namespace norn::scenarios::workloads
