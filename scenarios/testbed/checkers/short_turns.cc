// `short_turns`: no executor does more housekeeping between two yields than its clients may wait for (engine/base/work.h).

#include <fmt/format.h>
#include <memory>
#include "engine/base/work.h"
#include "scenarios/testbed/checkers/checker.h"

namespace norn::scenarios {
namespace {

class ShortTurnsChecker final : public Checker {
 public:
  using Checker::Checker;

  void AtEnd() override {
    CheckTally& tally = At(context_.tallies, CheckId::kShortTurns);
    for (const ServerHost* const host : context_.hosts) {
      ++tally.examined;
      const sim::ExecutorSet::Turn& turn = host->node()->executors().longest_turn();
      if (turn.units <= kWorkPerTurnMax) continue;
      tally.Fail(fmt::format(
          "at {:.6f} s thread {} of {} does {} units of work without a yield; {} are allowed",
          (turn.at - Instant{0}).seconds(), turn.executor, host->node()->name(), turn.units,
          kWorkPerTurnMax));
    }
  }
};

}  // namespace

std::unique_ptr<Checker> MakeShortTurnsChecker(const CheckerContext& context) {
  return std::make_unique<ShortTurnsChecker>(context);
}

}  // namespace norn::scenarios
