#pragma once
// Collects the runs of a sweep, groups the failures by cause, ranks the causes, and writes the result as text and as JUnit XML.
// Wrong results come first, then other failures, and last the errors that the client only passed on to the tests.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/tools/serve/accepted_findings.h"
#include "scenarios/tools/serve/fault_points.h"
#include "scenarios/tools/serve/program_error.h"

namespace norn::scenarios::suite {

struct FaultRun {
  enum class Result : uint8_t {
    kPassed,
    kFailed,
    kMissed,              // it passed, and never sent the command
    kFailedWithoutFault,  // it failed, and never sent the command
    kLeftOut,             // an earlier run with that outcome and pattern did not end
  };

  FaultPoint point;
  Result result = Result::kPassed;
  std::string command = {};
  std::string pattern = {};
  ProgramError error = {};
  std::string end = {};  // "exit code 1", "no end within 7 s"

  // The line that accepts this run's failure. For a failed assertion, its error is an assertion's name or kSurfacedWord, so that a
  // line for another error does not accept it.
  FindingKey key() const;
  // Whether the line of a file of accepted findings covers this run's failure.
  bool IsAcceptedBy(const FindingKey& line) const;
  // Whether the run failed only because the fault's own error reached the tests.
  bool ErrorSurfaced() const;
};

class SweepReport {
 public:
  // The height of a terminal, which the summary does not exceed unless the sweep has problems.
  static constexpr size_t kScreenLines = 24;

  // Returns the command line that repeats a run.
  using RepeatLine = std::function<std::string(const FaultPoint&)>;

  SweepReport(std::vector<FindingKey> accepted, RepeatLine repeat_line)
      : accepted_(std::move(accepted)), repeat_line_(std::move(repeat_line)) {}

  void SetCommands(size_t sent, size_t skipped);
  // Returns whether the run is the first new failure of its cause.
  bool Add(FaultRun run);
  // A reason why the sweep has no valid result. No file can accept it.
  void AddProblem(std::string text) { problems_.push_back(std::move(text)); }
  // Makes Text() and Summary() report UnusedAccepted().
  void ShowUnusedAccepted() { shows_unused_ = true; }
  void AcceptAll() { accepted_.push_back({"any", "any", "any"}); }

  bool has_problems() const { return !problems_.empty(); }
  // The number of runs whose fault struck.
  size_t injected() const;
  // As lines of the file of accepted findings.
  std::set<std::string> NewFindings() const;
  // Those whose outcome and command were tried, and which no failure needs.
  std::vector<std::string> UnusedAccepted() const;

  // Every cause in full, in the order of rank. The last line has the counts.
  std::string Text() const;
  // The causes of the highest rank that fit a screen, one line for all surfaced errors, and the counts. If that leaves out a part of
  // Text(), calls `save_details`, and prints the place that it returns.
  std::string Summary(const std::function<std::string()>& save_details) const;
  // A test case for each outcome and pattern, so that names stay the same from run to run.
  std::string Junit() const;

 private:
  using Runs = std::vector<const FaultRun*>;
  enum class Detail : uint8_t {
    kBrief,  // the failed test or else the error's line, and the accept lines
    kShort,  // everything, with a short excerpt
    kFull,
  };

  size_t Count(FaultRun::Result result) const;
  bool IsNew(const FaultRun& run) const;
  // The new failures, in the order of rank, and then of their first commands.
  std::vector<Runs> Causes() const;
  std::string CauseText(const Runs& runs, Detail detail) const;
  // Returns as many of the first causes as fit into `lines_max` lines, and at least one.
  std::vector<std::string> FitCauses(const std::vector<Runs>& causes, size_t lines_max) const;
  // A line for each unused accepted finding, or one line with their number if there are more than `lines_max`.
  std::string UnusedLines(size_t lines_max) const;
  // The notes and problems that follow the causes.
  std::string Remarks() const;
  std::string Counts() const;

  std::vector<FindingKey> accepted_;
  const RepeatLine repeat_line_;
  bool shows_unused_ = false;
  size_t commands_ = 0;
  size_t skipped_commands_ = 0;
  std::vector<FaultRun> runs_;
  std::set<std::string> cause_names_;
  std::vector<std::string> problems_;
};

// The program's output, with a bar before each line.
std::string QuotedOutput(const std::string& excerpt);

}  // namespace norn::scenarios::suite
