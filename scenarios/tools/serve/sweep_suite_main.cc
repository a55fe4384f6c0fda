#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>
#include <thread>
#include <utility>

#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "scenarios/testbed/trace/page/json_text.h"
#include "scenarios/tools/campaign/result_files.h"
#include "scenarios/tools/processes/progress.h"
#include "scenarios/tools/processes/seed_jobs.h"
#include "scenarios/tools/serve/relay.h"
#include "scenarios/tools/serve/sweep_report.h"
#include "scenarios/tools/serve/sweep_suite.h"

namespace norn::scenarios::suite {
namespace {

constexpr Duration kBaselineLimit = Duration::Seconds(600);
// A run with a fault may take that many times as long as one without, the fault's time, and the margin.
constexpr int64_t kSlowdownMax = 4;
constexpr Duration kLimitMargin = Duration::Seconds(6);
// In an outage, a client with exponential backoff may begin a long pause just before the end.
constexpr Duration kBackoffMargin = Duration::Seconds(10);
// The minimum limit until a run has hung: a client may recover only after a long timeout of its own.
constexpr Duration kFirstHangLimit = Duration::Seconds(30);
constexpr size_t kBaselineLinesShown = 40;
constexpr size_t kHangLinesShown = 10;
// The number of causes that are announced while the sweep runs.
constexpr size_t kAnnouncedMax = 5;

template <size_t kBytesMax>
struct FixedText {
  std::array<char, kBytesMax + 1> bytes;

  void Set(std::string_view text) { bytes[text.copy(bytes.data(), kBytesMax)] = '\0'; }
  std::string Get() const { return bytes.data(); }
};

// A FaultRun, as it comes back from a worker process.
struct PackedRun {
  FaultRun::Result result;
  FixedText<600> command, pattern, end;
  FixedText<ProgramError::kNameBytesMax> error;
  FixedText<ProgramError::kExcerptBytesMax> excerpt;
  size_t lines_after_error;
  bool has_assertion;
  FixedText<ProgramError::kFailedTestBytesMax> failed_test;
  FixedText<600> problem;  // why there was no run
};

absl::Status FileError(const std::string& path, std::string_view what) {
  return absl::InvalidArgumentError(fmt::format("{}: {}", path, what));
}

absl::Status WriteText(const std::string& path, const std::string& text, std::ios::openmode mode) {
  std::error_code ignored;  // opening tells
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  std::ofstream file(path, std::ios::binary | mode);
  file << text << std::flush;
  return file ? absl::OkStatus() : FileError(path, std::strerror(errno));
}

// Writes the text to a new temporary file. Returns its path, or else advice for the user.
std::string SaveTemporary(const std::string& text) {
  constexpr std::string_view kSuffix = ".txt";
  std::error_code error;
  std::string path = std::filesystem::temp_directory_path(error) / "norn-sweep-XXXXXX";
  path += kSuffix;
  const int file = error ? -1 : ::mkstemps(path.data(), kSuffix.size());
  if (file >= 0) ::close(file);
  if (file >= 0 && WriteText(path, text, std::ios::trunc).ok()) return path;
  return "no temporary file can be written; use --details FILE";
}

absl::StatusOr<std::vector<FindingKey>> ReadAccepted(const SuiteOptions& options) {
  const std::string& path = options.accept_path;
  if (path.empty()) return std::vector<FindingKey>();
  if (options.accept_new) {
    if (absl::Status status = WriteText(path, "", std::ios::app); !status.ok()) return status;
  }
  if (::access(path.c_str(), R_OK) != 0) {
    return FileError(
        path, errno == ENOENT ? "no such file; --accept-new creates it" : std::strerror(errno));
  }
  if (std::filesystem::is_directory(path)) return FileError(path, "is a directory");
  auto keys = ParseAcceptedFindings(ReadWhole(path));
  return keys.ok() ? keys : FileError(path, MessageOf(keys.status()));
}

// Appends, since several test runners may do so at once. A file in another encoding is rewritten as UTF-8.
absl::Status AddAccepted(const std::string& path, const std::set<std::string>& findings) {
  if (findings.empty()) return absl::OkStatus();
  const std::string bytes = ReadWhole(path);
  const std::string text = PlainText(bytes).value_or(bytes);
  std::string lines = text.empty() || text.ends_with('\n') ? "" : "\n";
  for (const std::string& finding : findings) lines += finding + "\n";
  return text == bytes ? WriteText(path, lines, std::ios::app)
                       : WriteText(path, text + lines, std::ios::trunc);
}

bool IsShellRefusal(const ProgramEnd& end) { return end.code == 126 || end.code == 127; }

std::string FlagsOf(const ServedForm& form) {
  return fmt::format("--as {}{}", OfferName(form.offer), form.ClockFlag());
}

class SuiteSweeper {
 public:
  SuiteSweeper(Program& program, const SuiteOptions& options, std::vector<FindingKey> accepted)
      : program_(program),
        options_(options),
        report_(std::move(accepted), [this](const FaultPoint& point) {
          return target_->repeat_head + point.Text() + target_->repeat_tail;
        }) {}

  // Returns the exit code.
  absl::StatusOr<int> Run(std::span<const SweepTarget> targets) {
    limit_ = LimitOr(kBaselineLimit);
    if (absl::Status status = ChooseTarget(targets); !status.ok()) return status;
    if (!CheckBaseline("without a fault")) return Conclude();
    const ServedRun first = baseline_;
    if (absl::Status status = RunBaseline(*target_); !status.ok()) return status;
    if (!CheckBaseline("without a fault when it runs a second time")) return Conclude();
    patterns_.emplace(first.commands, baseline_.commands);
    PointFilter filter = options_.filter;
    filter.range = baseline_.end.range;
    filter.replies_await_replicas = baseline_.replies_await_replicas;
    const PlannedPoints plan = PlanPoints(baseline_.commands, *patterns_, filter);
    report_.SetCommands(baseline_.commands.size(), plan.skipped_commands);
    if (!plan.points.empty()) {
      RunPoints(plan.points);
      if (report_.injected() == 0)
        report_.AddProblem("no fault was injected: no later run sent the commands again");
    } else if (!options_.driven) {
      report_.AddProblem(
          "no fault was injected: each command sets up the server, is left out by --skip, or can "
          "have none of the --faults");
    }
    return Conclude();
  }

 private:
  Duration LimitOr(Duration by_default) const {
    return options_.timeout_s ? Duration::Millis(static_cast<int64_t>(*options_.timeout_s * 1000))
                              : by_default;
  }

  std::string EndText(const ProgramEnd& end) const {
    return end.timed_out ? fmt::format("{} within {:g} s", kNoEnd, limit_.seconds())
                         : fmt::format("exit code {}", end.code);
  }

  // ---- without a fault ----

  absl::Status RunBaseline(const SweepTarget& target, bool separates_ports = false) {
    auto run = ServeOnce(
        target.setup, {.program = &program_, .limit = limit_, .separates_ports = separates_ports});
    if (!run.ok()) return run.status();
    target_ = &target;
    baseline_ = *std::move(run);
    return absl::OkStatus();
  }

  absl::Status ChooseTarget(std::span<const SweepTarget> targets) {
    const bool offers_differ = targets.front().setup.form.offer != targets.back().setup.form.offer;
    if (absl::Status status = RunBaseline(targets.front(), offers_differ); !status.ok())
      return status;
    if (IsShellRefusal(baseline_.end)) return absl::OkStatus();
    const bool uses_simulator = baseline_.uses_simulator;
    const bool wants_cluster = offers_differ && baseline_.asked_for_slots;
    if (baseline_.passed() && !uses_simulator && !wants_cluster) return absl::OkStatus();
    for (size_t i = 1; i < targets.size(); ++i) {
      if (TryTarget(targets[uses_simulator ? targets.size() - i : i])) break;
    }
    return absl::OkStatus();
  }

  // Switches to `target` if the program passes on it, and returns whether it does.
  bool TryTarget(const SweepTarget& target) {
    fmt::print(stderr, "Trying {}.\n", FlagsOf(target.setup.form));
    // A client without cluster support may retry after MOVED for ever.
    const Duration expected = baseline_.end.timed_out ? Duration{} : baseline_.took * kSlowdownMax;
    auto run = ServeOnce(target.setup, {.program = &program_,
                                        .limit = LimitOr(std::max(expected, kFirstHangLimit)),
                                        .cluster_client_limit = limit_});
    if (!run.ok()) {
      ReportServeError(run.status());
      return false;
    }
    const bool passes = run->passed();
    // If a cluster client fails everywhere, its output on a cluster shows why.
    const bool shows_cause = !baseline_.passed() && run->asked_for_slots &&
                             target_->setup.form.offer != target.setup.form.offer;
    if (passes || shows_cause) {
      target_ = &target;
      baseline_ = *std::move(run);
    }
    return passes;
  }

  std::string BaselineHint() const {
    if (options_.driven) return "";
    if (IsShellRefusal(baseline_.end)) return "; the shell cannot find or run a command";
    if (!baseline_.connected)
      return "; it must connect to $REDIS_URL, or --port must name the port that it uses";
    if (baseline_.passed()) return "";
    if (target_->setup.form.offer == Offer::kCluster && !baseline_.asked_for_slots)
      return "; a client without cluster support needs --as shard or --as endpoint";
    return baseline_.clock_hint.empty() ? "" : "; " + baseline_.clock_hint;
  }

  bool CheckBaseline(std::string_view when) {
    report_.SetCommands(baseline_.commands.size(), 0);
    std::string problem;
    if (!baseline_.passed() || !baseline_.idle_traps.empty()) {
      problem = fmt::format("the program fails {} ({})", when,
                            baseline_.passed() ? baseline_.idle_traps[0] : EndText(baseline_.end));
    } else if (baseline_.commands.empty()) {
      problem = "the program sent no command, so no fault was injected";
    } else if (baseline_.commands.size() == Relay::kCommandsMax) {
      problem = fmt::format("a sweep takes fewer than {} commands; sweep a part of the suite",
                            Relay::kCommandsMax);
    } else {
      return true;
    }
    report_.AddProblem(problem + BaselineHint() + "\n" +
                       QuotedOutput(OutputTail(baseline_.end.output, kBaselineLinesShown)));
    return false;
  }

  // ---- with faults ----

  void RunPoints(const std::vector<FaultPoint>& points) {
    const uint64_t cores = std::max(1U, std::thread::hardware_concurrency());
    const uint64_t jobs = std::min(options_.jobs == 0 ? cores : options_.jobs, points.size());
    const auto jobs_of_core = static_cast<int64_t>((jobs + cores - 1) / cores);
    const Duration limit = baseline_.took * kSlowdownMax * jobs_of_core +
                           target_->setup.form.fault_time + kLimitMargin;
    fault_limit_ = Duration::Seconds(limit.millis() / 1000);
    fmt::print(stderr, "Without a fault: {} commands in {:.1f} s, {}. {} runs, {} at a time.\n",
               baseline_.commands.size(), baseline_.took.seconds(), FlagsOf(target_->setup.form),
               points.size(), jobs);
    Progress progress(points.size(), Progress::InLogs::kTenths);
    const pid_t parent = ::getppid();
    const bool finished = PlaySeeds<PackedRun>(
        {.first = 0, .last = points.size() - 1, .jobs = jobs},
        [&](uint64_t i) { return RunPoint(points[i]); },
        [&](uint64_t i, PackedRun run) {
          progress.Show(i + 1, "runs");
          if (target_->setup.ends_with_parent && ::getppid() != parent)
            run.problem.Set("the parent process has ended");
          return Record(points[i], run, progress);
        });
    if (!finished) report_.AddProblem("a worker process died");
  }

  // Runs that are expected to hang if one of them does.
  std::string HangGroup(const FaultPoint& point) const {
    return std::string(point.fault->outcome) + patterns_->Of(baseline_.commands[point.number - 1]);
  }

  // Runs in a worker process, if there are several jobs.
  PackedRun RunPoint(const FaultPoint& point) {
    using Result = FaultRun::Result;
    PackedRun packed{};
    packed.result = Result::kLeftOut;
    if (hung_in_worker_.contains(HangGroup(point))) return packed;
    const bool is_outage = point.fault->kind == CommandFault::Kind::kOutage;
    const Duration limit = is_outage ? fault_limit_ + kBackoffMargin : fault_limit_;
    limit_ = LimitOr(hung_in_worker_.empty() ? std::max(limit, kFirstHangLimit) : limit);
    const auto run = ServeOnce(target_->setup, {&program_, point, limit_});
    if (!run.ok()) {
      packed.problem.Set(MessageOf(run.status()));
      return packed;
    }
    if (point.number <= run->commands.size()) {
      packed.command.Set(run->commands[point.number - 1].shown);
      packed.pattern.Set(patterns_->Of(run->commands[point.number - 1]));
    }
    if (run->passed()) {
      packed.result = run->fault_waits ? Result::kMissed : Result::kPassed;
      return packed;
    }
    packed.result = run->fault_began ? Result::kFailed : Result::kFailedWithoutFault;
    const ProgramEnd& end = run->end;
    if (end.timed_out) hung_in_worker_.insert(HangGroup(point));
    const ProgramError error =
        end.timed_out ? ProgramError{std::string(kNoEnd), OutputTail(end.output, kHangLinesShown)}
                      : ReadProgramError(end.output, end.code, baseline_.end.output);
    packed.end.Set(EndText(end));
    packed.error.Set(error.name);
    packed.excerpt.Set(error.excerpt);
    packed.lines_after_error = error.lines_after;
    packed.has_assertion = error.has_assertion;
    packed.failed_test.Set(error.failed_test);
    return packed;
  }

  // False: the sweep cannot go on.
  bool Record(const FaultPoint& point, const PackedRun& run, const Progress& progress) {
    if (!run.problem.Get().empty()) {
      report_.AddProblem(run.problem.Get());
      return false;
    }
    // A worker knows only its own hangs. The report must not depend on the number of jobs.
    if (hung_.contains(HangGroup(point))) {
      report_.Add({point, FaultRun::Result::kLeftOut});
      return true;
    }
    if (run.error.Get() == kNoEnd) hung_.insert(HangGroup(point));
    const ProgramError error{run.error.Get(), run.excerpt.Get(), run.lines_after_error,
                             run.has_assertion, run.failed_test.Get()};
    const FaultRun unpacked{point, run.result,   run.command.Get(), run.pattern.Get(),
                            error, run.end.Get()};
    // A sweep that is interrupted prints no report.
    if (report_.Add(unpacked) && !unpacked.ErrorSurfaced() && announced_++ < kAnnouncedMax) {
      progress.Clear();
      fmt::print(stderr, "Found at {}: {}\n", point.Text(), unpacked.key().Text());
    }
    return true;
  }

  // Prints the report, and writes the file of details.
  absl::Status PrintReport() const {
    const std::string& path = options_.details_path;
    const std::string details = report_.Text();
    const auto save = [&] { return path.empty() ? SaveTemporary(details) : path; };
    // A test runner shows the report of each test by itself.
    fmt::print("{}", options_.driven ? details : report_.Summary(save));
    return path.empty() ? absl::OkStatus() : WriteText(path, details, std::ios::trunc);
  }

  absl::StatusOr<int> Conclude() {
    if (options_.driven) {
      fmt::print("{}\n", JsonObject({{"injected", report_.injected()}}).text());
    } else if (!report_.has_problems()) {
      report_.ShowUnusedAccepted();
    }
    if (absl::Status status = PrintReport(); !status.ok()) return status;
    const std::set<std::string> findings = report_.NewFindings();
    if (options_.accept_new && !report_.has_problems()) report_.AcceptAll();
    if (!options_.junit_path.empty()) {
      if (absl::Status status = WriteText(options_.junit_path, report_.Junit(), std::ios::trunc);
          !status.ok())
        return status;
    }
    if (report_.has_problems())
      return baseline_.end.timed_out ? 1 : std::max(baseline_.end.code, 1);
    if (!options_.accept_new) return findings.empty() ? 0 : 1;
    if (absl::Status status = AddAccepted(options_.accept_path, findings); !status.ok())
      return status;
    fmt::print("{} findings added to {}\n", findings.size(), options_.accept_path);
    return 0;
  }

  Program& program_;
  const SuiteOptions& options_;
  SweepReport report_;
  const SweepTarget* target_ = nullptr;
  ServedRun baseline_;
  std::optional<CommandPatterns> patterns_;
  Duration limit_;                               // of the current run
  Duration fault_limit_;                         // the default for runs with a fault
  std::set<std::string> hung_, hung_in_worker_;  // by HangGroup
  size_t announced_ = 0;
};

}  // namespace

int SweepSuite(Program& program, std::span<const SweepTarget> targets,
               const SuiteOptions& options) {
  CHECK(!targets.empty());
  // Workers and programs end with this process. The first process of a container ignores signals that it does not handle.
  for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(1); });
  auto accepted = ReadAccepted(options);
  if (!accepted.ok()) return ReportServeError(accepted.status());
  for (const std::string& path : {options.junit_path, options.details_path}) {
    if (path.empty()) continue;
    const absl::Status writable = WriteText(path, "", std::ios::trunc);
    if (!writable.ok()) return ReportServeError(writable);
  }
  const auto code = SuiteSweeper(program, options, *std::move(accepted)).Run(targets);
  return code.ok() ? *code : ReportServeError(code.status());
}

}  // namespace norn::scenarios::suite
