#pragma once
// TextIndex: the words of all text fields of one index: posting lists to find documents, and a forward index for their positions.
// Any number of searches may run at once, but none beside a change.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/search/base/pace.h"
#include "engine/search/text/forward_index.h"
#include "engine/search/text/options.h"
#include "engine/search/text/vocabulary.h"

namespace norn::search::text {

class TextIndex {
 public:
  struct FieldText {
    size_t field;
    std::string_view text;
  };

  explicit TextIndex(IndexOptions options);

  void AddField(size_t field, const FieldOptions& options) { vocabulary_.AddField(field, options); }
  // Replaces the document's text; no values remove it. Changes nothing if its words are the same.
  void Set(DocId doc, std::span<const FieldText> values, Language language, Pace& pace);
  // Frees a part of an index that is no longer used. Returns true when the rest is quick to destroy.
  bool FreeSome() { return vocabulary_.FreeSome() && forward_.FreeSome(); }
  // Moves the blocks with this number. Returns false if no word has it or a higher one.
  bool Move(uint32_t number, Mover& mover) {
    forward_.Move(number, mover);
    return vocabulary_.Move(number, mover);
  }

  const Vocabulary& vocabulary() const { return vocabulary_; }
  const ForwardIndex& forward() const { return forward_; }
  // In words, without stop words. Requires a document that has some.
  uint16_t LengthOf(DocId doc) const { return lengths_[doc]; }

  // Of the documents that have words.
  uint64_t documents() const { return documents_; }
  uint64_t words() const { return words_; }
  uint64_t postings() const { return postings_; }
  size_t InvertedBytes() const { return vocabulary_.UsedBytes() + posting_bytes_; }
  size_t ForwardBytes() const { return forward_.UsedBytes() + lengths_.size() * sizeof(uint16_t); }
  size_t UsedBytes() const { return sizeof(*this) + InvertedBytes() + ForwardBytes(); }

 private:
  // How often a document has one form.
  struct Tally {
    LexemeId lexeme;
    uint32_t slot;
    FormId form;
    uint32_t count;
  };

  std::vector<FormId> Analyze(std::span<const FieldText> values, Language language, Pace& pace);
  // Returns them by ascending lexeme and slot.
  std::vector<Tally> TallyOf(std::span<const FormId> words, Pace& pace) const;
  void SetLength(DocId doc, std::span<const Tally> before, std::span<const Tally> after);
  void PutPostings(DocId doc, LexemeId id, std::span<const Tally> tallies, Pace& pace);

  const IndexOptions options_;
  Vocabulary vocabulary_;
  ForwardIndex forward_;
  std::vector<uint16_t> lengths_;
  uint64_t documents_ = 0;
  uint64_t words_ = 0;
  uint64_t postings_ = 0;
  size_t posting_bytes_ = 0;
};

}  // namespace norn::search::text
