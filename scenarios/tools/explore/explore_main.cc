// norn-sim explore, the part that meets the real world: a process for each story, the terminal, the folders.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/release_names.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/tools/exhaustive/fault_sequence.h"
#include "scenarios/tools/explore/coverage.h"
#include "scenarios/tools/explore/diagnosis.h"
#include "scenarios/tools/explore/explore_command.h"
#include "scenarios/tools/explore/findings.h"
#include "scenarios/tools/explore/scenario_draw.h"
#include "scenarios/tools/minimise/minimise_command.h"
#include "scenarios/tools/processes/own_process.h"
#include "scenarios/tools/processes/progress.h"

namespace norn::scenarios {
namespace {

constexpr rlim_t kCpuLimitS = 300;
constexpr std::string_view kCpuLimitCheck = "cpu_limit";

class Explorer {
 public:
  Explorer(const ExploreCommand& command, std::vector<KnownFinding> known)
      : command_(command), known_(std::move(known)) {}

  // Both return what could not be done, or "".
  std::string Explore() {
    uint64_t seed = command_.first_seed;
    const auto next = [&]() -> std::optional<Job> {
      for (; IsWanted(seed) && !can_mix_ && MixesReleases(seed, command_.release); ++seed) {
        ++left_out_;
      }
      if (!IsWanted(seed)) return std::nullopt;
      DrawnScenario drawn = DrawScenario(seed, command_.release);
      return Job{.story = std::move(drawn.scenario),
                 .worker_words = WorkerWords(seed++),
                 .features = std::move(drawn.features)};
    };
    return Play(next, [this](const Job& job, StoryOutcome& outcome) {
      coverage_.AddPairs(job.features, job.story);
      coverage_.AddMarks(outcome.marks);
      TellProgress();
    });
  }

  std::string Sweep() {
    const uint64_t last = command_.last_seed.value_or(command_.first_seed);
    for (uint64_t seed = command_.first_seed; seed <= last && HasTime() && !Stops(); ++seed) {
      if (std::string failed = SweepSeed(seed); !failed.empty()) return failed;
    }
    return "";
  }

  bool passed() const { return failed_.empty(); }

  void Summarise() const {
    for (const auto& [name, count] : met_again_) fmt::print("known: {} {} times\n", name, count);
    if (left_out_ > 0) {
      fmt::print(
          "{} seeds left out, which mix this release with {}: ci/releases builds it, and "
          "NORN_RELEASES names its folder\n",
          left_out_, kLastRelease);
    }
    if (!mixed_releases_) {
      fmt::print("no upgrade was checked: no scenario mixed two releases\n");
    }
    if (with_later_option_ > 0) {
      fmt::print("{} scenarios left out, which set an option that the release lacks\n",
                 with_later_option_);
    }
    if (unplayed_ > 0) fmt::print("{} runs of the sweep left out\n", unplayed_);
    if (!command_.sweeps) fmt::print("{}", coverage_.Report());
    std::string idle;
    for (const auto& [verb, count] : idle_steps_) {
      idle += fmt::format(" {}={}/{}", verb, count, steps_.at(verb));
    }
    fmt::print("{} steps of scenarios, {} without effect{}{}\n", Sum(steps_), Sum(idle_steps_),
               idle.empty() ? "" : ":", idle);
    std::string excuses;
    for (const auto& [name, count] : excuses_) excuses += fmt::format(" {}={}", name, count);
    fmt::print("{} scenarios in {:.0f} s, {} failed, {} known; scenarios with an excuse:{}\n",
               stories_, Elapsed(), Sum(failed_), Sum(met_again_),
               excuses.empty() ? " none" : excuses);
  }

 private:
  using Counts = std::map<std::string, uint64_t>;
  struct Job {
    Scenario story;
    std::vector<std::string> worker_words;
    size_t number = 0;  // in the caller's list
    std::vector<std::string_view> features = {};
  };
  struct Worker {
    bool running() const { return process.running(); }

    Job job;
    OwnProcess process = {};
    std::string text = {};
    StoryOutcome outcome = {};  // once it has ended
  };

  static constexpr double kUsualTimeS = 600;
  static constexpr double kTellEveryS = 30;
  // Of each kind; the others are written as they were drawn.
  static constexpr uint64_t kMinimisedMax = 3;

  static uint64_t Sum(const Counts& counts) {
    uint64_t sum = 0;
    for (const auto& [name, count] : counts) sum += count;
    return sum;
  }

  double Elapsed() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count();
  }

  bool HasTime() const { return command_.for_s == 0 || Elapsed() < command_.for_s; }
  bool Stops() const { return command_.first_failure && !passed(); }

  bool IsWanted(uint64_t seed) const {
    if (command_.last_seed && seed > *command_.last_seed) return false;
    if (command_.for_s > 0) return HasTime();
    return command_.last_seed || Elapsed() < kUsualTimeS;
  }

  std::vector<std::string> WorkerWords(uint64_t seed) const {
    std::vector<std::string> words = {command_.program, "explore", "--worker", "--seeds",
                                      fmt::format("{0}..{0}", seed)};
    if (!command_.release.empty()) words.insert(words.end(), {"--release", command_.release});
    if (!command_.plant.empty()) words.insert(words.end(), {"--plant", command_.plant});
    return words;
  }

  // Plays jobs until `next` has none. `see` gets each outcome before it is counted, in the order of the jobs, so the output does not
  // depend on the number of processes.
  std::string Play(const std::function<std::optional<Job>()>& next,
                   const std::function<void(const Job&, StoryOutcome&)>& see) {
    const uint64_t jobs =
        command_.jobs != 0 ? command_.jobs : std::max(1U, std::thread::hardware_concurrency());
    for (std::deque<Worker> workers;;) {
      auto running = static_cast<uint64_t>(std::ranges::count_if(workers, &Worker::running));
      for (; running < jobs; ++running) {
        std::optional<Job> job = next();
        if (!job) break;
        Worker& worker = workers.emplace_back(Worker{*std::move(job)});
        if (!worker.process.Start(worker.job.worker_words, {})) return "start a worker process";
      }
      if (workers.empty()) return "";
      ReadSome(workers);
      for (; !workers.empty() && !workers.front().running(); workers.pop_front()) {
        Worker& worker = workers.front();
        see(worker.job, worker.outcome);
        if (!Take(worker.job.story, worker.outcome)) return "write to " + command_.out;
        if (Stops()) return "";
      }
    }
  }

  // Plays the runs in their order while there is time, and shows the progress.
  std::string PlayRuns(const std::vector<SweepRun>& runs, std::string_view what,
                       const std::function<void(size_t number, StoryOutcome&)>& see) {
    Progress progress(runs.size(), Progress::InLogs::kTenths);
    size_t begun = 0;
    const auto next = [&]() -> std::optional<Job> {
      if (begun == runs.size() || !HasTime()) return std::nullopt;
      const SweepRun& run = runs[begun];
      std::vector<std::string> words = WorkerWords(run.seed);
      words.insert(words.end(), {"--sweep", "--operation", std::string(run.operation->name),
                                 "--variant", std::string(run.variant->name)});
      if (run.fault != nullptr) {
        words.insert(words.end(),
                     {"--fault", std::string(run.fault->name), "--step", std::to_string(run.step)});
      }
      return Job{run.ToScenario(command_.release), std::move(words), begun++};
    };
    const std::string failed = Play(next, [&](const Job& job, StoryOutcome& outcome) {
      see(job.number, outcome);
      progress.Show(job.number + 1, fmt::format("runs {}, {} failed", what, Sum(failed_)));
      if (!outcome.check.empty()) progress.Clear();
    });
    unplayed_ += runs.size() - begun;
    return failed;
  }

  std::string SweepSeed(uint64_t seed) {
    const std::vector<SweepCase> cases = command_.sweep.Cases(seed);
    std::vector<SweepRun> clean;
    for (const SweepCase& one : cases) clean.push_back(one.clean);
    std::vector<SweepTrace> traces;
    const auto plan = [&](size_t number, StoryOutcome& outcome) {
      const std::vector<std::string>& steps = outcome.counts.protocol_steps;
      if (outcome.check.empty() && (steps.empty() || steps.size() >= kStepNumberMax)) {
        outcome.check = "sweep";
        outcome.message = fmt::format("steps: the operation has {}", steps.size());
      }
      // Its step `kill` only takes the place of the fault.
      for (Counts* const counts : {&outcome.counts.steps, &outcome.counts.idle_steps}) {
        if (counts->contains("kill") && --counts->at("kill") == 0) counts->erase("kill");
      }
      if (outcome.check.empty() || FindKnown(clean[number].ToScenario(command_.release), outcome)) {
        traces.push_back({cases[number], steps});
      }
    };
    std::string failed = PlayRuns(clean, "without faults", plan);
    if (!failed.empty() || Stops()) return failed;
    const std::vector<SweepRun> runs = command_.sweep.Runs(traces);
    if (runs.empty() && !traces.empty() && command_.sweep.step != 0) {
      return fmt::format("try a fault after step {}: no chosen run has so many; --list shows them",
                         command_.sweep.step);
    }
    return PlayRuns(runs, "with faults", [&](size_t number, StoryOutcome& outcome) {
      const SweepRun& run = runs[number];
      const SweepRun without_fault{run.operation, run.variant, run.seed};
      const auto is_its_trace = [&](const SweepTrace& one) {
        return one.of.clean == without_fault;
      };
      const std::string& struck = std::ranges::find_if(traces, is_its_trace)->steps[run.step - 1];
      const std::vector<std::string>& steps = outcome.counts.protocol_steps;
      const bool replayed = steps.size() == run.step && steps.back() == struck;
      if (outcome.check.empty() && replayed) return;
      if (outcome.check.empty()) {
        outcome.check = "sweep";
        outcome.message = "diverged: the run differs from the one without faults before its fault";
      }
      outcome.message += fmt::format("\n  the fault: {} after {}", run.fault->name, struck);
    });
  }

  // Waits until a worker has written or ended. Requires: one runs.
  static void ReadSome(std::deque<Worker>& workers) {
    std::vector<pollfd> outputs;
    outputs.reserve(workers.size());
    for (const Worker& worker : workers) {
      outputs.push_back({worker.running() ? worker.process.output() : -1, POLLIN, 0});
    }
    CHECK(std::ranges::any_of(workers, &Worker::running));
    if (::poll(outputs.data(), outputs.size(), -1) <= 0) return;
    for (size_t i = 0; i < workers.size(); ++i) {
      Worker& worker = workers[i];
      if (outputs[i].revents == 0 || worker.process.Read(&worker.text)) continue;
      const OwnProcess::End end = worker.process.Finish();
      worker.outcome = StoryOutcome::Decode(worker.text);
      if (end.signal == 0 && end.code == 0) continue;
      worker.outcome = {.check = "crash", .message = "its process ended by " + end.Text()};
      if (end.signal != SIGXCPU) continue;
      worker.outcome = {.check = std::string(kCpuLimitCheck),
                        .message = fmt::format("it was ended after {} s of CPU time", kCpuLimitS)};
    }
  }

  const KnownFinding* FindKnown(const Scenario& story, const StoryOutcome& outcome) const {
    const auto explains = [&](const KnownFinding& known) { return known.Explains(story, outcome); };
    const auto found = std::ranges::find_if(known_, explains);
    return found == known_.end() ? nullptr : &*found;
  }

  bool Take(Scenario story, const StoryOutcome& outcome) {
    ++stories_;
    mixed_releases_ |= ReleasesOf(story).size() > 1;
    for (const auto& [name, count] : outcome.counts.excuses) ++excuses_[name];
    for (const auto& [verb, count] : outcome.counts.steps) steps_[verb] += count;
    for (const auto& [verb, count] : outcome.counts.idle_steps) idle_steps_[verb] += count;
    if (outcome.check.empty()) return true;
    // Options are drawn from this release's table.
    if (outcome.Kind() == "start/option" && !command_.release.empty() &&
        outcome.message.find(": release ") != std::string::npos) {
      --stories_;
      ++with_later_option_;
      return true;
    }
    if (const KnownFinding* const known = FindKnown(story, outcome)) {
      ++met_again_[known->name];
      return true;
    }
    story.description = outcome.Kind();
    const std::string path = fmt::format("{}/{}.toml", command_.out, story.name);
    std::error_code ignored;
    std::filesystem::create_directories(command_.out, ignored);
    std::ofstream file(path, std::ios::binary);
    file << ScenarioText(story);
    file.close();
    if (!file) return false;
    fmt::print("seed={} result=FAIL check={} after={:.0f}s file={}\n  {}\n", story.seed,
               outcome.Kind(), Elapsed(), path, outcome.message);
    if (!failed_.contains(outcome.Kind())) fmt::print("{}", outcome.diagnosis);
    std::fflush(stdout);
    // Each run that still failed in one of these ways would take a minute or more.
    const bool is_slow = outcome.check == kCpuLimitCheck || outcome.check == "work";
    if (++failed_[outcome.Kind()] <= kMinimisedMax && command_.minimise_runs > 0 && !is_slow) {
      RunMinimise({.program = command_.program,
                   .file = path,
                   .plant = command_.plant,
                   .out = path,
                   .runs_max = command_.minimise_runs,
                   .jobs = command_.jobs},
                  story);
    }
    return true;
  }

  void TellProgress() {
    if (Elapsed() - told_s_ < kTellEveryS) return;
    told_s_ = Elapsed();
    fmt::print(stderr, "{:.0f} s: {} scenarios, {} failed\n", told_s_, stories_, Sum(failed_));
  }

  const ExploreCommand& command_;
  const std::vector<KnownFinding> known_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  const bool can_mix_ =
      CheckNodeOption(std::string(kReleaseOption), std::string(kLastRelease)).ok();
  bool mixed_releases_ = false;
  double told_s_ = 0;
  uint64_t stories_ = 0;
  uint64_t left_out_ = 0;
  uint64_t with_later_option_ = 0;
  uint64_t unplayed_ = 0;  // of a sweep
  Coverage coverage_;
  Counts excuses_;
  Counts steps_;
  Counts idle_steps_;
  Counts failed_;     // by kind
  Counts met_again_;  // by the name of the known finding
};

StoryOutcome PlayOneStory(const Scenario& story) {
  // drill.events_max bounds the work. This ends an endless loop within one event, by SIGXCPU.
  constexpr rlimit kCpuSeconds{.rlim_cur = kCpuLimitS, .rlim_max = kCpuLimitS + 10};
  ::setrlimit(RLIMIT_CPU, &kCpuSeconds);
  const RunOptions options{.seed = static_cast<uint64_t>(story.seed)};
  const RunResult result = RunScenario(story, ServersOfAllReleases(), options);
  StoryOutcome outcome = StoryOutcome::Of(result);
  if (!result.passed()) outcome.diagnosis = Diagnosis(result);
  return outcome;
}

// The first scenario that the options choose. Of a sweep it has a fault only if they name a step.
Scenario FirstStory(const ExploreCommand& command) {
  if (!command.sweeps) return DrawScenario(command.first_seed, command.release).scenario;
  const SweepChoice& sweep = command.sweep;
  const SweepCase first = sweep.Cases(command.first_seed).front();
  const SweepRun run = sweep.step == 0 ? first.clean : sweep.RunsOf(first, sweep.step).front();
  return run.ToScenario(command.release);
}

template <typename Row>
std::vector<std::string> NamesOfRows(std::span<const Row> rows) {
  std::vector<std::string> names;
  for (const Row& row : rows) names.emplace_back(row.name);
  return names;
}

// Lists the operations; of one that is chosen, the protocol steps. Returns the exit code.
int ListSweep(const ExploreCommand& command) {
  if (command.sweep.operations.empty()) {
    for (const SweepOperation& row : SweepOperations()) {
      fmt::print("{:<20}{}\n", row.name, row.summary);
    }
    return 0;
  }
  const Scenario story =
      command.sweep.Cases(command.first_seed).front().clean.ToScenario(command.release);
  const StoryOutcome outcome = PlayOneStory(story);
  size_t number = 0;
  for (const std::string& step : outcome.counts.protocol_steps) {
    fmt::print("{:>3} {}\n", ++number, step);
  }
  if (outcome.check.empty()) return 0;
  fmt::print(stderr, "{} fails {}: {}\n", story.name, outcome.check, outcome.message);
  return 1;
}

void AddSweepOptions(CLI::App& verb, ExploreCommand& command) {
  constexpr const char* kGroup = "Sweep";
  CLI::Option* const sweeps =
      verb.add_flag(
              "--sweep", command.sweeps,
              "instead of drawing scenarios, play each operation once for each of its protocol "
              "steps and each fault (default: seed 1, without a time limit)")
          ->group(kGroup);
  const auto add_names = [&](const char* name, std::vector<std::string>& names, const char* doc,
                             const std::vector<std::string>& known) {
    verb.add_option(name, names, fmt::format("{} (repeatable): {}", doc, fmt::join(known, ", ")))
        ->check(CLI::IsMember(known).description(""))
        ->needs(sweeps)
        ->group(kGroup);
  };
  SweepChoice& sweep = command.sweep;
  add_names("--operation", sweep.operations, "only this operation", NamesOfRows(SweepOperations()));
  add_names("--variant", sweep.variants, "only these settings", NamesOfRows(SweepVariants()));
  add_names("--fault", sweep.faults, "only this fault", NamesOfRows(SweepFaults()));
  verb.add_option("--step", sweep.step, "only after the protocol step with this number")
      ->check(CLI::Range(size_t{1}, kStepNumberMax - 1))
      ->needs(sweeps)
      ->group(kGroup);
  verb.add_option("--sample", sweep.sample, "play so many runs with faults, drawn by the seed")
      ->check(CLI::Range(size_t{1}, size_t{1'000'000}))
      ->needs(sweeps)
      ->group(kGroup);
  verb.add_flag("--list", command.lists,
                "list the operations; with --operation, its protocol steps in the first variant")
      ->needs(sweeps)
      ->group(kGroup);
}

void AddExhaustiveOptions(CLI::App& verb, ExploreCommand& command) {
  constexpr const char* kGroup = "Sequences of faults (scenarios/tools/explore/exhaustive.md)";
  CLI::Option* const flag =
      verb.add_flag("--exhaustive", command.is_exhaustive,
                    "instead of drawing scenarios, play every short sequence of faults on one "
                    "shard of cluster members with abstract data")
          ->group(kGroup);
  for (const char* other :
       {"--sweep", "--for", "--out", "--known", "--minimise", "--release", "--print"})
    flag->excludes(verb.get_option(other));
  const auto add = [&](const char* name, auto& value, const char* doc) {
    return verb.add_option(name, value, doc)->needs(flag)->group(kGroup);
  };
  using Names = std::vector<std::string>;
  ExhaustiveCommand& choice = command.exhaustive;
  add("--layout", choice.layouts, "d is a data node, w a witness (repeatable; default: ddw)")
      ->check(CLI::IsMember(Names{"ddw", "ddd"}));
  add("--persistence", choice.persistence, "only this kind (repeatable)")
      ->check(
          CLI::IsMember(Names(exhaustive::kStorageNames.begin(), exhaustive::kStorageNames.end())));
  add("--replication", choice.replication, "only without, or with, an in-sync set")
      ->check(CLI::IsMember(Names{"async", "sync"}));
  CLI::Option* const depth =
      add("--depth", choice.depth, "the most faults in a sequence (default: 2; with --random, 8)")
          ->check(CLI::Range(size_t{1}, size_t{32}));
  CLI::Option* const random =
      add("--random", choice.random,
          "draw this many sequences, which also stop between protocol steps")
          ->check(CLI::Range(uint64_t{1}, uint64_t{1'000'000'000}));
  add("--play", choice.play, "play these steps and print the nodes' logs: 'kill0+700 start0@3'")
      ->excludes(depth)
      ->excludes(random);
  verb.add_flag("--all-faults", choice.all_faults, "include the rare faults beyond depth 2")
      ->needs(flag)
      ->group(kGroup);
}

int RefuseToExplore(const std::string& why) {
  fmt::print(stderr, "norn-sim: {}\n", why);
  return 2;
}

int RunExhaustive(const ExploreCommand& verb) {
  if (verb.last_seed.value_or(verb.first_seed) != verb.first_seed)
    return RefuseToExplore("--exhaustive takes one seed, as --seeds 7..7");
  ExhaustiveCommand command = verb.exhaustive;
  command.program = verb.program;
  command.plant = verb.plant;
  command.seed = verb.first_seed;
  command.jobs = verb.jobs;
  command.first_failure = verb.first_failure;
  return command.Run();
}

}  // namespace

CLI::App* ExploreCommand::AddTo(CLI::App& app, std::string& seeds) {
  CLI::App* const verb =
      app.add_subcommand("explore",
                         "draw whole scenarios, or try a fault at every step of each operation "
                         "(--sweep); a failure is minimised and written as a file");
  const std::map<std::string, double> units = {{"s", 1}, {"m", 60}, {"h", 3600}};
  verb->add_option("--for", for_s, "end after this time: 90s, 2h (default: 10m, or the seeds)")
      ->transform(CLI::AsNumberWithUnit(units))
      ->check(CLI::Range(0.001, 1e9));
  verb->add_option("--seeds", seeds, "play seeds FIRST..LAST (default: from 1 on)");
  verb->add_option("--jobs", jobs, "worker processes (default: one for each core)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1024}));
  verb->add_option("--out", out, "the folder for scenarios that fail (default: explored)");
  verb->add_option("--known", known,
                   "the folder of failures that are only counted (default: scenarios/known)")
      ->check(CLI::ExistingDirectory);
  verb->add_option("--minimise", minimise_runs, "runs to spend on a failure (default 150; 0: none)")
      ->check(CLI::Range(uint64_t{0}, uint64_t{1'000'000}));
  verb->add_option("--release", release,
                   "the engine of the nodes, as 0.7.0 or last (ci/releases); with several, as "
                   "\"last this\", each start takes one");
  verb->add_option("--plant", plant, "as for run");
  verb->add_flag("--first-failure", first_failure, "stop at the first scenario that fails");
  verb->add_flag("--print", prints, "print the scenario of the first seed, and play nothing");
  verb->add_flag("--worker", works)->group("");
  AddSweepOptions(*verb, *this);
  AddExhaustiveOptions(*verb, *this);
  return verb;
}

int ExploreCommand::Run(const Load& load) const {
  if (is_exhaustive) return RunExhaustive(*this);
  if (!release.empty()) {
    const absl::Status there = CheckNodeOption(std::string(kReleaseOption), release);
    if (!there.ok()) return RefuseToExplore("--release: " + std::string(there.message()));
  }
  if (first_seed > INT64_MAX || last_seed.value_or(0) > INT64_MAX) {
    return RefuseToExplore(fmt::format("--seeds: a seed is at most {}", INT64_MAX));
  }
  if (lists && sweep.operations.size() > 1) return RefuseToExplore("--list takes one --operation");
  if (lists) return ListSweep(*this);
  if (prints) fmt::print("{}", ScenarioText(FirstStory(*this)));
  if (works) fmt::print("{}", PlayOneStory(FirstStory(*this)).Encode());
  if (prints || works) return 0;
  std::vector<KnownFinding> findings;
  std::error_code no_folder;
  for (const auto& entry : std::filesystem::directory_iterator(known, no_folder)) {
    if (entry.path().extension() != ".toml") continue;
    const std::optional<Scenario> scenario = load(entry.path().string());
    if (!scenario) return 2;
    findings.push_back(KnownFinding::Of(*scenario));
  }
  std::ranges::sort(findings, {}, &KnownFinding::name);
  Explorer explorer(*this, std::move(findings));
  const std::string failed = sweeps ? explorer.Sweep() : explorer.Explore();
  if (!failed.empty()) return RefuseToExplore("cannot " + failed);
  explorer.Summarise();
  return explorer.passed() ? 0 : 1;
}

}  // namespace norn::scenarios
