// The workload `replication`: changes the roles of standalone nodes, compares them, and may lose the primary at the end.

#include <functional>
#include <memory>
#include <string_view>
#include "scenarios/testbed/operations/director.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios {
namespace {

constexpr Duration kPrimaryLossMax = Duration::Seconds(60);
constexpr Duration kConvergenceMax = Duration::Seconds(300);

class ReplicationWorkload final : public Workload {
 public:
  explicit ReplicationWorkload(Run& run)
      : run_(run), director_(run.scenario(), run.world(), run.hosts(), run.commands()) {
    run.services().primary = [this] { return director_.primary(); };
    run.fault_targets().command = std::bind_front(&Director::Ask, &director_);
  }

  void Start() override {
    run_.StartClient("director", [this](env::Env& env) { director_.Run(env); });
  }

  void Stop() override {
    const ReplicationSection& section = run_.scenario().replication;
    if (section.primary_ends && !EndPrimary()) return;
    director_.EndBusyTime();
    if (!section.primary_is_lost()) return;
    run_.Lose(director_.primary());
    if (section.primary_dies)
      primary().Crash({.host_alive = false, .unsynced = sim::UnsyncedFate::kNone});
    run_.faults()->Wake();
    director_.CountHolders();
    Await([this] { return director_.counted(); }, kPrimaryLossMax, "the replicas cannot be read");
  }

  void Drain() override {
    director_.Meet();
    Await([this] { return director_.done(); }, kConvergenceMax, "the nodes cannot be compared");
  }

  void OnLogLine(size_t /*node*/, std::string_view line) override { director_.Hear(line); }
  void Report(RunResult& result) override { result.drawn += director_.drawn(); }

 private:
  ServerHost& primary() const { return *run_.hosts()[director_.primary()]; }

  bool Await(const std::function<bool()>& done, Duration within, const char* otherwise) {
    if (!run_.RunUntil(done, run_.world().now() + within)) run_.Fail("finish", otherwise);
    return run_.passed();
  }

  // Meanwhile clients go on writing, and replicas are as far behind as faults have made them.
  bool EndPrimary() {
    director_.Gather();
    const auto gathered = [this] { return primary().serving() && director_.gathered(); };
    if (!Await(gathered, kPrimaryLossMax, "before its end the primary has not all replicas"))
      return false;
    run_.Terminate(director_.primary(), [this](bool ended) { primary_ended_ = ended; });
    return Await([this] { return primary_ended_; }, kPrimaryLossMax, "the primary does not end");
  }

  Run& run_;
  Director director_;
  bool primary_ended_ = false;
};

}  // namespace

std::unique_ptr<Workload> MakeReplicationWorkload(Run& run) {
  return std::make_unique<ReplicationWorkload>(run);
}

}  // namespace norn::scenarios
