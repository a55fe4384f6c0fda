#pragma once
// One step `fault`, or a verb that is an alias of one. It aims a fault of the injector (faults/) at the step's node, notes its costs
// (fault_costs.h), and repairs what an operator would after it.

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "faults/injector.h"
#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/run/fault_costs.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

class ScriptSteps;

// Returns the kind of a step `fault`, or the one that its verb stands for.
std::optional<faults::FaultKind> FaultKindOf(const ScriptStep& step);

// The injector leaves calls in the world, so this must live until the drill ends.
class InjectedFault {
 public:
  InjectedFault(Stage& stage, ScriptSteps& steps, ScriptStep step,
                std::optional<faults::PlannedFault> planned);
  InjectedFault(const InjectedFault&) = delete;
  InjectedFault& operator=(const InjectedFault&) = delete;

  // Returns when the fault is over. False: it found nothing to act upon.
  bool Play();
  // Tells whether that step is of the same kind at the same node, and this one is not over.
  bool Overlaps(const ScriptStep& other) const;

 private:
  bool PlayStep();
  bool PlayInjected();
  void TakeRole();
  // These run outside of all fibers.
  bool Fire();
  void ChooseMachines();
  faults::Targets MakeTargets();
  bool Aim(faults::PlannedFault* fault, std::vector<size_t>* hit);
  bool AimAtLink(faults::PlannedFault* fault, std::vector<size_t>* hit);
  bool AimAtConnection(faults::PlannedFault* fault, std::vector<size_t>* hit);
  void Claim(size_t node);
  void Crash(size_t node, const sim::CrashOptions& how);
  void Restart(size_t node);

  void End();
  void EndDisruptions();
  void Recover(size_t node);

  Stage& stage_;
  Site& site_;
  ScriptSteps& steps_;
  ScriptStep step_;
  const std::optional<faults::PlannedFault> planned_;
  const FaultCost& row_;
  std::vector<size_t> machines_;               // the nodes that the injector knows, by its numbers
  std::vector<size_t> claimed_;                // which this has put into Stage::stopped
  std::map<size_t, Disruption*> disruptions_;  // by node
  std::optional<uint64_t> connection_;
  std::optional<faults::Injector> injector_;
  Duration latency_ = {};  // that it adds to a link
  bool lasts_ = false;
};

}  // namespace norn::scenarios::workloads
