#include <fmt/format.h>
#include <glob.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <thread>
#include <tuple>
#include <utility>

#include <string>
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/trace/page/run_page.h"
#include "scenarios/testbed/trace/page/write_page.h"
#include "scenarios/tools/campaign/result_files.h"
#include "scenarios/tools/explore/scenario_draw.h"
#include "scenarios/tools/processes/progress.h"
#include "scenarios/tools/processes/seed_jobs.h"
#include "scenarios/tools/whatif/study_report.h"
#include "scenarios/tools/whatif/whatif_command.h"

namespace norn::scenarios {
namespace {

constexpr uint64_t kStudySeedsMax = 10'000;
constexpr uint64_t kStudySeedMax = 1'000'000'000;
constexpr size_t kInputBytesMax = 16 << 20;
// Clients write all that time, so a run takes as much longer.
constexpr Duration kFullSyncMax = Duration::Seconds(600);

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
config::FileAccess FilesOf(const DeploymentFlags& flags, std::vector<std::string>& notes) {
  namespace fs = std::filesystem;
  const auto read = [&flags, &notes](const std::string& path) {
    absl::StatusOr<std::string> bytes = ReadInput(path);
    const bool is_argument = path == flags.nodes || std::ranges::count(flags.config, path) > 0 ||
                             (!flags.bundle.empty() && path.starts_with(flags.bundle + "/"));
    for (const std::string& config : flags.config) {
      if (is_argument || !absl::IsNotFound(bytes.status())) break;
      const std::string beside =
          (fs::path(config).parent_path() / fs::path(path).filename()).string();
      bytes = ReadInput(beside);
      if (bytes.ok()) notes.push_back(fmt::format("{} was read in place of {}.", beside, path));
    }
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

// Each story stands for a seed. `jobs` 0: one for each core.
SeedJobs JobsFor(const std::vector<Scenario>& stories, uint64_t jobs) {
  if (jobs == 0) jobs = std::max(1U, std::thread::hardware_concurrency());
  return {.first = 0, .last = stories.size() - 1, .jobs = std::min<uint64_t>(jobs, stories.size())};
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
    if (PlaySeeds<Trial>(JobsFor(stories, jobs), play, take)) return trials;
    const Scenario& story = stories[trials.size()];
    fmt::print(stderr, "norn-sim whatif: that was one of the {2}: --faults {0} --seeds {1}..{1}\n",
               story.name, story.seed, what);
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
      "whatif", "what common faults cost your Valkey or norn cluster: outage and lost writes");
  std::vector<std::string> names;
  std::string footer = "The faults:\n";
  for (const QuestionRow& row : kQuestions) {
    names.emplace_back(row.name);
    footer += fmt::format("  {:<10} {}\n", row.name, row.doc);
  }
  verb->footer(footer +
               "Exit code 1: a bound or the baseline is exceeded, or a run gave no figures.");
  verb->add_option("--server", deployment_.server,
                   "norn (default); valkey: a model of its failover rules; both: side by side")
      ->check(CLI::IsMember({"norn", "valkey", "both"}));
  AddDeployment(*verb);
  verb->add_option("--faults", faults_, "only these, with commas between")
      ->delimiter(',')
      ->check(CLI::IsMember(names));
  verb->add_option("--seeds", seeds, "FIRST..LAST (default 1..10); 100 or more add p99");
  AddConditions(*verb);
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
  verb->add_flag("--no-advice", no_advice_, "do not look for better settings");
  verb->add_option("--jobs", jobs_, "worker processes (default: one for each core)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1024}));
  return verb;
}

void WhatIfCommand::AddDeployment(CLI::App& verb) {
  DeploymentFlags& flags = deployment_;
  const auto add_list = [&verb](const char* name, std::vector<std::string>& list, const char* doc) {
    return verb.add_option(name, list, doc)->allow_extra_args(false);
  };
  add_list("--config", flags.config,
           "the valkey.conf of a data node, or a sentinel.conf; repeat it for both");
  add_list("--set", flags.set, "an option on top of it: --set cluster-node-timeout=2000");
  verb.add_option("--primary", flags.primary, "its name, if the sentinel.conf monitors several");
  CLI::Option* nodes = verb.add_option(
      "--nodes", flags.nodes, "a saved reply to CLUSTER NODES, or a nodes.conf; -: standard input");
  CLI::Option* bundle =
      verb.add_option("BUNDLE", flags.bundle,
                      "a directory from norn-server --status --bundle: its nodes and settings")
          ->check(CLI::ExistingDirectory)
          ->excludes(nodes);
  add_list("--witness", flags.witness,
           "GLOB: listed nodes without slots whose address or hostname matches are witnesses");
  add_list("--endpoint", flags.endpoint, "GLOB: they are endpoint-only nodes");
  add_list("--spare", flags.spare, "GLOB: they have no role, and are left out");
  verb.add_option("--shards", flags.shards,
                  "without --nodes: primaries (default 3, or what the options imply)")
      ->check(CLI::Range(size_t{1}, kSiteNodesMax))
      ->excludes(nodes, bundle);
  verb.add_option("--replicas", flags.replicas,
                  "of each (default: one more than the options require)")
      ->check(CLI::Range(size_t{0}, kSiteReplicasMax))
      ->excludes(nodes, bundle);
  verb.add_option("--witnesses", flags.witnesses,
                  "nodes that only vote (default 1 for one shard with one replica, but 0 for a "
                  "plain cluster with --replicas)")
      ->check(CLI::Range(size_t{0}, kSiteNodesMax))
      ->excludes(nodes, bundle);
  verb.add_option("--endpoints", flags.endpoints, "endpoint-only nodes (default 0)")
      ->check(CLI::Range(size_t{0}, kSiteNodesMax))
      ->excludes(nodes, bundle);
  verb.add_option("--clients", flags.clients,
                  "cluster: they use the normal ports; endpoint: they use the endpoints (default "
                  "with endpoint-only nodes, or one shard with endpoint-port)")
      ->check(CLI::IsMember({"cluster", "endpoint"}));
  CLI::Option* zones =
      verb.add_option("--zones", flags.zones,
                      "over which the hosts are spread, unless their zones are known (default 3, "
                      "or as many as it takes to survive the loss of one)")
          ->check(CLI::Range(1, 26));
  add_list("--zone", flags.zone,
           "NAME=GLOB: listed nodes whose address or hostname matches lie in that zone")
      ->excludes(zones);
}

void WhatIfCommand::AddConditions(CLI::App& verb) {
  verb.add_option("--writes-per-second", writes_per_second_,
                  "of all clients together (default 200)")
      ->check(CLI::Range(10, 25'000));
  verb.add_option("--latency", latency_,
                  "between two hosts, one way (default 500us, at most 200ms)");
  CLI::Option* size = verb.add_option(
      "--data-size", data_size_, "of each shard, as 2gb: restarts and full syncs take that long");
  verb.add_option("--bandwidth", bandwidth_,
                  "bytes a second of a full sync (default 125m, which is 1 Gbit/s)")
      ->needs(size);
  verb.add_option("--load-speed", load_speed_,
                  "bytes a second at which a node loads and saves its data (default 100m)")
      ->needs(size);
}

absl::StatusOr<DataModel> WhatIfCommand::ReadData() const {
  DataModel data;
  for (const auto& [flag, text, figure] :
       {std::tuple("--data-size", &data_size_, &data.bytes),
        std::tuple("--bandwidth", &bandwidth_, &data.link_bytes_per_second),
        std::tuple("--load-speed", &load_speed_, &data.load_bytes_per_second)}) {
    if (text->empty() || (*figure = ParseMemory(*text).value_or(0)) > 0) continue;
    return absl::InvalidArgumentError(fmt::format("{} takes bytes, more than 0, as 500mb", flag));
  }
  if (data.full_sync_time() <= kFullSyncMax) return data;
  return absl::InvalidArgumentError(
      fmt::format("--data-size: a full sync would take {:.0f} s; at most {:.0f} s are simulated",
                  data.full_sync_time().seconds(), kFullSyncMax.seconds()));
}

absl::StatusOr<Setting> WhatIfCommand::ReadSetting() const {
  std::vector<std::string> notes;
  absl::StatusOr<Deployment> deployment = ReadDeployment(deployment_, FilesOf(deployment_, notes));
  if (!deployment.ok()) return deployment.status();
  auto& [site, options] = *deployment;
  options.notes.insert(options.notes.end(), notes.begin(), notes.end());
  const absl::StatusOr<DataModel> data = ReadData();
  if (!data.ok()) return data.status();
  Setting setting{std::move(site), std::move(options), writes_per_second_};
  setting.data = *data;
  if (!ParseDuration(latency_, &setting.latency_ns) ||
      setting.latency_ns > Duration::Millis(200).ns) {
    return absl::InvalidArgumentError("--latency takes a time up to 200ms, as 500us or 2ms");
  }
  return setting;
}

absl::StatusOr<std::vector<Study>> WhatIfCommand::Prepare(uint64_t first_seed,
                                                          uint64_t last_seed) const {
  if (last_seed - first_seed >= kStudySeedsMax || last_seed > kStudySeedMax) {
    return absl::InvalidArgumentError(
        fmt::format("--seeds: at most {}, and none above {}", kStudySeedsMax, kStudySeedMax));
  }
  const absl::StatusOr<Setting> setting = ReadSetting();
  if (!setting.ok()) return setting.status();
  std::vector<Study> studies;
  for (const bool valkey : {true, false}) {
    if (deployment_.server == (valkey ? "norn" : "valkey")) continue;
    Study& study = studies.emplace_back(Study{*setting, first_seed, last_seed, {}, {}});
    if (valkey) study.setting = SettingOfValkey(*setting);
    for (const QuestionRow& row : kQuestions) {
      if (!faults_.empty() && std::ranges::find(faults_, row.name) == faults_.end()) continue;
      Finding& finding = study.findings.emplace_back(Finding{.question = row.question});
      if (row.question != Question::kUpgrade || valkey) continue;
      finding.not_asked =
          MessageOf(CheckNodeOption(std::string(kReleaseOption), std::string(kLastRelease)));
      // What was asked for by name is not passed over.
      if (!faults_.empty() && !finding.not_asked.empty())
        return absl::NotFoundError(finding.not_asked);
    }
  }
  return studies;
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
  const absl::StatusOr<Baseline> read =
      bytes.ok() ? ReadBaseline(*bytes, study.setting.server()) : bytes.status();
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

bool WhatIfCommand::WriteRuns(const Study& study, const std::string& folder) const {
  const auto write = [&folder](const std::string& name, const std::string& text) {
    return WriteWhole((std::filesystem::path(folder) / name).string(), text);
  };
  std::error_code ignored;
  std::filesystem::create_directories(folder, ignored);
  std::vector<Scenario> stories;
  for (const Finding& finding : study.findings) {
    if (!finding.trials.empty())
      stories.push_back(StoryOf(study.setting, finding.question, ShownTrial(finding).seed));
  }
  const auto write_run = [&](uint64_t i) {
    const Scenario& story = stories[i];
    const std::string file = fmt::format("{}-{}.toml", story.name, story.seed);
    const auto seed = static_cast<uint64_t>(story.seed);
    return write(file, ScenarioText(story, study.setting.site.Nodes().size())) &&
           (!HasPages() ||
            !WritePage(story, folder, "norn-sim run " + file, seed, std::nullopt).empty());
  };
  bool written = write("index.html", StudyPage(study, HasPages()));
  const auto take = [&written](uint64_t, bool done) { return written = done; };
  if (written && !stories.empty() && !PlaySeeds<bool>(JobsFor(stories, jobs_), write_run, take))
    written = false;
  return written;
}

absl::Status WhatIfCommand::WriteFiles(const std::vector<Study>& studies) const {
  if (!junit_.empty() && !WriteWhole(junit_, StudyJunit(studies)))
    return absl::UnavailableError(junit_ + ": cannot be written");
  if (report_.empty()) return absl::OkStatus();
  const std::filesystem::path folder = report_;
  const std::string index = (folder / "index.html").string();
  const bool written = studies.size() == 1
                           ? WriteRuns(studies[0], report_)
                           : WriteRuns(studies[0], (folder / "valkey").string()) &&
                                 WriteRuns(studies[1], (folder / "norn").string()) &&
                                 WriteWhole(index, ComparisonPage(studies[0], studies[1]));
  if (!written) return absl::UnavailableError(report_ + ": cannot be written");
  fmt::print(stderr, "  all: {}\n", index);
  return absl::OkStatus();
}

int WhatIfCommand::Run(uint64_t first_seed, uint64_t last_seed) const {
  absl::StatusOr<std::vector<Study>> studies = Prepare(first_seed, last_seed);
  if (!studies.ok()) return Refused(studies.status());
  std::vector<Bounds> bounds;
  for (const Study& study : *studies) {
    const absl::StatusOr<Bounds> read = ReadBounds(study);
    if (!read.ok()) return Refused(read.status());
    bounds.push_back(*read);
  }
  std::error_code error;
  if (!report_.empty()) std::filesystem::create_directories(report_, error);
  if (error) return Refused(absl::UnavailableError(report_ + ": " + error.message()));
  for (size_t i = 0; i < studies->size(); ++i) {
    Study& study = (*studies)[i];
    const std::string runs = study.setting.valkey ? "runs of Valkey" : "runs";
    const PlayTrials again = InProcesses(jobs_, runs + " with other settings");
    if (!FindFigures(study, InProcesses(jobs_, runs))) return 1;
    if ((!no_advice_ && !FindAdvice(study, again)) || !FindCauses(study, bounds[i], again))
      return 1;
    JudgeStudy(study, bounds[i]);
  }
  const Study &first = studies->front(), &last = studies->back();
  const bool both = studies->size() == 2;
  fmt::print(json_ ? stderr : stdout, "{}", both ? ComparisonText(first, last) : StudyText(first));
  if (json_) fmt::print("{}", both ? ComparisonJson(first, last) : StudyJson(first));
  std::fflush(stdout);
  if (const absl::Status status = WriteFiles(*studies); !status.ok()) return Refused(status);
  return first.passed() && last.passed() ? 0 : 1;
}

}  // namespace norn::scenarios
