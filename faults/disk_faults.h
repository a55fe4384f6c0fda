#pragma once
// Disks that fail, lie about syncs, fill up, slow down or flip bits.

#include "faults/fault_tracker.h"
#include "faults/machine_set.h"

namespace norn::faults {

// Requires a kind from kIoError to kSlowDisk. Returns whether it fired.
bool FireDiskFault(const PlannedFault& fault, MachineState& state, FaultTracker& tracker);

// Ends all faults of the disk, and cancels a crash at one of its operations.
void HealDisk(sim::SimDisk& disk);

}  // namespace norn::faults
