// `inner_rules`: applies inner_rules.h, nodes/index_audit.h and nodes/group_audit.h to each node after each of its steps.

#include <fmt/format.h>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/inner_rules.h"

namespace norn::scenarios {
namespace {

class InnerRulesChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    for (size_t node = 0; node < steps_.size(); ++node) {
      const ServerHost& host = *context_.hosts[node];
      const uint64_t steps = host.node()->executors().steps();
      if (std::exchange(steps_[node], steps) == steps) continue;
      if (const std::optional<InnerState> state = host.inner()) {
        context_.Examine(CheckId::kInnerRules, rules_.Look(node, host.deaths(), *state));
      }
      if (const std::optional<std::string> wrong = host.AuditIndexes()) {
        context_.Examine(CheckId::kInnerRules,
                         wrong->empty() ? "" : fmt::format("index: on node{} {}", node, *wrong));
      }
      if (const std::optional<std::string> wrong = host.AuditGroups()) {
        context_.Examine(CheckId::kInnerRules,
                         wrong->empty() ? "" : fmt::format("groups: on node{} {}", node, *wrong));
      }
    }
  }

 private:
  InnerRules rules_{context_.hosts.size()};
  std::vector<uint64_t> steps_ = std::vector<uint64_t>(context_.hosts.size());
};

}  // namespace

std::unique_ptr<Checker> MakeInnerRulesChecker(const CheckerContext& context) {
  return std::make_unique<InnerRulesChecker>(context);
}

}  // namespace norn::scenarios
