#pragma once
// For command lines that are printed to be pasted.

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

namespace norn::scenarios {

// Returns the text as one word of a shell, quoted if it must be.
inline std::string ShellWord(std::string_view text) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view(".-_:").find(c) != std::string_view::npos;
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

}  // namespace norn::scenarios
