#pragma once
// `norn-sim serve --sweep`: runs a program twice without a fault, and then once for each fault at each of its commands.

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "scenarios/tools/serve/serve_once.h"
#include "scenarios/tools/serve/sweep_plan.h"

namespace norn::scenarios::suite {

struct SuiteOptions {
  PointFilter filter;
  uint64_t jobs = 1;                // 0: one for each core
  std::optional<double> timeout_s;  // of a run; none: derived from the runs without a fault
  std::string accept_path;
  bool accept_new = false;
  std::string junit_path;
  std::string details_path;  // "": a temporary file, if the summary leaves something out
  // The program is one test of a runner. A line of JSON precedes the report, and the runner judges whether any test got a fault.
  bool driven = false;
};

// A deployment on which the program may be swept.
struct SweepTarget {
  ServeSetup setup;
  // The command line that repeats a run has the fault between these.
  std::string repeat_head;
  std::string repeat_tail;
};

// `targets`: from the default for ordinary suites to that for programs written for the simulator. One on which the program passes is swept.
// Prints the report, and returns the exit code: 0, 1 (new findings, or no valid result), 2 (a bad file or port), or that of a program that
// fails without a fault.
int SweepSuite(Program& program, std::span<const SweepTarget> targets, const SuiteOptions& options);

}  // namespace norn::scenarios::suite
