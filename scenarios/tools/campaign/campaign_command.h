#pragma once
// `norn-sim campaign`: the order of the work, the processes that do it, the terminal and the files.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

struct ScenarioFiles {
  std::vector<Scenario> scenarios;  // by file
  std::vector<std::string> texts;   // the files' bytes
};

struct CampaignArguments {
  std::string program;  // as it was called
  std::vector<std::string> files;
  ScenarioFiles read;
  uint64_t first_seed = 1;
  uint64_t last_seed = 1;
  uint64_t jobs = 1;
  // Of machines that share the work this is number `part`, from 0 on: it plays every `parts`-th seed.
  uint64_t part = 0;
  uint64_t parts = 1;
  std::string out;
  double for_s = 0;  // 0: until all is done
  double seed_s_max = 600;
  uint64_t pages = 3;  // of each group of failures
  bool require_cover = false;
  bool fresh = false;
  std::string plant;
  std::string junit;  // a file; "": none
};

// The exit code: 0, 1 or 2 (campaign/README.md).
int RunCampaign(const CampaignArguments& arguments);

// What the parts finished, put together in `out` as one campaign, which can go on.
struct MergeArguments {
  std::vector<std::string> folders;  // the --out of each part
  // With seeds: those that no part finished are missed. last_seed 0: without.
  uint64_t first_seed = 1;
  uint64_t last_seed = 0;
  std::string program;
  std::string out;
  std::string junit;
  bool require_cover = false;
};
// nullopt: a file is not there or wrong, which was told then.
using LoadFiles =
    std::function<std::optional<ScenarioFiles>(const std::vector<std::string>& files)>;
int MergeCampaigns(const MergeArguments& arguments, const LoadFiles& load);

}  // namespace norn::scenarios
