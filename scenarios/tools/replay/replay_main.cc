// The part of `norn-sim replay` that meets the real world: folders, and what is printed.

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/cluster/flight/sources.h"
#include "scenarios/testbed/trace/recordings/recorded_files.h"
#include "scenarios/testbed/trace/recordings/recorded_node.h"
#include "scenarios/testbed/trace/recordings/replay.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/replay/incident_scenario.h"
#include "scenarios/tools/replay/replay_command.h"

namespace norn::scenarios {
namespace {

constexpr int kEqual = 0;
constexpr int kDifferent = 1;
constexpr int kUnreadable = 2;

int Refuse(const std::string& why) {
  fmt::print(stderr, "norn-sim replay: {}\n", why);
  return kUnreadable;
}

// "184,201"
std::string Grouped(uint64_t number) {
  std::string text = std::to_string(number);
  for (auto at = static_cast<int64_t>(text.size()) - 3; at > 0; at -= 3) {
    text.insert(static_cast<size_t>(at), ",");
  }
  return text;
}

std::string Span(Duration span) {
  const int64_t s = span.ns / 1'000'000'000;
  if (s < 60) return fmt::format("{} s", s);
  if (s < 3600) return fmt::format("{} min {} s", s / 60, s % 60);
  return fmt::format("{} h {} min", s / 3600, s / 60 % 60);
}

std::string Date(WallTime wall) {
  const int64_t ns = wall.us * 1000;
  return fmt::format("{} {} UTC", DateText(ns), TimeOfDayText(ns));
}

void Print(const NodeReplay& replay) {
  const std::string name = replay.node.short_name();
  fmt::print("node {}: {} inputs, {}, {}\n", name, Grouped(replay.inputs), Span(replay.recorded),
             replay.difference    ? "a decision differs"
             : replay.inputs == 0 ? "nothing to compare"
                                  : "all decisions equal");
  for (const std::string& build : replay.other_builds) {
    fmt::print("  recorded by another build: {}; this is {} ({})\n", build, kVersion,
               cluster::flight::DecisionSources());
  }
  for (const std::string& note : replay.notes) fmt::print("  {}\n", note);
  for (const std::string& lost : replay.unreadable) fmt::print(stderr, "{}\n", lost);
  if (!replay.difference) return;
  const ReplayDifference& first = *replay.difference;
  fmt::print("  first at {}, in {}\n  on    {}\n  then  {}\n  now   {}\n", Date(first.wall),
             first.path, first.input, first.then, first.now);
}

std::string NameOf(const std::string& folder) {
  const std::optional<RecordedFolder> found = FindRecordings(folder);
  return found ? found->name : folder;
}

// Named like its file. False: it was said why not.
bool WriteScenario(std::vector<RecordedNode> nodes, const MessageTimes& times,
                   const std::string& path) {
  std::string name = std::filesystem::path(path).stem().string();
  std::ranges::replace_if(
      name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-' && c != '.'; }, '_');
  const std::string text = IncidentScenario(std::move(nodes), times, name);
  if (text.empty()) {
    Refuse("--as-scenario: no recording knows a cluster with slots");
    return false;
  }
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  if (!file) Refuse(path + ": cannot be written");
  return static_cast<bool>(file);
}

}  // namespace

CLI::App* ReplayCommand::AddTo(CLI::App& app) {
  CLI::App* replay = app.add_subcommand(
      "replay",
      "replay recordings of real nodes; exit code 1: a decision differs, 2: a file is unreadable");
  replay->add_option("DIR", folders_, "folders of nodes, or their folders `flight`")->required();
  replay->add_option(
      "--as-scenario", scenario_,
      "write the last incident as a scenario file: the cluster, its timings, and what "
      "its nodes went through, for `norn-sim run`");
  return replay;
}

int ReplayCommand::Run() const {
  bool equal = true;
  bool readable = true;
  MessageClocks clocks;
  std::vector<RecordedNode> nodes;
  for (const std::string& folder : folders_) {
    const absl::StatusOr<std::vector<RecordedFile>> files = LoadRecordings(folder);
    if (!files.ok()) return Refuse(std::string(MessageOf(files.status())));
    RecordedNodeReader reader(NameOf(folder), nodes.size(), clocks, nullptr);
    const NodeReplay replay = Replay(*files, scenario_.empty() ? nullptr : &reader);
    Print(replay);
    equal &= !replay.difference;
    readable &= replay.unreadable.empty() && replay.inputs > 0;
    nodes.push_back(reader.Take());
  }
  if (!scenario_.empty() && !WriteScenario(std::move(nodes), clocks.Times(), scenario_)) {
    return kUnreadable;
  }
  if (!equal) return kDifferent;
  return readable ? kEqual : kUnreadable;
}

}  // namespace norn::scenarios
