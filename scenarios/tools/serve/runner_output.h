#pragma once
// The forms in which test runners and runtimes print a failed assertion or an exception.

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace norn::scenarios::suite {

inline constexpr std::string_view kAssertionError = "AssertionError";
inline constexpr std::string_view kConnectionError = "connection error";
inline constexpr std::string_view kUncommittedError = "UNCOMMITTED";
inline constexpr std::string_view kTimeoutError = "timeout";
inline constexpr size_t kErrorNameBytesMax = 80;

struct ReportedError {
  // One of the constants above, or the type of an exception. An assertion that only says "no error was expected" is named by the
  // client's error that it quotes.
  std::string_view name;
  // Whether the error is known to have failed a test. Other errors may be log lines of a program that recovered.
  bool fails_test = false;
  // Whether a check of the test reported it, also if `name` is the error that the check quotes.
  bool from_assertion = false;
};

// Returns the error that `lines[at]` reports, if any. The name may point into `lines`, which has no blank lines.
std::optional<ReportedError> ErrorReportedAt(std::span<const std::string> lines, size_t at);

// The same for pytest's reports of one line: "test_x.py:12: ERROR" of --tb=line, and the summary "FAILED test_x.py::test_y - ERROR",
// which is cut to the terminal's width.
std::optional<ReportedError> PytestLineErrorAt(std::span<const std::string> lines, size_t at);
std::optional<ReportedError> PytestSummaryErrorAt(std::span<const std::string> lines, size_t at);

// Returns kConnectionError or kUncommittedError if the text has a client's message for such an error, and otherwise "".
std::string_view ClientErrorIn(std::string_view text);

// Whether the error's name is that of a failed assertion.
bool IsAssertionName(std::string_view name);

// Removes the indentation, and the comment sign of TAP.
std::string_view Unindented(std::string_view line);

// Whether the unindented line is a stack frame, source code or the beginning of a report's next section.
bool EndsErrorMessage(std::string_view line);

// Whether the line is a stack frame of JavaScript, Java or .NET.
bool IsStackFrame(std::string_view line);

}  // namespace norn::scenarios::suite
