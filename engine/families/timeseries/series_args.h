#pragma once
// The arguments of the TS commands. Options come in any order and case, and an unknown one is an error. So is a
// repeated one in a query. In a write the first counts, because a primary or an AOF may have such a command.
//
// Errors are InvalidArgument; their message is the reply behind "ERR TSDB: ".

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/command/inexact_arguments.h"
#include "engine/families/timeseries/label_filter.h"
#include "engine/families/timeseries/series.h"

namespace norn::timeseries {

using ArgList = std::span<const std::string_view>;

// Reads a decimal number, "nan" or "inf".
std::optional<double> ParseValue(std::string_view text);
// Reads a time that is not negative, "-" or "+".
std::optional<int64_t> ParseBound(std::string_view text);

// ---- writes ----

struct WriteOptions {
  void ApplyTo(SeriesSettings& settings) const;
  // Fails if an option would not be carried out (inexact_arguments.h).
  absl::Status CheckForClient() const;

  std::optional<int64_t> retention_ms;
  std::optional<uint32_t> chunk_bytes;
  std::optional<bool> compressed;
  std::optional<DuplicatePolicy> policy;
  std::optional<std::pair<int64_t, double>> ignore;
  std::optional<LabelSet> labels;
  std::optional<DuplicatePolicy> on_duplicate;  // of TS.ADD
  std::optional<std::string_view> timestamp;    // of TS.INCRBY
  InexactSet inexact;
  std::string_view repeated;  // the name of an option that came twice
};

// Client libraries send options behind LABELS, so an option's name in capitals ends the labels.
absl::StatusOr<WriteOptions> ParseWriteOptions(ArgList args);
// Reads only on_duplicate and timestamp: a series that exists ignores the other options. An unknown
// argument is an error only from a client, because a primary or an AOF may have one.
absl::StatusOr<WriteOptions> ParseSampleOptions(ArgList args, bool from_client);

// Reads "AGGREGATION aggregator bucket [alignment] [TIMEZONE zone]". Leaves the destination empty.
absl::StatusOr<CompactionRule> ParseRule(ArgList args);

// ---- queries ----

struct SeriesQuery {
  enum class Shape : uint8_t { kRange, kLastSample, kKeys, kLabelNames, kLabelValues, kCount };
  struct Grouping {
    std::string_view label;
    Aggregator reducer;
  };

  Shape shape = Shape::kRange;
  RangeQuery range;
  std::vector<std::vector<Aggregator>> aggregators_by_key;  // `range` has the first
  bool latest = false;
  InexactSet inexact;

  // ---- of commands that find series by their labels ----
  LabelFilter filter;
  bool with_labels = false;
  std::vector<std::string_view> selected_labels;
  std::optional<Grouping> grouping;
  bool excludes_empty = false;
  std::string_view label;  // of kLabelValues

  // ---- of TS._FETCH ----
  std::string_view key_prefix;
  size_t total_rows_max = INT64_MAX;   // of all series at one node; more is an error
  size_t listed_bytes_max = SIZE_MAX;  // of kCount, by ListedBytes; likewise
  std::vector<std::string_view> keys;  // if there are any, they take the place of the filter
};

// Reads from `from` on, for TS.RANGE, TS.NRANGE and their reverses. The result has views of `args`.
absl::StatusOr<SeriesQuery> ParseKeyQuery(ArgList args, size_t key_count, Direction direction);
// Reads all args behind the name of a command that finds series by their labels. `command` is in lower case.
absl::StatusOr<SeriesQuery> ParseLabelQuery(std::string_view command, ArgList args);

struct ReadOptions {
  std::optional<int64_t> block_ms;
  size_t count_min = 0;
  size_t count_max = SIZE_MAX;
};
absl::StatusOr<ReadOptions> ParseReadOptions(ArgList args);

}  // namespace norn::timeseries
