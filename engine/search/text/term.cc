#include "engine/search/text/term.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "engine/search/text/unicode.h"

namespace norn::search::text {

bool Term::MatchesPattern(std::string_view word) const {
  if (kind == Kind::kPrefix) return word.starts_with(words[0]);
  if (kind == Kind::kSuffix) return word.ends_with(words[0]);
  if (kind == Kind::kInfix) return word.find(words[0]) != std::string_view::npos;
  return MatchesWildcard(words[0], word);
}

std::string_view Term::LiteralPrefix() const {
  const std::string_view pattern = words[0];
  if (kind == Kind::kWildcard) return pattern.substr(0, pattern.find_first_of("*?\\"));
  return kind == Kind::kPrefix ? pattern : "";
}

std::string_view Term::LiteralSuffix() const {
  const std::string_view pattern = words[0];
  if (kind == Kind::kWildcard) return pattern.substr(pattern.find_last_of("*?\\") + 1);
  return kind == Kind::kSuffix ? pattern : "";
}

std::string Term::Describe() const {
  switch (kind) {
    case Kind::kPrefix:
      return words[0] + "*";
    case Kind::kSuffix:
      return "*" + words[0];
    case Kind::kInfix:
      return "*" + words[0] + "*";
    case Kind::kWildcard:
      return "w'" + words[0] + "'";
    case Kind::kFuzzy:
      return fmt::format("{0}{1}{0}", std::string(edits, '%'), words[0]);
    case Kind::kWord:
      break;
  }
  std::string text = words[0].empty() ? "''" : fmt::format("{}", fmt::join(words, "|"));
  for (const std::string& stem : stems) text += "|+" + stem;
  return text;
}

std::string_view IndexedStem(std::string_view word, Language language, size_t stem_chars_min,
                             Stemmer& stemmer) {
  return CountChars(word) < stem_chars_min ? word : stemmer.Stem(word, language);
}

// Backtracks to the last star only, so it takes at most pattern * word steps.
bool MatchesWildcard(std::string_view pattern, std::string_view word) {
  size_t at = 0;
  size_t in_word = 0;
  size_t behind_star = std::string_view::npos;
  size_t star_in_word = 0;
  while (in_word < word.size()) {
    const bool ended = at == pattern.size();
    const size_t literal = at + (at + 1 < pattern.size() && pattern[at] == '\\' ? 1 : 0);
    if (!ended && pattern[at] == '*') {
      behind_star = ++at;
      star_in_word = in_word;
    } else if (!ended && pattern[at] == '?') {
      ++at;
      in_word += FirstChar(word.substr(in_word)).bytes;
    } else if (!ended && pattern[literal] == word[in_word]) {
      at = literal + 1;
      ++in_word;
    } else if (behind_star != std::string_view::npos) {
      at = behind_star;
      star_in_word += FirstChar(word.substr(star_in_word)).bytes;
      in_word = star_in_word;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', at) == std::string_view::npos;
}

}  // namespace norn::search::text
