#pragma once
// The check decisions_replay: what a simulated node's flight recorder left on its disk is run again.

#include "scenarios/testbed/spec/checks.h"
#include "sim/sim_disk.h"

namespace norn::scenarios {

// Examines each input that is there. Files that faults have damaged, or whose end is missing, are judged as far as they go.
void JudgeRecordings(const sim::SimDisk& disk, CheckTally& tally);

}  // namespace norn::scenarios
