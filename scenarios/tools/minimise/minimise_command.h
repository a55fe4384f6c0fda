#pragma once
// `norn-sim minimise`: worker processes, the terminal, the files.

#include <cstdint>
#include <string>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

struct MinimiseArguments {
  std::string program;  // as it was called
  std::string file;
  std::string plant;
  std::string out;  // "": standard output
  uint64_t runs_max = 1000;
  uint64_t jobs = 0;  // 0: as many as there are cores
  double for_s = 0;   // 0: no limit
};

// The exit code: 0, 1 (the seed passes) or 2.
int RunMinimise(const MinimiseArguments& arguments, const Scenario& scenario);

}  // namespace norn::scenarios
