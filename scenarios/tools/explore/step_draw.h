#pragma once
// Draws random steps for a scenario whose nodes are known: single ones, and bursts.
//
// The bursts of a scenario have only a few kinds of steps, and most strike one shard, so that they meet.

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"
#include "engine/config/table.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/tools/explore/fault_groups.h"

namespace norn::scenarios {

// Returns the options to which a seed may give any of their values.
std::vector<const config::Row*> DrawnOptions(const Scenario& scenario);

// Adds steps to the scenario's, and keeps them in the order of their times.
void AddSteps(const std::vector<ScriptStep>& steps, Scenario* scenario);

class StepDrawer {
 public:
  // Steps of one kind; for orders and options, of one form or name.
  struct Kind {
    Act act = Act::kKill;
    std::string_view form = {};
    const config::Row* option = nullptr;
  };

  // With `only_planned`, DrawKind returns only steps that no client of an endpoint may notice. The references outlive this.
  StepDrawer(const Scenario& scenario, Prng& prng, bool only_planned = false);

  Kind DrawKind();
  Kind DrawOptionKind();
  ScriptStep DrawStep(const Kind& kind, Duration at);
  // Returns a step `fault` of those groups that needs no operator, near one of `steps`.
  ScriptStep DrawInjectedFault(FaultGroups groups, std::span<const ScriptStep> steps);
  // Returns a time shortly before or after the beginning or the end of one of the steps. Requires: there is one.
  Duration DrawTimeNear(std::span<const ScriptStep> steps);
  std::vector<ScriptStep> DrawBursts();

 private:
  Kind DrawFleetKind();
  bool FitsLayout(std::string_view order) const;
  size_t DrawNode();
  void AimAtWorkOf(Duration cause, ScriptStep* step);
  std::vector<size_t> DrawFellows(const ScriptStep& step);
  ScriptStep DrawLongFault(std::span<const ScriptStep> steps);

  const Scenario& scenario_;
  Prng& prng_;
  const bool only_planned_;
  const bool fleet_;
  const ClusterLayout layout_;
  const size_t nodes_;  // without proxies; of a fleet, as many as it can grow to
};

}  // namespace norn::scenarios
