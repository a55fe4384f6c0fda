#pragma once
// `norn-sim explore --exhaustive`: which sequences to play (scenarios/tools/explore/exhaustive.md).

#include <cstdint>
#include <string>
#include <vector>

namespace norn::scenarios {

struct ExhaustiveCommand {
  // Returns the exit code: 0, 1 (a sequence fails) or 2. Forks, so the process must have one thread.
  int Run() const;

  std::vector<std::string> layouts = {"ddw"};
  std::vector<std::string> persistence = {};  // empty, as the next: all
  std::vector<std::string> replication = {};
  size_t depth = 0;  // 0: two faults, or eight in random sequences
  bool all_faults = false;
  uint64_t random = 0;  // sequences, of all configurations together
  std::string play = {};

  // The options of the verb.
  std::string program = {};
  std::string plant = {};
  uint64_t seed = 1;
  uint64_t jobs = 0;  // 0: one for each core
  bool first_failure = false;
};

}  // namespace norn::scenarios
