#pragma once
// The arguments of FT.SEARCH and FT.AGGREGATE, parsed. A request points into them.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/search/finder.h"
#include "engine/search/pipeline.h"

namespace norn::search {

struct RequestLimits {
  size_t query_bytes_max = SIZE_MAX;
  size_t neighbors_max = SIZE_MAX;
  size_t rows_max = SIZE_MAX;
};

// Where a value of a result comes from.
struct Source {
  enum class Kind : uint8_t { kComputed, kKey, kScore, kDistance, kDocument };

  std::string name;  // in the reply
  Kind kind = Kind::kComputed;
  size_t clause = 0;            // of kDistance
  std::string identifier = {};  // of kDocument: a hash's field, or a JSON path
  bool numeric = false;
  bool shown = true;
};

struct Request {
  Selection selection;
  std::optional<int64_t> timeout_ms;  // 0: none
  std::optional<bool> partial;        // SOMESHARDS or ALLSHARDS
  int64_t dialect = 2;
  std::vector<Source> sources;
  bool whole_document = false;  // beside the sources
};

struct SearchRequest : Request {
  bool content = true;
  bool with_scores = false;
  bool with_sort_keys = false;
};

// Its sources are the columns of the rows that enter the pipeline.
struct AggregateRequest : Request {
  std::vector<Stage> stages;
  std::vector<Source> columns;  // of the rows that leave it
  bool with_cursor = false;
  size_t cursor_count = 1000;
  int64_t cursor_idle_ms = 300'000;
};

// Both take the arguments from the query on.
absl::StatusOr<SearchRequest> ParseSearch(std::span<const std::string_view> args,
                                          const Definition& definition,
                                          const RequestLimits& limits);
absl::StatusOr<AggregateRequest> ParseAggregate(std::span<const std::string_view> args,
                                                const Definition& definition,
                                                const RequestLimits& limits);

}  // namespace norn::search
