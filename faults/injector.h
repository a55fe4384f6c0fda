#pragma once
// Plays a plan of faults against a running world, through the hooks of sim only.
//
// For each kind it is counted: armed (this run has it), fired (it acted), and effect (somebody could notice): a kind that
// never has an effect tests nothing. A fault that finds nothing to act upon, or what it would act upon already ill, does not
// fire.

#include <cstdint>

#include "faults/fault_tracker.h"
#include "faults/machine_faults.h"
#include "faults/machine_set.h"
#include "faults/network_faults.h"
#include "faults/plan.h"
#include "faults/targets.h"

namespace norn::faults {

class Injector {
 public:
  // `armed`: for the counts. Keeps a pointer to neither.
  Injector(Targets targets, FaultPlan plan, const KindSet& armed);

  // The plan begins.
  void Arm();
  // Plays a fault that is not of the plan, at once. Returns whether it found something to act upon.
  bool FireNow(const PlannedFault& fault);
  // Ends what lasts: links as they were, the node running.
  void Heal();
  // Ends the pauses only.
  void Wake() { machine_faults_.EndPauses(); }

  const FaultCounts& counts() const { return tracker_.counts(); }
  bool any_armed() const;
  // Nothing that lasts is on, and nobody is down or paused by it.
  bool quiet() const;
  uint64_t fired() const { return fired_; }  // of all kinds

 private:
  void ScheduleNext();
  bool Fire(const PlannedFault& fault);
  bool FireCommand(const PlannedFault& fault);

  const Targets targets_;
  const FaultPlan plan_;
  size_t next_ = 0;  // of the plan
  Instant begun_;
  uint64_t fired_ = 0;
  FaultTracker tracker_;
  MachineSet machines_;
  MachineFaults machine_faults_;
  NetworkFaults network_faults_;
};

}  // namespace norn::faults
