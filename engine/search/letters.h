#pragma once
// Blanks, the same on every machine: no locale. text/unicode.h has letter case.

#include <string_view>

namespace norn::search {

inline bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// Removes blanks from both ends.
inline std::string_view Trimmed(std::string_view text) {
  while (!text.empty() && IsBlank(text.front())) text.remove_prefix(1);
  while (!text.empty() && IsBlank(text.back())) text.remove_suffix(1);
  return text;
}

}  // namespace norn::search
