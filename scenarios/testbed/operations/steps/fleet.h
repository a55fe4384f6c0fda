#pragma once
// The part of the drill `script` for a story with [fleet]: a provider of machines, load, and the checks of the controller. It is
// implemented in scenarios/testbed/workloads/fleet.

#include <functional>
#include <memory>

#include "scenarios/testbed/operations/steps/script_steps.h"

namespace norn::scenarios::workloads {

class Fleet {
 public:
  virtual ~Fleet() = default;

  // Starts the first nodes and waits until the controller is at rest. Then runs `story`, and reads back all that `fill` wrote.
  virtual void Around(const std::function<void()>& story) = 0;

  // The rest is called during `story`.
  // As ScriptSteps::Perform. Requires: IsOfFleet(step.act).
  virtual bool Perform(const ScriptStep& step) = 0;
  // A machine has a new address. Nodes that start from now on find it by their seeds, as they would by its name.
  virtual void NoteAddresses() = 0;
  // Notes the values of `fill` that a primary and its replica both have. The next disruption is a fault.
  virtual void NoteReplicatedValues() = 0;
  // The provider replaces the machine of a node that is down by an empty one.
  virtual void ReplaceMachine(size_t node) = 0;
  // The steps are over. The load stays as it is, and a paused controller is resumed.
  virtual void EndTrouble() = 0;
  // Waits until the controller changes nothing any more, and judges what it has made.
  virtual void AwaitRest() = 0;
};

// Both outlive it.
std::unique_ptr<Fleet> MakeFleet(Stage& stage, ScriptSteps& steps);

}  // namespace norn::scenarios::workloads
