#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <filesystem>
#include <fstream>

#include "engine/base/check.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/trace/page/run_page.h"
#include "scenarios/testbed/trace/page/write_page.h"

namespace norn::scenarios {
namespace {

bool WriteText(const std::string& path, const std::string& text) {
  std::ofstream out(path, std::ios::binary);
  out << text;
  out.close();
  return static_cast<bool>(out);
}

// What may be part of a file's name.
std::string FileNameOf(std::string text) {
  const auto bad = [](char c) {
    return !std::isalnum(static_cast<unsigned char>(c)) && c != '_' && c != '-' && c != '.';
  };
  std::replace_if(text.begin(), text.end(), bad, '_');
  return text;
}

}  // namespace

std::string WritePage(const Scenario& scenario, const std::string& folder,
                      const std::string& command, uint64_t seed, std::optional<uint64_t> hash,
                      const std::function<std::vector<CheckedBound>(RunResult&)>& apply_bounds) {
  Timeline timeline;
  RunOptions options;
  options.seed = seed;
  options.timeline = &timeline;
  RunResult result = RunScenario(scenario, ServersOfAllReleases(), options);
  const auto bounds = apply_bounds ? apply_bounds(result) : std::vector<CheckedBound>();
  CHECK(!hash || result.hash == *hash);  // who is watched does the same
  const std::string name = fmt::format("{}-{}.html", FileNameOf(scenario.name), seed);
  const std::string path = (std::filesystem::path(folder) / name).string();
  std::error_code ignored;
  std::filesystem::create_directories(folder, ignored);
  if (!WriteText(path, RunPage(timeline, scenario, result, command, bounds))) {
    fmt::print(stderr, "norn-sim: {}: cannot be written\n", path);
    return "";
  }
  fmt::print(stderr, "  page: {}\n", path);
  return name;
}

}  // namespace norn::scenarios
