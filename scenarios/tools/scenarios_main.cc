// norn-sim: plays scenario files. Only files named *_main.cc meet the real world here: arguments, files, processes, the clock on the
// wall. Seeds of a range are played by worker processes (this program
// again), so that a crash costs one seed.

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include <utility>
#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/version.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/run/report.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/trace/page/run_page.h"
#include "scenarios/testbed/trace/page/write_page.h"
#include "scenarios/tools/campaign/campaign_command.h"
#include "scenarios/tools/campaign/campaign_junit.h"
#include "scenarios/tools/campaign/campaign_state.h"
#include "scenarios/tools/campaign/campaign_words.h"
#include "scenarios/tools/campaign/result_files.h"
#include "scenarios/tools/campaign/run_results.h"
#include "scenarios/tools/drawn_lines.h"
#include "scenarios/tools/explain/check/truth_command.h"
#include "scenarios/tools/explain/explain_command.h"
#include "scenarios/tools/explore/diagnosis.h"
#include "scenarios/tools/explore/explore_command.h"
#include "scenarios/tools/failover/failover_command.h"
#include "scenarios/tools/failover/failover_words.h"
#include "scenarios/tools/help_format.h"
#include "scenarios/tools/minimise/minimise_command.h"
#include "scenarios/tools/plants.h"
#include "scenarios/tools/processes/own_process.h"
#include "scenarios/tools/processes/progress.h"
#include "scenarios/tools/reached.h"
#include "scenarios/tools/replay/replay_command.h"
#include "scenarios/tools/run_bounds.h"
#include "scenarios/tools/serve/serve_command.h"
#include "scenarios/tools/story_files.h"
#include "scenarios/tools/usage_hints.h"
#include "scenarios/tools/verb_help.h"
#include "scenarios/tools/whatif/whatif_command.h"
#include "sim/trace_diff.h"

namespace norn::scenarios {
namespace {

constexpr int kPassed = 0;
constexpr int kFailed = 1;
constexpr int kUsage = 2;
constexpr const char* kReachedTable = "build/reached.tsv";

struct SeedRange {
  uint64_t first = 1;
  uint64_t last = 1;
  uint64_t count() const { return last - first + 1; }
};

struct Arguments {
  std::string FileAndBounds() const {
    std::string text = file;
    for (const std::string& flag : bounds.Flags()) text += " " + flag;
    return text;
  }
  std::string Again() const { return FileAndBounds() + (plant.empty() ? "" : " --plant " + plant); }

  std::string program;
  std::string file;
  std::string seed;
  std::string seeds;
  std::string trace;
  std::string log;
  std::string report;  // the folder of pages
  std::string plant;
  std::string junit;
  RunBounds bounds;
  bool json = false;  // in place of the seeds' lines
  bool first_failure = false;
  std::string until;  // a worker's run ends as soon as this check has failed
  uint64_t jobs = 1;
  uint64_t worker_stride = 0;  // not 0: this process is a worker
};

double Now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

// This process has used so much of a core.
double CpuNow() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

int Usage(const std::string& what) {
  fmt::print(stderr, "norn-sim: {}\n", what);
  return kUsage;
}

std::optional<SeedRange> ParseSeeds(const Arguments& arguments) {
  if (!arguments.seed.empty()) {
    const std::optional<uint64_t> seed = ParseUint64(arguments.seed);
    if (!seed) return std::nullopt;
    return SeedRange{*seed, *seed};
  }
  if (arguments.seeds.empty()) return SeedRange{1, 1};
  const size_t dots = arguments.seeds.find("..");
  if (dots == std::string::npos) return std::nullopt;
  const std::optional<uint64_t> first = ParseUint64(arguments.seeds.substr(0, dots));
  const std::optional<uint64_t> last = ParseUint64(arguments.seeds.substr(dots + 2));
  if (!first || !last || *first > *last || *last == UINT64_MAX) return std::nullopt;
  return SeedRange{*first, *last};
}

// ---- one process ----

struct Played {
  std::string line;
  uint64_t hash = 0;
  FinishedRun run;
};

FinishedRun Finished(const RunResult& result, double took_s) {
  return {.seed = result.seed,
          .totals = Totals::Of(result, took_s),
          .check = result.failed_check,
          .message = result.message};
}

// All that was wanted of this run is known: the process need not clean up after it.
[[noreturn]] void EndHere(uint64_t seed, std::string_view check) {
  fmt::print("seed={} result=FAIL check={}\n", seed, check);
  std::fflush(stdout);
  ::_exit(kPassed);
}

Played PlaySeed(const Scenario& scenario, const Arguments& arguments, const RunOptions& options) {
  const double begun = Now();
  RunOptions watched = options;
  Timeline timeline;
  if (!arguments.until.empty()) {
    timeline.OnlyHear([&](std::string_view check) {
      if (check == arguments.until) EndHere(options.seed, check);
    });
    watched.timeline = &timeline;
  }
  RunResult result = RunScenario(scenario, ServersOfAllReleases(), watched);
  const bool checks_held = result.passed();
  arguments.bounds.Apply(result);
  const double wall_s = Now() - begun;
  if (!result.passed()) {
    fmt::print(stderr, "{}", FailureText(result, arguments.program, arguments.Again()));
    static bool diagnosed = false;  // of many seeds that fail, only a process's first
    if (!checks_held && !std::exchange(diagnosed, true))
      fmt::print(stderr, "{}", Diagnosis(result));
  }
  return {ResultLine(result, wall_s), result.hash, Finished(result, wall_s)};
}

// The seed once more, watched this time. Returns the page's name in the folder, or "".
std::string WritePage(const Scenario& scenario, const Arguments& arguments, uint64_t seed,
                      std::optional<uint64_t> hash) {
  const std::string command =
      fmt::format("{} run {} --seed {}{}", arguments.program, arguments.FileAndBounds(), seed,
                  arguments.plant.empty() ? "" : " --plant " + arguments.plant);
  return WritePage(scenario, arguments.report, command, seed, hash,
                   [&arguments](RunResult& result) { return arguments.bounds.Apply(result); });
}

// Every `stride`-th seed of the range, each with a line for people and three for the parent.
int Work(const Scenario& scenario, const Arguments& arguments, const SeedRange& seeds) {
  for (uint64_t seed = seeds.first; seed <= seeds.last; seed += arguments.worker_stride) {
    RunOptions options;
    options.seed = seed;
    const Played played = PlaySeed(scenario, arguments, options);
    if (!arguments.report.empty() && !played.run.check.empty()) {
      WritePage(scenario, arguments, seed, played.hash);
    }
    fmt::print("{}\n{}\n{}\n{}\n", played.line, played.run.totals.Encode(), played.run.check,
               EscapeLine(played.run.message));
    std::fflush(stdout);
  }
  return kPassed;
}

using FilePointer = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

// Seeds here and now; with a trace or a log if asked for (then it is one seed).
int PlayAlone(const Scenario& scenario, const Arguments& arguments, uint64_t seed,
              CampaignState* state) {
  RunOptions options;
  options.seed = seed;
  FilePointer trace(nullptr, &std::fclose);
  if (!arguments.trace.empty()) {
    trace.reset(std::fopen(arguments.trace.c_str(), "w"));
    if (trace == nullptr) return Usage(arguments.trace + ": cannot be written");
    options.trace = [&trace](std::string_view line) {
      std::fwrite(line.data(), 1, line.size(), trace.get());
      std::fputc('\n', trace.get());
    };
  }
  FilePointer log(nullptr, &std::fclose);
  if (!arguments.log.empty()) {
    log.reset(std::fopen(arguments.log.c_str(), "w"));
    if (log == nullptr) return Usage(arguments.log + ": cannot be written");
    options.log = [&log](std::string_view line) {
      std::fwrite(line.data(), 1, line.size(), log.get());
      std::fputc('\n', log.get());
    };
  }
  const Played played = PlaySeed(scenario, arguments, options);
  if (!arguments.json) fmt::print("{}\n", played.line);
  std::fflush(stdout);
  state->Add(played.run);
  if (!arguments.report.empty()) WritePage(scenario, arguments, seed, played.hash);
  return played.run.check.empty() ? kPassed : kFailed;
}

// ---- many processes ----

// This program as a worker on every stride-th seed from `first`; its standard output is read here.
class Worker {
 public:
  bool Start(const Arguments& arguments, uint64_t first, uint64_t last, uint64_t stride) {
    std::vector<std::string> words = {arguments.program,
                                      "run",
                                      arguments.file,
                                      "--seeds",
                                      fmt::format("{}..{}", first, last),
                                      "--worker",
                                      std::to_string(stride)};
    if (!arguments.report.empty()) words.insert(words.end(), {"--report", arguments.report});
    if (!arguments.plant.empty()) words.insert(words.end(), {"--plant", arguments.plant});
    for (const std::string& flag : arguments.bounds.Flags()) words.push_back(flag);
    return process_.Start(std::move(words), {});
  }

  // A line without its end; false when the worker has ended.
  bool ReadLine(std::string* line) {
    size_t end;
    while ((end = read_.find('\n')) == std::string::npos) {
      if (!process_.Read(&read_)) return false;
    }
    *line = read_.substr(0, end);
    read_.erase(0, end + 1);
    return true;
  }

  // Nobody wants to know the rest.
  void Kill() { process_.Kill(); }

  // Waits for its end; what it died of, or "".
  std::string Finish() {
    const OwnProcess::End end = process_.Finish();
    return end.signal == 0 && end.code == kPassed ? "" : end.Text();
  }

 private:
  OwnProcess process_;
  std::string read_;
};

class Crew {
 public:
  Crew(const Arguments& arguments, const SeedRange& seeds)
      : arguments_(arguments),
        seeds_(seeds),
        workers_(std::min(std::max<uint64_t>(arguments.jobs, 1), seeds.count())),
        progress_(seeds.count()) {}

  // Lines come out in the order of the seeds, whoever played them.
  bool Play(CampaignState* state) {
    for (uint64_t i = 0; i < workers_.size(); ++i) {
      if (!StartFrom(i, seeds_.first + i)) return false;
    }
    uint64_t failed = 0;
    for (uint64_t seed = seeds_.first; seed <= seeds_.last; ++seed) {
      if (!Collect(seed, state)) return false;
      failed += state->runs().back().check.empty() ? 0 : 1;
      progress_.Show(state->runs().size(), fmt::format("seeds, {} failed", failed));
      if (arguments_.first_failure && failed > 0) break;
    }
    if (state->runs().size() < seeds_.count()) {
      for (Worker& worker : workers_) worker.Kill();
    }
    for (Worker& worker : workers_) worker.Finish();
    return true;
  }

 private:
  bool StartFrom(uint64_t index, uint64_t seed) {
    workers_[index] = Worker();
    return workers_[index].Start(arguments_, seed, seeds_.last, workers_.size());
  }

  bool Collect(uint64_t seed, CampaignState* state) {
    const uint64_t index = (seed - seeds_.first) % workers_.size();
    std::string line, sums;
    FinishedRun run{.seed = seed};
    const auto read = [&](std::string* to) { return workers_[index].ReadLine(to); };
    const bool whole = read(&line) && read(&sums) && read(&run.check) && read(&run.message);
    if (whole && run.totals.Decode(sums)) {
      Print(line);
      run.message = UnescapeLine(run.message);
      state->Add(std::move(run));
      return true;
    }
    const std::string died_of = workers_[index].Finish();
    RunResult crashed;
    crashed.seed = seed;
    crashed.failed_check = "crash";
    crashed.message = "the process that played it ended: " + died_of;
    Print(ResultLine(crashed, 0));
    fmt::print(stderr, "{}", FailureText(crashed, arguments_.program, arguments_.Again()));
    state->Add(Finished(crashed, 0));
    const uint64_t next = seed + workers_.size();
    return next > seeds_.last || StartFrom(index, next);
  }

  void Print(const std::string& line) {
    progress_.Clear();
    if (!arguments_.json) fmt::print("{}\n", line);
    std::fflush(stdout);
  }

  const Arguments& arguments_;
  const SeedRange seeds_;
  std::vector<Worker> workers_;
  Progress progress_;
};

// The mistake that the engine is to make in this process; says why it cannot.
bool Plant(const std::string& id) {
  if (id.empty()) return true;
  const size_t index = FindPlant(id);
  std::string why;
  if (index == kPlants.size()) why = fmt::format("--plant {}: no such mistake", id);
  if (!kPlantsCompiledIn)
    why = "--plant: this build has no planted mistakes; the preset `plants` has";
  if (why.empty()) {
    ChoosePlant(id);
    return true;
  }
  std::string ids;
  for (const PlantRow& row : kPlants) ids += (ids.empty() ? "" : ", ") + std::string(row.id);
  Usage(fmt::format("{} (known: {})", why, ids));
  return false;
}

// A line a mistake: id, checks, scenario, first seed, summary; tabs between, for ci/plants.
int PlantsCommand() {
  for (const PlantStory& story : kPlantStories) {
    fmt::print("{}\t{}\t{}\t{}\t{}\n", story.id, story.checks,
               story.scenario.empty() ? "-" : story.scenario, story.first_seed,
               kPlants[FindPlant(story.id)].summary);
  }
  return kPassed;
}

// Prints the sums of the seeds, and writes what was asked for. The exit code.
int ConcludeRun(const Scenario& scenario, const Arguments& arguments, const CampaignState& state,
                double elapsed_s) {
  const std::vector<Scenario> scenarios = {scenario};
  CampaignSummary summary(state, scenarios);
  const Totals& totals = summary.all;
  fmt::print(stderr, "{}{}", Summary(scenario, totals, elapsed_s), RunFiguresText(state.runs()));
  summary.idlers = MissedFaults(scenario, totals);
  const bool is_whole =
      scenario.cluster.seed_config && scenario.cluster.begins_in_step && !scenario.drill.enabled();
  if (is_whole && summary.failed() == 0 && totals.outages_measured == 0)
    summary.idlers.emplace_back("the cluster never took writes");
  if (totals.runs >= kSeedsOfRecord) {
    for (const std::string& idler : Idlers(scenario, totals)) summary.idlers.push_back(idler);
  }
  for (const std::string& idler : summary.idlers) {
    fmt::print(stderr, "  FAIL: {} in {} runs\n", idler, totals.runs);
  }
  if (scenario.checks.empty() && arguments.bounds.Flags().empty()) {
    fmt::print(
        stderr,
        "  WARNING: nothing was checked: the scenario has no `checks`, so it passes whatever "
        "is lost. Add checks = \"all\", or give --max-lost and --max-outage.\n");
  }
  if (arguments.json) fmt::print("{}", RunJson(scenario, state.runs(), summary.idlers));
  const CampaignSession session{.program = arguments.program, .verb = "run"};
  if (!arguments.junit.empty() && !WriteWhole(arguments.junit, CampaignJunit(summary, session))) {
    return Usage(arguments.junit + ": cannot be written");
  }
  return summary.failed() == 0 && summary.idlers.empty() ? kPassed : kFailed;
}

int RunCommand(const Arguments& arguments) {
  std::optional<SeedRange> seeds = ParseSeeds(arguments);
  if (!seeds) return Usage("a seed is a whole number, --seeds takes FIRST..LAST");
  const bool one = seeds->count() == 1;
  if (!one && !(arguments.trace.empty() && arguments.log.empty())) {
    return Usage("--trace and --log go with a single seed");
  }
  if (!arguments.report.empty() && !HasPages()) {
    return Usage("--report: this build has no pages; install node-d3 and build again (ci/install)");
  }
  if (!Plant(arguments.plant)) return kUsage;
  const std::optional<Scenario> scenario = LoadScenario(
      arguments.file, arguments.worker_stride != 0 ? ScenarioUse::kWork : ScenarioUse::kPlay);
  if (!scenario) return kUsage;
  if (arguments.seed.empty() && arguments.seeds.empty()) {
    seeds->first = seeds->last = static_cast<uint64_t>(scenario->seed);
  }
  if (const std::string why = arguments.bounds.Refusal(*scenario); !why.empty()) return Usage(why);
  if (arguments.worker_stride != 0) return Work(*scenario, arguments, *seeds);
  fmt::print(stderr, "{}", arguments.bounds.TargetWarning(*scenario, seeds->first));
  const double begun = Now();
  CampaignState state(
      {.files = {arguments.FileAndBounds()}, .hashes = {0}, .plant = arguments.plant});
  if (one) {
    if (PlayAlone(*scenario, arguments, seeds->first, &state) == kUsage) return kUsage;
  } else if (!Crew(arguments, *seeds).Play(&state)) {
    return Usage("cannot start a worker process");
  }
  return ConcludeRun(*scenario, arguments, state, Now() - begun);
}

// ---- campaigns ----

std::optional<ScenarioFiles> LoadScenarios(const std::vector<std::string>& files) {
  ScenarioFiles read;
  for (const std::string& file : files) {
    std::optional<Scenario> scenario = LoadScenario(file);
    if (!scenario) return std::nullopt;
    read.scenarios.push_back(*std::move(scenario));
    read.texts.push_back(ReadFile(Installed(file)).value_or(""));
  }
  return read;
}

int CampaignCommand(CampaignWords& words, const Arguments& arguments) {
  if (const std::string why = words.Settle(); !why.empty()) return Usage(why);
  const std::optional<SeedRange> seeds = ParseSeeds(arguments);
  if (!seeds || (arguments.seeds.empty() && !words.merges())) {
    return Usage("--seeds takes FIRST..LAST");
  }
  if (words.merges()) {
    MergeArguments merge = words.merge();
    merge.program = arguments.program;
    merge.first_seed = seeds->first;
    merge.last_seed = arguments.seeds.empty() ? 0 : seeds->last;
    return MergeCampaigns(merge, LoadScenarios);
  }
  CampaignArguments campaign = words.campaign();
  if (!Plant(arguments.plant)) return kUsage;
  std::optional<ScenarioFiles> read = LoadScenarios(campaign.files);
  if (!read) return kUsage;
  campaign.read = *std::move(read);
  campaign.program = arguments.program;
  campaign.first_seed = seeds->first;
  campaign.last_seed = seeds->last;
  campaign.jobs = arguments.jobs;
  campaign.plant = arguments.plant;
  return RunCampaign(campaign);
}

// A worker of a campaign: "FILE-NUMBER SEED run|page" on stdin, a line for each on stdout.
int WorkCommand(const std::vector<std::string>& files, Arguments arguments) {
  if (!Plant(arguments.plant)) return kUsage;
  const std::optional<ScenarioFiles> read = LoadScenarios(files);
  if (!read) return kUsage;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    size_t story = 0;
    std::string what;
    RunOptions options;
    words >> story >> options.seed >> what;
    if (!words || story >= files.size()) return Usage("work: not understood: " + line);
    const Scenario& scenario = read->scenarios[story];
    arguments.file = files[story];
    if (what == "page") {
      fmt::print("{}\n", WritePage(scenario, arguments, options.seed, std::nullopt));
    } else {
      const double begun = CpuNow();
      const RunResult result = RunScenario(scenario, ServersOfAllReleases(), options);
      FinishedRun run = Finished(result, CpuNow() - begun);
      run.story = story;
      fmt::print("{}", CampaignState::Line(run));
    }
    std::fflush(stdout);
  }
  return kPassed;
}

// The scenario of the file with the seed that was asked for, or its own.
std::optional<Scenario> LoadForSeed(const Arguments& arguments) {
  std::optional<Scenario> scenario = LoadScenario(arguments.file);
  if (!scenario || arguments.seed.empty()) return scenario;
  const std::optional<int64_t> seed = ParseInt64(arguments.seed);
  if (!seed || *seed < 0) {
    Usage("a seed is a whole number");
    return std::nullopt;
  }
  scenario->seed = *seed;
  return scenario;
}

int PlanCommand(const Arguments& arguments) {
  std::optional<Scenario> scenario = LoadForSeed(arguments);
  if (!scenario) return kUsage;
  scenario->plan = Draw(*scenario, static_cast<uint64_t>(scenario->seed)).plan;
  const Drawn drawn = Draw(*scenario, static_cast<uint64_t>(scenario->seed));
  fmt::print("{}", ScenarioText(*scenario, 1 + drawn.replicas));
  return kPassed;
}

int MinimiseCommand(MinimiseArguments minimise, const Arguments& arguments) {
  const std::optional<Scenario> scenario = LoadForSeed(arguments);
  if (!scenario) return kUsage;
  if (!Plant(arguments.plant)) return kUsage;
  minimise.program = arguments.program;
  minimise.file = arguments.file;
  minimise.plant = arguments.plant;
  return RunMinimise(minimise, *scenario);
}

int ListCommand(const std::string& folder) {
  std::error_code error;
  std::vector<std::string> paths;
  for (const auto& entry :
       std::filesystem::recursive_directory_iterator(Installed(folder), error)) {
    if (entry.path().extension() == ".toml") paths.push_back(entry.path().string());
  }
  if (error) return Usage(folder + ": " + error.message());
  std::sort(paths.begin(), paths.end());
  for (const std::string& path : paths) {
    const std::optional<Scenario> scenario = LoadScenario(path, ScenarioUse::kList);
    if (!scenario) return kUsage;
    fmt::print("{:<44} {:<20} {}\n", path, scenario->name, scenario->description);
  }
  return kPassed;
}

int StoriesCommand(const std::vector<std::string>& files) {
  const std::optional<std::string> table = ReadFile(kReachedTable);
  if (!table) {
    return Usage(
        fmt::format("{}: cannot be read; generate it with ci/stages/reached.py, and run both "
                    "commands in the root of the source tree",
                    kReachedTable));
  }
  const std::optional<ReachedFiles> reached = FindReached(*table, files);
  if (!reached) return Usage(fmt::format("{}: is no table of ci/stages/reached.py", kReachedTable));
  for (const std::string& file : reached->unknown) {
    fmt::print(stderr, "norn-sim: {}: {} does not name it (it has engine/ and net/)\n", file,
               kReachedTable);
  }
  for (const ReachedFiles::Story& story : reached->stories) {
    fmt::print("{:<52} {:>5} of {} lines\n", story.path, story.lines, reached->lines);
  }
  if (reached->lines > 0 && reached->stories.empty()) fmt::print("no scenario runs it\n");
  return reached->unknown.empty() ? kPassed : kFailed;
}

int DiffCommand(const std::string& path_a, const std::string& path_b) {
  std::ifstream a(path_a), b(path_b);
  if (!a) return Usage(path_a + ": cannot be read");
  if (!b) return Usage(path_b + ": cannot be read");
  const auto lines = [](std::ifstream& in) {
    return [&in](std::string* line) { return static_cast<bool>(std::getline(in, *line)); };
  };
  const std::optional<sim::TraceDifference> difference = sim::FirstDifference(lines(a), lines(b));
  if (!difference) {
    fmt::print("no difference\n");
    return kPassed;
  }
  fmt::print("first difference: event {}\n", difference->event);
  for (const std::string& line : difference->before) fmt::print("  both  {}\n", line);
  fmt::print("  {}: {}\n  {}: {}\n", path_a, difference->a, path_b, difference->b);
  return kFailed;
}

CLI::App* AddRun(CLI::App& app, Arguments& arguments) {
  CLI::App* run = app.add_subcommand("run", "play a scenario; one line on stdout for each seed");
  run->add_option("FILE", arguments.file, "the scenario file")->required();
  CLI::Option* seed = run->add_option("--seed", arguments.seed, "play this seed (default 1)");
  run->add_option("--seeds", arguments.seeds, "play seeds FIRST..LAST")->excludes(seed);
  run->add_option("--jobs", arguments.jobs, "worker processes for --seeds")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1024}));
  run->add_option("--trace", arguments.trace, "write every event of the seed to this file");
  run->add_option("--log", arguments.log, "write the nodes' log lines to this file");
  run->add_option("--report", arguments.report,
                  "write a page that shows the run into this folder; with --seeds one for each "
                  "seed that fails");
  arguments.bounds.AddTo(*run);
  run->add_flag("--json", arguments.json,
                "print JSON: each seed's verdict, outage and lost writes");
  run->add_option("--junit", arguments.junit, "write the result to this file as JUnit XML");
  run->add_option("--plant", arguments.plant,
                  "make the engine commit this mistake (build `plants`; see `norn-sim plants`)");
  run->add_flag("--first-failure", arguments.first_failure, "stop --seeds at the first that fails");
  run->add_option("--worker", arguments.worker_stride)->group("");
  run->add_option("--until", arguments.until)->group("");
  return run;
}

const std::map<std::string, double> kTimeUnits = {{"s", 1}, {"m", 60}, {"h", 3600}};

CLI::App* AddMinimise(CLI::App& app, MinimiseArguments& minimise, Arguments& arguments) {
  CLI::App* verb = app.add_subcommand(
      "minimise", "shrink a failing run: faults, options, nodes, clients, commands, time");
  verb->add_option("FILE", arguments.file, "the scenario file")->required();
  verb->add_option("--seed", arguments.seed, "the seed that fails (default: the file's, or 1)");
  verb->add_option("--out", minimise.out,
                   "file for the smallest scenario so far (default: stdout)");
  verb->add_option("--runs", minimise.runs_max, "runs to spend (default 1000)");
  verb->add_option("--for", minimise.for_s, "end after this time: 90s, 2m (default: when done)")
      ->transform(CLI::AsNumberWithUnit(kTimeUnits));
  verb->add_option("--jobs", minimise.jobs, "worker processes (default: one for each core)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1024}));
  verb->add_option("--plant", arguments.plant, "as for run");
  return verb;
}

int PlayFailover(const FailoverWords& words, const Arguments& arguments) {
  const std::optional<SeedRange> seeds = ParseSeeds(arguments);
  if (!seeds) return Usage("--seeds takes FIRST..LAST");
  if (!Plant(arguments.plant)) return kUsage;
  FailoverCommand command = words.Command();
  command.first_seed = seeds->first;
  command.last_seed = seeds->last;
  const bool passed = RunFailoverCommand(command);
  rusage self{}, workers{};
  getrusage(RUSAGE_SELF, &self);
  getrusage(RUSAGE_CHILDREN, &workers);
  double core_s = 0;
  for (const timeval& time : {self.ru_utime, self.ru_stime, workers.ru_utime, workers.ru_stime}) {
    core_s += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  }
  fmt::print("{:.1f} s of a core, at most {:.2f} GiB of memory{}\n", core_s,
             static_cast<double>(std::max(self.ru_maxrss, workers.ru_maxrss)) / (1024 * 1024),
             command.jobs > 1 ? " a process" : "");
  return passed ? kPassed : kFailed;
}

std::optional<Scenario> LoadToPlay(const std::string& path) { return LoadScenario(path); }

int CheckExplain(const TruthCommand& command, const Arguments& arguments) {
  const std::optional<SeedRange> seeds = ParseSeeds(arguments);
  if (!seeds) return Usage("--seeds takes FIRST..LAST");
  return command.Run(LoadToPlay, seeds->first, seeds->last);
}

int Explore(ExploreCommand& command, const Arguments& arguments) {
  const std::optional<SeedRange> seeds = ParseSeeds(arguments);
  if (!seeds) return Usage("--seeds takes FIRST..LAST");
  if (!Plant(command.plant)) return kUsage;
  command.program = arguments.program;
  command.first_seed = seeds->first;
  if (!arguments.seeds.empty()) command.last_seed = seeds->last;
  return command.Run(LoadToPlay);
}

CLI::App* AddStories(CLI::App& app, std::vector<std::string>& sources) {
  CLI::App* stories = app.add_subcommand("stories",
                                         "list the scenarios that run these source files, with the "
                                         "lines that one seed of each covers");
  stories->add_option("FILE", sources, "of engine/ or net/: voter.cc, engine/cluster/vote/voter.cc")
      ->required();
  return stories;
}

CLI::App* AddPlan(CLI::App& app, Arguments& arguments) {
  CLI::App* plan = app.add_subcommand(
      "plan", "print the scenario with the faults that a seed draws, to read, edit and run");
  plan->add_option("FILE", arguments.file, "the scenario file")->required();
  plan->add_option("--seed", arguments.seed, "of this seed (default: the file's, or 1)");
  return plan;
}

CLI::App* AddDiff(CLI::App& app, std::string& trace_a, std::string& trace_b) {
  CLI::App* diff = app.add_subcommand("diff", "show the first event in which two traces differ");
  diff->add_option("TRACE_A", trace_a)->required();
  diff->add_option("TRACE_B", trace_b)->required();
  return diff;
}

int AskWhatIf(const WhatIfCommand& command, const Arguments& arguments) {
  const std::optional<SeedRange> seeds =
      arguments.seeds.empty() ? SeedRange{1, 10} : ParseSeeds(arguments);
  return seeds ? command.Run(seeds->first, seeds->last) : Usage("--seeds takes FIRST..LAST");
}

int ReportUsage(const CLI::App& app, const CLI::ParseError& error,
                const std::vector<std::string_view>& args) {
  if (app.exit(error) == 0) return kPassed;
  SuggestCorrections(app, args);
  return kUsage;
}

// Must run before the verbs are added, because they inherit the help format.
void ConfigureParser(CLI::App& app) {
  app.formatter(std::make_shared<HelpFormat>());
  app.set_version_flag("-v,--version", fmt::format("norn-sim v={}", kVersion),
                       "Print the release and exit");
  app.require_subcommand(1);
}

int Main(int argc, char** argv) {
  CLI::App app("Simulates norn clusters under faults, and explains failovers of real ones.",
               "norn-sim");
  ConfigureParser(app);
  Arguments arguments;
  arguments.program = argv[0];
  WhatIfCommand what_if;
  CLI::App* asked = what_if.AddTo(app, arguments.seeds);
  CLI::App* run = AddRun(app, arguments);
  CLI::App* plan = AddPlan(app, arguments);
  ExploreCommand explore;
  CLI::App* explored = explore.AddTo(app, arguments.seeds);
  MinimiseArguments small;
  CLI::App* minimise = AddMinimise(app, small, arguments);
  std::string folder = "scenarios", topic;
  CLI::App* list = app.add_subcommand("list", "list the scenarios in a folder and its subfolders");
  list->add_option("FOLDER", folder, "where to look (default: scenarios)");
  std::vector<std::string> sources, played;
  CLI::App* stories = AddStories(app, sources);
  std::string trace_a, trace_b;
  CLI::App* diff = AddDiff(app, trace_a, trace_b);
  CLI::App* plants =
      app.add_subcommand("plants", "list the planted mistakes, each with its scenario");
  CampaignWords campaign;
  CLI::App* many = campaign.AddTo(app, arguments.seeds, arguments.jobs, arguments.plant);
  CLI::App* work = app.add_subcommand("work", "a worker of a campaign")->group("");
  work->add_option("--report", arguments.report);
  work->add_option("--plant", arguments.plant);
  work->add_option("FILE", played);
  FailoverWords failover;
  CLI::App* fail = failover.AddTo(app, arguments.seeds, arguments.plant);
  DrawnLines drawn;
  CLI::App* lines = drawn.AddTo(app);
  ServeCommand serve;
  CLI::App* served = serve.AddTo(app);
  ReplayCommand again;
  CLI::App* replay = again.AddTo(app);
  ExplainCommand explain;
  CLI::App* explained = explain.AddTo(app);
  TruthCommand truth;
  CLI::App* checked = truth.AddTo(app, arguments.seeds);
  auto* help =
      app.add_subcommand("help", "describe the verbs, one verb, or the keys of scenario files");
  help->add_option("TOPIC", topic, "a verb, or: all, scenario, keys");
  const VerbHelp verbs(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return ReportUsage(app, error, {argv + 1, argv + argc});
  }
  CountCover();  // the engine runs in this thread only
  if (asked->parsed()) return AskWhatIf(what_if, arguments);
  if (run->parsed()) return RunCommand(arguments);
  if (explored->parsed()) return Explore(explore, arguments);
  if (many->parsed()) return CampaignCommand(campaign, arguments);
  if (work->parsed()) return WorkCommand(played, std::move(arguments));
  if (plan->parsed()) return PlanCommand(arguments);
  if (minimise->parsed()) return MinimiseCommand(small, arguments);
  if (list->parsed()) return ListCommand(folder);
  if (stories->parsed()) return StoriesCommand(sources);
  if (diff->parsed()) return DiffCommand(trace_a, trace_b);
  if (plants->parsed()) return PlantsCommand();
  if (fail->parsed()) return PlayFailover(failover, arguments);
  if (lines->parsed()) return drawn.Print();
  if (replay->parsed()) return again.Run();
  if (explained->parsed()) return explain.Run();
  if (checked->parsed()) return CheckExplain(truth, arguments);
  if (served->parsed()) return serve.Run(LoadToPlay);
  return verbs.Print(topic) ? kPassed : kUsage;
}

}  // namespace
}  // namespace norn::scenarios

int main(int argc, char** argv) { return norn::scenarios::Main(argc, argv); }
