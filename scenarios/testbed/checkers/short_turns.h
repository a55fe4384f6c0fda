#pragma once
// `short_turns`: no executor does more housekeeping between two yields than its clients may wait for (engine/base/work.h).

#include <fmt/format.h>

#include "engine/base/work.h"
#include "scenarios/testbed/spec/checks.h"
#include "sim/node.h"

namespace norn::scenarios {

// Judges all lives of `node` so far.
inline void JudgeTurns(sim::Node& node, CheckTally& tally) {
  ++tally.examined;
  const sim::ExecutorSet::Turn& turn = node.executors().longest_turn();
  if (turn.units <= kWorkPerTurnMax) return;
  tally.Fail(fmt::format(
      "at {:.6f} s thread {} of {} does {} units of work without a yield; {} are allowed",
      static_cast<double>(turn.at.ns) / 1e9, turn.executor, node.name(), turn.units,
      kWorkPerTurnMax));
}

}  // namespace norn::scenarios
