#pragma once
// Clause: a query as the text index evaluates it. Conditions on fields of other types come as filters.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "engine/search/base/doc_id.h"

namespace norn::search::text {

// How close the words of an intersection must stand. They must also lie in one value of one field.
struct Nearness {
  bool is_phrase() const { return slop == 0 && in_order; }

  uint32_t slop = UINT32_MAX;  // other words between them, in all
  bool in_order = false;
};

struct Clause {
  enum class Kind : uint8_t {
    kTerm,
    kAnd,
    kOr,
    kNot,
    kOptional,  // matches all documents, and adds to the score of those that its child matches
    kFilter,
  };

  Kind kind = Kind::kFilter;
  size_t estimate = 0;  // at least the number of its matches
  std::vector<Clause> children = {};
  size_t term = 0;
  std::optional<Nearness> nearness = {};              // of kAnd
  std::function<bool(DocId)> passes = {};             // of kFilter
  size_t steps = 1;                                   // of one call of `passes`
  std::optional<std::vector<DocId>> candidates = {};  // of kFilter: ascending; no other passes
};

}  // namespace norn::search::text
