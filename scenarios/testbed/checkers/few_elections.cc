// `few_elections`: no shard changes its primary without a fault or an order, and each of these changes it few times.

#include <fmt/format.h>
#include <memory>
#include "scenarios/testbed/checkers/checker.h"

namespace norn::scenarios {
namespace {

constexpr uint64_t kPromotionsOfFaultMax = 3;  // in each shard

class FewElectionsChecker final : public Checker {
 public:
  using Checker::Checker;

  void AtEnd() override {
    // A controller orders failovers of its own.
    if (context_.scenario.fleet.enabled()) return;
    const uint64_t promotions = context_.observer.promotions();
    const bool few =
        promotions <= kPromotionsOfFaultMax * context_.shards * context_.faults_and_orders;
    context_.Examine(CheckId::kFewElections,
                     few ? ""
                         : fmt::format("there were {} promotions after {} faults and orders",
                                       promotions, context_.faults_and_orders));
  }
};

}  // namespace

std::unique_ptr<Checker> MakeFewElectionsChecker(const CheckerContext& context) {
  return std::make_unique<FewElectionsChecker>(context);
}

}  // namespace norn::scenarios
