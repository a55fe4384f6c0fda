#include "engine/families/json/redis_regex.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"

namespace norn::json {
namespace {

constexpr size_t kCompiledPatternsMax = 8;
constexpr int64_t kPatternMemoryBytesMax = int64_t{4} << 20;

// For RE2, the first two markers are word characters, and the third ends a line.
constexpr char kDigitMarker = '0';
constexpr char kWordMarker = '_';
constexpr char kLineEndMarker = '\n';
constexpr char kSpaceMarker = ' ';
constexpr char kOtherMarker = '-';
constexpr char kMarkers[] = {kDigitMarker, kWordMarker, kLineEndMarker, kSpaceMarker, kOtherMarker};
// A set of markers, with a bit for each element of kMarkers.
using MarkerSet = uint32_t;
constexpr MarkerSet kAllMarkers = 0b11111;

// A member of a class that matches no character.
constexpr std::string_view kNoCharacter = R"(\P{Any})";

// Returns the markers of \d, \s, \w or their negations. Returns none for another letter.
MarkerSet MarkersOfEscape(char letter) {
  const char lower = absl::ascii_tolower(static_cast<unsigned char>(letter));
  const MarkerSet set = lower == 'd'   ? 0b00001
                        : lower == 'w' ? 0b00011
                        : lower == 's' ? 0b01100
                                       : 0;
  return set == 0 || letter == lower ? set : kAllMarkers & ~set;
}

std::string ClassOfMarkers(MarkerSet set) {
  std::string members(kNoCharacter);
  for (size_t i = 0; i < std::size(kMarkers); ++i) {
    if ((set >> i & 1) != 0) members += fmt::format(R"(\x{:02x})", int{kMarkers[i]});
  }
  return "[" + members + "]";
}

// Returns the length of the first character of `text`, or 0 if that is not UTF-8.
size_t FirstCharacterBytes(std::string_view text) {
  const auto lead = static_cast<uint8_t>(text[0]);
  if (lead < 0x80) return 1;
  const size_t bytes = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  if (lead < 0xc2 || lead > 0xf4 || text.size() < bytes) return 0;
  const auto continues = [](char c) { return (c & 0xc0) == 0x80; };
  return std::ranges::all_of(text.substr(1, bytes - 1), continues) ? bytes : 0;
}

// Translates a pattern for marked texts, and finds the syntax that RE2 would misread.
class PatternMarker {
 public:
  explicit PatternMarker(std::string_view pattern) : rest_(pattern) {
    while (is_valid_ && !rest_.empty()) ReadItem();
  }

  bool is_valid() const { return is_valid_ && depth_ == 0; }
  // Tells whether the pattern has an escape that RE2 restricts to ASCII.
  bool needs_markers() const { return needs_markers_; }
  const std::string& marked() const { return marked_; }

 private:
  std::string_view Take(size_t bytes) {
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  // Takes the bytes up to and including the first of `ends`.
  std::string_view TakeThrough(std::string_view ends) {
    const size_t end = rest_.find_first_of(ends);
    is_valid_ &= end != std::string_view::npos;
    return Take(is_valid_ ? end + 1 : rest_.size());
  }

  // Returns the letter of the escape that comes next, or 0 if none does.
  char NextEscape() const { return rest_.size() > 1 && rest_[0] == '\\' ? rest_[1] : '\0'; }

  bool SeesRepetition() const {
    const size_t end = rest_.find_first_not_of("0123456789,", 1);
    return end != std::string_view::npos && end > 1 && rest_[1] != ',' && rest_[end] == '}';
  }

  void ReadItem() {
    const char letter = NextEscape();
    if (const MarkerSet markers = MarkersOfEscape(letter); markers != 0) {
      Take(2);
      needs_markers_ = true;
      marked_ += fmt::format(R"((?:{}(?s:.)\C))", ClassOfMarkers(markers));
    } else if (letter == 'b' || letter == 'B' || letter == 'A' || letter == 'z') {
      is_valid_ &= !rest_.starts_with("\\b{");
      needs_markers_ |= letter == 'b' || letter == 'B';
      marked_ += Take(2);
    } else if (rest_[0] == '[') {
      ReadClass();
    } else if (rest_[0] == '(' || rest_[0] == ')') {
      ReadParenthesis();
    } else if (rest_[0] == '{' && SeesRepetition()) {
      marked_ += TakeThrough("}");
    } else if (std::string_view("|*+?^$").find(rest_[0]) != std::string_view::npos) {
      marked_ += Take(1);
    } else {
      marked_ += fmt::format(R"((?:\C{}\C))", TakeCharacter());
    }
  }

  // Reads "(", ")", the beginning of a group such as "(?i:" or "(?P<name>", or flags such as "(?i)".
  void ReadParenthesis() {
    const std::string_view token = rest_.starts_with("(?") ? TakeThrough(":>)") : Take(1);
    if (token.starts_with('(')) ++depth_;
    if (token.ends_with(')')) --depth_;
    is_valid_ &= depth_ >= 0;
    marked_ += token;
  }

  // Takes one character, or an escape that matches one.
  std::string_view TakeCharacter() {
    if (rest_[0] != '\\') return Take(std::max<size_t>(FirstCharacterBytes(rest_), 1));
    const char letter = NextEscape();
    is_valid_ &= rest_.size() > 1;
    is_valid_ &= std::string_view("<>QC01234567").find(letter) == std::string_view::npos;
    if (letter != 'x' && letter != 'p' && letter != 'P') return Take(2);
    return rest_.substr(2).starts_with('{') ? TakeThrough("}") : Take(letter == 'x' ? 4 : 3);
  }

  void ReadClass() {
    const bool is_negated = rest_.starts_with("[^");
    std::string members(Take(is_negated ? 2 : 1));
    if (rest_.starts_with(']')) members += Take(1);
    MarkerSet markers = 0;
    while (is_valid_ && !rest_.empty() && rest_[0] != ']') members += TakeMember(&markers);
    members += TakeThrough("]");
    needs_markers_ |= markers != 0;
    if (is_negated) {
      marked_ += fmt::format(R"((?:{}{}\C))", ClassOfMarkers(kAllMarkers & ~markers), members);
    } else {
      marked_ += fmt::format(R"((?:\C{}\C|{}(?s:.)\C))", members, ClassOfMarkers(markers));
    }
  }

  // Takes a member of a class. For \d, \s, \w or a negation, adds the markers to `markers` instead.
  std::string_view TakeMember(MarkerSet* markers) {
    if (const MarkerSet more = MarkersOfEscape(NextEscape()); more != 0) {
      Take(2);
      *markers |= more;
      return kNoCharacter;
    }
    if (rest_.starts_with("[:")) return TakeThrough("]");
    // Rust nests classes, and has operators for them.
    const std::string_view two = rest_.substr(0, 2);
    is_valid_ &= two[0] != '[' && two != "&&" && two != "--" && two != "~~";
    return TakeCharacter();
  }

  std::string_view rest_;
  std::string marked_;
  int64_t depth_ = 0;
  bool is_valid_ = true;
  bool needs_markers_ = false;
};

}  // namespace

// Makes marked texts.
class RedisRegexes::Marker {
 public:
  std::string Mark(std::string_view text) {
    constexpr std::string_view kReplacementCharacter = "\xef\xbf\xbd";
    std::string marked;
    marked.reserve(3 * text.size());
    while (!text.empty()) {
      const size_t bytes = FirstCharacterBytes(text);
      const std::string_view character = bytes == 0 ? kReplacementCharacter : text.substr(0, bytes);
      const char marker = bytes == 1 ? OfAscii(text[0]) : OfUnicode(character);
      marked += marker;
      marked += character;
      marked += marker;
      text.remove_prefix(std::max<size_t>(bytes, 1));
    }
    return marked;
  }

 private:
  struct UnicodeClasses {
    RE2 digit{R"(\p{Nd})"};
    RE2 word{R"([\p{L}\p{M}\p{Nl}\p{Pc}\x{200c}\x{200d}])"};
    RE2 space{R"([\x{85}\p{Z}])"};
  };

  static char OfAscii(char character) {
    const auto c = static_cast<unsigned char>(character);
    if (absl::ascii_isdigit(c)) return kDigitMarker;
    if (absl::ascii_isalpha(c) || c == '_') return kWordMarker;
    if (c == '\n') return kLineEndMarker;
    return absl::ascii_isspace(c) ? kSpaceMarker : kOtherMarker;
  }

  char OfUnicode(std::string_view character) {
    const auto [known, is_new] = markers_.try_emplace(std::string(character), kOtherMarker);
    if (!is_new) return known->second;
    if (!classes_) classes_ = std::make_unique<UnicodeClasses>();
    if (RE2::FullMatch(known->first, classes_->word)) return known->second = kWordMarker;
    if (RE2::FullMatch(known->first, classes_->digit)) return known->second = kDigitMarker;
    if (RE2::FullMatch(known->first, classes_->space)) return known->second = kSpaceMarker;
    return kOtherMarker;
  }

  std::unique_ptr<UnicodeClasses> classes_;         // compiled on first use
  absl::flat_hash_map<std::string, char> markers_;  // by character; never iterated
};

RedisRegexes::RedisRegexes() = default;
RedisRegexes::~RedisRegexes() = default;

const RedisRegexes::Compiled& RedisRegexes::Compile(std::string_view pattern, bool whole) {
  std::pair<std::string, bool> key(pattern, whole);
  if (const auto known = compiled_.find(key); known != compiled_.end()) return known->second;
  if (compiled_.size() == kCompiledPatternsMax) compiled_.clear();
  Compiled& compiled = compiled_[key];
  ++compilations_;
  const PatternMarker translation(pattern);
  if (!translation.is_valid()) return compiled;
  compiled.is_marked = translation.needs_markers();
  // In a marked text, a match must begin at a character's first marker.
  const std::string_view skip = whole ? "" : R"((?:\C(?s:.)\C)*?)";
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(kPatternMemoryBytesMax);
  compiled.regex = std::make_unique<RE2>(
      compiled.is_marked ? fmt::format(R"(\A{}(?:{}))", skip, translation.marked()) : key.first,
      options);
  if (!compiled.regex->ok()) compiled.regex.reset();
  return compiled;
}

std::optional<bool> RedisRegexes::Matches(std::string_view pattern, std::string_view text,
                                          bool whole) {
  const Compiled& compiled = Compile(pattern, whole);
  if (compiled.regex == nullptr) return std::nullopt;
  std::string marked;
  if (compiled.is_marked) {
    if (marker_ == nullptr) marker_ = std::make_unique<Marker>();
    marked = marker_->Mark(text);
    text = marked;
  }
  return compiled.regex->Match({text.data(), text.size()}, 0, text.size(),
                               whole ? RE2::ANCHOR_BOTH : RE2::UNANCHORED, nullptr, 0);
}

}  // namespace norn::json
