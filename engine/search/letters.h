#pragma once
// Blanks, the same on every machine: no locale. text/unicode.h has letter case.

#include <string_view>

#include "absl/strings/ascii.h"
#include "engine/base/text.h"

namespace norn::search {

inline bool IsBlank(char c) { return absl::ascii_isspace(c); }

// Removes blanks from both ends.
inline std::string_view Trimmed(std::string_view text) {
  return FromAbsl(absl::StripAsciiWhitespace(ToAbsl(text)));
}

}  // namespace norn::search
