#pragma once
// Clocks that are wrong.
//
// The date (an operator, or a time daemon, sets it) and the clocks themselves (quartz, a suspended machine) are different
// things: see sim/sim_clock.h. A fault has an effect if that clock was read while it was wrong.

#include "faults/fault_tracker.h"
#include "faults/machine_set.h"

namespace norn::faults {

// Requires a kind from kClockOffset to kClockFreeze. Returns whether it fired.
bool FireClockFault(const PlannedFault& fault, MachineState& state, FaultTracker& tracker);

}  // namespace norn::faults
