#pragma once
// A checker watches a run and counts in its tallies. It sends nothing and draws nothing, so a run has the same events without it.
// Run makes one for each row of table.cc that has a factory and that the scenario enforces.

#include <fmt/format.h>
#include <string>
#include <string_view>
#include <vector>
#include "scenarios/testbed/checkers/cluster/observer.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

struct ClusterRecord;
struct RunRecord;

// What a checker may read. It outlives the checker.
struct CheckerContext {
  const Scenario& scenario;
  sim::World& world;
  const std::vector<ServerHost*>& hosts;
  Observer& observer;
  RunRecord& commands;   // the history of the workload `commands`
  ClusterRecord& lists;  // the history of all other clients
  CheckTallies& tallies;
  KeyUniverse universe;
  int64_t drift_ppm = 0;
  size_t shards = 0;
  bool has_log = false;  // the nodes start with `appendonly yes`
  uint64_t search_steps_max = 0;
  uint64_t faults_and_orders = 0;  // known in AtEnd

  // Counts one examination, which fails unless `wrong` is empty.
  void Examine(CheckId check, const std::string& wrong) const {
    CheckTally& tally = At(tallies, check);
    ++tally.examined;
    if (wrong.empty()) return;
    tally.Fail(fmt::format("at {:.6f} s {}", (world.now() - Instant{0}).seconds(), wrong));
  }
};

class Checker {
 public:
  explicit Checker(const CheckerContext& context) : context_(context) {}
  Checker(const Checker&) = delete;
  Checker& operator=(const Checker&) = delete;
  virtual ~Checker() = default;

  // Before each event of the world, and after the observer has looked.
  virtual void OnStep() {}
  virtual void OnLogLine(size_t /*node*/, std::string_view /*line*/) {}
  // The process has ended, and its server can still be read.
  virtual void OnNodeEnd(size_t /*node*/) {}
  // Not called if a node has failed to start, or has exited.
  virtual void AtEnd() {}

 protected:
  // Returns true at most once in each `period` of the world's time.
  bool IsDue(Duration period) {
    if (context_.world.now() < due_at_) return false;
    due_at_ = context_.world.now() + period;
    return true;
  }

  const CheckerContext& context_;

 private:
  Instant due_at_{0};
};

}  // namespace norn::scenarios
