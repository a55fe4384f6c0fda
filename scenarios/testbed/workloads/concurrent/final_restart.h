#pragma once
// The watcher `restart`: after all has healed, every node stops and starts again, and the data must be the same. So each run reads the
// files that it has written. It uses commands only, so it also checks the engine of an earlier release.

#include "scenarios/testbed/operations/steps/script_steps.h"
#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Kills the nodes if their files must have every write, and otherwise sends SIGTERM. With two releases each node restarts as the other
// one, and then as its own again. Does nothing without the watcher or without files, or if a node is to stay down.
// In half of the other runs, a snapshot or a rewrite and one more write come first. Nodes with an AOF then rewrite it, and restart again.
// Requires: all clients have ended, and the copies are equal.
void CheckFinalRestart(Stage& stage, ScriptSteps& steps);

}  // namespace norn::scenarios::workloads
