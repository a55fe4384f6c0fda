#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/tools/explain/check/saved_run.h"
#include "scenarios/tools/explain/check/truth_command.h"
#include "scenarios/tools/explain/check/truth_judge.h"
#include "scenarios/tools/explain/clocks.h"
#include "scenarios/tools/explain/rules.h"

namespace norn::scenarios {
namespace {

constexpr int kCutsMax = 1'000'000;

struct TruthTally {
  size_t told = 0;
  size_t not_known = 0;
  size_t false_statements = 0;

  void Add(const TruthVerdict& verdict) {
    told += verdict.told;
    not_known += verdict.not_known;
    false_statements += verdict.false_statements.size();
  }
  void Print(std::string_view name) const {
    fmt::print("{:<24} {:>9} {:>9}% {:>6}\n", name, told,
               100 * not_known / std::max<size_t>(told, 1), false_statements);
  }
};

// Returns "whole" of "redis4-whole-cluster-nodes", and names of recordings as they are.
std::string RowOfVariant(std::string variant) {
  if (variant.starts_with("recordings")) return variant;
  variant = variant.substr(0, variant.find("-cluster-nodes"));
  return "logs" + variant.substr(variant.find('-'));
}

std::string BytesOf(const std::filesystem::path& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  return std::move(bytes).str();
}

// Judges runs, prints what is false, and adds up.
struct TruthAudit {
  std::filesystem::path keep;
  uint32_t cuts = 1;
  std::optional<RuleCounts> rules = {};
  std::map<std::string, TruthTally> rows = {};
  TruthTally all = {};
  // By source: the count of each WriteLoss, and of wrong ones.
  std::map<std::string, std::array<size_t, 4>> losses = {};
  size_t runs = 0, false_runs = 0, failed_runs = 0;
  bool usable = true;

  void Complain(const std::string& path, std::string_view what) {
    fmt::print(stderr, "norn-sim: explain-check: {}: {}\n", path, what);
    usable = false;
  }

  void Write(const std::filesystem::path& path, const std::string& bytes) {
    std::error_code ignored;
    std::filesystem::create_directories(path.parent_path(), ignored);
    if (!(std::ofstream(path, std::ios::binary) << bytes << std::flush))
      Complain(path, "cannot be written");
  }

  void Judge(const std::string& run_name, const TrueRun& run) {
    const size_t before = all.false_statements;
    const RunLogs logs(run);
    for (uint32_t cut = 0; cut < cuts; ++cut) {
      for (const TruthVerdict& verdict :
           JudgeExplanations(run, logs, run.seed, cut, rules ? &*rules : nullptr)) {
        rows[RowOfVariant(verdict.variant)].Add(verdict);
        all.Add(verdict);
        if (verdict.loss) {
          const size_t whole = verdict.variant.find("-whole");
          auto& counts =
              losses[whole == std::string::npos ? "incomplete" : verdict.variant.substr(0, whole)];
          ++(verdict.wrong_loss ? counts.back() : counts[static_cast<size_t>(*verdict.loss)]);
        }
        const std::string name = fmt::format(
            "{}{}-{}", run_name, cut == 0 ? "" : fmt::format("-cut{}", cut + 1), verdict.variant);
        for (const std::string& text : verdict.false_statements)
          fmt::print("FALSE {}: {}\n", name, text);
        const bool unknown =
            verdict.loss == WriteLoss::kNotKnown && verdict.variant.starts_with("norn-");
        if (keep.empty() || (verdict.false_statements.empty() && !unknown)) continue;
        for (const LogFile& file : verdict.files) Write(keep / name / file.path, file.text);
      }
    }
    ++runs;
    false_runs += all.false_statements > before ? 1 : 0;
    std::fflush(stdout);
  }

  void JudgeSaved(std::filesystem::path path) {
    const std::string name = path.stem();
    TrueRun run;
    if (!LoadRun(BytesOf(path), RunPart::kLogsAndTruth, run))
      return Complain(path, "is not a run that --save wrote");
    const std::string recordings = BytesOf(path.replace_extension(".recordings"));
    if (!recordings.empty() && !LoadRun(recordings, RunPart::kRecordings, run))
      return Complain(path, "is not what --save wrote");
    Judge(name, run);
  }

  // Real logs have no truth to judge by, but they have lines that no simulated node writes.
  void CountInLogs(const std::filesystem::path& folder) {
    std::vector<LogFile> files;
    std::vector<std::string> unread;
    for (const auto& entry : std::filesystem::directory_iterator(folder))
      files.push_back({entry.path(), BytesOf(entry.path())});
    Incident incident = IncidentFromLogs(files, &unread);
    AlignClocks(incident);
    CountRules(incident, {}, *rules);
  }

  void Play(const std::filesystem::path& path, const Scenario& scenario, uint64_t seed,
            const std::filesystem::path& save) {
    const std::string name = fmt::format("{}-{}", path.stem().string(), seed);
    const TrueRun run = PlayTrueRun(scenario, ServersOfAllReleases(), seed);
    if (!run.failed_check.empty()) {
      ++failed_runs;
      fmt::print("FAIL {}: {}: {}\n  again: norn-sim run {} --seed {}\n", name, run.failed_check,
                 run.message, path.string(), seed);
    }
    if (!save.empty()) {
      Write(save / (name + ".run"), SaveRun(run, RunPart::kLogsAndTruth));
      Write(save / (name + ".recordings"), SaveRun(run, RunPart::kRecordings));
    }
    Judge(name, run);
  }

  void Print() {
    if (rules) {
      for (const inference::Rule& rule : inference::AllRules()) rules->try_emplace(rule.name);
      fmt::print("{:<30} {:>8} {:>8} {:>8}\n", "rule", "holds", "decides", "prevents");
      for (const auto& [name, count] : *rules)
        fmt::print("{:<30} {:>8} {:>8} {:>8}\n", name, count.holds, count.decides, count.prevents);
    }
    constexpr std::string_view kLossRow = "{:<24} {:>9} {:>10} {:>6} {:>6}\n";
    if (!losses.empty())
      fmt::print(kLossRow, "verdicts on data", "lost", "not known", "none", "wrong");
    for (const auto& [name, runs_with] : losses)
      fmt::print(kLossRow, name, runs_with[0], runs_with[1], runs_with[2], runs_with[3]);
    fmt::print("{:<24} {:>9} {:>10} {:>6}\n", "sources", "failovers", "not known", "false");
    for (const auto& [name, tally] : rows) tally.Print(name);
    all.Print("all");
    fmt::print("seeds: {} played, {} failed a check of their scenario\n", runs, failed_runs);
    fmt::print("runs with a false statement: {} of {}\n", false_runs, runs);
  }
};

}  // namespace

CLI::App* TruthCommand::AddTo(CLI::App& app, std::string& seeds) {
  CLI::App* verb = app.add_subcommand(
      "explain-check",
      "play cluster scenarios, and check the output of explain against what happened");
  verb->add_option("FILE", paths_, "scenario files with a cluster, or .run files of --save")
      ->required();
  verb->add_option("--seeds", seeds, "play seeds FIRST..LAST of each (default 1..1)");
  verb->add_option("--cuts", cuts_,
                   "explain the logs of each run with this many choices of what is missing "
                   "(default 1)")
      ->check(CLI::Range(1, kCutsMax));
  verb->add_option("--keep", keep_,
                   "write the logs or recordings that led to a false statement into this folder");
  verb->add_option("--save", save_,
                   "write each run into this folder, to judge it again without simulating it");
  verb->add_flag("--rules", rules_,
                 "count how often each rule decides; FILE may then also be a folder with the logs "
                 "of a real incident");
  return verb;
}

int TruthCommand::Run(const Load& load, uint64_t first_seed, uint64_t last_seed) const {
  TruthAudit audit{.keep = keep_, .cuts = cuts_};
  if (rules_) audit.rules.emplace();
  std::map<std::string, Scenario> stories;
  for (const std::string& path : paths_) {
    const bool is_logs = rules_ && std::filesystem::is_directory(path);
    if (is_logs) audit.CountInLogs(path);
    if (is_logs || path.ends_with(".run")) continue;
    std::optional<Scenario> scenario = load(path);
    if (!scenario) return 2;
    if (!scenario->cluster.enabled()) audit.Complain(path, "has no [cluster]");
    stories.emplace(path, *std::move(scenario));
  }
  for (const std::string& path : paths_) {
    if (audit.usable && path.ends_with(".run")) audit.JudgeSaved(path);
    if (!stories.contains(path)) continue;
    for (uint64_t seed = first_seed; seed <= last_seed && audit.usable; ++seed)
      audit.Play(path, stories.at(path), seed, save_);
  }
  if (!audit.usable) return 2;
  audit.Print();
  return audit.false_runs == 0 && audit.failed_runs == 0 ? 0 : 1;
}

}  // namespace norn::scenarios
