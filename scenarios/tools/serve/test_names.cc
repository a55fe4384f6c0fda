#include "scenarios/tools/serve/test_names.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "absl/strings/ascii.h"
#include "engine/base/glob.h"
#include "scenarios/tools/serve/runner_output.h"

namespace norn::scenarios::suite {
namespace {

constexpr size_t kTestMessageLinesMax = 10;
// A runner may print a test's own message, or more of its name, between the title and the error.
constexpr size_t kLinesBelowTitleMax = 3;

// A line that names a failed test.
struct TitleForm {
  enum class Place : uint8_t {
    kAbove,         // of the error, or in its line
    kAboveMessage,  // all that follows it belongs to the message
    kBelow,
  };

  std::string_view glob;    // for the line without its indentation
  std::string_view opens;   // the name follows the first occurrence of this text
  std::string_view closes;  // and ends before the last one of this; "": at the end of the line
  Place place = Place::kAbove;
};

using enum TitleForm::Place;

// clang-format off
constexpr TitleForm kTitleForms[] = {
    {"_* * _*", " ", " _"},                                       // pytest
    {"FAILED *.py::*", " ", " - ", kBelow},                       // its summary
    {"ERROR *.py::*", " ", " - ", kBelow},
    {"FAIL: * (*)*", " ", " ("}, {"ERROR: * (*.*)*", " ", " ("},  // unittest
    {"not ok [0-9]* - *", " - ", ""},                             // TAP of Node.js
    {"✖ * (*ms)", " ", " ("},                                     // Node.js
    {"● *", " ", "", kAboveMessage},                              // Jest
    {"FAIL  * > *", "  ", ""},                                    // Vitest
    {"✘ \\[fail]: *", ": ", ""},                                  // AVA
    {"(fail) *", " ", " [", kBelow}, {"✗ *", " ", " [", kBelow},  // Bun
    {"* => ./*:[0-9]*", "", " => "},                              // Deno
    {"[0-9]*) * ─*", ") ", " ─"},                                 // Playwright
    {"[0-9]*) Failure:", "", "", kAboveMessage},                  // Minitest, whose next line has the name
    {"[0-9]*) Error:", "", "", kAboveMessage},
    {"Failure:", "", "", kAboveMessage},
    {"[0-9]) *", ") ", "", kAboveMessage},                        // Mocha, Jasmine, RSpec, PHPUnit, ExUnit, JUnit 4
    {"[0-9][0-9]) *", ") ", "", kAboveMessage},
    {"--- FAIL: *", ": ", " ("},                                  // Go
    {"=== RUN   *", "   ", ""}, {"=== NAME  *", "  ", ""}, {"=== CONT  *", "  ", ""},
    {"thread '*'* panicked at *", "'", "' "},                     // Rust
    {"\\[ERROR] * Time elapsed: *<<< *!", " ", " Time elapsed"},  // Maven
    {"\\[ERROR]   *.*:[0-9]* *", "   ", ""},
    {"* > * FAILED", "", " FAILED"},                              // Gradle
    {"Failed * \\[*s]", " ", " [", kAboveMessage},                // dotnet test
    {"\\[ RUN      ] *", "] ", ""},                               // GoogleTest
    {"Failed test '*'", "'", "'"},                                // Perl
};

// Lines within a message that add nothing to it.
constexpr std::string_view kMessageHeadings[] = {"Message:", "Error Message:", "Error Trace:*", "Test: *"};
// Lines that follow a message.
constexpr std::string_view kMessageEnds[] = {
    "Stack:", "Stack Trace:", "stacktrace:", "stack: *", "at: *", "1..[0-9]*", "\\[INFO]*", "[0-9]* test* completed*", "ℹ *", "⎯*", "note: run with *", "stack backtrace:", "❯ *:[0-9]*", "› *",
    "./*:[0-9]*", "/*:[0-9]*", "from *:[0-9]*", "\\[  FAILED  ]*", "FAIL*", "Finished in *", "[0-9]* runs, *", "[0-9]* fail*", "Tests: *",
    "Test Suites: *", "generatedMessage: *", "+ expected - actual", "failures:",
};
// clang-format on

bool MatchesAnyGlob(std::string_view text, std::span<const std::string_view> globs) {
  return std::ranges::any_of(globs,
                             [text](std::string_view glob) { return GlobMatch(glob, text); });
}

struct Title {
  size_t line = 0;  // its last one
  std::string_view name;
  TitleForm::Place place = kAbove;
};

bool IsRule(std::string_view line, char mark) {
  return line.size() > 20 && line.find_first_not_of(mark) == line.npos;
}

// Returns the titles that a second line identifies.
std::optional<Title> TitleOfTwoLines(std::span<const std::string> lines, size_t at) {
  if (at + 1 >= lines.size()) return std::nullopt;
  const std::string_view line = lines[at];
  const std::string_view next = lines[at + 1];
  // Catch2 has the name between rules, and the place below them.
  if (at > 0 && IsRule(lines[at - 1], '-') && IsRule(next, '-')) return Title{at, line};
  // tape names a test in a comment, and each of its assertions in a line of its own.
  const auto is_assertion = [](std::string_view one) {
    return one.starts_with("ok ") ||
           (one.starts_with("not ok ") && !GlobMatch("not ok [0-9]* - *", one));
  };
  if (line.starts_with("# ") && !line.starts_with("# Subtest") && is_assertion(next)) {
    const auto rest = lines.subspan(at + 1);
    const auto end = std::ranges::find_if_not(
        rest, [](const std::string& one) { return one.starts_with("ok "); });
    if (end != rest.end() && is_assertion(*end)) return Title{at, line.substr(2)};
  }
  return std::nullopt;
}

std::optional<Title> TitleAt(std::span<const std::string> lines, size_t at) {
  const std::string_view line = Unindented(lines[at]);
  const auto* const form = std::ranges::find_if(
      kTitleForms, [line](const TitleForm& one) { return GlobMatch(one.glob, line); });
  // pytest separates the frames of a trace by "_ _ _", and Jest has a section for the console.
  if (form == std::end(kTitleForms) || line.starts_with("_ _ ") || line == "● Console")
    return TitleOfTwoLines(lines, at);
  const std::string_view next = at + 1 < lines.size() ? Unindented(lines[at + 1]) : "";
  if (form->opens.empty() && form->closes.empty()) {
    if (!next.contains("#test")) return std::nullopt;
    return Title{at + 1, next.substr(0, std::min(next.rfind(" ["), next.size() - 1)), form->place};
  }
  std::string_view name = line.substr(line.find(form->opens) + form->opens.size());
  if (form->closes == " - ") name = name.substr(0, name.find(" - "));
  if (!form->closes.empty()) name = name.substr(0, name.rfind(form->closes));
  if (line.starts_with("[ERROR] ")) name = name.substr(0, name.find_first_of(": "));
  if (name.ends_with(':')) name.remove_suffix(1);
  return Title{at, name, form->place};
}

// Returns the title that is nearest to the error. Of pytest's summary, only a line that quotes the error can be its title.
std::optional<Title> TitleOfErrorAt(std::span<const std::string> lines, size_t at) {
  for (size_t i = at + 1; i-- > 0;) {
    const std::optional<Title> title = TitleAt(lines, i);
    if (title && (title->place != kBelow || i == at)) return title;
  }
  std::optional<Title> first;
  size_t count = 0;
  for (size_t i = at + 1; i < lines.size(); ++i) {
    const std::optional<Title> title = TitleAt(lines, i);
    if (!title || title->place != kBelow) continue;
    if (!lines[i].contains(".py::")) return title;
    std::string_view quoted =
        std::string_view(lines[i]).substr(std::min(lines[i].find(" - "), lines[i].size()));
    if (quoted.ends_with("...")) quoted.remove_suffix(3);
    if (quoted.size() > 3 && lines[at].contains(quoted.substr(3))) return title;
    if (count++ == 0) first = title;
  }
  return count == 1 ? first : std::nullopt;
}

void AppendWords(std::string& text, std::string_view words) {
  if (!text.empty() && !words.empty()) text += ' ';
  text += words;
  absl::RemoveExtraAsciiWhitespace(&text);
}

size_t IndentOf(std::string_view line) {
  return std::min(line.find_first_not_of(" \t"), line.size());
}

// Returns the field `error` of the TAP block of Node.js that has `lines[at]`, or nullopt.
std::optional<std::string> TapErrorAround(std::span<const std::string> lines, size_t at) {
  const size_t indent = IndentOf(lines[at]);
  const std::string_view field = Unindented(lines[at]);
  if (!field.starts_with("name: '") && !field.starts_with("code: '") &&
      !field.starts_with("error: "))
    return std::nullopt;
  for (size_t i = at + 1; i-- > 0 && IndentOf(lines[i]) >= indent && indent > 0;) {
    const std::string_view line = Unindented(lines[i]);
    if (IndentOf(lines[i]) > indent || !line.starts_with("error: ")) continue;
    const std::string_view value = line.substr(line.find(' ') + 1);
    if (value != "|-")
      return std::string(
          value.size() > 1 && value[0] == value.back() ? value.substr(1, value.size() - 2) : value);
    std::string message;
    for (size_t j = i + 1;
         j < std::min(lines.size(), i + 1 + kTestMessageLinesMax) && IndentOf(lines[j]) > indent;
         ++j)
      AppendWords(message, lines[j]);
    return message;
  }
  return std::nullopt;
}

// Tells whether `next` continues the message that begins in `first`. Unindented lines do so only in a runner's report.
bool ContinuesMessage(std::string_view first, std::string_view next, bool is_in_report) {
  if (first.starts_with("E ")) return next.starts_with("E ");
  if (EndsErrorMessage(Unindented(next)) || MatchesAnyGlob(Unindented(next), kMessageEnds))
    return false;
  return IndentOf(next) >= std::max<size_t>(IndentOf(first), is_in_report ? 0 : 1);
}

// Returns the lines from `lines[at]` to the end of their message, in one line.
std::string MessageFrom(std::span<const std::string> lines, size_t at, bool is_in_report) {
  std::string message;
  for (size_t i = at; i < std::min(lines.size(), at + kTestMessageLinesMax); ++i) {
    if (i > at && (!ContinuesMessage(lines[at], lines[i], is_in_report) || TitleAt(lines, i)))
      break;
    const std::string_view line = Unindented(lines[i]);
    if (!MatchesAnyGlob(line, kMessageHeadings))
      AppendWords(message, line.substr(line.starts_with("E ") ? 1 : 0));
  }
  return message;
}

// Returns the message of an error whose line is also the test's title.
std::string MessageInTitle(std::span<const std::string> lines, const Title& title) {
  const std::string_view line = lines[title.line];
  const std::string_view rest = line.substr(line.find(title.name) + title.name.size());
  if (rest.starts_with(" - ")) return std::string(rest.substr(3));  // pytest
  // Rust and Perl go on in the next line.
  if ((rest.ends_with(':') || rest == "'") && title.line + 1 < lines.size())
    return MessageFrom(lines, title.line + 1, true);
  return std::string(rest.substr(std::min(rest.find(' '), rest.size())));
}

// Adds the lines between the title and the error. Mocha has the rest of the name there, which ends with a colon.
void AddLinesBelowTitle(std::span<const std::string> between, FailedTest& test) {
  std::string text;
  for (const std::string& line : between) {
    if (!MatchesAnyGlob(Unindented(line), kMessageHeadings)) AppendWords(text, line);
  }
  const bool is_name = text.ends_with(':');
  if (is_name) text.pop_back();
  AppendWords(is_name ? test.name : test.message, text);
}

}  // namespace

FailedTest TestOfErrorAt(std::span<const std::string> lines, size_t at) {
  const std::optional<Title> title = TitleOfErrorAt(lines, at);
  FailedTest test{.name = std::string(title ? title->name : ""), .message = {}};
  if (std::optional<std::string> error = TapErrorAround(lines, at))
    return {test.name, *std::move(error)};
  if (!title) return {"", MessageFrom(lines, at, false)};
  // Minitest's heading is the error, and the message follows the name.
  if (title->place == kAboveMessage && title->line > at)
    return {test.name, MessageFrom(lines, title->line + 1, true)};
  if (title->line == at) {
    AppendWords(test.message, MessageInTitle(lines, *title));
    return test;
  }
  if (title->place == kAboveMessage && title->line < at &&
      at - title->line <= kLinesBelowTitleMax + 1)
    AddLinesBelowTitle(lines.subspan(title->line + 1, at - title->line - 1), test);
  // tape has the assertion's message two lines above its operator.
  if (at > 1 && lines[at - 2].starts_with("not ok ") && !TitleAt(lines, at - 2))
    AppendWords(test.message, lines[at - 2]);
  // With pytest's summary as the only title, each error has one line.
  AppendWords(test.message, MessageFrom(lines, at, !lines[title->line].contains(".py::")));
  return test;
}

std::optional<FailedTest> FirstFailedTest(std::span<const std::string> lines) {
  for (size_t i = 0; i < lines.size(); ++i) {
    const std::optional<Title> title = TitleAt(lines, i);
    // These lines also name the tests that pass.
    if (!title || lines[i].starts_with("=== ") || lines[i].starts_with("[ RUN")) continue;
    FailedTest test{.name = std::string(title->name), .message = {}};
    if (title->place == kAboveMessage && title->line + 1 < lines.size())
      test.message = MessageFrom(lines, title->line + 1, true);
    for (size_t j = i + 1;
         j < lines.size() && test.message.empty() && IndentOf(lines[j]) > IndentOf(lines[i]); ++j)
      test.message = TapErrorAround(lines, j).value_or("");
    return test;
  }
  return std::nullopt;
}

}  // namespace norn::scenarios::suite
