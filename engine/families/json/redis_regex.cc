#include "engine/families/json/redis_regex.h"

#include <re2/re2.h>

#include <algorithm>

namespace norn::json {
namespace {

constexpr size_t kCompiledPatternsMax = 8;
constexpr int64_t kPatternMemoryBytesMax = int64_t{4} << 20;

// Returns the members of \d, \s or \w, for the inside of brackets; nothing for another letter.
std::string_view MembersOfClass(char letter, bool is_ascii) {
  switch (letter | 0x20) {
    case 'd':
      return is_ascii ? "0-9" : R"(\p{Nd})";
    case 's':
      return is_ascii ? R"(\t-\r\x20)" : R"(\t-\r\x{85}\p{Z})";
    case 'w':
      return is_ascii ? "0-9A-Za-z_" : R"(\p{L}\p{M}\p{Nd}\p{Nl}\p{Pc}\x{200c}\x{200d})";
    default:
      return {};
  }
}

// Appends the escape with that letter. False: RE2 cannot express it.
bool AppendEscape(char letter, bool in_class, bool is_ascii, std::string* out) {
  const bool is_negated = letter >= 'A' && letter <= 'Z';
  const std::string_view members = MembersOfClass(letter, is_ascii);
  if (members.empty() || (is_negated && in_class)) {
    out->append({'\\', letter});
    if (!members.empty() || letter == 'b' || letter == 'B') return is_ascii;
    return std::string_view("<>QC01234567").find(letter) == std::string_view::npos;
  }
  if (!in_class) *out += is_negated ? "[^" : "[";
  *out += members;
  if (!in_class) *out += ']';
  return true;
}

// `is_ascii` describes the text to be matched.
std::optional<std::string> PatternForRe2(std::string_view pattern, bool is_ascii) {
  std::string out;
  bool in_class = false;
  while (!pattern.empty()) {
    size_t bytes = 1;
    if (pattern[0] == '\\' && pattern.size() > 1) {
      if (pattern.starts_with("\\b{")) return std::nullopt;
      if (!AppendEscape(pattern[1], in_class, is_ascii, &out)) return std::nullopt;
      pattern.remove_prefix(2);
      continue;
    }
    if (!in_class && pattern[0] == '[') {
      in_class = true;
      bytes += pattern.substr(bytes).starts_with('^') ? 1 : 0;
      bytes += pattern.substr(bytes).starts_with(']') ? 1 : 0;
    } else if (in_class && pattern.starts_with("[:") && pattern.find(":]") != pattern.npos) {
      bytes = pattern.find(":]") + 2;
    } else if (in_class) {
      // Rust nests classes, and has operators for them.
      const std::string_view two = pattern.substr(0, 2);
      if (two[0] == '[' || two == "&&" || two == "--" || two == "~~") return std::nullopt;
      in_class = pattern[0] != ']';
    }
    out += pattern.substr(0, bytes);
    pattern.remove_prefix(bytes);
  }
  return out;
}

}  // namespace

RedisRegexes::RedisRegexes() = default;
RedisRegexes::~RedisRegexes() = default;

std::optional<bool> RedisRegexes::Matches(std::string_view pattern, std::string_view text,
                                          bool whole) {
  const bool is_ascii = std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
  const std::optional<std::string> translated = PatternForRe2(pattern, is_ascii);
  if (!translated) return std::nullopt;
  if (compiled_.size() == kCompiledPatternsMax && !compiled_.contains(*translated)) {
    compiled_.clear();
  }
  std::unique_ptr<RE2>& regex = compiled_[*translated];
  if (regex == nullptr) {
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_max_mem(kPatternMemoryBytesMax);
    regex = std::make_unique<RE2>(*translated, options);
    ++compilations_;
  }
  if (!regex->ok()) return std::nullopt;
  return regex->Match({text.data(), text.size()}, 0, text.size(),
                      whole ? RE2::ANCHOR_BOTH : RE2::UNANCHORED, nullptr, 0);
}

}  // namespace norn::json
