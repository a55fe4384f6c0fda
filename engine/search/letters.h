#pragma once
// Letter case of UTF-8 text, the same on every machine: no locale. Covers the one-to-one pairs of Latin (up to Extended-A, and Extended
// Additional), Greek, Cyrillic and Armenian. Other characters and invalid bytes stay as they are.

#include <string>
#include <string_view>

namespace norn::search {

std::string ToLower(std::string_view text);
std::string ToUpper(std::string_view text);

inline bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
// Removes blanks from both ends.
std::string_view Trimmed(std::string_view text);

}  // namespace norn::search
