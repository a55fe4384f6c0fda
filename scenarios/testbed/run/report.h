#pragma once
// What norn-sim prints: the line of a run, the reasons of a failure, the sums of many runs.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/cover.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// A run of so many seeds is of record: every fault kind and every check must have done something in it.
inline constexpr uint64_t kSeedsOfRecord = 100;

// "seed=7 hash=0123456789abcdef virtual_s=60.0 wall_s=0.21 events=812345 outage_s=1.204 lost=3 result=pass", without newline. Figures that
// the run did not measure are left out.
std::string ResultLine(const RunResult& result, double wall_s);

// Of one run: its longest outage; whether its clients keep a record by which lost writes show; both in two sentences.
double OutageSeconds(const RunCounts& run);
bool CountsLosses(const RunCounts& run);
std::string FiguresText(const RunCounts& run);

// Several lines: what failed, what the seed drew, and the command that plays it again.
std::string FailureText(const RunResult& result, std::string_view program, std::string_view file);

// Sums over runs. As text for the way from a worker process to the one that prints.
struct Totals : RunCounts {
  uint64_t runs = 0;
  uint64_t passes = 0;
  uint64_t wall_us = 0;
  uint64_t examined[kCheckCount] = {};
  uint64_t failures[kCheckCount] = {};
  FaultCount faults[kFaultKinds] = {};
  CoverCounts covers{};
  InterruptionCounts interruptions{};

  static Totals Of(const RunResult& result, double wall_s);
  void Add(const Totals& other);
  std::string Encode() const;  // "# 1 1 812345 ..."
  bool Decode(std::string_view line);

 private:
  std::vector<uint64_t*> Fields();
};

// The end of a run of seeds, for people. `elapsed_s`: by the clock on the wall.
std::string Summary(const Scenario& scenario, const Totals& totals, double elapsed_s);

// Kinds of faults that the scenario's own plan has and that never happened, however few runs there were.
std::vector<std::string> MissedFaults(const Scenario& scenario, const Totals& totals);
// Why a run of record proves less than it says: kinds of faults without effect, checks that looked at nothing.
std::vector<std::string> Idlers(const Scenario& scenario, const Totals& totals);

}  // namespace norn::scenarios
