// norn-sim explore, the part that meets the real world: a process for each story, the terminal, the folders.

#include <fmt/format.h>
#include <poll.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <fstream>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "scenarios/nodes/load_engine.h"
#include "scenarios/runner/runner.h"
#include "scenarios/spec/scenario_file.h"
#include "scenarios/tools/explore/explore_command.h"
#include "scenarios/tools/explore/findings.h"
#include "scenarios/tools/explore/story_draw.h"
#include "scenarios/tools/minimise/minimise_command.h"
#include "scenarios/tools/processes/own_process.h"

namespace norn::scenarios {
namespace {

class Explorer {
 public:
  Explorer(const ExploreCommand& command, std::vector<KnownFinding> known)
      : command_(command), known_(std::move(known)) {}

  // Returns what could not be done, or "".
  std::string Explore() {
    const uint64_t jobs =
        command_.jobs != 0 ? command_.jobs : std::max(1U, std::thread::hardware_concurrency());
    // Outcomes are taken in the order of their seeds, so the output does not depend on the jobs.
    std::deque<Worker> workers;
    for (uint64_t next = command_.first_seed;;) {
      auto running = static_cast<uint64_t>(std::ranges::count_if(workers, &Worker::running));
      for (; running < jobs && IsWanted(next); ++next) {
        if (!can_mix_ && MixesReleases(next, command_.release)) {
          ++left_out_;
          continue;
        }
        ++running;
        workers.push_back({.seed = next});
        if (!workers.back().process.Start(WorkerWords(next), {})) return "start a worker process";
      }
      if (workers.empty()) return "";
      ReadSome(workers);
      for (; !workers.empty() && !workers.front().running(); workers.pop_front()) {
        if (!Take(workers.front().seed, workers.front().outcome)) return "write to " + command_.out;
        if (command_.first_failure && !passed()) return "";
      }
      TellProgress();
    }
  }

  bool passed() const { return failed_.empty(); }

  void Summarise() const {
    for (const auto& [name, count] : met_again_) fmt::print("known: {} {} times\n", name, count);
    if (left_out_ > 0) {
      fmt::print("{} seeds left out, which mix this release with {}: ci/releases builds it\n",
                 left_out_, kLastRelease);
    }
    std::string idle;
    for (const auto& [verb, count] : idle_steps_) {
      idle += fmt::format(" {}={}/{}", verb, count, steps_.at(verb));
    }
    fmt::print("{} steps, {} without effect{}{}\n", Sum(steps_), Sum(idle_steps_),
               idle.empty() ? "" : ":", idle);
    std::string excuses;
    for (const auto& [name, count] : excuses_) excuses += fmt::format(" {}={}", name, count);
    fmt::print("{} stories in {:.0f} s, {} failed, {} known; stories with an excuse:{}\n", stories_,
               Elapsed(), Sum(failed_), Sum(met_again_), excuses.empty() ? " none" : excuses);
  }

 private:
  using Counts = std::map<std::string, uint64_t>;
  struct Worker {
    bool running() const { return process.running(); }

    uint64_t seed = 0;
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

  bool IsWanted(uint64_t seed) const {
    if (command_.last_seed && seed > *command_.last_seed) return false;
    if (command_.for_s > 0) return Elapsed() < command_.for_s;
    return command_.last_seed || Elapsed() < kUsualTimeS;
  }

  std::vector<std::string> WorkerWords(uint64_t seed) const {
    std::vector<std::string> words = {command_.program, "explore", "--worker", "--seeds",
                                      fmt::format("{0}..{0}", seed)};
    if (!command_.release.empty()) words.insert(words.end(), {"--release", command_.release});
    if (!command_.plant.empty()) words.insert(words.end(), {"--plant", command_.plant});
    return words;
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
    }
  }

  bool Take(uint64_t seed, const StoryOutcome& outcome) {
    ++stories_;
    for (const auto& [name, count] : outcome.counts.excuses) ++excuses_[name];
    for (const auto& [verb, count] : outcome.counts.steps) steps_[verb] += count;
    for (const auto& [verb, count] : outcome.counts.idle_steps) idle_steps_[verb] += count;
    if (outcome.check.empty()) return true;
    Scenario story = DrawStory(seed, command_.release);
    for (const KnownFinding& known : known_) {
      if (!known.Explains(story, outcome)) continue;
      ++met_again_[known.name];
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
    fmt::print("seed={} result=FAIL check={} after={:.0f}s file={}\n  {}\n", seed, outcome.Kind(),
               Elapsed(), path, outcome.message);
    std::fflush(stdout);
    if (++failed_[outcome.Kind()] <= kMinimisedMax && command_.minimise_runs > 0) {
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
    fmt::print(stderr, "{:.0f} s: {} stories, {} failed\n", told_s_, stories_, Sum(failed_));
  }

  const ExploreCommand& command_;
  const std::vector<KnownFinding> known_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  const bool can_mix_ =
      CheckNodeOption(std::string(kReleaseOption), std::string(kLastRelease)).ok();
  double told_s_ = 0;
  uint64_t stories_ = 0;
  uint64_t left_out_ = 0;
  Counts excuses_;
  Counts steps_;
  Counts idle_steps_;
  Counts failed_;     // by kind
  Counts met_again_;  // by the name of the known finding
};

void PlayOneStory(const Scenario& story) {
  // A story takes about a second: one that spins ends as a crash.
  constexpr rlimit kCpuSeconds{.rlim_cur = 60, .rlim_max = 60};
  ::setrlimit(RLIMIT_CPU, &kCpuSeconds);
  const RunOptions options{.seed = static_cast<uint64_t>(story.seed)};
  fmt::print("{}", StoryOutcome::Of(RunScenario(story, ServersOfAllReleases(), options)).Encode());
}

int RefuseToExplore(const std::string& why) {
  fmt::print(stderr, "norn-sim: {}\n", why);
  return 2;
}

}  // namespace

CLI::App* ExploreCommand::AddTo(CLI::App& app, std::string& seeds) {
  CLI::App* const verb = app.add_subcommand(
      "explore", "draw whole stories and play them; a failure is minimised and written as a file");
  const std::map<std::string, double> units = {{"s", 1}, {"m", 60}, {"h", 3600}};
  verb->add_option("--for", for_s, "end after this time: 90s, 2h (default: 10m, or the seeds)")
      ->transform(CLI::AsNumberWithUnit(units))
      ->check(CLI::PositiveNumber);
  verb->add_option("--seeds", seeds, "play seeds FIRST..LAST (default: from 1 on)");
  verb->add_option("--jobs", jobs, "worker processes (default: one for each core)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1024}));
  verb->add_option("--out", out, "the folder for stories that fail (default: explored)");
  verb->add_option("--known", known,
                   "the folder of failures that are only counted (default: scenarios/known)")
      ->check(CLI::ExistingDirectory);
  verb->add_option("--minimise", minimise_runs, "runs to spend on a failure (default 150; 0: none)")
      ->check(CLI::Range(uint64_t{0}, uint64_t{1'000'000}));
  verb->add_option("--release", release,
                   "the engine of the nodes, as 0.3.0 (ci/releases); with several, as \"0.3.0 "
                   "this\", each start takes one");
  verb->add_option("--plant", plant, "as for run");
  verb->add_flag("--first-failure", first_failure, "stop at the first story that fails");
  verb->add_flag("--print", prints, "print the story of the first seed, and play nothing");
  verb->add_flag("--worker", works)->group("");
  return verb;
}

int ExploreCommand::Run(const Load& load) const {
  if (!release.empty()) {
    const absl::Status there = CheckNodeOption(std::string(kReleaseOption), release);
    if (!there.ok()) return RefuseToExplore("--release: " + std::string(there.message()));
  }
  if (first_seed > INT64_MAX || last_seed.value_or(0) > INT64_MAX) {
    return RefuseToExplore(fmt::format("--seeds: a seed is at most {}", INT64_MAX));
  }
  if (prints) fmt::print("{}", ScenarioText(DrawStory(first_seed, release)));
  if (works) PlayOneStory(DrawStory(first_seed, release));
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
  if (const std::string failed = explorer.Explore(); !failed.empty()) {
    return RefuseToExplore("cannot " + failed);
  }
  explorer.Summarise();
  return explorer.passed() ? 0 : 1;
}

}  // namespace norn::scenarios
