#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <utility>

#include <set>
#include <string>
#include <vector>
#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "net/status/tool/bundle.h"
#include "net/status/tool/problems.h"
#include "scenarios/testbed/trace/page/run_page.h"
#include "scenarios/testbed/trace/recordings/recorded_files.h"
#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/entry/json_input.h"
#include "scenarios/tools/explain/explain_command.h"
#include "scenarios/tools/explain/incident_page.h"
#include "scenarios/tools/explain/log_incident.h"
#include "scenarios/tools/explain/recorded_incident.h"
#include "scenarios/tools/explain/telling.h"

extern char** environ;

namespace norn::scenarios {
namespace {

namespace fs = std::filesystem;

constexpr int kDone = 0;
constexpr int kUsage = 2;
constexpr std::array<int, 6> kExitCodes = {1, 3, 4, kDone, kDone, kDone};  // by Episode::State
constexpr size_t kWidthMin = 60;
constexpr size_t kWidthMax = 120;

int Complain(const std::string& what) {
  fmt::print(stderr, "norn-sim: explain: {}\n", what);
  return kUsage;
}

// How logrotate leaves files, by their first bytes, and the program that reads them.
struct Packed {
  std::string_view magic;
  const char* program;
};
constexpr Packed kPacked[] = {
    {"\x1f\x8b", "gzip"}, {"\x28\xb5\x2f\xfd", "zstd"}, {"\xfd\x37zXZ", "xz"}, {"BZh", "bzip2"}};

std::optional<std::string> ReadAll(int descriptor) {
  std::string bytes;
  std::array<char, 65536> part;
  for (;;) {
    const ssize_t size = ::read(descriptor, part.data(), part.size());
    if (size < 0) return std::nullopt;
    if (size == 0) return bytes;
    bytes.append(part.data(), static_cast<size_t>(size));
  }
}

// What `program -dc < path` writes. nullopt: it is not installed, or the file is broken.
std::optional<std::string> Unpack(const char* program, const std::string& path) {
  std::array<int, 2> pipe = {-1, -1};
  if (::pipe2(pipe.data(), O_CLOEXEC) != 0) return std::nullopt;
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, path.c_str(), O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&actions, pipe[1], STDOUT_FILENO);
  std::string name = program, flags = "-dc";
  std::array<char*, 3> argv = {name.data(), flags.data(), nullptr};
  pid_t pid = -1;
  const int error = ::posix_spawnp(&pid, program, &actions, nullptr, argv.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  ::close(pipe[1]);
  std::optional<std::string> bytes;
  if (error == 0) bytes = ReadAll(pipe[0]);
  ::close(pipe[0]);
  int status = 1;
  if (error == 0) ::waitpid(pid, &status, 0);
  return status == 0 ? bytes : std::nullopt;
}

// nullopt: it cannot be read, and a message says so.
std::optional<std::string> ReadLog(const std::string& path) {
  std::optional<std::string> bytes;
  if (path == "-") {
    bytes = ReadAll(STDIN_FILENO);
  } else {
    std::ifstream in(path, std::ios::binary);
    if (in) bytes.emplace(std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>());
  }
  if (!bytes) {
    Complain(path + ": cannot be read");
    return std::nullopt;
  }
  for (const Packed& packed : kPacked) {
    if (path == "-" || !bytes->starts_with(packed.magic)) continue;
    bytes = Unpack(packed.program, path);
    if (bytes) break;
    Complain(fmt::format("{}: {} -dc cannot unpack it", path, packed.program));
    return std::nullopt;
  }
  absl::StatusOr<std::string> text = PlainText(*bytes);
  if (text.ok()) return *std::move(text);
  Complain(fmt::format("{}: {}", path, MessageOf(text.status())));
  return std::nullopt;
}

// Files as named; of a folder, those in it.
std::vector<std::string> FilesOf(const std::vector<std::string>& paths) {
  std::vector<std::string> files;
  for (const std::string& path : paths) {
    std::error_code error;
    if (!fs::is_directory(path, error)) {
      files.push_back(path);
      continue;
    }
    for (const auto& entry : fs::directory_iterator(path, error)) {
      if (entry.is_regular_file(error)) files.push_back(entry.path().string());
    }
  }
  std::sort(files.begin(), files.end());
  return files;
}

// Replaces each bundle of norn-server --status by its layout, and by the recordings and logs of its nodes.
std::vector<std::string> ExpandBundles(const std::vector<std::string>& paths) {
  namespace bundle = net::status;
  std::vector<std::string> expanded;
  std::error_code error;
  for (const fs::path path : paths) {
    if (!fs::exists(path / bundle::kBundleStatusFile, error) ||
        !fs::exists(path / bundle::kBundleNodesDirectory, error)) {
      expanded.push_back(path);
      continue;
    }
    std::set<std::string> parts;
    if (fs::exists(path / bundle::kBundleLayoutFile, error))
      parts.insert(path / bundle::kBundleLayoutFile);
    for (const auto& entry :
         fs::recursive_directory_iterator(path / bundle::kBundleNodesDirectory, error)) {
      const fs::path& part = entry.path();
      if (part.extension() == ".rec") parts.insert(part.parent_path());
      if (part.extension() == ".log" && fs::file_size(part, error) > 0) parts.insert(part);
    }
    expanded.insert(expanded.end(), parts.begin(), parts.end());
  }
  return expanded;
}

// Returns the outages and rival primaries in the status of a bundle. nullopt: `path` is no bundle, or one of norn 0.6.0, which has no steps.
std::optional<std::vector<Incident::Finding>> ReadFindings(const fs::path& path) {
  std::ifstream in(path / net::status::kBundleStatusFile, std::ios::binary);
  const std::string json(std::istreambuf_iterator<char>(in), {});
  const std::optional<JsonInput> status = JsonInput::Parse(json);
  if (!status) return std::nullopt;
  const auto text = [&status](const std::string& at) {
    std::string found = status->String(at).value_or("");
    std::ranges::replace_if(
        found, [](char c) { return c < ' ' || c > '~'; }, '?');
    return found;
  };
  if (!status->Has("/exposure")) return std::nullopt;
  std::vector<Incident::Finding> findings;
  for (size_t i = 0; status->Has(fmt::format("/problems/{}", i)); ++i) {
    const std::string problem = fmt::format("/problems/{}", i);
    const bool is_down = text(problem + "/severity") == "down";
    if (!is_down && text(problem + "/code") != net::status::kTwoPrimaries) continue;
    std::vector<Step>& steps =
        findings.emplace_back(Incident::Finding{is_down, text(problem + "/text")}).steps;
    while (status->Has(fmt::format("{}/steps/{}", problem, steps.size()))) {
      const std::string at = fmt::format("{}/steps/{}", problem, steps.size());
      net::status::Step step{.text = text(at + "/text"), .risk = text(at + "/can_lose")};
      for (size_t line = 0; status->Has(fmt::format("{}/commands/{}", at, line)); ++line)
        step.commands.push_back(text(fmt::format("{}/commands/{}", at, line)));
      steps.push_back(StepOf(step));
    }
  }
  return findings;
}

// Returns the findings of the last bundle among `paths`; nullopt if it has none, so that the logs give the advice.
std::optional<std::vector<Incident::Finding>> LastFindings(const std::vector<std::string>& paths) {
  std::optional<std::vector<Incident::Finding>> last;
  for (const std::string& path : paths) {
    if (auto findings = ReadFindings(path)) last = std::move(findings);
  }
  return last && !last->empty() ? last : std::nullopt;
}

// Takes the folders with recordings out of `paths`. False: one cannot be read, and it was said why.
bool TakeRecordings(std::vector<std::string>& paths, RecordedIncident& recorded) {
  bool readable = true;
  std::erase_if(paths, [&](const std::string& path) {
    const std::optional<RecordedFolder> folder = FindRecordings(path);
    if (!folder) return false;
    const absl::StatusOr<std::vector<RecordedFile>> files = LoadRecordings(folder->path);
    if (!files.ok()) {
      Complain(std::string(MessageOf(files.status())));
      readable = false;
      return true;
    }
    const NodeReplay replay = recorded.Add(folder->name, *files);
    for (const std::string& lost : replay.unreadable) Complain(lost);
    const bool same_build = replay.other_builds.empty();
    if (replay.difference && same_build) {
      Complain(
          fmt::format("{}: this release decides differently from {} on; norn-sim replay says more",
                      path, replay.difference->path));
    } else if (replay.difference) {
      fmt::print(stderr,
                 "norn-sim: explain: {}: recorded by norn {}, and told by the rules of this one\n",
                 path, fmt::join(replay.other_builds, ", "));
    }
    readable &= replay.unreadable.empty() && (!replay.difference || !same_build);
    return true;
  });
  return readable;
}

size_t Width() {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) return 100;
  return std::clamp<size_t>(size.ws_col, kWidthMin, kWidthMax);
}

// Into the folder, or the file that ends with ".html".
int WriteReport(const std::string& out, const Incident& incident, const std::string& telling) {
  if (!HasPages()) {
    return Complain(
        "--report: this build has no pages; install node-d3 and build again (ci/install)");
  }
  if (incident.events.empty()) return Complain("--report: there is nothing to draw without a log");
  fs::path path = out;
  if (path.extension() != ".html") path /= "incident-" + DateText(incident.begin_ns) + ".html";
  std::error_code ignored;
  ::umask(::umask(0) | S_IRWXO);  // the page quotes logs, which other users may not read
  if (path.has_parent_path()) fs::create_directories(path.parent_path(), ignored);
  std::ofstream file(path, std::ios::binary);
  file << IncidentPage(incident, telling);
  file.close();
  if (!file) return Complain(path.string() + ": cannot be written");
  fmt::print(stderr, "  page: {}\n", path.string());
  return kDone;
}

}  // namespace

CLI::App* ExplainCommand::AddTo(CLI::App& app) {
  CLI::App* explain = app.add_subcommand("explain",
                                         "explain why a replica did or did not take over, from "
                                         "norn, Valkey or Redis logs or recordings");
  explain
      ->add_option(
          "FILE", paths_,
          "logs, also gzip'd, rotated, or with the prefixes of journald, Docker and "
          "Kubernetes; nodes.conf or CLUSTER NODES for addresses; folders of these; folders "
          "with recordings (flight-recorder), or of nodes that have some; a bundle of norn-server "
          "--status; - for stdin")
      ->required();
  explain->add_option("--report", report_,
                      "also write a page into this folder, or to this file if it ends with .html");
  explain->add_option("--from", from_, "only from then on: 23:12, 23:12:30 or 2026-12-21 23:12");
  explain->add_option("--to", to_, "only until then");
  explain->add_flag("--json", json_, "print the answer as JSON");
  explain->add_flag("--exit-code", exit_code_,
                    "end with 1 if slots are down at the end of the logs, else 3 if data was lost, "
                    "else 4 if the logs do not show that slots are served and no data was lost");
  return explain;
}

int ExplainCommand::Run() const {
  std::vector<std::string> paths = ExpandBundles(paths_);
  RecordedIncident recorded;
  const bool readable = TakeRecordings(paths, recorded);
  std::vector<LogFile> files;
  for (const std::string& path : FilesOf(paths)) {
    std::optional<std::string> text = ReadLog(path);
    if (!text) return kUsage;
    files.push_back({path, *std::move(text)});
  }
  std::vector<std::string> unread;
  Incident incident = recorded.Finish(files, &unread);
  for (const std::string& path : unread) {
    Complain(path + ": no line in it is one of a norn, Valkey or Redis log");
  }
  if (incident.events.empty() && incident.listed.empty()) {
    return Complain("there is nothing to tell: give the log file of at least one node or Sentinel");
  }
  TellingOptions options{.width = Width()};
  for (const auto& [text, at] :
       {std::pair{&from_, &options.from_ns}, std::pair{&to_, &options.to_ns}}) {
    if (text->empty()) continue;
    const std::optional<int64_t> ns = ShownTime(incident, *text);
    if (!ns) return Complain(*text + ": is no time like 23:12, 23:12:30 or 2026-12-21 23:12");
    *at = *ns;
  }
  // A status describes only the moment at which its bundle was collected.
  if (options.to_ns >= incident.end_ns) incident.findings = LastFindings(paths_);
  const Telling telling(incident, options);
  fmt::print("{}", json_ ? telling.Json() : telling.Text());
  options.width = SIZE_MAX;  // a browser folds the lines
  if (!report_.empty() &&
      WriteReport(report_, incident, Telling(incident, options).Text()) != kDone)
    return kUsage;
  if (!unread.empty() || !readable) return kUsage;
  Episode::State state = telling.state();
  if (telling.loss() == WriteLoss::kNotKnown) state = std::min(state, Episode::State::kNotKnown);
  return exit_code_ ? kExitCodes[static_cast<size_t>(state)] : kDone;
}

}  // namespace norn::scenarios
