// `decisions_replay`: a node's recorded inputs lead to the same decisions again.

#include <memory>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/trace/recordings/replay_judge.h"

namespace norn::scenarios {
namespace {

class DecisionsReplayChecker final : public Checker {
 public:
  using Checker::Checker;

  void AtEnd() override {
    for (const ServerHost* const host : context_.hosts)
      JudgeRecordings(host->disk(), At(context_.tallies, CheckId::kDecisionsReplay));
  }
};

}  // namespace

std::unique_ptr<Checker> MakeDecisionsReplayChecker(const CheckerContext& context) {
  return std::make_unique<DecisionsReplayChecker>(context);
}

}  // namespace norn::scenarios
