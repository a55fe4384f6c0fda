#pragma once
// Words and texts of config files, on top of the quoting that engine/base/words.h has.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/words.h"

namespace norn::config {

// nullopt: a quote is not closed, or is closed and followed by something other than a blank.
std::optional<std::vector<std::string>> SplitWords(std::string_view line);

// The pieces between single blanks, empty ones too; none for an empty text.
std::vector<std::string> SplitAtBlanks(std::string_view text);

// Parses "5%" as -5.
std::optional<int64_t> ParsePercent(std::string_view word);

// A number of bytes with the largest unit that divides it: 64mb, 1025.
std::string ShortBytes(uint64_t bytes);

using norn::Lower;
// Returns `text` without blanks at both ends.
std::string_view Trim(std::string_view text);

}  // namespace norn::config
