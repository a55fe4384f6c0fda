// The workload `administration`: an operator forms the cluster, and gives the periodic orders of `[cluster]` and those of the fault plan.

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include "engine/base/check.h"
#include "scenarios/testbed/operations/operator.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios {
namespace {

constexpr Duration kFormMax = Duration::Seconds(60);

class AdministrationWorkload final : public Workload {
 public:
  explicit AdministrationWorkload(Run& run)
      : run_(run),
        layout_(run.layout()),
        operator_(run.scenario(), layout_, run.world(), run.hosts(), run.observer()) {
    run.services().fail_over = [this](NodeNumber replica) { operator_.FailOverTo(replica); };
    faults::Targets& targets = run.fault_targets();
    targets.command = [this](FaultKind kind, Prng&, std::function<void()> effect) {
      return kind == FaultKind::kPromote && Promote(std::move(effect));
    };
    targets.limit_memory = [this](size_t machine, std::optional<int64_t> bytes,
                                  std::function<void()> effect) {
      operator_.LimitMemory(static_cast<NodeNumber>(machine), bytes, std::move(effect));
      return true;
    };
    run.lists().on_refusal = [this](std::string_view error) {
      if (error.starts_with("OOM")) operator_.OutOfMemory();
    };
  }

  void Setup() override {
    run_.StartClient("operator", [this](env::Env& env) { operator_.Run(env); });
    if (run_.scenario().cluster.form_in_trouble) run_.StartFaults();
    if (!run_.RunUntil([this] { return operator_.formed(); }, run_.world().now() + kFormMax)) {
      return run_.Fail("form",
                       "no cluster came to be: " + operator_.Missing() + run_.ViewsDiffer());
    }
    run_.observer().BeginService();
  }

  void Stop() override { operator_.EndBusyTime(); }
  void OnNodeLost(size_t node) override { operator_.GiveUp(static_cast<NodeNumber>(node)); }
  uint64_t orders() const override { return operator_.orders(); }

 private:
  // CLUSTER FAILOVER of the node that the plan's next such entry names; `other`: with FORCE. They come in the order of the plan.
  bool Promote(std::function<void()> effect) {
    const auto promotes = [](const faults::PlannedFault& fault) {
      return fault.kind == FaultKind::kPromote;
    };
    const auto entry = std::find_if(run_.drawn().plan.begin() + next_promotion_,
                                    run_.drawn().plan.end(), promotes);
    CHECK(entry != run_.drawn().plan.end());
    next_promotion_ = entry - run_.drawn().plan.begin() + 1;
    const auto node = static_cast<NodeNumber>(faults::PickOf(entry->target, run_.hosts().size()));
    const NodeView* const view = run_.hosts()[node]->view();
    if (!run_.hosts()[node]->serving() || view == nullptr || view->self().is_primary())
      return false;
    operator_.FailOverTo(node, entry->other, std::move(effect));
    return true;
  }

  Run& run_;
  const ClusterLayout layout_;
  Operator operator_;
  std::ptrdiff_t next_promotion_ = 0;  // of the plan: where to look for it
};

}  // namespace

std::unique_ptr<Workload> MakeAdministrationWorkload(Run& run) {
  return std::make_unique<AdministrationWorkload>(run);
}

}  // namespace norn::scenarios
