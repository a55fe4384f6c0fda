#pragma once
// Proximity: tests phrases, SLOP and INORDER on the words of a document.
//
// Each child of the intersection that cannot match without a word is a part. A phrase is a part as wide as its words. Any other part is
// one word wide, and stands wherever one of its terms does. Stop words have no positions.

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/search/base/pace.h"
#include "engine/search/text/bound_terms.h"
#include "engine/search/text/clause.h"

namespace norn::search::text {

class Proximity {
 public:
  // Requires a clause with a nearness.
  Proximity(const Clause& clause, const BoundTerms& terms, Pace& pace);

  bool Holds(ForwardIndex::Record record);

 private:
  using Positions = std::vector<uint32_t>;  // ascending

  struct Part {
    size_t first_list;  // in lists_, with one list for each word of its width
    uint32_t width;
    size_t at = 0;  // in its first list, during a test
  };
  struct Route {
    FormId form;
    uint32_t list;
  };

  void AddPart(const Clause& clause, const BoundTerms& terms);
  void AddRoutes(const Clause& clause, const BoundTerms& terms);
  void Note(FormId form, uint32_t position);
  // Tests the positions that were noted, and forgets them.
  bool EndValue();
  // Leaves in the part's first list the positions where all of its words follow each other.
  void KeepPhraseStarts(const Part& part);
  bool StandInOrder();
  bool StandInAnyOrder();
  int64_t StartOf(const Part& part) const { return lists_[part.first_list][part.at]; }

  const Nearness nearness_;
  Pace& pace_;
  std::vector<Part> parts_;
  int64_t width_ = 0;          // of all parts
  std::vector<Route> routes_;  // by ascending form
  std::bitset<4096> routed_;   // by the low bits of a form, to reject most words at once
  std::vector<Positions> lists_;
  size_t noted_ = 0;
};

}  // namespace norn::search::text
