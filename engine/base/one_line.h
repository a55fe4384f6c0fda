#pragma once
// Makes text from users and other nodes safe for output that is read line by line, such as INFO, or that reaches a terminal.

#include <algorithm>
#include <string>
#include <string_view>

namespace norn {

inline bool IsPrintableAscii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

// Returns the length of the control character or line separator with which the UTF-8 text begins, or 0. Clients in Python also split
// lines at U+0085, U+2028 and U+2029.
inline size_t LeadingControlBytes(std::string_view text) {
  const auto byte = [text](size_t at) {
    return at < text.size() ? static_cast<unsigned char>(text[at]) : ' ';
  };
  if (byte(0) < ' ' || byte(0) == 0x7f) return 1;
  if (byte(0) == 0xc2 && byte(1) >= 0x80 && byte(1) < 0xa0) return 2;
  return text.starts_with("\xe2\x80\xa8") || text.starts_with("\xe2\x80\xa9") ? 3 : 0;
}

// Returns the text with '?' in the place of each control character and line separator.
inline std::string OnOneLine(std::string_view text) {
  std::string line;
  line.reserve(text.size());
  while (!text.empty()) {
    const size_t control_bytes = LeadingControlBytes(text);
    line += control_bytes == 0 ? text.front() : '?';
    text.remove_prefix(std::max<size_t>(control_bytes, 1));
  }
  return line;
}

}  // namespace norn
