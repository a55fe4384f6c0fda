#include "scenarios/tools/serve/program_error.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "engine/base/plain_text.h"
#include "scenarios/tools/serve/test_names.h"

namespace norn::scenarios::suite {
namespace {

constexpr size_t kOutputLineBytesMax = 240;
constexpr size_t kExcerptLines = 14;
constexpr size_t kLinesAfterError = 4;
static_assert(kExcerptLines * (kOutputLineBytesMax + 8) <= ProgramError::kExcerptBytesMax);
static_assert(2 * (kOutputLineBytesMax + 8) <= ProgramError::kFailedTestBytesMax);

// Drops colours, and replaces what a terminal would act on or XML cannot hold.
std::string PrintableLine(std::string_view rest) {
  std::string line;
  while (!rest.empty() && line.size() < kOutputLineBytesMax) {
    if (rest.starts_with("\x1b[")) {
      const size_t end = rest.find_first_not_of("0123456789;?", 2);
      rest.remove_prefix(std::min(end, rest.size() - 1) + 1);
      continue;
    }
    const std::string_view one = rest.substr(0, Utf8CharacterBytes(rest));
    const bool unprintable = one.empty() || (absl::ascii_iscntrl(one[0]) && one != "\t") ||
                             (one >= "\u0080" && one <= "\u009f") || one == "\xef\xbf\xbe" ||
                             one == "\xef\xbf\xbf";
    line += unprintable ? "?" : one;
    rest.remove_prefix(std::max<size_t>(one.size(), 1));
  }
  absl::StripTrailingAsciiWhitespace(&line);
  return rest.empty() ? line : line + "...";
}

std::vector<std::string> PrintableLines(std::string_view rest) {
  std::vector<std::string> lines;
  while (!rest.empty()) {
    const size_t end = std::min(rest.find_first_of("\r\n"), rest.size());
    std::string line = PrintableLine(rest.substr(0, end));
    if (!line.empty()) lines.push_back(std::move(line));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return lines;
}

std::string LastLines(std::span<const std::string> lines, size_t count) {
  std::string text;
  for (const std::string& line : lines.last(std::min(count, lines.size()))) text += line + "\n";
  return text;
}

std::string WithoutDigits(std::string line) {
  std::erase_if(line, absl::ascii_isdigit);
  return line;
}

// Tells whether a line of output also appears when the program passes.
using IsHarmless = std::function<bool(const std::string& line)>;

struct LocatedError {
  std::string_view name;  // "": the output names no error
  size_t line = 0;
  bool has_known_form = true;
};

// Returns the first failed assertion, or else the last error: programs also log errors from which they recover.
std::optional<LocatedError> DecisiveError(std::span<const std::string> lines,
                                          const IsHarmless& is_harmless,
                                          decltype(ErrorReportedAt) error_at) {
  std::optional<LocatedError> found;
  bool test_failed = false;
  for (size_t i = 0; i < lines.size(); ++i) {
    if (is_harmless(lines[i])) continue;
    const std::optional<ReportedError> error = error_at(lines, i);
    if (!error) continue;
    // A failed test can leave its client unusable, so that later tests time out. An error without a type explains no more than that.
    if (test_failed && (error->name == kTimeoutError || error->name == "Error")) continue;
    found = {error->name, i};
    if (IsAssertionName(error->name)) break;
    test_failed |= error->fails_test;
  }
  return found;
}

// Tries the forms from the most detailed to the shortest, and then takes the last line.
LocatedError LocateError(std::span<const std::string> lines, const IsHarmless& is_harmless) {
  for (const auto error_at : {ErrorReportedAt, PytestLineErrorAt, PytestSummaryErrorAt}) {
    if (const std::optional<LocatedError> found = DecisiveError(lines, is_harmless, error_at))
      return *found;
  }
  return {is_harmless(lines.back()) ? "" : ClientErrorIn(lines.back()), lines.size() - 1, false};
}

bool ReportsFailedAssertion(std::span<const std::string> lines, const IsHarmless& is_harmless) {
  for (size_t i = 0; i < lines.size(); ++i) {
    if (is_harmless(lines[i])) continue;
    const std::optional<ReportedError> error = ErrorReportedAt(lines, i);
    if (error && error->from_assertion) return true;
  }
  return false;
}

std::string FailedTestText(std::span<const std::string> lines, const LocatedError& error) {
  const FailedTest test = error.has_known_form ? TestOfErrorAt(lines, error.line)
                                               : FirstFailedTest(lines).value_or(FailedTest());
  const std::string_view separator = test.name.empty() || test.message.empty() ? "" : ": ";
  return fmt::format("{}{}{}", PrintableLine(test.name), separator, PrintableLine(test.message));
}

// Sets the excerpt to the lines around `lines[at]`. Of each stack it keeps only the first frame.
void SetExcerpt(std::span<const std::string> lines, size_t at, ProgramError& error) {
  std::vector<std::string> kept;
  size_t lines_after = 0;
  for (size_t i = 0; i < lines.size() && lines_after < kLinesAfterError; ++i) {
    if (i > 0 && IsStackFrame(lines[i]) && IsStackFrame(lines[i - 1])) continue;
    kept.push_back(lines[i]);
    if (i > at) ++lines_after;
  }
  error.excerpt = LastLines(kept, kExcerptLines);
  error.lines_after = lines_after;
}

}  // namespace

ProgramError ReadProgramError(std::string_view output, int exit_code,
                              std::string_view passing_output) {
  std::set<std::string> harmless;
  for (const std::string& line : PrintableLines(passing_output))
    harmless.insert(WithoutDigits(line));
  const IsHarmless is_harmless = [&harmless](const std::string& line) {
    return harmless.contains(WithoutDigits(line));
  };
  const std::vector<std::string> lines = PrintableLines(output);
  const std::string unnamed = fmt::format("exit code {}", exit_code);
  if (lines.empty()) return {unnamed, ""};
  const LocatedError decisive = LocateError(lines, is_harmless);
  ProgramError error{decisive.name.empty() ? unnamed : std::string(decisive.name), ""};
  error.has_assertion = IsAssertionName(error.name) || ReportsFailedAssertion(lines, is_harmless);
  error.failed_test = FailedTestText(lines, decisive);
  SetExcerpt(lines, decisive.line, error);
  return error;
}

std::string ProgramError::ShortExcerpt(size_t before_max, size_t after_max) const {
  const std::vector<std::string> lines = absl::StrSplit(excerpt, '\n', absl::SkipEmpty());
  const size_t after = std::min(lines_after, after_max);
  const size_t end = lines.size() - std::min(lines_after - after, lines.size());
  return LastLines(std::span(lines).first(end), before_max + 1 + after);
}

std::string OutputTail(std::string_view output, size_t lines_max) {
  return LastLines(PrintableLines(output), lines_max);
}

}  // namespace norn::scenarios::suite
