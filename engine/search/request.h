#pragma once
// The arguments of FT.SEARCH, FT.AGGREGATE and FT.SPELLCHECK, parsed. A request points into them.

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
#include "engine/search/text/highlighter.h"

namespace norn::search {

// What the node and the client say about a request, beside its arguments.
struct RequestLimits {
  size_t query_bytes_max = SIZE_MAX;
  size_t neighbors_max = SIZE_MAX;
  size_t rows_max = SIZE_MAX;
  int64_t default_dialect = 2;
  bool is_portable =
      false;  // the arguments are Request::portable_args, whose query is never of dialect 1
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
  bool folds = false;  // GROUPBY ignores its letter case
};

// Which TEXT fields of a reply are highlighted or summarized.
struct Markup {
  text::FieldSet highlighted;
  text::Highlight highlight;
  text::FieldSet summarized;
  text::Summary summary;
};

struct Request {
  Selection selection;
  std::optional<int64_t> timeout_ms;  // 0: none
  std::optional<bool> partial;        // SOMESHARDS or ALLSHARDS
  bool local_only = false;
  bool with_warnings = false;
  bool with_count = false;
  int64_t dialect = 0;  // after parsing 1 to 4
  InexactSet inexact;
  // What other nodes are sent in place of the arguments (args.h); empty: the same.
  std::vector<std::string> portable_args;
  std::vector<Source> sources;
  bool whole_document = false;  // beside the sources
  std::optional<Markup> markup;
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

struct SpellingRequest : Request {
  struct Dictionary {
    std::string_view key;
    bool excludes;
  };

  uint32_t edits = 1;
  std::vector<Dictionary> dictionaries;
};

// All three take the arguments from the query on.
absl::StatusOr<SearchRequest> ParseSearch(std::span<const std::string_view> args,
                                          const Definition& definition,
                                          const RequestLimits& limits);
absl::StatusOr<AggregateRequest> ParseAggregate(std::span<const std::string_view> args,
                                                const Definition& definition,
                                                const RequestLimits& limits);
absl::StatusOr<SpellingRequest> ParseSpelling(std::span<const std::string_view> args,
                                              const Definition& definition,
                                              const RequestLimits& limits);

// ---- for FT.HYBRID ----

class Args;

absl::StatusOr<Query> ParseLimitedQuery(std::string_view text, const Definition& definition,
                                        const Params& params, const RequestLimits& limits,
                                        const WordOptions& options = {});
text::ScoreFunction ParseScorer(Args& args);
// The options among the stages that apply to the queries before them.
struct QueryOptions {
  Params params;
  WordOptions words;
  text::ScoreFunction function = text::ScoreFunction::kBm25;
};
// Parses the arguments of FT.AGGREGATE behind the query, for rows that begin with these columns. With a LOAD, those whose names begin
// with "__" are shown only if it names them. Adds to `options`.
absl::StatusOr<AggregateRequest> ParseStages(Args& args, const Definition& definition,
                                             const RequestLimits& limits,
                                             std::vector<Source> columns, QueryOptions* options);

}  // namespace norn::search
