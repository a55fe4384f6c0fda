#include "scenarios/tools/serve/sweep_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "scenarios/tools/campaign/campaign_junit.h"

namespace norn::scenarios::suite {
namespace {

constexpr size_t kListedOfCauseMax = 6;

// A client that does not retry fails at every command, for one reason.
std::string CauseName(const FaultRun& run) {
  using Kind = CommandFault::Kind;
  const Kind kind = run.point.fault->kind;
  const std::string& error = run.error.name;
  if (error == kConnectionError) return kind == Kind::kOutage ? "outage" : "closed connection";
  const bool times_out = kind == Kind::kLateReply && error.find("Timeout") != std::string::npos;
  if (times_out || error == kUncommittedError) return error;
  return run.key().Text();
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
                              [key = run.key()](const auto& line) { return line.Accepts(key); });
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
      return run.result == FaultRun::Result::kFailed && line.Accepts(run.key());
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
  std::multimap<uint64_t, const FaultRun*> by_command;
  for (const FaultRun& run : runs_) {
    if (IsNew(run)) by_command.emplace(run.point.number, &run);
  }
  std::vector<Runs> causes;
  std::map<std::string, size_t> indexes;
  for (const auto& [number, run] : by_command) {
    const auto [entry, added] = indexes.emplace(CauseName(*run), causes.size());
    if (added) causes.emplace_back();
    causes[entry->second].push_back(run);
  }
  return causes;
}

std::string SweepReport::CauseText(const Runs& runs) const {
  const FaultRun& first = *runs.front();
  std::string text = fmt::format("FAILS at command {}, {}: {}\n  {}", first.point.number,
                                 first.point.fault->doc, first.command, first.end);
  if (!first.end.starts_with(first.error.name)) text += ", " + first.error.name;
  text += "\n" + QuotedOutput(first.error.excerpt);
  if (runs.size() > 1) {
    text += fmt::format("  the same in {} more:", runs.size() - 1);
    for (size_t i = 1; i < std::min(runs.size(), kListedOfCauseMax + 1); ++i)
      text += " " + runs[i]->point.Text();
    text += runs.size() > kListedOfCauseMax + 1 ? " ...\n" : "\n";
  }
  text += "  repeat: " + repeat_line_(first.point) + "\n";
  std::set<std::string> lines, general;
  for (const FaultRun* const run : runs) {
    FindingKey key = run->key();
    lines.insert(key.Text());
    key.pattern = "any";
    general.insert(key.Text());
  }
  for (const std::string& line : lines.size() > kListedOfCauseMax ? general : lines)
    text += "  accept: " + line + "\n";
  return text;
}

std::string SweepReport::Summary() const {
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
  std::string text;
  for (const Runs& runs : Causes()) text += CauseText(runs) + "\n";
  for (const std::string& problem : problems_)
    text += "ERROR: " + problem + (problem.ends_with('\n') ? "" : "\n");
  return text + Summary();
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
      body = JunitFailure(CauseText(runs));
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
