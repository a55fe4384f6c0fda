#include "scenarios/tools/serve/program_error.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "absl/strings/ascii.h"
#include "engine/base/plain_text.h"
#include "engine/base/words.h"

namespace norn::scenarios::suite {
namespace {

constexpr size_t kOutputLineBytesMax = 240;
constexpr size_t kExcerptLines = 14;
constexpr size_t kLinesAfterError = 4;
constexpr std::string_view kAssertionError = "AssertionError";
static_assert(kExcerptLines * (kOutputLineBytesMax + 8) <= ProgramError::kExcerptBytesMax);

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

bool HasAnyOf(std::string_view text, std::initializer_list<std::string_view> parts) {
  return std::ranges::any_of(parts, [text](auto part) { return text.find(part) != text.npos; });
}

bool NamesConnectionError(std::string_view line) {
  return HasAnyOf(
      Lower(line),
      {"connectionerror", "connectionexception", "connection reset", "connection lost",
       "connection refused", "connection closed", "connection is closed", "closed the connection",
       "socket closed", "broken pipe", "econnreset", "econnrefused", " epipe", "eoferror", ": eof",
       "maxretriesperrequest", "max retries per request", "clusterdown", "masternotfound"});
}

// The type of the exception that the line reports, without its module; "": it reports none. Source lines in a trace do not count.
std::string_view ExceptionType(std::string_view line) {
  const auto skip = [&line](std::string_view prefix) {
    line.remove_prefix(std::min(line.find_first_not_of(" \t#"), line.size()));
    const bool found = line.starts_with(prefix);
    if (found) line.remove_prefix(prefix.size());
    return found;
  };
  if ((skip("E ") && (skip("assert ") || skip("Failed: "))) || skip("expect(received)"))
    return kAssertionError;
  if (skip("error: '")) return NamesConnectionError(line) ? "Error" : "";  // TAP
  skip("name: '");
  std::string_view type = line.substr(0, line.find_first_of(" '"));
  const std::string_view after = line.substr(type.size());
  const bool has_colon = type.ends_with(':');
  if (!has_colon && !after.empty() && after != "'" && !after.starts_with(" [")) return "";
  type.remove_suffix(has_colon ? 1 : 0);
  type.remove_prefix(type.find_last_of(".:") + 1);
  const bool plain =
      type.size() <= ProgramError::kNameBytesMax && std::ranges::all_of(type, absl::ascii_isalnum);
  return plain && (type.ends_with("Error") || type.ends_with("Exception")) ? type : "";
}

// With --tb=line, pytest has "test_x.py:12: ERROR", and with --tb=no only "FAILED test_x.py::test_y - ERROR", cut to the terminal's width.
std::string_view PytestTypeAfter(std::string_view line, std::string_view separator) {
  const size_t at = line.find(separator, line.find(".py:"));
  if (at == std::string_view::npos) return "";
  line.remove_prefix(at + separator.size());
  return line.starts_with("assert ") || line.starts_with("Failed: ") ? kAssertionError
                                                                     : ExceptionType(line);
}

using TypeReader = std::string_view (*)(std::string_view line);
// The first one that finds an error counts.
constexpr TypeReader kTypeReaders[] = {
    ExceptionType,
    [](std::string_view line) { return PytestTypeAfter(line, ": "); },
    [](std::string_view line) { return PytestTypeAfter(line, " - "); },
};

// The first failed assertion, or else the last exception: programs also log errors from which they recover.
std::optional<size_t> ErrorLine(std::span<const std::string> lines,
                                const std::set<std::string>& harmless, TypeReader type_of) {
  std::optional<size_t> found;
  for (size_t i = 0; i < lines.size(); ++i) {
    const std::string_view type = type_of(lines[i]);
    if (type.empty() || harmless.contains(WithoutDigits(lines[i]))) continue;
    if (type.starts_with("Assertion")) return i;
    const bool has_trace = i + 1 < lines.size() && lines[i + 1].starts_with("  ");
    if (type != "Error" || has_trace) found = i;
  }
  return found;
}

}  // namespace

ProgramError ReadProgramError(std::string_view output, int exit_code,
                              std::string_view passing_output) {
  std::set<std::string> harmless;
  for (const std::string& line : PrintableLines(passing_output))
    harmless.insert(WithoutDigits(line));
  const std::vector<std::string> lines = PrintableLines(output);
  std::string name = fmt::format("exit code {}", exit_code);
  if (lines.empty()) return {name, ""};
  size_t at = lines.size() - 1;
  for (const TypeReader type_of : kTypeReaders) {
    const std::optional<size_t> found = ErrorLine(lines, harmless, type_of);
    if (!found) continue;
    at = *found;
    name = type_of(lines[at]);
    break;
  }
  if (!name.starts_with("Assertion") && !harmless.contains(WithoutDigits(lines[at]))) {
    if (NamesConnectionError(lines[at])) name = kConnectionError;
    if (HasAnyOf(lines[at], {kUncommittedError})) name = kUncommittedError;
  }
  const size_t end = std::min(at + 1 + kLinesAfterError, lines.size());
  return {name, LastLines(std::span(lines).first(end), kExcerptLines)};
}

std::string OutputTail(std::string_view output, size_t lines_max) {
  return LastLines(PrintableLines(output), lines_max);
}

}  // namespace norn::scenarios::suite
