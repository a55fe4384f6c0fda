#include "scenarios/testbed/run/exclusive_workload.h"

#include <fmt/format.h>
#include <optional>
#include <string>
#include "engine/base/check.h"
#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/nodes/tls_room.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/spec/check_choice.h"

namespace norn::scenarios {
namespace {

class ExclusiveWorkload final : public Workload {
 public:
  ExclusiveWorkload(Run& run, const WorkloadRow& row) : run_(run), row_(row) {}

  bool ControlsNodes() const override { return true; }

  void Start() override {
    sim::NodeOptions machine{.name = "drill"};
    // The clients of a scenario with steps and its checkers note their times in one history.
    if (HasSteps(run_.scenario())) machine.clock.monotonic_start = Instant{0};
    run_.world().Start(run_.world().AddNode(machine),
                       InTls(run_.drawn().SpeaksTls(), [this](env::Env& env) { Play(env); }));
  }

  void OnStep() override {
    run_.observer().NoticeDeaths();
    if (!site_) return;
    site_->Look();
    constexpr uint64_t kEventsPerLook = 16;
    const bool failed = run_.world().events() % kEventsPerLook == 0 &&
                        FirstFailedCheck(run_.tallies(), run_.scenario()) != nullptr;
    if (done_ || failed || site_->stopped() || ExceedsWork()) run_.EndEarly();
  }

  bool ExpectsFailure(size_t node) const override { return site_ && site_->may_fail(node); }

  uint64_t orders() const override { return run_.observer().disruptions().size(); }

  void Stop() override {
    if (done_) return;
    if (ExceedsWork()) {
      run_.Fail("work",
                fmt::format("at {:.6f} s the run has taken its {} events (drill.events_max)",
                            (run_.world().now() - Instant{0}).seconds(), run_.world().events()));
    }
    // It may have stopped at a check that `[except]` names.
    for (const CheckTally& tally : run_.tallies()) {
      if (site_ && site_->stopped() && tally.failures > 0) run_.Fail("finish", tally.message);
    }
    run_.Fail("finish", "the workload hangs");
  }

  void Report(RunResult& result) override {
    if (!site_) return;
    result.commands = result.operations = site_->commands();
    result.script.protocol_steps = site_->script_counts().protocol_steps;
    if (!HasSteps(run_.scenario())) return;
    result.script = site_->script_counts();
    result.faults = site_->fault_counts();
    for (size_t kind = 0; kind < kFaultKinds; ++kind) {
      if (run_.drawn().kinds[kind]) result.faults[kind].armed = 1;
    }
  }

 private:
  void Play(env::Env& env) {
    const Drawn& drawn = run_.drawn();
    const Scenario& scenario = run_.scenario();
    workloads::Site& site =
        site_.emplace(workloads::SiteSettings{.hosts = run_.hosts(),
                                              .options = drawn.options,
                                              .layout = run_.layout(),
                                              .node_timeout = drawn.node_timeout,
                                              .rounds = scenario.drill.rounds,
                                              .users = run_.has_users(),
                                              .tls = drawn.SpeaksTls(),
                                              .plan = drawn.plan},
                      run_, env);
    if (!scenario.fleet.enabled()) StartNodes(site);  // a fleet starts its own
    // With steps, each fault of the plan becomes a step.
    if (!HasSteps(scenario)) {
      if (!drawn.plan.empty()) workloads::StartFaults(site);
      for (ServerHost* const host : run_.hosts()) host->delays().Enable();
    }
    row_.exclusive(site);
    done_ = true;
  }

  void StartNodes(workloads::Site& site) const {
    // One after another, the nodes of a large cluster would start for many node timeouts and mark each other as failed.
    constexpr size_t kNodesInTurnMax = 32;
    if (site.nodes() > kNodesInTurnMax) {
      site.Together(site.nodes(), [&site](size_t node) { site.Start(node); });
    } else {
      for (size_t node = 0; node < site.nodes(); ++node) site.Start(node);
    }
    for (size_t shard = 0; shard < run_.layout().shards; ++shard) {
      workloads::Link link(site, shard, workloads::Link::Errors::kAllPass);
      site.Await(CheckId::kErrorsJustified, Duration::Seconds(20), [&] {
        // With cluster-single-shard, a node closes the connection instead of refusing.
        const std::optional<workloads::Reply> reply = link.TryCall({"DEL", site.TagOf(shard)});
        if (!reply) return std::string("a new cluster does not reply");
        return reply->IsError() ? "a new cluster replies " + reply->text : "";
      });
    }
  }

  bool ExceedsWork() const {
    const int64_t limit = run_.scenario().drill.events_max;
    return limit > 0 && std::cmp_greater_equal(run_.world().events(), limit);
  }

  Run& run_;
  const WorkloadRow& row_;
  std::optional<workloads::Site> site_;
  bool done_ = false;
};

}  // namespace

std::unique_ptr<Workload> MakeExclusiveWorkload(Run& run, const WorkloadRow& row) {
  CHECK(row.exclusive != nullptr);
  return std::make_unique<ExclusiveWorkload>(run, row);
}

}  // namespace norn::scenarios
