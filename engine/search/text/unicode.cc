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

template <typename Row, size_t kRows>
const Row* RowWith(const Row (&rows)[kRows], char32_t code) {
  const Row* const row = std::partition_point(std::begin(rows), std::end(rows),
                                              [&](const Row& some) { return some.last < code; });
  return row != std::end(rows) && row->first <= code ? row : nullptr;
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

}  // namespace norn::search::text
