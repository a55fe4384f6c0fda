#include "scenarios/testbed/workloads/models/series_answers.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <iterator>
#include <limits>
#include <numeric>

#include "engine/base/number.h"

namespace norn::scenarios::workloads {
namespace {

constexpr double kNoAnswer = std::numeric_limits<double>::quiet_NaN();
constexpr int64_t kSeriesDayMs = 24 * kSeriesHourMs;

// `day` counts from 1970.
int64_t MidnightInBerlin(int64_t day) {
  const int64_t utc_ms = day * kSeriesDayMs;
  const int64_t summer_ms =
      utc_ms < (kSummer2024Ms + kSummer2100Ms) / 2 ? kSummer2024Ms : kSummer2100Ms;
  return utc_ms - (utc_ms > summer_ms ? 2 : 1) * kSeriesHourMs;
}

// Returns the height of the line through all numbers. Requires a time between the first and the last.
double HeightAt(const SamplesByTime& numbers, int64_t time_ms) {
  const auto after = numbers.lower_bound(time_ms);
  if (after->first == time_ms) return after->second;
  const auto before = std::prev(after);
  const double share = static_cast<double>(time_ms - before->first) /
                       static_cast<double>(after->first - before->first);
  return before->second + (after->second - before->second) * share;
}

// Returns the mean height of that line, as far as there is one.
double MeanHeight(const SamplesByTime& numbers, int64_t from_ms, int64_t to_ms) {
  from_ms = std::max(from_ms, numbers.begin()->first);
  to_ms = std::min(to_ms, numbers.rbegin()->first);
  if (from_ms == to_ms) return HeightAt(numbers, from_ms);
  double area = 0;
  for (int64_t at_ms = from_ms; at_ms < to_ms;) {
    const int64_t next_ms = std::min(numbers.upper_bound(at_ms)->first, to_ms);
    area += (HeightAt(numbers, at_ms) + HeightAt(numbers, next_ms)) / 2 *
            static_cast<double>(next_ms - at_ms);
    at_ms = next_ms;
  }
  return area / static_cast<double>(to_ms - from_ms);
}

// The rows of a question that aggregates. `samples` have passed its filters.
class BucketAnswers {
 public:
  BucketAnswers(const SeriesQuestion& question, const SamplesByTime& samples)
      : question_(question), samples_(samples), numbers_(samples) {
    std::erase_if(numbers_, [](const auto& sample) { return std::isnan(sample.second); });
  }

  RowsByTime Rows() const {
    if (samples_.empty()) return {};
    const int64_t from_ms = std::max(question_.from_ms, samples_.begin()->first);
    const int64_t to_ms = std::min(question_.to_ms, samples_.rbegin()->first);
    std::vector<std::pair<int64_t, int64_t>> buckets;
    for (int64_t at_ms = from_ms; at_ms <= to_ms; at_ms = buckets.back().second) {
      buckets.push_back(question_.BucketOf(at_ms));
    }
    RowsByTime rows;
    for (const auto& [start_ms, end_ms] : buckets) {
      const std::optional<std::vector<double>> row = RowOf(start_ms, end_ms);
      if (!row) continue;
      const int64_t middle_ms = start_ms + (end_ms - start_ms) / 2;
      const std::string& stamp = question_.stamp;
      rows[stamp == "start" ? start_ms : stamp == "mid" ? middle_ms : end_ms] = *row;
    }
    return rows;
  }

 private:
  std::optional<std::vector<double>> RowOf(int64_t start_ms, int64_t end_ms) const {
    const int64_t from_ms = std::max(start_ms, question_.from_ms);
    const int64_t last_ms = std::min(end_ms - 1, question_.to_ms);
    std::vector<double> values;
    for (auto at = samples_.lower_bound(from_ms); at != samples_.upper_bound(last_ms); ++at) {
      values.push_back(at->second);
    }
    const auto first = numbers_.lower_bound(from_ms), behind = numbers_.upper_bound(last_ms);
    const bool has_number = first != behind;
    const bool has_before = first != numbers_.begin(), has_behind = behind != numbers_.end();
    bool shown = question_.fills_gaps;
    std::vector<double> row;
    for (const std::string& aggregator : question_.aggregators) {
      double value = AggregateOfValues(aggregator, values);
      shown |= aggregator.starts_with("count") ? value > 0 : has_number;
      if (aggregator == "twa" && (has_number || (has_before && has_behind))) {
        value = MeanHeight(numbers_, from_ms, std::min(end_ms, question_.to_ms));
      } else if (aggregator == "last" && !has_number && question_.fills_gaps && has_before) {
        value = std::prev(first)->second;
      }
      row.push_back(value);
    }
    return shown ? std::optional(row) : std::nullopt;
  }

  const SeriesQuestion& question_;
  const SamplesByTime& samples_;
  SamplesByTime numbers_;  // without NaN
};

void AddScalars(const Reply& reply, Words* scalars) {
  if (!reply.text.empty()) scalars->push_back(reply.text);
  for (const Reply& element : reply.elements) AddScalars(element, scalars);
}

bool AreSameScalar(const std::string& found, const std::string& expected) {
  if (found == expected || (found == "nan" && expected == "NaN")) return true;
  if (ParseInt64(found) && ParseInt64(expected)) return false;
  const std::optional<double> a = ParseDouble(found), b = ParseDouble(expected);
  return a && b && std::abs(*a - *b) <= 1e-9 * (1 + std::abs(*b));
}

}  // namespace

double AggregateOfValues(const std::string& aggregator, const std::vector<double>& values) {
  std::vector<double> numbers = values;
  std::erase_if(numbers, [](double value) { return std::isnan(value); });
  const auto count = static_cast<double>(numbers.size());
  const double sum = std::accumulate(numbers.begin(), numbers.end(), 0.0);
  if (aggregator == "count") return count;
  if (aggregator == "countall") return static_cast<double>(values.size());
  if (aggregator == "countnan") return static_cast<double>(values.size()) - count;
  if (aggregator == "sum") return sum;
  if (numbers.empty() || aggregator == "twa") return kNoAnswer;
  if (aggregator == "avg") return sum / count;
  if (aggregator == "first") return numbers.front();
  if (aggregator == "last") return numbers.back();
  std::sort(numbers.begin(), numbers.end());
  if (aggregator == "min") return numbers.front();
  if (aggregator == "max") return numbers.back();
  if (aggregator == "range") return numbers.back() - numbers.front();
  if (aggregator.starts_with('p')) {
    const double rank = ParseDouble(aggregator.substr(1)).value_or(0) / 100 * (count - 1);
    const double below = numbers[static_cast<size_t>(rank)];
    const double above = numbers[static_cast<size_t>(std::ceil(rank))];
    return below + (above - below) * (rank - std::floor(rank));
  }
  double squares = 0;
  for (const double value : numbers) squares += (value - sum / count) * (value - sum / count);
  const double variance = squares / (aggregator.ends_with(".p") ? count : std::max(count - 1, 1.0));
  return aggregator.starts_with("var") ? variance : std::sqrt(variance);
}

Words SeriesQuestion::Options(size_t keys) const {
  std::string line =
      fmt::format("{} {}", from_ms, to_ms == INT64_MAX ? "+" : std::to_string(to_ms));
  if (count > 0) line += fmt::format(" COUNT {}", count);
  if (!only_times.empty()) line += fmt::format(" FILTER_BY_TS {}", fmt::join(only_times, " "));
  if (only_values) {
    line += fmt::format(" FILTER_BY_VALUE {} {}", only_values->first, only_values->second);
  }
  if (aggregators.empty()) return SplitArgs(line);
  line += " AGGREGATION";
  for (size_t key = 0; key < keys; ++key) line += fmt::format(" {}", fmt::join(aggregators, ","));
  line += bucket_ms == 0 ? " 1day TIMEZONE Europe/Berlin"
                         : fmt::format(" {} ALIGN {}", bucket_ms, align_ms);
  return SplitArgs(line + " BUCKETTIMESTAMP " + stamp + (fills_gaps ? " EMPTY" : ""));
}

std::pair<int64_t, int64_t> SeriesQuestion::BucketOf(int64_t time_ms) const {
  if (bucket_ms > 0) {
    const int64_t start_ms = time_ms - ((time_ms - align_ms) % bucket_ms + bucket_ms) % bucket_ms;
    return {start_ms, start_ms + bucket_ms};
  }
  int64_t day = time_ms / kSeriesDayMs + 1;
  while (MidnightInBerlin(day) > time_ms) --day;
  return {MidnightInBerlin(day), MidnightInBerlin(day + 1)};
}

RowsByTime SeriesQuestion::Answer(const SamplesByTime& all) const {
  SamplesByTime samples = all;
  std::erase_if(samples, [this](const auto& sample) {
    const double value = sample.second;
    return (!only_times.empty() && !only_times.contains(sample.first)) ||
           (only_values && !(only_values->first <= value && value <= only_values->second));
  });
  if (!aggregators.empty()) return Limited(BucketAnswers(*this, samples).Rows());
  RowsByTime rows;
  for (const auto& [time_ms, value] : samples) {
    if (from_ms <= time_ms && time_ms <= to_ms) rows[time_ms] = {value};
  }
  return Limited(rows);
}

RowsByTime SeriesQuestion::Limited(RowsByTime rows) const {
  while (count > 0 && rows.size() > count) {
    rows.erase(backward ? rows.begin() : std::prev(rows.end()));
  }
  return rows;
}

Words TextsOfRows(const RowsByTime& rows, bool backward) {
  std::vector<std::pair<int64_t, std::vector<double>>> ordered(rows.begin(), rows.end());
  if (backward) std::reverse(ordered.begin(), ordered.end());
  Words texts;
  for (const auto& [time_ms, values] : ordered) {
    texts.push_back(std::to_string(time_ms));
    for (const double value : values) {
      texts.emplace_back(std::isnan(value) ? "NaN" : DoubleText(value).view());
    }
  }
  return texts;
}

std::string DifferenceOfScalars(const Reply& reply, const Words& expected) {
  Words found;
  AddScalars(reply, &found);
  const auto [ours, theirs] =
      std::mismatch(found.begin(), found.end(), expected.begin(), expected.end(), AreSameScalar);
  if (ours == found.end() && theirs == expected.end()) return "";
  return fmt::format("behind '{}' comes '{}', not '{}'", ours == found.begin() ? "" : ours[-1],
                     ours == found.end() ? "" : *ours, theirs == expected.end() ? "" : *theirs);
}

}  // namespace norn::scenarios::workloads
