#pragma once
// Runs a query on an index: filters, finds neighbours, counts, sorts and cuts the page. It reads no key.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/index.h"
#include "engine/search/query.h"
#include "engine/search/value.h"

namespace norn::search {

// By a field, or by the distance of a vector clause.
struct SortOrder {
  bool by_distance = false;
  size_t place = 0;  // in Definition::fields or Query::vectors
  bool descending = false;
};

struct Selection {
  Query query;
  std::optional<std::vector<std::string_view>> only_keys;
  // Without one, KNN orders by distance and other queries by document number.
  std::optional<SortOrder> order;
  size_t offset = 0;
  size_t count = 0;
};

struct Hit {
  std::string key;
  uint64_t fingerprint = 0;
  std::vector<std::optional<float>>
      distances;  // by clause; nullopt: the document has no such vector
  Value sort_value;
};

struct Page {
  size_t total = 0;
  std::vector<Hit> hits;
};

// Leaves out documents whose deadline is not after `now_ms`. The result is incomplete if the pace stopped.
Page FindPage(const Index& index, const Selection& selection, int64_t now_ms, WalkScratch& scratch,
              Pace& pace);

// Judges a document that changed after the index was searched. Returns nullopt if it no longer matches.
std::optional<Hit> Rematch(const Definition& definition, const Selection& selection,
                           std::string_view key, const Document& document);

// Returns whether `a` comes before `b` in the selection's order; false for a tie.
bool ComesBefore(const Selection& selection, const Hit& a, const Hit& b);

}  // namespace norn::search
