#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>

#include "scenarios/nodes/load_engine.h"
#include "scenarios/tools/explain/check/truth_command.h"
#include "scenarios/tools/explain/check/truth_judge.h"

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

bool KeepLogs(const std::filesystem::path& folder, const std::vector<LogFile>& files) {
  return std::ranges::all_of(files, [&folder](const LogFile& file) {
    std::error_code ignored;
    std::filesystem::create_directories((folder / file.path).parent_path(), ignored);
    std::ofstream out(folder / file.path, std::ios::binary);
    out << file.text;
    out.close();
    return !out.fail();
  });
}

// Prints the false statements, and saves their sources in a folder of that name if `keep` is given. Returns false if that fails.
bool Report(const std::string& name, const TruthVerdict& verdict, const std::string& keep) {
  for (const std::string& text : verdict.false_statements) fmt::print("FALSE {}: {}\n", name, text);
  if (keep.empty() || verdict.false_statements.empty() ||
      KeepLogs(std::filesystem::path(keep) / name, verdict.files)) {
    return true;
  }
  fmt::print(stderr, "norn-sim: explain-check: {}: cannot be written\n", keep);
  return false;
}

// Returns "whole" of "redis4-whole-cluster-nodes", and names of recordings as they are.
std::string RowOfVariant(std::string variant) {
  if (variant.starts_with("recordings")) return variant;
  variant = variant.substr(0, variant.find("-cluster-nodes"));
  return "logs" + variant.substr(variant.find('-'));
}

}  // namespace

CLI::App* TruthCommand::AddTo(CLI::App& app, std::string& seeds) {
  CLI::App* verb = app.add_subcommand(
      "explain-check",
      "play cluster stories, and check the output of explain against what happened");
  verb->add_option("FILE", paths_, "scenario files with a cluster")->required();
  verb->add_option("--seeds", seeds, "play seeds FIRST..LAST of each (default 1..1)");
  verb->add_option("--cuts", cuts_,
                   "explain the logs of each run with this many choices of what is missing "
                   "(default 1)")
      ->check(CLI::Range(1, kCutsMax));
  verb->add_option("--keep", keep_,
                   "write the logs or recordings that led to a false statement into this folder");
  return verb;
}

int TruthCommand::Run(const Load& load, uint64_t first_seed, uint64_t last_seed) const {
  std::vector<Scenario> scenarios;
  for (const std::string& path : paths_) {
    std::optional<Scenario> scenario = load(path);
    if (!scenario) return 2;
    if (!scenario->cluster.enabled()) {
      fmt::print(stderr, "norn-sim: explain-check: {}: has no [cluster]\n", path);
      return 2;
    }
    scenarios.push_back(*std::move(scenario));
  }
  std::map<std::string, TruthTally> rows;
  TruthTally all;
  size_t failed_seeds = 0;
  for (size_t i = 0; i < scenarios.size(); ++i) {
    const std::string story = std::filesystem::path(paths_[i]).stem().string();
    for (uint64_t seed = first_seed; seed <= last_seed; ++seed) {
      const TrueRun run = PlayTrueRun(scenarios[i], ServersOfAllReleases(), seed);
      if (!run.failed_check.empty()) {
        ++failed_seeds;
        fmt::print("FAIL {}-{}: {}: {}\n  again: norn-sim run {} --seed {}\n", story, seed,
                   run.failed_check, run.message, paths_[i], seed);
      }
      const RunLogs logs(run);
      for (uint32_t cut = 0; cut < cuts_; ++cut) {
        const std::string name =
            fmt::format("{}-{}{}", story, seed, cut == 0 ? "" : fmt::format("-cut{}", cut + 1));
        for (const TruthVerdict& verdict : JudgeExplanations(run, logs, seed, cut)) {
          rows[RowOfVariant(verdict.variant)].Add(verdict);
          all.Add(verdict);
          if (!Report(name + "-" + verdict.variant, verdict, keep_)) return 2;
        }
      }
      std::fflush(stdout);
    }
  }
  fmt::print("{:<24} {:>9} {:>10} {:>6}\n", "sources", "failovers", "not known", "false");
  for (const auto& [name, tally] : rows) tally.Print(name);
  all.Print("all");
  fmt::print("seeds: {} played, {} failed a check of their story\n",
             scenarios.size() * (last_seed - first_seed + 1), failed_seeds);
  return all.false_statements == 0 && failed_seeds == 0 ? 0 : 1;
}

}  // namespace norn::scenarios
