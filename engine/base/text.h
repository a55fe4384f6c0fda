#pragma once
// Abseil's string functions for std::string_view. Debian 12 builds Abseil with a string_view type of its own.

#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

namespace norn {

inline absl::string_view ToAbsl(std::string_view text) { return {text.data(), text.size()}; }
inline std::string_view FromAbsl(absl::string_view text) { return {text.data(), text.size()}; }

// Both know only ASCII letters, whatever the locale is.
inline std::string Upper(std::string_view text) { return absl::AsciiStrToUpper(ToAbsl(text)); }
inline bool EqualsIgnoreCase(std::string_view a, std::string_view b) {
  // Most comparisons end at the sizes, without a call into the library.
  return a.size() == b.size() && absl::EqualsIgnoreCase(ToAbsl(a), ToAbsl(b));
}

// Returns views of the pieces between separators, empty ones too: always one more than there are separators.
std::vector<std::string_view> SplitAt(std::string_view text, char separator);
// The same without an empty last piece, as for the lines of a file.
std::vector<std::string_view> SplitTerminated(std::string_view text, char separator);

}  // namespace norn
