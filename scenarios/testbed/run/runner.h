#pragma once
// Plays a scenario with one seed in a world of its own, and judges it. Two calls with equal arguments give equal
// results, the hash of every event included; nothing is left behind.

#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/cover.h"
#include "faults/injector.h"
#include "scenarios/testbed/checkers/history/timeline.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/spec/script_counts.h"
#include "scenarios/testbed/trace/interruption_rows.h"
#include "sim/trace.h"

namespace norn::scenarios {

using faults::FaultCount;
using faults::FaultCounts;

struct RunOptions {
  uint64_t seed = 1;
  sim::Trace::Sink trace = {};                     // a line an event
  std::function<void(std::string_view)> log = {};  // the nodes' log lines
  uint64_t search_steps_max = 2'000'000;           // of a partition
  Timeline* timeline = nullptr;                    // filled, if there is one
  // For tests of Run: the run begins with a failure in this check's tally.
  std::optional<CheckId> injected_failure = std::nullopt;
};

// What a run counts, and what is summed over many (report.h). A new counter is a line here and in kRunCounters.
struct RunCounts {
  uint64_t events = 0;
  uint64_t commands = 0;
  uint64_t operations = 0;
  uint64_t operations_unknown = 0;
  uint64_t connections = 0;
  uint64_t connections_lost = 0;
  uint64_t exec_done = 0;
  uint64_t exec_refused = 0;
  uint64_t search_steps = 0;
  uint64_t restarts = 0;
  uint64_t release_changes = 0;  // nodes that started as another release than before
  uint64_t refusals = 0;         // of those, lives that ended by themselves or could not begin
  uint64_t writes_survived = 0;  // of the ledger, summed over readings
  uint64_t writes_lost = 0;
  uint64_t outages_measured = 0;  // runs in which all slots took writes at some time
  uint64_t outage_us = 0;         // the longest of each run: some slot took no writes
  uint64_t outages_unended =
      0;  // runs with an outage when their faults were healed, or at their end
  sim::DiskCounters disk;
};
inline constexpr uint64_t RunCounts::*kRunCounters[] = {
    &RunCounts::events,          &RunCounts::commands,           &RunCounts::operations,
    &RunCounts::connections,     &RunCounts::operations_unknown, &RunCounts::connections_lost,
    &RunCounts::exec_done,       &RunCounts::exec_refused,       &RunCounts::search_steps,
    &RunCounts::restarts,        &RunCounts::release_changes,    &RunCounts::refusals,
    &RunCounts::writes_survived, &RunCounts::writes_lost,        &RunCounts::outages_measured,
    &RunCounts::outage_us,       &RunCounts::outages_unended};
static_assert(sizeof(RunCounts) ==
              std::size(kRunCounters) * sizeof(uint64_t) + sizeof(sim::DiskCounters));

struct RunResult : RunCounts {
  uint64_t seed = 0;
  uint64_t hash = 0;
  double virtual_s = 0;
  // Empty: passed. Beside the names of checks.h: "start" (the node does not come up), "exit" (it ended by itself),
  // "finish" (a client never came to its end), "linearizability_bound" (the search was given up: neither way proved).
  std::string failed_check;
  std::string message;
  std::string drawn;               // what the seed drew: threads, options, faults
  double begun_s = 0;              // of the world: when clients and the plan began
  std::vector<std::string> zones;  // by node, of a cluster
  CheckTallies checks;
  FaultCounts faults;
  CoverCounts covers{};  // marks passed in this run, if they are counted
  InterruptionCounts interruptions{};
  ScriptCounts script;
  // Only after a failure: a line for each node, and the log of all machines.
  std::string node_states;
  std::string log;

  bool passed() const { return failed_check.empty(); }
};

RunResult RunScenario(const Scenario& scenario, const ServerFactory& server,
                      const RunOptions& options);

}  // namespace norn::scenarios
