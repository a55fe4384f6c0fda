#include <fmt/format.h>
#include <glob.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <thread>
#include <utility>

#include "engine/base/status.h"
#include "scenarios/nodes/load_engine.h"
#include "scenarios/page/run_page.h"
#include "scenarios/page/write_page.h"
#include "scenarios/spec/scenario_file.h"
#include "scenarios/tools/campaign/result_files.h"
#include "scenarios/tools/explore/story_draw.h"
#include "scenarios/tools/processes/progress.h"
#include "scenarios/tools/processes/seed_jobs.h"
#include "scenarios/tools/whatif/study_report.h"
#include "scenarios/tools/whatif/whatif_command.h"

namespace norn::scenarios {
namespace {

constexpr uint64_t kStudySeedsMax = 10'000;
constexpr uint64_t kStudySeedMax = 1'000'000'000;
constexpr size_t kInputBytesMax = 16 << 20;

// "-" is standard input. Reads pipes too, as `--nodes <(redis-cli cluster nodes)` gives one.
absl::StatusOr<std::string> ReadInput(const std::string& path) {
  std::FILE* const file = path == "-" ? stdin : std::fopen(path.c_str(), "rb");
  if (file == nullptr) return absl::NotFoundError(std::strerror(errno));
  std::string bytes(kInputBytesMax + 1, '\0');
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file));
  const int error = std::ferror(file) != 0 ? errno : 0;
  if (file != stdin) std::fclose(file);
  if (error != 0) return absl::DataLossError(std::strerror(error));
  if (bytes.size() > kInputBytesMax) return absl::InvalidArgumentError("is longer than 16 MiB");
  return bytes;
}

std::vector<std::string> MatchingFiles(const std::string& pattern) {
  glob_t found = {};
  std::vector<std::string> paths;
  if (::glob(pattern.c_str(), 0, nullptr, &found) == 0) {
    paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  }
  ::globfree(&found);
  return paths;
}

// A file that was copied from its server names includes that are not here: they are looked for beside it. `notes` tells of that.
config::FileAccess FilesBeside(const std::string& config, std::vector<std::string>& notes) {
  namespace fs = std::filesystem;
  const auto beside = [folder = fs::path(config).parent_path()](const std::string& path) {
    return (folder / fs::path(path).filename()).string();
  };
  const auto read = [beside, &notes](const std::string& path) {
    absl::StatusOr<std::string> bytes = ReadInput(path);
    if (!absl::IsNotFound(bytes.status()) || !(bytes = ReadInput(beside(path))).ok()) return bytes;
    notes.push_back(fmt::format("{} was read in place of {}.", beside(path), path));
    return bytes;
  };
  const auto glob = [&notes](const std::string& pattern) {
    std::vector<std::string> paths = MatchingFiles(pattern);
    if (paths.empty())
      notes.push_back(fmt::format("No file here matches the include {}.", pattern));
    return paths;
  };
  std::error_code error;
  return {read, glob, fs::current_path(error).string()};
}

absl::Status InFile(const std::string& path, const absl::Status& status) {
  return absl::InvalidArgumentError(fmt::format("{}: {}", path, MessageOf(status)));
}

PlayTrials InProcesses(uint64_t jobs, std::string what) {
  return [jobs, what](const std::vector<Scenario>& stories) -> std::optional<std::vector<Trial>> {
    std::vector<Trial> trials;
    if (stories.empty()) return trials;
    Progress progress(stories.size(), Progress::InLogs::kTenths);
    progress.Show(0, what);
    const auto play = [&stories](uint64_t i) {
      return PlayTrial(stories[i], ServersOfAllReleases());
    };
    const auto take = [&](uint64_t i, const Trial& trial) {
      trials.push_back(trial);
      progress.Show(trials.size(), fmt::format("{}: {}", what, stories[i].name));
      return true;
    };
    const SeedJobs all{
        .first = 0, .last = stories.size() - 1, .jobs = std::min<uint64_t>(jobs, stories.size())};
    if (PlaySeeds<Trial>(all, play, take)) return trials;
    const Scenario& story = stories[trials.size()];
    fmt::print(stderr, "norn-sim whatif: that was --faults {0} --seeds {1}..{1}\n", story.name,
               story.seed);
    return std::nullopt;
  };
}

int Refused(const absl::Status& status) {
  fmt::print(stderr, "norn-sim whatif: {}\n", MessageOf(status));
  return 2;
}

}  // namespace

CLI::App* WhatIfCommand::AddTo(CLI::App& app, std::string& seeds) {
  CLI::App* verb = app.add_subcommand(
      "whatif",
      "what six common faults cost your cluster, from its valkey.conf: outage and lost writes");
  std::vector<std::string> names;
  std::string footer = "The faults:\n";
  for (const QuestionRow& row : kQuestions) {
    names.emplace_back(row.name);
    footer += fmt::format("  {:<10} {}\n", row.name, row.doc);
  }
  verb->footer(footer +
               "Exit code 1: a bound or the baseline is exceeded, or a run gave no figures.");
  verb->add_option("--config", config_, "a valkey.conf or redis.conf, for all nodes");
  verb->add_option("--set", settings_, "an option on top of it: --set cluster-node-timeout=2000")
      ->allow_extra_args(false);
  CLI::Option* nodes = verb->add_option(
      "--nodes", nodes_, "a saved reply to CLUSTER NODES, or a nodes.conf; -: standard input");
  verb->add_option("--shards", shards_, "without --nodes: primaries (default 3)")
      ->check(CLI::Range(size_t{1}, kSiteNodesMax))
      ->excludes(nodes);
  verb->add_option("--replicas", replicas_, "of each (default 1)")
      ->check(CLI::Range(size_t{0}, kSiteReplicasMax))
      ->excludes(nodes);
  CLI::Option* zones =
      verb->add_option("--zones", zones_,
                       "over which the nodes are spread, unless their zones are known (default 3)")
          ->check(CLI::Range(1, 26));
  verb->add_option("--zone", zone_rules_,
                   "NAME=GLOB: listed nodes whose address or hostname matches lie in that zone")
      ->allow_extra_args(false)
      ->needs(nodes)
      ->excludes(zones);
  verb->add_option("--faults", faults_, "only these, with commas between")
      ->delimiter(',')
      ->check(CLI::IsMember(names));
  verb->add_option("--seeds", seeds, "FIRST..LAST (default 1..10); 100 or more add p99");
  verb->add_option("--writes-per-second", writes_per_second_,
                   "of all clients together (default 200)")
      ->check(CLI::Range(10, 25'000));
  verb->add_option("--latency", latency_, "between two hosts, one way (default 500us)");
  verb->add_option("--max-outage", max_outage_, "fail if the worst outage is longer: 6s, 500ms");
  verb->add_option("--max-lost", max_lost_, "fail if a run loses more acknowledged writes")
      ->check(CLI::Range(0, 1'000'000'000));
  CLI::Option* baseline = verb->add_option(
      "--baseline", baseline_, "fail if a figure is worse than in this output of --json");
  verb->add_option("--tolerance", tolerance_percent_, "percent by which it may be (default 10)")
      ->check(CLI::Range(0, 1000))
      ->needs(baseline);
  verb->add_flag("--json", json_, "print JSON, and the table on standard error");
  verb->add_option("--junit", junit_, "write the result to this file as JUnit XML");
  verb->add_option(
      "--report", report_,
      "write index.html into this folder, and each fault's worst run as a page and a scenario");
  verb->add_flag("--no-advice", no_advice_, "do not try other settings");
  verb->add_option("--jobs", jobs_, "worker processes (default: one for each core)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1024}));
  return verb;
}

absl::StatusOr<Site> WhatIfCommand::ReadSite() const {
  if (nodes_.empty()) return SpreadSite(shards_, replicas_, zones_);
  std::vector<ZoneRule> rules;
  for (const std::string& rule : zone_rules_) {
    const size_t equals = rule.find('=');
    if (equals == 0 || equals >= rule.size() - 1) {
      return absl::InvalidArgumentError("--zone takes NAME=GLOB, as 'a=10.0.1.*'");
    }
    rules.push_back({rule.substr(0, equals), rule.substr(equals + 1)});
  }
  const absl::StatusOr<std::string> bytes = ReadInput(nodes_);
  if (!bytes.ok()) return InFile(nodes_, bytes.status());
  absl::StatusOr<Site> site = ListedSite(*bytes, rules, zones_);
  return site.ok() ? site : InFile(nodes_, site.status());
}

absl::StatusOr<Study> WhatIfCommand::Prepare(uint64_t first_seed, uint64_t last_seed) const {
  if (last_seed - first_seed >= kStudySeedsMax || last_seed > kStudySeedMax) {
    return absl::InvalidArgumentError(
        fmt::format("--seeds: at most {}, and none above {}", kStudySeedsMax, kStudySeedMax));
  }
  absl::StatusOr<Site> site = ReadSite();
  if (!site.ok()) return site.status();
  std::vector<std::string> notes;
  absl::StatusOr<SiteOptions> options =
      ReadSiteOptions(config_, settings_, FilesBeside(config_, notes));
  if (!options.ok()) return options.status();
  options->notes.insert(options->notes.end(), notes.begin(), notes.end());
  Study study{
      {*std::move(site), *std::move(options), writes_per_second_}, first_seed, last_seed, {}, {}};
  if (!ParseDuration(latency_, &study.setting.latency_ns) ||
      study.setting.latency_ns > Duration::Millis(200).ns) {
    return absl::InvalidArgumentError("--latency takes a time up to 200ms, as 500us or 2ms");
  }
  for (const QuestionRow& row : kQuestions) {
    if (!faults_.empty() && std::ranges::find(faults_, row.name) == faults_.end()) continue;
    Finding& finding = study.findings.emplace_back(Finding{.question = row.question});
    if (row.question != Question::kUpgrade) continue;
    finding.not_asked =
        MessageOf(CheckNodeOption(std::string(kReleaseOption), std::string(kLastRelease)));
    // What was asked for by name is not passed over.
    if (!faults_.empty() && !finding.not_asked.empty())
      return absl::NotFoundError(finding.not_asked);
  }
  return study;
}

absl::StatusOr<Bounds> WhatIfCommand::ReadBounds(const Study& study) const {
  Bounds bounds{{std::nullopt, max_lost_}, std::nullopt, tolerance_percent_};
  if (!max_outage_.empty()) {
    int64_t ns = 0;
    if (!ParseDuration(max_outage_, &ns))
      return absl::InvalidArgumentError("--max-outage takes a time with its unit, as 6s or 500ms");
    bounds.worst[static_cast<size_t>(Measure::kOutage)] = Duration::Nanos(ns).millis();
  }
  if (baseline_.empty()) return bounds;
  const absl::StatusOr<std::string> bytes = ReadInput(baseline_);
  const absl::StatusOr<Baseline> read = bytes.ok() ? ReadBaseline(*bytes) : bytes.status();
  if (!read.ok()) return InFile(baseline_, read.status());
  if (read->first_seed != study.first_seed || read->last_seed != study.last_seed ||
      read->writes_per_second != writes_per_second_) {
    return absl::InvalidArgumentError(
        fmt::format("{}: its figures compare only with --seeds {}..{} --writes-per-second {}",
                    baseline_, read->first_seed, read->last_seed, read->writes_per_second));
  }
  bounds.baseline = *read;
  return bounds;
}

absl::Status WhatIfCommand::WriteReport(const Study& study) const {
  const auto write = [this](const std::string& name, const std::string& text) {
    return WriteWhole((std::filesystem::path(report_) / name).string(), text);
  };
  bool written = write("index.html", StudyPage(study, HasPages()));
  for (const Finding& finding : study.findings) {
    if (finding.trials.empty() || !written) continue;
    const uint64_t seed = ShownTrial(finding).seed;
    const Scenario story = StoryOf(study.setting, finding.question, seed);
    const std::string file = fmt::format("{}-{}.toml", story.name, seed);
    written = write(file, ScenarioText(story, study.setting.site.Nodes().size())) &&
              (!HasPages() ||
               !WritePage(story, report_, "norn-sim run " + file, seed, std::nullopt).empty());
  }
  if (!written) return absl::UnavailableError(report_ + ": cannot be written");
  fmt::print(stderr, "  all: {}\n", (std::filesystem::path(report_) / "index.html").string());
  return absl::OkStatus();
}

int WhatIfCommand::Run(uint64_t first_seed, uint64_t last_seed) const {
  absl::StatusOr<Study> study = Prepare(first_seed, last_seed);
  if (!study.ok()) return Refused(study.status());
  const absl::StatusOr<Bounds> bounds = ReadBounds(*study);
  if (!bounds.ok()) return Refused(bounds.status());
  std::error_code error;
  if (!report_.empty()) std::filesystem::create_directories(report_, error);
  if (error) return Refused(absl::UnavailableError(report_ + ": " + error.message()));
  const uint64_t jobs = jobs_ != 0 ? jobs_ : std::max(1U, std::thread::hardware_concurrency());
  if (!FindFigures(*study, InProcesses(jobs, "runs"))) return 1;
  if (!no_advice_ && !FindAdvice(*study, InProcesses(jobs, "runs with other settings"))) return 1;
  JudgeStudy(*study, *bounds);
  fmt::print(json_ ? stderr : stdout, "{}", StudyText(*study));
  if (json_) fmt::print("{}", StudyJson(*study));
  std::fflush(stdout);
  if (!junit_.empty() && !WriteWhole(junit_, StudyJunit(*study))) {
    return Refused(absl::UnavailableError(junit_ + ": cannot be written"));
  }
  if (const absl::Status status = report_.empty() ? absl::OkStatus() : WriteReport(*study);
      !status.ok()) {
    return Refused(status);
  }
  return study->passed() ? 0 : 1;
}

}  // namespace norn::scenarios
