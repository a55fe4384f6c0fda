#pragma once
// Characters of UTF-8 text: their class and their case folding. The tables are in the tree, so words are the same on every machine.
// Text is not normalized: a letter with a combining accent differs from its precomposed form.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace norn::search::text {

struct Char {
  // A byte that is not valid UTF-8 is a character of its own, with this plus its value for a code.
  static constexpr char32_t kInvalid = 0x110000;

  char32_t code;
  uint32_t bytes;
};

// Decodes the first character. Requires that there is one.
Char FirstChar(std::string_view text);
size_t CountChars(std::string_view text);

enum class CharClass : uint8_t {
  kSeparator,  // punctuation, symbols, spaces and invalid bytes
  kLetter,
  kIdeograph,  // Han, kana and Hangul
  kEmoji,
};
// Two of these make a flag.
inline bool IsRegionalIndicator(char32_t code) { return code >= 0x1f1e6 && code <= 0x1f1ff; }
// Requires a code beyond ASCII, for which each index has its own punctuation.
CharClass ClassOf(char32_t code);

// Both apply full case folding ("Straße" becomes "strasse") and map fullwidth forms to ASCII.
void AppendFolded(char32_t code, std::string* out);
std::string Folded(std::string_view text);
// Both change the letters that have a single other case, to show them. Comparisons use Folded.
std::string ToLower(std::string_view text);
std::string ToUpper(std::string_view text);

}  // namespace norn::search::text
