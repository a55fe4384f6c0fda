#pragma once
// Highlighter: marks the words of a value that a query's terms match, and cuts the value to the fragments around them. It reads the
// text again and needs no index. A word of a phrase is marked wherever it stands.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/base/pace.h"
#include "engine/search/text/edit_distance.h"
#include "engine/search/text/term.h"

namespace norn::search::text {

struct Highlight {
  std::string open = "<b>";
  std::string close = "</b>";
};

struct Summary {
  size_t fragments = 3;
  size_t words = 20;               // of each
  std::string separator = "... ";  // follows each
};

class Highlighter {
 public:
  struct Job {
    size_t field;
    Language language;
    bool stemmed;
    const Highlight* highlight;  // null: no marks
    const Summary* summary;      // null: the whole text
  };

  // All arguments outlive it.
  Highlighter(const IndexOptions& options, std::span<const Term> terms, Pace& pace);

  // Marks only a part of the words if the pace stops.
  std::string Apply(std::string_view text, const Job& job);

 private:
  static constexpr uint32_t kNoTerm = UINT32_MAX;

  struct Word {
    size_t begin;
    size_t end;
    uint32_t term;  // the first that matches it
  };

  uint32_t TermOf(std::string_view word, const Job& job);
  // Returns the first word of each fragment, in ascending order.
  std::vector<size_t> ChooseFragments(std::span<const Word> words, const Summary& summary);
  static void AppendMarked(std::string_view text, std::span<const Word> words,
                           const Highlight* highlight, std::string* out);

  const IndexOptions& options_;
  const std::span<const Term> terms_;
  Pace& pace_;
  Stemmer stemmer_;
  std::vector<std::optional<EditDistance>> distances_;  // by term
};

}  // namespace norn::search::text
