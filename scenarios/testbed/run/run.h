#pragma once
// One seed of a scenario. Run owns the world, the nodes, the faults, the history, the workloads and the checkers, and has the only loop
// over the world's events, so every checker sees every event of every kind of scenario.
//
//   start the nodes > Setup > start the faults > Start > the duration > Stop > heal > Drain > Check > AtEnd > the verdict

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/outage_meter.h"
#include "scenarios/testbed/clients/cluster_client.h"
#include "scenarios/testbed/clients/sim_client.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/run/node_set.h"
#include "scenarios/testbed/run/workload.h"

namespace norn::scenarios {

class BusTap;
class ClusterRoles;
class Recorder;
class RunOnlooker;

// A process starts within this time.
inline constexpr Duration kNodeStartMax = Duration::Seconds(10);

class Run final : private Onlooker {
 public:
  // What one workload offers to the others.
  struct Services {
    std::function<size_t()> primary = [] { return size_t{0}; };  // outside a cluster
    std::function<void(NodeNumber replica)> fail_over;
  };

  // The references outlive this.
  Run(const Scenario& scenario, ServerFactory factory, const RunOptions& options);
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;
  ~Run() override;

  // Call once.
  RunResult Play();

  const Scenario& scenario() const { return scenario_; }
  const Drawn& drawn() const { return drawn_; }
  ClusterLayout layout() const { return drawn_.layout(); }
  sim::World& world() { return world_; }
  const std::vector<ServerHost*>& hosts() const { return nodes_.hosts(); }
  bool has_users() const { return nodes_.has_users(); }
  std::string AddressOf(size_t node) const;
  Observer& observer() { return *observer_; }
  CheckTallies& tallies() { return result_.checks; }
  RunRecord& commands() { return commands_; }
  ClusterRecord& lists() { return lists_; }
  Services& services() { return services_; }
  // Null unless the caller wants one.
  Timeline* timeline() const { return options_.timeline; }

  // Returns how the nodes of a cluster that are not lost differ in their views; "": they agree.
  std::string ViewsDiffer() const;

  // ---- time ----

  // Runs the world until `done` holds. False: the deadline has come, or the run has failed or is abandoned.
  bool RunUntil(const std::function<bool()>& done, Instant deadline);
  // The end of the scenario's duration. Known from Start on.
  Instant stop_at() const { return stop_at_; }
  void EndEarly() { ended_early_ = true; }
  bool ended_early() const { return ended_early_; }
  // What follows does not count towards the run's longest outage.
  void EndOutageMeter() { outage_due_at_ = Instant::Never(); }
  bool heals() const { return scenario_.ending.kind != Ending::kSlo; }
  // Never() before the phase Drain.
  Instant healed_at() const { return healed_at_; }

  // ---- clients ----

  // Wraps the first fiber of a client, so that it speaks TLS and logs in as the nodes' options require.
  sim::NodeBody AsClient(sim::NodeBody body) const;
  // Starts such a fiber on a new machine.
  void StartClient(const std::string& name, sim::NodeBody body);
  // Checks by errors_justified an error reply of the node at `address`.
  void CheckRefusal(std::string_view address, std::string_view error);

  // ---- faults ----

  // Workloads add their clients and commands before the faults start.
  faults::Targets& fault_targets() { return fault_targets_; }
  // Starts the drawn plan, unless it has started.
  void StartFaults();
  // Null before StartFaults.
  faults::Injector* faults() { return faults_.get(); }
  void Kill(size_t node, const sim::CrashOptions& how);
  // Sends SIGTERM. `done(false)`: the process has refused to end, or was killed before.
  void Terminate(size_t node, std::function<void(bool ended)> done);
  // Does nothing if the node is up or lost.
  void Restart(size_t node);
  void Lose(size_t node);
  bool IsLost(size_t node) const { return lost_.contains(node); }
  // Returns the primary of a cluster's replica.
  std::optional<size_t> PrimaryOf(size_t node) const;

  // ---- verdict ----

  // For a failure that has no tally. The first one counts.
  void Fail(std::string check, std::string message);
  bool passed() const { return result_.passed(); }
  // Skips the remaining phases without a failure.
  void Abandon() { abandoned_ = true; }

 private:
  void Sees(sim::World& world, const sim::Node& machine) override;
  void Hears(const sim::Node& machine, std::string_view line) override;
  void Ended(const sim::Node& machine) override;

  sim::WorldOptions MakeWorld();
  void AddFaultTargets();
  void AddCheckers();
  void RecordTimeline();
  void PlayPhases();
  bool StartNodes();
  bool RunPhase(void (Workload::*phase)());
  void OnStep();
  std::optional<size_t> FailedNode() const;
  void HandleFailure(size_t node);
  void Decide();
  void Summarise();

  const Scenario& scenario_;
  const RunOptions& options_;
  const Drawn drawn_;
  ServerFactory factory_;
  const std::unique_ptr<RunOnlooker> onlooker_;
  RunResult result_;
  // What follows may hold streams of the world. The destructor ends all fibers first.
  sim::World world_;
  NodeSet nodes_{world_};
  RunRecord commands_{result_.checks};
  ClusterRecord lists_{result_.checks};
  std::unique_ptr<Observer> observer_;
  std::optional<CheckerContext> context_;
  std::vector<std::unique_ptr<Checker>> checkers_;
  std::vector<std::unique_ptr<Workload>> workloads_;
  Services services_;

  faults::Targets fault_targets_;
  std::unique_ptr<faults::Injector> faults_;
  uint64_t faults_seen_ = 0;
  std::set<size_t> lost_;

  std::unique_ptr<ClusterRoles> roles_;  // these three only with a timeline
  std::unique_ptr<BusTap> tap_;
  std::unique_ptr<Recorder> recorder_;
  OutageMeter outage_;
  Instant outage_due_at_ = Instant::Never();

  Instant stop_at_ = Instant::Never();
  Instant healed_at_ = Instant::Never();
  bool ended_early_ = false;
  bool abandoned_ = false;
};

}  // namespace norn::scenarios
