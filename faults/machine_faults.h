#pragma once
// MachineFaults: processes and machines that pause, block an executor, stop, crash or run short of memory, alone or many at once.
//
// A process that dies leaves a kernel that refuses connects; a machine that dies says nothing, and loses what was not
// synced. Faults of many do the one or the other to all of them. A node that is unavailable is passed over.

#include <cstdint>

#include "faults/fault_tracker.h"
#include "faults/machine_set.h"

namespace norn::faults {

class MachineFaults {
 public:
  // Keeps the references.
  MachineFaults(const Targets& targets, MachineSet& machines, FaultTracker& tracker)
      : targets_(targets), machines_(machines), tracker_(tracker) {}

  // Returns whether it fired. A fault of links, disks or clocks never does.
  bool Fire(const PlannedFault& fault);
  // Resumes or restarts each machine, with a healthy disk.
  void Heal();
  void EndPauses();

 private:
  bool FireCrash(const PlannedFault& fault);
  bool FirePause(const PlannedFault& fault);
  bool FireBlockExecutor(const PlannedFault& fault);
  bool FireDeath(const PlannedFault& fault);
  bool FireStop(const PlannedFault& fault);
  bool FireWipe(const PlannedFault& fault);
  bool FireDiskSwap(const PlannedFault& fault);
  bool FireMemoryPressure(const PlannedFault& fault);
  bool Strike(const PlannedFault& fault, MachineList victims, bool silent);
  void Die(MachineState& state, uint64_t number);
  void EndCrash(MachineState& state);
  void EndPause(MachineState& state);

  const Targets& targets_;
  MachineSet& machines_;
  FaultTracker& tracker_;
};

}  // namespace norn::faults
