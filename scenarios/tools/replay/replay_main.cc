// The part of `norn-sim replay` that meets the real world: folders, and what is printed.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <utility>

#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/cluster/flight/sources.h"
#include "net/status/tool/bundle.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/report.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/trace/recordings/recorded_files.h"
#include "scenarios/testbed/trace/recordings/replay.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/recorded_incident.h"
#include "scenarios/tools/explain/telling.h"
#include "scenarios/tools/replay/incident_scenario.h"
#include "scenarios/tools/replay/replay_command.h"

namespace norn::scenarios {
namespace {

constexpr int kEqual = 0;
constexpr int kDifferent = 1;
constexpr int kUnreadable = 2;
constexpr int kOtherOutcome = 3;
constexpr int kOutcomeNotKnown = 4;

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

// Replaces each bundle of norn-server --status by those of its nodes that have recordings.
std::vector<std::string> NodeFolders(const std::vector<std::string>& paths) {
  std::vector<std::string> folders;
  for (const std::string& path : paths) {
    std::set<std::string> nodes;
    std::error_code error;
    for (const auto& node : std::filesystem::directory_iterator(
             std::filesystem::path(path) / net::status::kBundleNodesDirectory, error)) {
      if (FindRecordings(node.path())) nodes.insert(node.path());
    }
    if (nodes.empty() || FindRecordings(path)) nodes = {path};
    folders.insert(folders.end(), nodes.begin(), nodes.end());
  }
  return folders;
}

// Returns in what a run differs from the incident, or "". Simulated clients write at their own rate, so losses are not counted.
std::string_view Difference(const IncidentScenario& incident, WriteLoss loss,
                            const RunResult& run) {
  constexpr int64_t kToleranceNs = 1'000'000'000;
  const auto outage_ns = static_cast<int64_t>(run.outage_us) * 1000;
  const int64_t recorded_ns = incident.outage_ns.value_or(outage_ns);
  const int64_t tolerance_ns = std::max(kToleranceNs, recorded_ns / 4);
  // Writes wait for a silent synchronous replica for a second before a recording shows it.
  const int64_t unseen_ns = incident.synchronous ? kToleranceNs : 0;
  const bool is_near = outage_ns >= recorded_ns - tolerance_ns &&
                       outage_ns <= recorded_ns + tolerance_ns + unseen_ns;
  const bool same_outage = incident.outage_ended ? is_near : run.outages_unended > 0;
  if (loss == (run.writes_lost > 0 ? WriteLoss::kNone : WriteLoss::kLost))
    return same_outage ? "loss" : "outage and loss";
  return same_outage ? "" : "outage";
}

// Plays seeds until one has the incident's outcome, and prints the comparison. Returns its exit code.
int Compare(const IncidentScenario& incident, WriteLoss loss, const Scenario& scenario) {
  constexpr uint64_t kSeedsMax = 3;
  constexpr Duration kPlayedMax = Duration::Seconds(600);
  constexpr std::array kLosses = {"some", "not known", "none"};  // by WriteLoss
  const auto print = [](std::string_view name, std::string_view outage, std::string_view lost) {
    fmt::print("{:<10} {:<20} {}\n", name, outage, lost);
    std::fflush(stdout);
  };
  const auto outage = [](double seconds, bool ended) {
    return fmt::format("{:.1f} s{}", seconds, ended ? "" : ", no end");
  };
  print("", "longest outage", "lost writes");
  print("incident",
        incident.outage_ns
            ? outage(Duration::Nanos(*incident.outage_ns).seconds(), incident.outage_ended)
            : "not known",
        kLosses[static_cast<size_t>(loss)]);
  if (scenario.duration_ns > kPlayedMax.ns) {
    fmt::print("Not compared: the scenario lasts over 10 min. Play it with norn-sim run.\n");
    return kOutcomeNotKnown;
  }
  std::string_view difference;
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    const RunResult run = RunScenario(scenario, NornServerFactory(), {.seed = seed});
    print(fmt::format("seed {}", seed), outage(OutageSeconds(run), run.outages_unended == 0),
          CountsLosses(run) ? std::to_string(run.writes_lost) : "not counted");
    if (!run.passed()) fmt::print("  It fails the check {}: {}\n", run.failed_check, run.message);
    difference = CountsLosses(run) ? Difference(incident, loss, run) : "outcome";
    if (!difference.empty()) continue;
    const bool known = incident.outage_ns && loss != WriteLoss::kNotKnown;
    fmt::print("Seed {} {}.\n", seed,
               known ? "has the incident's outcome"
                     : "does not contradict the recordings, which leave the outcome open");
    return known ? kEqual : kOutcomeNotKnown;
  }
  fmt::print(
      "The scenario DIFFERS from the incident in its {}. Compare its clients, options and plan "
      "with the real ones before you rely on it.\n",
      difference);
  return kOtherOutcome;
}

// Writes the scenario, named like its file, and plays it. Returns the exit code.
int WriteScenario(RecordedIncident& recorded, const std::string& path) {
  std::string name = std::filesystem::path(path).stem().string();
  std::ranges::replace_if(
      name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-' && c != '.'; }, '_');
  const IncidentScenario written = ScenarioOfIncident(recorded.nodes(), recorded.times(), name);
  if (written.text.empty()) return Refuse("--as-scenario: no recording knows a cluster with slots");
  std::ofstream file(path, std::ios::binary);
  file << written.text;
  file.close();
  if (!file) return Refuse(path + ": cannot be written");
  const absl::StatusOr<Scenario> scenario = ParseScenario(written.text, path);
  if (!scenario.ok()) return Refuse(std::string(MessageOf(scenario.status())));
  const Incident incident = recorded.Finish({}, nullptr);
  return Compare(written, Telling(incident, {.from_ns = written.begin_ns}).loss(), *scenario);
}

}  // namespace

CLI::App* ReplayCommand::AddTo(CLI::App& app) {
  CLI::App* replay = app.add_subcommand(
      "replay",
      "replay recordings of real nodes; exit code 1: a decision differs, 2: a file is unreadable");
  replay
      ->add_option("DIR", folders_,
                   "folders of nodes, their folders `flight`, or a bundle of norn-server --status")
      ->required();
  CLI::Option* const scenario = replay->add_option(
      "--as-scenario", scenario_,
      "write the last incident as a scenario file: the cluster, its timings, and what "
      "its nodes went through, for `norn-sim run`; play it, and compare outage and loss");
  replay
      ->add_flag("--exit-code", exit_code_,
                 "end with 3 if the scenario differs from the incident in outage or loss, and with "
                 "4 if that is not known")
      ->needs(scenario);
  return replay;
}

int ReplayCommand::Run() const {
  bool equal = true;
  bool readable = true;
  RecordedIncident recorded;
  for (const std::string& folder : NodeFolders(folders_)) {
    const absl::StatusOr<std::vector<RecordedFile>> files = LoadRecordings(folder);
    if (!files.ok()) return Refuse(std::string(MessageOf(files.status())));
    const NodeReplay replay =
        scenario_.empty() ? Replay(*files, nullptr) : recorded.Add(NameOf(folder), *files);
    Print(replay);
    equal &= !replay.difference;
    readable &= replay.unreadable.empty() && replay.inputs > 0;
  }
  const int compared = scenario_.empty() ? kEqual : WriteScenario(recorded, scenario_);
  if (compared == kUnreadable) return kUnreadable;
  if (!equal) return kDifferent;
  if (!readable) return kUnreadable;
  return exit_code_ ? compared : kEqual;
}

}  // namespace norn::scenarios
