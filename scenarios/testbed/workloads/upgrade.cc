// The workload `upgrade`: restarts one node after another as the other release of `[upgrade]`.

#include <fmt/format.h>
#include <functional>
#include <memory>
#include "scenarios/testbed/operations/upgrader.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios {
namespace {

class UpgradeWorkload final : public Workload {
 public:
  explicit UpgradeWorkload(Run& run)
      : run_(run), upgrader_(run.scenario().upgrade, run.world(), run.hosts()) {}

  void Start() override {
    upgrader_.Begin(run_.observer(), {.end = std::bind_front(&Run::Terminate, &run_),
                                      .start = std::bind_front(&Run::Restart, &run_),
                                      .fail_over = run_.services().fail_over});
  }

  void OnStep() override {
    if (run_.scenario().upgrade.ends_story && upgrader_.through()) run_.EndEarly();
  }

  void Stop() override {
    upgrader_.EndBusyTime();
    if (!run_.scenario().upgrade.ends_story || run_.ended_early()) return;
    run_.Fail("finish", fmt::format("only {} nodes were restarted in time", upgrader_.changes()));
  }

  uint64_t orders() const override { return upgrader_.changes(); }
  void Report(RunResult& result) override { result.drawn += upgrader_.Text(); }

 private:
  Run& run_;
  Upgrader upgrader_;
};

}  // namespace

std::unique_ptr<Workload> MakeUpgradeWorkload(Run& run) {
  return std::make_unique<UpgradeWorkload>(run);
}

}  // namespace norn::scenarios
