#pragma once
// TermReader: reads the posting lists of one term forwards, a window of documents at a time.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "engine/search/base/pace.h"
#include "engine/search/text/bound_terms.h"
#include "engine/search/text/doc_set.h"

namespace norn::search::text {

class TermReader {
 public:
  // Both arguments outlive it.
  TermReader(const BoundTerm& term, Pace& pace);

  // Skips the documents before `from`, and returns the first that may have the term, or kNoDoc.
  DocId Next(DocId from);

  struct Ceiling {
    double score;
    DocId until;  // it holds for all documents before this one
  };
  // Bounds the term's score in the window that begins at `begin`, and beyond if the same blocks reach there. Decodes nothing.
  Ceiling CeilingFrom(DocId begin, const Scorer& scorer) const;

  // Sets `docs` to the members of `within` that have the term, and notes the frequencies of those that are also in `scored`, which may
  // be null. Skips the blocks that `within` has no member in. Requires a window behind those of earlier calls.
  void Read(DocId begin, const DocSet& within, const DocSet* scored, DocSet* docs);
  Frequency FrequencyAt(uint32_t at) const { return frequencies_[at]; }

 private:
  struct List {
    PostingCursor cursor;
    const Frequency* weights;  // by slot
    bool is_whole;             // the term matches all of its forms
  };

  void ReadList(List& list, DocId begin, const DocSet& within, const DocSet* scored, DocSet& docs);

  Pace& pace_;
  std::vector<List> lists_;
  std::unique_ptr<Frequency[]> frequencies_;  // by offset; only the noted ones are initialised
};

}  // namespace norn::search::text
