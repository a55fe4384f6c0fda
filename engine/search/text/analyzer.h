#pragma once
// Analyzer and Tokenizer: cut text into case-folded words, in the same way for documents, queries and highlighting.
//
// A backslash keeps the ASCII separator behind it in the word. Chinese, Japanese and Korean text becomes overlapping pairs of
// characters (bigrams), so any substring can be found as a phrase. Each emoji is a word.

#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "engine/search/text/unicode.h"

namespace norn::search::text {

// A longer word is cut to about this length, in queries too.
inline constexpr size_t kWordBytesMax = 255;

class Analyzer {
 public:
  // The defaults are those of Valkey's module: all ASCII punctuation but '_' and '`', and 33 English words. Spaces and control
  // characters always separate. Bytes of `punctuation` beyond ASCII are ignored.
  Analyzer(std::optional<std::string_view> punctuation,
           std::optional<std::span<const std::string>> stop_words);

  bool IsStopWord(std::string_view word) const {
    return word.size() <= stop_word_bytes_max_ &&
           stop_words_.contains(absl::string_view(word.data(), word.size()));
  }

 private:
  friend class Tokenizer;

  void AddStopWord(std::string_view word);

  std::array<char, 256> ascii_letters_ = {};  // folded; 0 for every other byte
  absl::flat_hash_set<std::string> stop_words_;
  size_t stop_word_bytes_max_ = 0;
};

class Tokenizer {
 public:
  // Both arguments outlive it.
  Tokenizer(const Analyzer& analyzer, std::string_view text) : analyzer_(analyzer), text_(text) {}

  // Moves to the next word, which may be a stop word. Returns false at the end.
  bool Next();

  const std::string& word() const { return word_; }
  // The word's bytes in the text.
  size_t begin() const { return begin_; }
  size_t end() const { return end_; }
  // Whether the word is a bigram, or a lone ideograph.
  bool is_ideographic() const { return ideographic_; }
  // Whether the next word is a bigram that overlaps this one.
  bool continues() const { return at_ < end_; }

 private:
  struct Peeked {
    CharClass type;
    Char character;
  };

  // The end of the text reads as a separator.
  Peeked Peek(size_t at) const;
  void ReadLetters();
  void ReadEmoji(Char first);
  void ReadIdeographs(Char first);

  const Analyzer& analyzer_;
  const std::string_view text_;
  size_t at_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
  bool ideographic_ = false;
  std::string word_;
};

}  // namespace norn::search::text
