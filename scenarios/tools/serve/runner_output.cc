#include "scenarios/tools/serve/runner_output.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "engine/base/glob.h"
#include "engine/base/words.h"

namespace norn::scenarios::suite {
namespace {

// An assertion's message can have many lines, such as those of a printed object.
constexpr size_t kMessageLinesMax = 12;
constexpr std::string_view kRustPanic = "panic";

// clang-format off
// Text that runners print before an error, in the order in which they combine it.
constexpr std::string_view kErrorPrefixes[] = {
    "E ", "[ERROR] ", "error: ", "PHP ", "Fatal error: ", "Uncaught ", "uncaught ", "(in promise) ", "Unhandled exception. ",
    "Unhandled rejection ", "Caused by: ", "[cause]: ", "=> ", "** (", "name: '", "[",
};

// Globs for failed assertions whose exception has no type or another type. A glob with a line break matches two lines.
constexpr std::string_view kAssertionGlobs[] = {
    "*.py:[0-9]*: assert *", "*.py:[0-9]*: AssertionError: *",              // pytest --tb=line
    "expect(*).*",                                                          // Jest, Bun
    "Error: expect(*).*",                                                   // Playwright
    "Error: expected * to *",                                               // expect.js
    "assert*(received*)",                                                   // Jest with node:assert
    "Expected * to *.",                                                     // Jasmine
    "Difference (- actual, + expected):", "Value is not *:",                // AVA
    "operator: *[eE]qual", "operator: ok", "operator: notOk",               // tape
    "code: 'ERR_ASSERTION'*",                                               // Node.js
    "*expected:*<*> but was:*<*", "*ComparisonFailure*", "*MultipleFailuresError*",  // JUnit
    "Failure/Error: *\nexpected*", "expected: *\ngot: *",                   // RSpec
    "Failure:\n*#test*", "*) Failure:\n*#test*", "Minitest::Assertion*",    // Minitest
    "Failed asserting that *",                                              // PHPUnit
    "*Assert.*() Failure*", "*Assert.* failed.*", "Expected: *\nBut was: *",  // xUnit, MSTest, NUnit
    "Assertion with * failed", "match (=) failed", "Expected truthy, got *",  // ExUnit
    "assertion *failed*",                                                   // Rust
    "*: Assertion * failed.", "Assertion failed: *",                        // C
    "*:[0-9]*: Failure", "*:[0-9]*: FAILED:",                               // GoogleTest, Catch2
    "Failed test *",                                                        // Perl
    "*_test.go:[0-9]*:\nError Trace:*",                                     // testify
};

// Globs for failures with a free text, which is either a client's error or the test's own complaint.
constexpr std::string_view kFreeTextGlobs[] = {
    "*_test.go:[0-9]*: *",     // Go
    "thread * panicked at *",  // Rust
    "Failed: *",               // Jasmine, pytest
};

// The lists below are in lower case.
constexpr std::string_view kConnectionPhrases[] = {
    "connectionerror", "connectionexception", "connectionfailure", "cannotconnect", "socketexception", "eoferror", "eofexception",
    "connection reset", "connection lost", "connection refused", "connection closed", "connection is closed", "closed the connection",
    "socket closed", "client is closed", "closed network connection", "error on connection", "server went away", "broken pipe",
    "unexpected end of file", "unexpected end of stream", "unexpected eof", ": eof", "\neof\n", "stream isn't writeable",
    "econnreset", "econnrefused", " epipe", "maxretriesperrequest", "max retries per request",
    "uncertain_state", "connection_broken", "nr_closed", "clusterdown", "masterdown", "masternotfound",
};
constexpr std::string_view kTimeoutPhrases[] = {
    "timeout of ", "timed out", "i/o timeout", "deadline exceeded", "did not complete within",
};
// Phrases of assertions that a call returned no error.
constexpr std::string_view kNoErrorPhrases[] = {
    "to not exist", "to be null", "to be undefined", "to be falsy", "to equal null", "to equal undefined", "to not throw",
    "tobenull", "tobeundefined", "tobefalsy", "not.tothrow", "resolves.", "instead of resolving", "got unwanted",
    "unexpected error", "unexpected exception", "expected no exception", "expected nil", ") is none", "err == nil",
};
constexpr std::string_view kComparisonPhrases[] = {"want", " expected ", "assertion"};
// clang-format on

bool HasPhrase(std::string_view text, std::span<const std::string_view> phrases) {
  const std::string lower = Lower(text);
  return std::ranges::any_of(phrases,
                             [&lower](auto phrase) { return lower.find(phrase) != lower.npos; });
}

std::string_view WithoutErrorPrefixes(std::string_view line) {
  line = Unindented(line);
  if (line.starts_with("Exception in thread \"") && line.find("\" ") != line.npos)
    line.remove_prefix(line.find("\" ") + 2);
  for (const std::string_view prefix : kErrorPrefixes) {
    if (line.starts_with(prefix)) line = Unindented(line.substr(prefix.size()));
  }
  return line;
}

bool MatchesForm(std::span<const std::string> lines, size_t at,
                 std::span<const std::string_view> globs) {
  const std::string one(WithoutErrorPrefixes(lines[at]));
  const std::string two =
      one + "\n" + std::string(at + 1 < lines.size() ? Unindented(lines[at + 1]) : "");
  return std::ranges::any_of(globs, [&](std::string_view glob) {
    return GlobMatch(glob, glob.find('\n') == glob.npos ? one : two);
  });
}

// Returns the name without its module if it is the name of an exception's type, and otherwise "".
std::string_view UnqualifiedType(std::string_view name) {
  name.remove_prefix(name.find_last_of(".:\\$") + 1);
  const bool plain =
      name.size() <= kErrorNameBytesMax && std::ranges::all_of(name, absl::ascii_isalnum);
  return plain && (name.ends_with("Error") || name.ends_with("Exception")) ? name : "";
}

// Returns the type of the exception that the line reports, or "". A source line in a trace reports none.
std::string_view ThrownType(std::string_view line) {
  if (line.find(":in ") != line.npos && line.ends_with(')')) {  // Ruby: "PLACE: MESSAGE (TYPE)"
    line.remove_suffix(1);
    return UnqualifiedType(line.substr(line.rfind('(') + 1));
  }
  const bool elixir = Unindented(line).starts_with("** (");
  line = WithoutErrorPrefixes(line);
  const std::string_view word = line.substr(0, line.find_first_of(elixir ? ")" : " '"));
  if (word.ends_with(':')) return UnqualifiedType(word.substr(0, word.size() - 1));
  const std::string_view after = line.substr(word.size());
  const bool reports = elixir || after.empty() || after == "'" || after == " {" ||
                       after.starts_with(" [") || after.starts_with(" : ") ||
                       after.starts_with(" at ");
  return reports ? UnqualifiedType(word) : "";
}

// Whether the unindented line is source code with its number, as in "12 | code" and "> 12 | code".
bool IsCodeFrameLine(std::string_view line) {
  if (line.starts_with('>')) line = Unindented(line.substr(1));
  const size_t digits = std::min(line.find_first_not_of("0123456789"), line.size());
  return digits > 0 && Unindented(line.substr(digits)).starts_with('|');
}

// Returns the lines of the message of the error at `lines[at]`, up to a stack frame, source code or the next section of the report.
std::string ErrorMessageAt(std::span<const std::string> lines, size_t at, size_t lines_max) {
  std::string message;
  for (size_t i = at; i < std::min(at + lines_max, lines.size()); ++i) {
    const std::string_view line = Unindented(lines[i]);
    if (i > at && EndsErrorMessage(line)) break;
    message.append(line).append("\n");
  }
  return message;
}

// Returns the message that Node.js prints in TAP above the field at `lines[at]`, or "" if that line is no such field.
std::string TapMessageAbove(std::span<const std::string> lines, size_t at) {
  const std::string_view field = Unindented(lines[at]);
  if (!field.starts_with("name: '") && !field.starts_with("code: '")) return "";
  for (size_t count = 1; count <= std::min(at, kMessageLinesMax); ++count) {
    if (Unindented(lines[at - count]).starts_with("error: "))
      return ErrorMessageAt(lines, at - count, count);
  }
  return "";
}

std::string_view ClientErrorOrTimeoutIn(std::string_view text) {
  const std::string_view error = ClientErrorIn(text);
  return error.empty() && HasPhrase(text, kTimeoutPhrases) ? kTimeoutError : error;
}

std::string_view AssertionName(std::string_view type, const std::string& message) {
  // In "TEXT: expected VALUE to be null", the text is the test's own and quotes no error.
  const size_t value = message.find(": expected ");
  const std::string_view quoted =
      ClientErrorOrTimeoutIn(std::string_view(message).substr(value == message.npos ? 0 : value));
  if (!quoted.empty() && HasPhrase(message, kNoErrorPhrases)) return quoted;
  return IsAssertionName(type) ? type : kAssertionError;
}

std::string_view FreeTextName(std::span<const std::string> lines, size_t at) {
  const std::string message = ErrorMessageAt(lines, at, lines[at].ends_with(':') ? 2 : 1);
  if (HasPhrase(message, kComparisonPhrases) || message.find("DID NOT RAISE") != message.npos)
    return AssertionName("", message);
  const std::string_view error = ClientErrorOrTimeoutIn(message);
  if (!error.empty()) return error;
  return message.find("unwrap()") == message.npos ? kAssertionError : kRustPanic;
}

std::optional<ReportedError> PytestErrorAfter(std::string_view line, std::string_view separator) {
  const size_t at = line.find(separator, line.find(".py:"));
  if (at == line.npos) return std::nullopt;
  line.remove_prefix(at + separator.size());
  const bool is_plain = line.starts_with("assert ") || line.starts_with("Failed: ");
  const std::string_view type = is_plain ? kAssertionError : ThrownType(line);
  if (type.empty()) return std::nullopt;
  const std::string_view error = IsAssertionName(type) ? "" : ClientErrorIn(line);
  return ReportedError{error.empty() ? type : error, true, IsAssertionName(type)};
}

}  // namespace

std::optional<ReportedError> ErrorReportedAt(std::span<const std::string> lines, size_t at) {
  const std::string_view line = Unindented(lines[at]);
  const std::string_view type = ThrownType(line);
  const bool pytest_assert =
      line.starts_with("E ") && WithoutErrorPrefixes(line).starts_with("assert ");
  if (IsAssertionName(type) || pytest_assert || MatchesForm(lines, at, kAssertionGlobs)) {
    // Node.js prints an assertion's code after the line that has its type and its message.
    if (line.starts_with("code: ") && TapMessageAbove(lines, at).empty()) return std::nullopt;
    const std::string message =
        TapMessageAbove(lines, at) + ErrorMessageAt(lines, at, kMessageLinesMax);
    return ReportedError{AssertionName(type, message), true, true};
  }
  if (MatchesForm(lines, at, kFreeTextGlobs)) {
    const std::string_view name = FreeTextName(lines, at);
    return ReportedError{name, true, name != kRustPanic};
  }

  const std::string message = TapMessageAbove(lines, at) + lines[at];
  const bool below_jest_title = at > 0 && Unindented(lines[at - 1]).starts_with("● ");
  const bool fails_test = below_jest_title || line.starts_with("Uncaught ");
  if (type.empty() && !fails_test && !line.starts_with("error: '") && !line.starts_with("panic: "))
    return std::nullopt;
  const bool has_trace = at + 1 < lines.size() && lines[at + 1].starts_with("  ");
  if (type == "Error" && !has_trace && !fails_test) return std::nullopt;
  const bool has_own_type = !type.empty() && type != "Error";
  const std::string_view error =
      has_own_type ? ClientErrorIn(message) : ClientErrorOrTimeoutIn(message);
  if (error.empty() && type.empty()) return std::nullopt;
  return ReportedError{error.empty() ? type : error, fails_test};
}

std::optional<ReportedError> PytestLineErrorAt(std::span<const std::string> lines, size_t at) {
  return PytestErrorAfter(lines[at], ": ");
}

std::optional<ReportedError> PytestSummaryErrorAt(std::span<const std::string> lines, size_t at) {
  return PytestErrorAfter(lines[at], " - ");
}

std::string_view ClientErrorIn(std::string_view text) {
  if (text.find(kUncommittedError) != text.npos) return kUncommittedError;
  return HasPhrase(text, kConnectionPhrases) ? kConnectionError : "";
}

bool IsAssertionName(std::string_view name) { return name.starts_with("Assertion"); }

std::string_view Unindented(std::string_view line) {
  return line.substr(std::min(line.find_first_not_of(" \t#"), line.size()));
}

bool EndsErrorMessage(std::string_view line) {
  return IsStackFrame(line) || IsCodeFrameLine(line) || line.starts_with("--") ||
         line.starts_with("==") || line.starts_with("___");
}

bool IsStackFrame(std::string_view line) {
  line = Unindented(line);
  return line.starts_with("at ") && line.find_first_of(":(") != line.npos;
}

}  // namespace norn::scenarios::suite
