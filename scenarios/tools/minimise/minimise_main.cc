// norn-sim minimise, the part that meets the real world: a process for each candidate, the terminal, and the file of --out.

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/tools/minimise/minimise.h"
#include "scenarios/tools/minimise/minimise_command.h"
#include "scenarios/tools/processes/own_process.h"

namespace norn::scenarios {
namespace {

constexpr int kPassed = 0;
constexpr int kFailed = 1;
constexpr int kUsage = 2;
constexpr double kTerminalEveryS = 0.1;
constexpr double kLogEveryS = 10;

double Now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

bool WriteText(const std::string& path, const std::string& text) {
  std::ofstream out(path, std::ios::binary);
  out << text;
  out.close();
  return static_cast<bool>(out);
}

std::string TextOf(const Scenario& scenario) {
  const Drawn drawn = Draw(scenario, static_cast<uint64_t>(scenario.seed));
  return ScenarioText(scenario, 1 + drawn.replicas);
}

// This program playing one candidate.
class CandidateProcess {
 public:
  CandidateProcess(const MinimiseArguments& arguments, size_t slot)
      : arguments_(arguments),
        file_((std::filesystem::temp_directory_path() /
               fmt::format("norn-sim-{}-{}.toml", ::getpid(), slot))
                  .string()) {}
  ~CandidateProcess() {
    std::error_code ignored;
    std::filesystem::remove(file_, ignored);
  }
  CandidateProcess(const CandidateProcess&) = delete;
  CandidateProcess& operator=(const CandidateProcess&) = delete;

  bool Start(const Scenario& scenario, const std::string& wanted) {
    if (!WriteText(file_, ScenarioText(scenario))) return false;
    const std::string seed = std::to_string(scenario.seed);
    std::vector<std::string> words = {arguments_.program, "run",      file_, "--seeds",
                                      seed + ".." + seed, "--worker", "1"};
    if (!wanted.empty()) words.insert(words.end(), {"--until", wanted});
    if (!arguments_.plant.empty()) words.insert(words.end(), {"--plant", arguments_.plant});
    return process_.Start(std::move(words), {.errors = "/dev/null"});
  }

  // The check that failed, "" if none did. A refused file is no failure.
  std::string Finish() {
    std::string text;
    while (process_.Read(&text)) {
    }
    if (process_.Finish().signal != 0) return "crash";
    constexpr std::string_view kMark = " check=";
    const size_t at = text.find(kMark);
    if (at == std::string::npos) return "";
    const size_t from = at + kMark.size();
    return text.substr(from, text.find_first_of(" \n", from) - from);
  }

  void Kill() {
    process_.Kill();
    process_.Finish();
  }

 private:
  const MinimiseArguments& arguments_;
  const std::string file_;
  OwnProcess process_;
};

class ProcessPlayer final : public CandidatePlayer {
 public:
  explicit ProcessPlayer(const MinimiseArguments& arguments) {
    const uint64_t cores = std::max(1u, std::thread::hardware_concurrency());
    const uint64_t jobs = arguments.jobs == 0 ? cores : arguments.jobs;
    for (size_t i = 0; i < jobs; ++i) {
      processes_.push_back(std::make_unique<CandidateProcess>(arguments, i));
    }
  }
  size_t slots() const override { return processes_.size(); }
  void Begin(size_t slot, const Scenario& scenario, const std::string& wanted) override {
    if (processes_[slot]->Start(scenario, wanted)) return;
    fmt::print(stderr, "norn-sim: cannot start a worker process\n");
    std::exit(kUsage);
  }
  std::string Await(size_t slot) override { return processes_[slot]->Finish(); }
  void Drop(size_t slot) override { processes_[slot]->Kill(); }

 private:
  std::vector<std::unique_ptr<CandidateProcess>> processes_;
};

// A line that changes on a terminal, else one now and then; and the best so far in its file.
class Progress {
 public:
  explicit Progress(const MinimiseArguments& arguments)
      : arguments_(arguments), terminal_(::isatty(STDERR_FILENO) != 0), begun_(Now()) {
    shown_at_ = terminal_ ? 0 : begun_;
  }

  // False: the time is up.
  bool Tell(const MinimiseProgress& now) {
    KeepBest(now.best);
    const double elapsed = Now() - begun_;
    const bool goes_on = arguments_.for_s <= 0 || elapsed < arguments_.for_s;
    if (Now() - shown_at_ < (terminal_ ? kTerminalEveryS : kLogEveryS)) return goes_on;
    shown_at_ = Now();
    fmt::print(stderr, "{}{:.0f} s, {} runs: {} faults, {:.2f} s left; trying less: {}{}",
               terminal_ ? "\r\x1b[K" : "", elapsed, now.runs,
               now.best.plan ? now.best.plan->size() : 0,
               static_cast<double>(now.best.duration_ns) / 1e9, now.trying, terminal_ ? "" : "\n");
    std::fflush(stderr);
    return goes_on;
  }

  double End() const {
    if (terminal_) fmt::print(stderr, "\r\x1b[K");
    return Now() - begun_;
  }

 private:
  void KeepBest(const Scenario& best) {
    if (arguments_.out.empty()) return;
    std::string text = TextOf(best);
    if (!kept_.empty() && text != kept_) WriteText(arguments_.out, text);
    kept_ = std::move(text);
  }

  const MinimiseArguments& arguments_;
  const bool terminal_;
  const double begun_;
  double shown_at_ = 0;
  std::string kept_;
};

}  // namespace

int RunMinimise(const MinimiseArguments& arguments, const Scenario& scenario) {
  ProcessPlayer player(arguments);
  Progress progress(arguments);
  const MinimiseResult result =
      Minimise(scenario, arguments.runs_max, player,
               [&progress](const MinimiseProgress& now) { return progress.Tell(now); });
  const double took_s = progress.End();
  if (result.check.empty()) {
    fmt::print(stderr, "norn-sim: seed {} of {} passes, there is nothing to minimise\n",
               scenario.seed, arguments.file);
    return kFailed;
  }
  const std::string text = TextOf(result.scenario);
  if (arguments.out.empty()) {
    fmt::print("{}", text);
  } else if (!WriteText(arguments.out, text)) {
    fmt::print(stderr, "norn-sim: {}: cannot be written\n", arguments.out);
    return kUsage;
  }
  fmt::print(stderr, "check={}: {} faults left after {} runs in {:.1f} s\n", result.check,
             result.scenario.plan->size() + result.scenario.drill.steps.size(), result.runs,
             took_s);
  return kPassed;
}

}  // namespace norn::scenarios
