#pragma once
// Queries over the samples of one series: bounds, filters and aggregation. And the two ways to combine their results.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "engine/base/request_budget.h"
#include "engine/families/timeseries/aggregator.h"
#include "engine/families/timeseries/buckets.h"
#include "engine/families/timeseries/sample_store.h"

namespace norn::timeseries {

// Values that one command may fill in for buckets without samples. Unlike all other rows, the size of the data does not bound them.
// A value of a calendar bucket counts as ten, since its borders take that much longer to find.
inline constexpr size_t kFilledValuesMax = 10'000'000;

// The samples that a query may see.
struct SampleSource {
  const SampleStore& store;
  int64_t from_ms;
  std::optional<Sample> latest = std::nullopt;  // one more, behind the store's last
};

struct RangeQuery {
  enum class Stamp : uint8_t { kStart, kMiddle, kEnd };

  int64_t from_ms = 0;  // both inclusive
  int64_t to_ms = kTimeMaxMs;
  Direction direction = Direction::kForward;
  size_t rows_max = SIZE_MAX;
  std::vector<int64_t> only_times = {};  // ascending; empty: all
  std::optional<std::pair<double, double>> only_values = std::nullopt;

  std::vector<Aggregator> aggregators = {};  // empty: the rows are the samples
  Buckets buckets = {};
  Stamp stamp = Stamp::kStart;  // which time of its bucket a row shows
  bool fills_gaps = false;
  bool ends_with_bucket = false;  // to_ms ends a bucket, and twa runs up to the next one
  // Pays for the rows and their reply. If it refuses, the result is cut short. Null: none.
  RequestBudget* budget = nullptr;
};

// Rows of a time and `columns` values.
struct SampleTable {
  size_t rows() const { return times.size(); }
  std::span<const double> Row(size_t row) const { return {&values[row * columns], columns}; }

  size_t columns = 1;
  std::vector<int64_t> times = {};
  std::vector<double> values = {};
};

// Returns nullopt if the query would fill more values than `*fills_left`, which it lowers.
std::optional<SampleTable> RunQuery(const SampleSource& source, const RangeQuery& query,
                                    size_t* fills_left);
// Requires !query.fills_gaps.
SampleTable RunQuery(const SampleSource& source, const RangeQuery& query);

// Both take tables in the query's direction, and keep to its rows_max.
// Puts the tables side by side, with NaN where one has no row. Returns nullopt if that makes more than `values_max`.
std::optional<SampleTable> JoinByTime(std::span<const SampleTable> tables, const RangeQuery& query,
                                      size_t values_max);
// Reduces the values of equal times. Requires tables of one column.
SampleTable ReduceByTime(std::span<const SampleTable> tables, Aggregator reducer,
                         const RangeQuery& query);

}  // namespace norn::timeseries
