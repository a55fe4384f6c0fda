#pragma once
// Carries out the steps of a script, and notes what each may cost. A step that does not fit the moment, like stopping a node that is
// down, does nothing.

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/operations/steps/data_files.h"
#include "scenarios/testbed/operations/steps/injected_fault.h"
#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// Gives all nodes a new `cluster-secret` as the manual says, in two rounds that begin at node `first` and pause for `pause` in all.
bool ChangeSecret(Stage& stage, size_t first, Duration pause);
// SENTINEL FAILOVER at that node.
bool SwitchBySentinel(Stage& stage, size_t node);
// Gives a shared user one more key pattern, at that node's endpoint.
bool ChangeSharedUser(Stage& stage, size_t node);
// Returns how the nodes differ in that user, or which acknowledged change they lack; "": all is well.
std::string SharedUserDiffers(Stage& stage);

class ScriptSteps {
 public:
  explicit ScriptSteps(Stage& stage)
      : stage_(stage), site_(stage.site), wires_(site_.world().fabric()) {}

  // Returns when the step is over, and undone where it has a length. False, here and below: it had no effect.
  // `planned`: the measures of a step `fault` that is drawn from `[faults]`.
  bool Perform(ScriptStep step, const std::optional<faults::PlannedFault>& planned = std::nullopt);
  // Undoes the options that a node was not there to have undone. Returns true if none is left.
  bool UndoOptions();
  // Starts the nodes that were stopped `forever`, if the cluster cannot recover without them.
  void RestartNeededNodes();
  // Checks what the steps have promised for the time when the cluster has healed.
  void CheckAtEnd() const;
  faults::Wires& wires() { return wires_; }
  // Of a step that ends the node's process, if it began now.
  Costs CostOfStop(const ScriptStep& step) const;

 private:
  using NodeOption = std::pair<size_t, std::string>;

  bool AimAndPerform(ScriptStep step, const std::optional<faults::PlannedFault>& planned);
  std::optional<size_t> AwaitMoments(const ScriptStep& step);
  bool IsolateEach(const std::vector<size_t>& nodes, Duration lasts);
  bool Dispatch(const ScriptStep& step);
  Disruption* InterruptStop(const ScriptStep& step);
  bool Stop(const ScriptStep& step, const std::function<void()>& while_down = nullptr,
            Costs more = cost::kNothing);
  bool AwaitRestart(const ScriptStep& step, Disruption& disruption);
  void AwaitOtherSteps();
  bool NeedsStoppedNodes() const;
  bool ServesWithout(size_t node);
  void KeepDown(Disruption& disruption);
  bool Replace(const ScriptStep& step, const DataFiles& files, const StoredWrites::Files& stored);
  bool Restore(ScriptStep step);
  bool HangDisk(const ScriptStep& step);
  bool StartSlowly(const ScriptStep& step);
  bool Readdress(const ScriptStep& step);
  bool EndProcess(const ScriptStep& step, Disruption& disruption);
  bool Shutdown(const ScriptStep& step);
  bool Inject(const ScriptStep& step, const std::optional<faults::PlannedFault>& planned);
  bool Send(size_t node, const Words& command);
  bool Set(const std::vector<size_t>& nodes, const ScriptStep& step);
  bool Undo(const NodeOption& option);

  struct Changed {
    std::string before;
    Disruption* disruption = nullptr;
  };

  Stage& stage_;
  Site& site_;
  size_t address_changes_ = 0;
  faults::Wires wires_;  // of all faults, so that they may meet on a link
  std::map<NodeOption, Changed> changed_;
  std::deque<InjectedFault> injected_;
  std::map<size_t, Disruption*> terminating_;  // by node: it has got SIGTERM, and has not ended
  std::vector<Disruption*> endless_;           // of the nodes that stay down
  size_t finite_steps_ = 0;                    // steps in progress that do not last forever
  Instant steps_end_at_ = {};                  // of those that have begun, as far as is known
  std::function<void()> check_recovery_;       // of the step `force-recovery`
};

}  // namespace norn::scenarios::workloads
