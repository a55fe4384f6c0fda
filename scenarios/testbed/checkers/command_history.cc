// `exact_model` and `linearizability`: the history of the workload `commands` against the reference keyspace.

#include <cstdlib>
#include <memory>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/standalone/exact_model.h"
#include "scenarios/testbed/checkers/standalone/linearizability.h"
#include "scenarios/testbed/clients/sim_client.h"

namespace norn::scenarios {
namespace {

ClockError ClockErrorOf(const CheckerContext& context) {
  constexpr int64_t kRoundingPpm = 50;
  ClockError clock;
  clock.drift_ppm = std::abs(context.drift_ppm) + kRoundingPpm;
  return clock;
}

class ExactModelChecker final : public Checker {
 public:
  using Checker::Checker;

  void AtEnd() override {
    const ExactModelReport report =
        CheckExactModel(context_.commands.history, context_.universe, ClockErrorOf(context_));
    CheckTally& tally = At(context_.tallies, CheckId::kExactModel);
    tally.examined += report.examined;
    if (!report.message.empty()) tally.Fail(report.message);
  }
};

class LinearizabilityChecker final : public Checker {
 public:
  using Checker::Checker;

  void AtEnd() override {
    LinearizabilityOptions options;
    options.universe = context_.universe;
    options.clock = ClockErrorOf(context_);
    options.steps_max = context_.search_steps_max;
    const LinearizabilityReport report = CheckLinearizability(context_.commands.history, options);
    CheckTally& tally = At(context_.tallies, CheckId::kLinearizability);
    tally.examined += report.examined;
    context_.commands.search_steps = report.steps;
    if (report.verdict == Verdict::kViolation) tally.Fail(report.message);
    if (report.verdict == Verdict::kUnknown) context_.commands.undecided = report.message;
  }
};

}  // namespace

std::unique_ptr<Checker> MakeExactModelChecker(const CheckerContext& context) {
  return std::make_unique<ExactModelChecker>(context);
}

std::unique_ptr<Checker> MakeLinearizabilityChecker(const CheckerContext& context) {
  return std::make_unique<LinearizabilityChecker>(context);
}

}  // namespace norn::scenarios
