#pragma once
// Which checks `checks = "all"` means, and which of them must have had something to examine.

#include <string>

#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Returns the one kind that the scenario is of.
Scope ScopeOf(const Scenario& scenario);
inline bool HasSteps(const Scenario& scenario) { return (ScopeOf(scenario) & scope::kSteps) != 0; }
// For messages: "clusters without steps, fixed drills".
std::string ScopeText(Scope kinds);

// A workload that tolerates no cut blocks a link to hold messages back, and expects them as soon as it opens the link.
bool HasBackoff(const Scenario& scenario);
// Only an exclusive workload can be intolerant.
bool ToleratesFault(const Scenario& scenario, FaultKind kind);
// Returns a kind of fault that the scenario has and the set has not, or null.
const FaultRow* FirstFaultOutside(FaultSet set, const Scenario& scenario);

// Tells whether a failure of the check fails the run. With steps that holds for every check outside `[except]`, whatever `checks`
// and the check's row say, so that no verdict is lost for want of an entry.
bool IsEnforced(CheckId check, const Scenario& scenario);
// Returns the first enforced check that has failed, or null. Those of clusters come first: nodes that disagree cause what their data shows.
const CheckRow* FirstFailedCheck(const CheckTallies& tallies, const Scenario& scenario);

// The check is made for that kind of scenario: one node whose data goes with its process, one that keeps it, nodes that replicate
// each other, or a cluster. What else it needs, scenario_file.cc refuses where it is missing.
bool CanJudge(CheckId check, const Scenario& scenario);

// What the check examines is sure to happen in some of many seeds: it is ordered, or follows from the faults. If it examined
// nothing all the same, the scenario or the check is broken.
bool HasOccasion(CheckId check, const Scenario& scenario);

}  // namespace norn::scenarios
