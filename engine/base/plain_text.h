#pragma once
// Text files as people save them: with a byte-order mark, in UTF-16 or UTF-32, with the line ends of any system.

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace norn {

// The same text as UTF-8 without a mark, each line ended by '\n'. Bytes that are no UTF-8 stay as they are: a file in an old code
// page does not say which. UTF-16 and UTF-32 are known by their mark, or by the zero bytes that no text has.
// InvalidArgument: the file is in one of these, but broken; the message names it.
absl::StatusOr<std::string> PlainText(std::string_view bytes);

// Whether `text` is well-formed UTF-8 (RFC 3629).
bool IsUtf8(std::string_view text);

// Bytes of the character that begins `text`, which is not empty; 0: none does.
size_t Utf8CharacterBytes(std::string_view text);

// Appends a code point as UTF-8. A surrogate is encoded like any other.
inline void AppendUtf8(char32_t code, std::string& text) {
  if (code < 0x80) return text.push_back(static_cast<char>(code));
  const int more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text.push_back(static_cast<char>(0xff80 >> more | code >> 6 * more));
  for (int i = more - 1; i >= 0; --i)
    text.push_back(static_cast<char>(0x80 | (code >> 6 * i & 0x3f)));
}

}  // namespace norn
