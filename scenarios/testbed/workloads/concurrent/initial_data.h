#pragma once
// The watcher `initial`: keys of every tag and a library that all copies have before the first step, and that no client changes.
// It uses commands only, so it also checks the engine of an earlier release. Without the watcher these functions do nothing.

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Returns false if the scenario has no initial data.
bool WriteInitialData(Stage& stage);
// Sends SAVE to the nodes that have save points. Requires: the replicas have the data.
void SaveInitialData(Stage& stage);
// The data survives all planned steps and the failure of one node, on whichever shards the slots are now. Call after all has healed.
void CheckInitialData(Stage& stage);
// After planned steps the files of the present owners have the data: kills all nodes, starts them, and reads it. Call last.
// Returns false if it has done nothing.
bool CheckInitialDataAfterCrash(Stage& stage);

}  // namespace norn::scenarios::workloads
