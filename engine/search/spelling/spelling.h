#pragma once
// Spellings: for each word of a query, the words within a few edits of it that an index or a dictionary has.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/base/pace.h"
#include "engine/search/text/edit_distance.h"
#include "engine/search/text/term.h"

namespace norn::search::text {

class TextIndex;

class Spellings {
 public:
  // Of all words together, on one node.
  static constexpr size_t kSuggestionsMax = 100'000;

  struct Word {
    Term near;              // a fuzzy term for the word
    bool is_known = false;  // the index or an excluding dictionary has it
    std::map<std::string, uint64_t> suggestions = {};  // with the documents that have each
  };
  struct Suggestion {
    std::string_view word;
    double score;  // the share of the documents that have it
  };

  // Takes the distinct plain words of `terms`.
  Spellings(std::span<const Term> terms, uint32_t edits);

  const std::vector<Word>& words() const { return words_; }
  bool has_too_many() const { return suggestion_count_ > kSuggestionsMax; }
  // Returns the suggestions of a word, the best first.
  std::vector<Suggestion> Ranked(const Word& word) const;

  void LookUp(size_t word, const TextIndex& index, Pace& pace);
  // Takes a word of a dictionary: as a correct spelling if that `excludes`, else as a suggestion.
  void Offer(std::string_view word, bool excludes, Pace& pace);

  std::string Encode() const;
  // Adds what another node found for the same query; its counts only if `counts`. Returns false if the bytes are damaged.
  bool Merge(std::string_view bytes, bool counts);

 private:
  void Suggest(Word& word, std::string_view suggestion, uint64_t documents);

  std::vector<Word> words_;
  std::vector<EditDistance> distances_;  // by word
  uint64_t documents_ = 0;
  size_t suggestion_count_ = 0;
};

}  // namespace norn::search::text
