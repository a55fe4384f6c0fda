#include "scenarios/tools/serve/sweep_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>

#include "scenarios/tools/campaign/campaign_junit.h"

namespace norn::scenarios::suite {
namespace {

constexpr size_t kListedOfCauseMax = 6;
constexpr size_t kUnusedInSummaryMax = 2;

// The lines of a short excerpt before and after the error's line. Runners print the test's name before it, and its place after it.
constexpr size_t kShortLinesBefore = 2;
constexpr size_t kShortLinesAfter = 2;

// Whether the client gets no error from the fault.
bool IsSilentFault(const FaultRun& run) {
  using Kind = CommandFault::Kind;
  const Kind kind = run.point.fault->kind;
  return kind == Kind::kLoseWrite || kind == Kind::kLoseLater || kind == Kind::kStaleRead;
}

bool TimedOut(const FaultRun& run) {
  return run.error.name == kTimeoutError || run.error.name.find("Timeout") != std::string::npos;
}

// The order of causes in a report.
enum class CauseRank : uint8_t {
  kSilentWrongResult,  // an assertion failed, and the client had no error to handle
  kWrongResult,        // an assertion failed after another fault
  kSilentFailure,      // the client had no error to handle, and the tests failed in another way
  kOtherFailure,
  kSurfacedError,
};

CauseRank RankOfRun(const FaultRun& run) {
  if (run.ErrorSurfaced()) return CauseRank::kSurfacedError;
  if (IsAssertionName(run.error.name))
    return IsSilentFault(run) ? CauseRank::kSilentWrongResult : CauseRank::kWrongResult;
  return IsSilentFault(run) ? CauseRank::kSilentFailure : CauseRank::kOtherFailure;
}

// A client that does not retry fails at every command, for one reason.
std::string CauseName(const FaultRun& run) {
  if (!run.ErrorSurfaced()) return run.key().Text();
  if (run.error.name != kConnectionError) return run.error.name;
  return run.point.fault->kind == CommandFault::Kind::kOutage ? "outage" : "closed connection";
}

size_t LinesOfText(std::string_view text) {
  return static_cast<size_t>(std::ranges::count(text, '\n'));
}

std::string AcceptLines(const std::vector<const FaultRun*>& runs) {
  std::set<std::string> lines, general;
  for (const FaultRun* const run : runs) {
    FindingKey key = run->key();
    lines.insert(key.Text());
    key.pattern = "any";
    if (run->ErrorSurfaced()) key.error = kSurfacedWord;
    general.insert(key.Text());
  }
  std::string text;
  for (const std::string& line : lines.size() > kListedOfCauseMax ? general : lines)
    text += "  accept: " + line + "\n";
  return text;
}

// Returns the one line for all surfaced errors, or "" if there are none.
std::string SurfacedLine(const std::vector<std::vector<const FaultRun*>>& causes) {
  std::map<std::string, size_t> counts;
  size_t total = 0;
  for (const auto& runs : causes) {
    if (!runs.front()->ErrorSurfaced()) continue;
    counts[runs.front()->error.name] += runs.size();
    total += runs.size();
  }
  if (total == 0) return "";
  std::string text =
      fmt::format("Errors that only surfaced in the tests: {} run{}", total, total == 1 ? "" : "s");
  const char* separator = " (";
  for (const auto& [name, count] : counts)
    text += fmt::format("{}{}: {}", std::exchange(separator, ", "), name, count);
  return text + ")\n";
}

std::string JunitCase(std::string_view group, std::string_view name, std::string_view body) {
  return fmt::format("    <testcase classname=\"{}\" name=\"{}\">{}</testcase>\n", XmlText(group),
                     XmlText(name), body);
}

std::string JunitFailure(std::string_view text) {
  return fmt::format("<failure message=\"{}\">{}</failure>",
                     XmlText(text.substr(0, text.find('\n'))), XmlText(text));
}

}  // namespace

FindingKey FaultRun::key() const {
  FindingKey key{std::string(point.fault->outcome), pattern, error.name};
  if (error.has_assertion && !IsAssertionName(error.name)) {
    key.error = ErrorSurfaced() ? kSurfacedWord : kAssertionError;
  }
  return key;
}

bool FaultRun::IsAcceptedBy(const FindingKey& line) const {
  return line.Accepts(key()) ||
         (ErrorSurfaced() &&
          line.Accepts({std::string(point.fault->outcome), pattern, std::string(kSurfacedWord)}));
}

bool FaultRun::ErrorSurfaced() const {
  using Kind = CommandFault::Kind;
  const Kind kind = point.fault->kind;
  const bool delays = kind == Kind::kLateReply || kind == Kind::kOutage;
  return error.name == kConnectionError || error.name == kUncommittedError ||
         (delays && TimedOut(*this));
}

std::string QuotedOutput(const std::string& excerpt) {
  std::string text;
  for (const char c : excerpt) {
    if (text.empty() || text.back() == '\n') text += "  | ";
    text += c;
  }
  return text;
}

void SweepReport::SetCommands(size_t sent, size_t skipped) {
  commands_ = sent;
  skipped_commands_ = skipped;
}

bool SweepReport::Add(FaultRun run) {
  if (run.result == FaultRun::Result::kFailedWithoutFault && Count(run.result) == 0) {
    AddProblem(fmt::format(
        "the run for {} failed before its fault ({}): the program is flaky, or its runs share "
        "files or ports\n{}",
        run.point.Text(), run.end, QuotedOutput(run.error.excerpt)));
  }
  runs_.push_back(std::move(run));
  return IsNew(runs_.back()) && cause_names_.insert(CauseName(runs_.back())).second;
}

size_t SweepReport::Count(FaultRun::Result result) const {
  return static_cast<size_t>(std::ranges::count(runs_, result, &FaultRun::result));
}

size_t SweepReport::injected() const {
  return Count(FaultRun::Result::kPassed) + Count(FaultRun::Result::kFailed);
}

bool SweepReport::IsNew(const FaultRun& run) const {
  return run.result == FaultRun::Result::kFailed &&
         std::ranges::none_of(accepted_,
                              [&run](const auto& line) { return run.IsAcceptedBy(line); });
}

std::set<std::string> SweepReport::NewFindings() const {
  std::set<std::string> lines;
  for (const FaultRun& run : runs_) {
    if (IsNew(run)) lines.insert(run.key().Text());
  }
  return lines;
}

std::vector<std::string> SweepReport::UnusedAccepted() const {
  std::vector<std::string> lines;
  for (const FindingKey& line : accepted_) {
    const auto uses = [&line](const FaultRun& run) {
      return run.result == FaultRun::Result::kFailed && run.IsAcceptedBy(line);
    };
    const auto tests = [&line](const FaultRun& run) {
      const bool struck =
          run.result == FaultRun::Result::kPassed || run.result == FaultRun::Result::kFailed;
      return struck && FindingKey{line.outcome, line.pattern, "any"}.Accepts(run.key());
    };
    if (std::ranges::any_of(runs_, tests) && std::ranges::none_of(runs_, uses))
      lines.push_back(line.Text());
  }
  return lines;
}

std::vector<SweepReport::Runs> SweepReport::Causes() const {
  std::multimap<std::pair<CauseRank, uint64_t>, const FaultRun*> ranked;
  for (const FaultRun& run : runs_) {
    if (IsNew(run)) ranked.emplace(std::pair(RankOfRun(run), run.point.number), &run);
  }
  std::vector<Runs> causes;
  std::map<std::string, size_t> indexes;
  for (const auto& [rank, run] : ranked) {
    const auto [entry, added] = indexes.emplace(CauseName(*run), causes.size());
    if (added) causes.emplace_back();
    causes[entry->second].push_back(run);
  }
  return causes;
}

std::string SweepReport::CauseText(const Runs& runs, Detail detail) const {
  const FaultRun& first = *runs.front();
  std::string text = fmt::format("FAILS at command {}, {}: {}\n", first.point.number,
                                 first.point.fault->doc, first.command);
  if (!first.error.failed_test.empty()) text += "  failed: " + first.error.failed_test + "\n";
  if (detail == Detail::kBrief) {
    if (first.error.failed_test.empty()) text += QuotedOutput(first.error.ShortExcerpt(0, 0));
    return text + AcceptLines(runs);
  }
  text += "  " + first.end;
  if (!first.end.starts_with(first.error.name)) text += ", " + first.error.name;
  text += "\n" + QuotedOutput(detail == Detail::kFull
                                  ? first.error.excerpt
                                  : first.error.ShortExcerpt(kShortLinesBefore, kShortLinesAfter));
  if (runs.size() > 1) {
    text += fmt::format("  the same in {} more:", runs.size() - 1);
    for (size_t i = 1; i < std::min(runs.size(), kListedOfCauseMax + 1); ++i)
      text += " " + runs[i]->point.Text();
    text += runs.size() > kListedOfCauseMax + 1 ? " ...\n" : "\n";
  }
  return text + "  repeat: " + repeat_line_(first.point) + "\n" + AcceptLines(runs);
}

std::vector<std::string> SweepReport::FitCauses(const std::vector<Runs>& causes,
                                                size_t lines_max) const {
  std::vector<std::string> texts;
  size_t lines = 0;
  for (const Runs& runs : causes) {
    std::string text =
        texts.empty() ? CauseText(runs, Detail::kShort) + "\n" : CauseText(runs, Detail::kBrief);
    if (!texts.empty() && lines + LinesOfText(text) > lines_max) break;
    lines += LinesOfText(text);
    texts.push_back(std::move(text));
  }
  // Spare lines go to more detail, in the order of rank.
  for (const Detail detail : {Detail::kShort, Detail::kFull}) {
    for (size_t i = 0; i < texts.size(); ++i) {
      std::string text = CauseText(causes[i], detail) + "\n";
      lines = lines - LinesOfText(texts[i]) + LinesOfText(text);
      if (lines > lines_max) return texts;
      texts[i] = std::move(text);
    }
  }
  return texts;
}

std::string SweepReport::UnusedLines(size_t lines_max) const {
  if (!shows_unused_) return "";
  const std::vector<std::string> lines = UnusedAccepted();
  if (lines.size() > lines_max)
    return fmt::format("accepted, and not found: {} lines\n", lines.size());
  std::string text;
  for (const std::string& line : lines) text += "accepted, and not found: " + OutputTail(line, 1);
  return text;
}

std::string SweepReport::Remarks() const {
  std::string text;
  for (const std::string& problem : problems_)
    text += "ERROR: " + problem + (problem.ends_with('\n') ? "" : "\n");
  return text;
}

std::string SweepReport::Counts() const {
  using Result = FaultRun::Result;
  const std::vector<Runs> causes = Causes();
  size_t failed = 0;
  for (const Runs& runs : causes) failed += runs.size();
  std::string text =
      fmt::format("{} commands, {} runs with a fault: {} failed", commands_, injected(), failed);
  const auto add = [&text](size_t count, std::string_view what) {
    if (count > 0) text += fmt::format(", {} {}", count, what);
  };
  add(causes.size(), causes.size() == 1 ? "cause" : "causes");
  add(Count(Result::kFailed) - failed, "accepted");
  add(Count(Result::kMissed) + Count(Result::kFailedWithoutFault), "without their fault");
  add(Count(Result::kLeftOut), "left out after a similar run hung");
  add(skipped_commands_, skipped_commands_ == 1 ? "command skipped" : "commands skipped");
  return text + "\n";
}

std::string SweepReport::Text() const {
  const std::vector<Runs> causes = Causes();
  std::string text;
  for (const Runs& runs : causes) text += CauseText(runs, Detail::kFull) + "\n";
  return text + SurfacedLine(causes) + UnusedLines(accepted_.size()) + Remarks() + Counts();
}

std::string SweepReport::Summary(const std::function<std::string()>& save_details) const {
  std::vector<Runs> causes = Causes();
  const std::string surfaced = SurfacedLine(causes);
  const std::string end = UnusedLines(kUnusedInSummaryMax) + Remarks() + Counts();
  // If all errors only surfaced, the first one serves as an example of why the sweep fails.
  while (causes.size() > 1 && causes.back().front()->ErrorSurfaced()) causes.pop_back();
  // Two lines name the causes that are left out, and the place of the details.
  const size_t other_lines = std::min(LinesOfText(surfaced + end) + 2, kScreenLines);
  const std::vector<std::string> shown = FitCauses(causes, kScreenLines - other_lines);
  std::string text;
  for (const std::string& cause : shown) text += cause;
  if (const size_t more = causes.size() - shown.size(); more > 0) {
    const auto wrong =
        std::count_if(causes.begin() + static_cast<std::ptrdiff_t>(shown.size()), causes.end(),
                      [](const Runs& runs) { return IsAssertionName(runs.front()->error.name); });
    text += fmt::format("Not shown: {} more cause{}, {} with a failed assertion\n", more,
                        more == 1 ? "" : "s", wrong);
  }
  text += surfaced;
  if (text + end != Text()) text += "Details: " + save_details() + "\n";
  return text + end;
}

std::string SweepReport::Junit() const {
  std::map<std::pair<std::string_view, std::string_view>, Runs> cases;
  for (const FaultRun& run : runs_) {
    if (run.result == FaultRun::Result::kPassed || run.result == FaultRun::Result::kFailed)
      cases[{run.point.fault->outcome, run.pattern}].push_back(&run);
  }
  std::string problems;
  for (const std::string& problem : problems_) problems += problem + "\n";
  std::string text =
      JunitCase("sweep", "faults are injected", has_problems() ? JunitFailure(problems) : "");
  size_t failures = has_problems() ? 1 : 0, skipped = 0;
  for (auto& [name, runs] : cases) {
    const bool fails = std::ranges::count(runs, FaultRun::Result::kFailed, &FaultRun::result) > 0;
    std::erase_if(runs, [this](const FaultRun* run) { return !IsNew(*run); });
    std::string body;
    if (!runs.empty()) {
      ++failures;
      std::ranges::stable_sort(runs, {}, [](const FaultRun* run) { return RankOfRun(*run); });
      body = JunitFailure(CauseText(runs, Detail::kFull));
    } else if (fails) {
      ++skipped;
      body = "<skipped message=\"an accepted finding\"/>";
    }
    text += JunitCase(name.first, name.second, body);
  }
  return fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
      "<testsuites name=\"norn-sim serve\" tests=\"{0}\" failures=\"{1}\">\n"
      "  <testsuite name=\"sweep\" tests=\"{0}\" failures=\"{1}\" skipped=\"{2}\">\n"
      "{3}  </testsuite>\n</testsuites>\n",
      cases.size() + 1, failures, skipped, text);
}

}  // namespace norn::scenarios::suite
