#include "engine/search/text/unicode.h"

#include <algorithm>
#include <iterator>

#include "engine/base/plain_text.h"

namespace norn::search::text {
namespace {

struct CodeRange {
  char32_t first;
  char32_t last;
};
// Every `step`-th code of the range folds to the one `shift` above it.
struct CaseShift {
  char32_t first;
  char32_t last;
  uint32_t step;
  int32_t shift;
};
struct CaseExpansion {
  char32_t code;
  char32_t folded[3];  // ends early with 0
};

#include "engine/search/text/unicode_table.inc"

constexpr CodeRange kIdeographs[] = {{0x3005, 0x3007}, {0x3041, 0x30ff},  {0x31f0, 0x31ff},
                                     {0x3400, 0x9fff}, {0xac00, 0xd7a3},  {0xf900, 0xfaff},
                                     {0xff66, 0xff9f}, {0x20000, 0x3ffff}};

// The blocks of pictographs, without the skin tones, so that a hand is found in every tone.
constexpr CodeRange kEmoji[] = {{0x231a, 0x231b},   {0x23e9, 0x23fa},   {0x2600, 0x2767},
                                {0x2795, 0x27bf},   {0x2b50, 0x2b55},   {0x1f1e6, 0x1f1ff},
                                {0x1f300, 0x1f3fa}, {0x1f400, 0x1f64f}, {0x1f680, 0x1f6ff},
                                {0x1f7e0, 0x1f7f0}, {0x1f90c, 0x1f9ff}, {0x1fa70, 0x1faff}};

template <typename Row, size_t kRows>
const Row* RowWith(const Row (&rows)[kRows], char32_t code) {
  const Row* const row = std::partition_point(std::begin(rows), std::end(rows),
                                              [&](const Row& some) { return some.last < code; });
  return row != std::end(rows) && row->first <= code ? row : nullptr;
}

// `first_ascii` is 'A' or 'a': the letters of ASCII that change.
template <size_t kRows>
std::string WithCase(std::string_view text, char32_t first_ascii,
                     const CaseShift (&shifts)[kRows]) {
  std::string changed;
  while (!text.empty()) {
    const Char next = FirstChar(text);
    const CaseShift* const row = next.code < 0x80 ? nullptr : RowWith(shifts, next.code);
    if (next.code >= first_ascii && next.code < first_ascii + 26) {
      changed += static_cast<char>(next.code ^ 0x20);
    } else if (row != nullptr && (next.code - row->first) % row->step == 0) {
      AppendUtf8(next.code + static_cast<char32_t>(row->shift), changed);
    } else {
      changed += text.substr(0, next.bytes);
    }
    text.remove_prefix(next.bytes);
  }
  return changed;
}

}  // namespace

Char FirstChar(std::string_view text) {
  constexpr char32_t kLowestCode[] = {0, 0, 0x80, 0x800, 0x10000};  // by length
  const char32_t lead = static_cast<uint8_t>(text[0]);
  if (lead < 0x80) return {lead, 1};
  const Char invalid{Char::kInvalid + lead, 1};
  const uint32_t bytes = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  if (lead < 0xc2 || lead > 0xf4 || text.size() < bytes) return invalid;
  char32_t code = lead & 0x7fu >> bytes;
  for (const char next : text.substr(1, bytes - 1)) {
    if ((next & 0xc0) != 0x80) return invalid;
    code = code << 6 | (next & 0x3f);
  }
  const bool surrogate = code >= 0xd800 && code <= 0xdfff;
  if (code < kLowestCode[bytes] || code >= Char::kInvalid || surrogate) return invalid;
  return {code, bytes};
}

size_t CountChars(std::string_view text) {
  size_t count = 0;
  for (; !text.empty(); ++count) text.remove_prefix(FirstChar(text).bytes);
  return count;
}

CharClass ClassOf(char32_t code) {
  if (code >= kEmoji[0].first && RowWith(kEmoji, code) != nullptr) return CharClass::kEmoji;
  if (code >= Char::kInvalid || RowWith(kSeparators, code) != nullptr) return CharClass::kSeparator;
  return RowWith(kIdeographs, code) != nullptr ? CharClass::kIdeograph : CharClass::kLetter;
}

void AppendFolded(char32_t code, std::string* out) {
  if (code < 0x80) return AppendUtf8(code >= 'A' && code <= 'Z' ? code + ('a' - 'A') : code, *out);
  if (code >= Char::kInvalid) return out->push_back(static_cast<char>(code - Char::kInvalid));
  const CaseShift* const row = RowWith(kCaseShifts, code);
  if (row != nullptr && (code - row->first) % row->step == 0) {
    return AppendUtf8(code + static_cast<char32_t>(row->shift), *out);
  }
  const CaseExpansion* const expansion =
      std::partition_point(std::begin(kCaseExpansions), std::end(kCaseExpansions),
                           [&](const CaseExpansion& some) { return some.code < code; });
  if (expansion == std::end(kCaseExpansions) || expansion->code != code) {
    return AppendUtf8(code, *out);
  }
  for (const char32_t part : expansion->folded) {
    if (part != 0) AppendUtf8(part, *out);
  }
}

std::string Folded(std::string_view text) {
  std::string folded;
  while (!text.empty()) {
    const Char next = FirstChar(text);
    AppendFolded(next.code, &folded);
    text.remove_prefix(next.bytes);
  }
  return folded;
}

std::string ToLower(std::string_view text) { return WithCase(text, 'A', kLowerShifts); }
std::string ToUpper(std::string_view text) { return WithCase(text, 'a', kUpperShifts); }

}  // namespace norn::search::text
