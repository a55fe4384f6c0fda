#pragma once
// What a range query of a time series must reply, computed from a map in the slowest obvious way.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {

using SamplesByTime = std::map<int64_t, double>;
// By time: a value for each aggregator.
using RowsByTime = std::map<int64_t, std::vector<double>>;

inline constexpr int64_t kSeriesHourMs = 3'600'000;
// Midnights of UTC before 01:00, when summer time begins in Berlin. Zone files list the first change, and give a rule for the second.
inline constexpr int64_t kSummer2024Ms = 1'711'843'200'000;
inline constexpr int64_t kSummer2100Ms = 4'109'875'200'000;

struct SeriesQuestion {
  // Returns the options, from the bounds on. `keys`: how often the list of aggregators stands there.
  Words Options(size_t keys = 1) const;
  // Returns the start of a time's bucket, and that of the next. In Berlin the time must be within months of a date above.
  std::pair<int64_t, int64_t> BucketOf(int64_t time_ms) const;
  RowsByTime Answer(const SamplesByTime& all) const;
  // Keeps the rows that COUNT allows.
  RowsByTime Limited(RowsByTime rows) const;

  int64_t from_ms = 0;
  int64_t to_ms = INT64_MAX;
  bool backward = false;
  size_t count = 0;  // 0: all
  std::set<int64_t> only_times = {};
  std::optional<std::pair<int, int>> only_values = std::nullopt;

  Words aggregators = {};
  int64_t bucket_ms = 0;  // 0: days in Berlin
  int64_t align_ms = 0;
  std::string stamp = "start";
  bool fills_gaps = false;
};

// Returns any aggregate but twa.
double AggregateOfValues(const std::string& aggregator, const std::vector<double>& values);

// Returns the times and values in the order of the reply.
Words TextsOfRows(const RowsByTime& rows, bool backward);
// Returns the first difference between the scalars of a reply and `expected`, or "". Numbers may differ by rounding.
std::string DifferenceOfScalars(const Reply& reply, const Words& expected);

}  // namespace norn::scenarios::workloads
