#pragma once
// `norn-sim explore`: its words, its worker processes, and the files that it writes.

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/tools/exhaustive/exhaustive_command.h"
#include "scenarios/tools/explore/sweep.h"

namespace norn::scenarios {

struct ExploreCommand {
  // The caller reads `seeds`, and plants the mistake.
  CLI::App* AddTo(CLI::App& app, std::string& seeds);

  using Load = std::function<std::optional<Scenario>(const std::string& path)>;
  // The exit code: 0, 1 (a story fails in a way that is not known) or 2.
  int Run(const Load& load) const;

  std::string program;
  uint64_t first_seed = 1;
  std::optional<uint64_t> last_seed;  // none: until the time is up
  double for_s = 0;                   // 0: until the seeds are played; without seeds, 10 minutes
  uint64_t jobs = 0;                  // 0: one for each core
  uint64_t minimise_runs = 150;
  std::string out = "explored";
  std::string known = "scenarios/known";
  std::string release;
  std::string plant;
  bool first_failure = false;
  bool prints = false;
  bool works = false;  // it is a worker, which plays one seed
  bool sweeps = false;
  bool lists = false;
  SweepChoice sweep = {};
  bool is_exhaustive = false;
  ExhaustiveCommand exhaustive = {};
};

}  // namespace norn::scenarios
