// `linearizability`: the history of the workload `commands` against the reference keyspace.

#include <cstdlib>
#include <memory>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/standalone/linearizability.h"
#include "scenarios/testbed/clients/sim_client.h"

namespace norn::scenarios {
namespace {

constexpr int64_t kRoundingPpm = 50;

class LinearizabilityChecker final : public Checker {
 public:
  using Checker::Checker;

  void AtEnd() override {
    LinearizabilityOptions options;
    options.universe = context_.universe;
    options.clock.drift_ppm = std::abs(context_.drift_ppm) + kRoundingPpm;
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

std::unique_ptr<Checker> MakeLinearizabilityChecker(const CheckerContext& context) {
  return std::make_unique<LinearizabilityChecker>(context);
}

}  // namespace norn::scenarios
