#pragma once
// `norn-sim explain-check`: plays cluster stories, and compares what explain says of their logs and recordings with what happened.

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

class TruthCommand {
 public:
  using Load = std::function<std::optional<Scenario>(const std::string& path)>;

  // `seeds`: where the option --seeds is stored.
  CLI::App* AddTo(CLI::App& app, std::string& seeds);
  // Returns the exit code: 0, 1 after a false statement or a failed check of a story, 2 where a file cannot be used.
  int Run(const Load& load, uint64_t first_seed, uint64_t last_seed) const;

 private:
  std::vector<std::string> paths_;
  std::string keep_;
  std::string save_;
  uint32_t cuts_ = 1;
  bool rules_ = false;
};

}  // namespace norn::scenarios
