#include "scenarios/tools/serve/basic_error.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string_view>

#include "absl/strings/ascii.h"
#include "engine/base/words.h"
#include "scenarios/tools/serve/runner_output.h"

namespace norn::scenarios::suite {
namespace {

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
      type.size() <= kErrorNameBytesMax && std::ranges::all_of(type, absl::ascii_isalnum);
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
std::optional<size_t> ErrorLine(std::span<const std::string> lines, const IsHarmless& is_harmless,
                                TypeReader type_of) {
  std::optional<size_t> found;
  for (size_t i = 0; i < lines.size(); ++i) {
    const std::string_view type = type_of(lines[i]);
    if (type.empty() || is_harmless(lines[i])) continue;
    if (type.starts_with("Assertion")) return i;
    const bool has_trace = i + 1 < lines.size() && lines[i + 1].starts_with("  ");
    if (type != "Error" || has_trace) found = i;
  }
  return found;
}

}  // namespace

BasicError ReadBasicError(std::span<const std::string> lines, const IsHarmless& is_harmless) {
  BasicError error{"", lines.size() - 1};
  for (const TypeReader type_of : kTypeReaders) {
    const std::optional<size_t> found = ErrorLine(lines, is_harmless, type_of);
    if (!found) continue;
    error = {std::string(type_of(lines[*found])), *found};
    break;
  }
  const std::string& line = lines[error.line];
  if (!error.name.starts_with("Assertion") && !is_harmless(line)) {
    if (NamesConnectionError(line)) error.name = kConnectionError;
    if (HasAnyOf(line, {kUncommittedError})) error.name = kUncommittedError;
  }
  return error;
}

}  // namespace norn::scenarios::suite
