#include "scenarios/tools/story_files.h"

#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <vector>

#include "scenarios/testbed/nodes/durability_options.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/spec/contradictions.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/story_options.h"

namespace norn::scenarios {

std::optional<std::string> ReadFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return std::nullopt;
  std::ostringstream text;
  text << in.rdbuf();
  return in.bad() ? std::nullopt : std::optional<std::string>(text.str());
}

std::string Installed(const std::string& path) {
  std::error_code error;
  if (path.starts_with('/') || std::filesystem::exists(path, error)) return path;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", error);
  const auto above = program.parent_path().parent_path();
  const auto shared = above / "share/norn" / path, built = above.parent_path() / path;
  if (std::filesystem::exists(shared, error)) return shared.string();
  return path.starts_with("scenarios") && std::filesystem::exists(built, error) ? built.string()
                                                                                : path;
}

std::optional<Scenario> LoadScenario(const std::string& path, ScenarioUse use) {
  const std::optional<std::string> text = ReadFile(Installed(path));
  if (!text) {
    fmt::print(stderr, "norn-sim: {}: cannot be read\n", path);
    return std::nullopt;
  }
  const auto scenario = ParseScenario(*text, path);
  if (!scenario.ok()) {
    fmt::print(stderr, "norn-sim: {}\n", std::string(scenario.status().message()));
    return std::nullopt;
  }
  std::vector<OptionChoice> choices = scenario->node.options;
  choices.insert(choices.end(), scenario->node.replica_options.begin(),
                 scenario->node.replica_options.end());
  const UpgradeSection& upgrade = scenario->upgrade;
  const std::string release(kReleaseOption);
  if (upgrade.enabled()) choices.push_back({release, {upgrade.from, upgrade.to}, 0});
  for (const OptionChoice& choice : choices) {
    if (use == ScenarioUse::kList && choice.name == release) continue;
    for (const std::string& value : choice.values) {
      if (choice.name == kNodeTimeoutOption && value == kUnsetNodeTimeout) continue;
      if (value == kRealDefaults &&
          (choice.name == "appendonly" || choice.name == "target-sync-replicas"))
        continue;
      const absl::Status status = CheckNodeOption(choice.name, value);
      if (status.ok()) continue;
      fmt::print(stderr, "norn-sim: {}:{}: node.options: {}\n", path, choice.line,
                 std::string(status.message()));
      return std::nullopt;
    }
  }
  if (use != ScenarioUse::kPlay) return *scenario;
  for (const std::string& warning : FindContradictions(*scenario))
    fmt::print(stderr, "norn-sim: {}: warning: {}\n", path, warning);
  for (const std::string& name : OptionsLeftOut(*scenario)) {
    fmt::print(stderr, "norn-sim: {}: {} is left out: the simulator gives its nodes their places\n",
               path, name);
  }
  return *scenario;
}

}  // namespace norn::scenarios
