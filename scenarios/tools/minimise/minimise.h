#pragma once
// Makes a failing run smaller while it fails the same check: fewer faults, options, nodes, clients, kinds of commands, less
// time. Works on the scenario, not on the seed: what is left is a file that anyone can read and play.
//
// What makes a run cheap goes first, so that the many runs after it cost little: time and clients; then faults, in halves, by kind,
// and in ever smaller pieces (A. Zeller, R. Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002: ddmin); then
// everything else. All of it again until nothing more goes. Where more faults are left than anyone wants to read, fewer are tried with
// other seeds.
//
// Several candidates are played at once, each as if those before it would not fail. One that does fail makes the ones behind it
// void, so the result does not depend on how many there are.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Plays scenarios with their own seeds, in slots.
class CandidatePlayer {
 public:
  virtual ~CandidatePlayer() = default;
  virtual size_t slots() const = 0;
  // `wanted`: the run may end as soon as that check has failed; "": it is played to its end. Requires: the slot is free.
  virtual void Begin(size_t slot, const Scenario& scenario, const std::string& wanted) = 0;
  // The check that failed, "" if none did. Then the slot is free.
  virtual std::string Await(size_t slot) = 0;
  // Its answer is not wanted any more. Then the slot is free.
  virtual void Drop(size_t slot) = 0;
};

struct MinimiseProgress {
  uint64_t runs = 0;
  std::string_view trying;  // what kind of thing
  const Scenario& best;     // so far, with its plan
};

struct MinimiseResult {
  std::string check;  // "": the run as given does not fail, and `scenario` is as given
  Scenario scenario;
  uint64_t runs = 0;
};

// `scenario.seed` decides; its plan, if it has none, is what that seed draws. Ends with what it has after `runs_max` runs, or when
// `progress`, called before each, says false.
MinimiseResult Minimise(const Scenario& scenario, uint64_t runs_max, CandidatePlayer& player,
                        const std::function<bool(const MinimiseProgress&)>& progress);

}  // namespace norn::scenarios
