#include "engine/families/timeseries/range_query.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <queue>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn::timeseries {
namespace {

constexpr double kNoValue = std::numeric_limits<double>::quiet_NaN();

// The samples of a source that pass a query's filters, at any time.
class FilteredSamples {
 public:
  FilteredSamples(const SampleSource& source, const RangeQuery& query)
      : source_(source), query_(query) {}

  void Scan(int64_t from_ms, int64_t to_ms, Direction direction, RunVisitor visit) const {
    if (query_.only_times.empty() && !query_.only_values) {
      return ScanSource(from_ms, to_ms, direction, visit);
    }
    if (!query_.only_times.empty()) {
      from_ms = std::max(from_ms, query_.only_times.front());
      to_ms = std::min(to_ms, query_.only_times.back());
    }
    std::vector<Sample> passed;
    ScanSource(from_ms, to_ms, direction, [&](std::span<const Sample> run) {
      passed.clear();
      for (const Sample& sample : run) {
        if (Passes(sample)) passed.push_back(sample);
      }
      return passed.empty() || visit(passed);
    });
  }

  size_t CountAtMost() const { return source_.store.size() + 1; }

  enum class Nan : uint8_t { kCounts, kSkipped };
  // Returns the first sample that a scan from this time meets.
  std::optional<Sample> Nearest(int64_t time_ms, Direction direction, Nan nan) const {
    const bool forward = direction == Direction::kForward;
    std::optional<Sample> found;
    Scan(forward ? time_ms : 0, forward ? kTimeMaxMs : time_ms, direction,
         [&](std::span<const Sample> run) {
           for (size_t i = 0; i < run.size() && !found; ++i) {
             const Sample& sample = run[forward ? i : run.size() - 1 - i];
             if (nan == Nan::kCounts || !std::isnan(sample.value)) found = sample;
           }
           return !found;
         });
    return found;
  }
  std::optional<Sample> NumberBefore(int64_t time_ms) const {
    return time_ms <= 0 ? std::nullopt : Nearest(time_ms - 1, Direction::kBackward, Nan::kSkipped);
  }
  std::optional<Sample> NumberAfter(int64_t time_ms) const {
    if (time_ms == kTimeMaxMs) return std::nullopt;
    return Nearest(time_ms + 1, Direction::kForward, Nan::kSkipped);
  }

 private:
  bool Passes(const Sample& sample) const {
    const std::vector<int64_t>& times = query_.only_times;
    const auto& values = query_.only_values;
    return (times.empty() || std::binary_search(times.begin(), times.end(), sample.time_ms)) &&
           (!values || (values->first <= sample.value && sample.value <= values->second));
  }

  void ScanSource(int64_t from_ms, int64_t to_ms, Direction direction, RunVisitor visit) const {
    const std::optional<Sample>& latest = source_.latest;
    const bool has_latest = latest && from_ms <= latest->time_ms && latest->time_ms <= to_ms;
    if (has_latest && direction == Direction::kBackward && !visit({&*latest, 1})) return;
    if (!source_.store.Scan(std::max(from_ms, source_.from_ms), to_ms, direction, visit)) return;
    if (has_latest && direction == Direction::kForward) visit({&*latest, 1});
  }

  const SampleSource& source_;
  const RangeQuery& query_;
};

// A row has a time and its values, once in the table and once as text.
bool TakeRows(const RangeQuery& query, size_t rows, size_t columns) {
  constexpr size_t kBytesPerNumber = 24;
  return query.budget == nullptr || query.budget->Take(rows * (1 + columns) * kBytesPerNumber);
}

SampleTable ListSamples(const FilteredSamples& samples, const RangeQuery& query) {
  const bool forward = query.direction == Direction::kForward;
  SampleTable table;
  samples.Scan(query.from_ms, query.to_ms, query.direction, [&](std::span<const Sample> run) {
    if (!TakeRows(query, std::min(run.size(), query.rows_max - table.rows()), 1)) return false;
    for (size_t i = 0; i < run.size() && table.rows() < query.rows_max; ++i) {
      const Sample& sample = run[forward ? i : run.size() - 1 - i];
      table.times.push_back(sample.time_ms);
      table.values.push_back(sample.value);
    }
    return table.rows() < query.rows_max;
  });
  return table;
}

double ValueOnLine(const Sample& a, const Sample& b, int64_t time_ms) {
  return a.value + (b.value - a.value) * (static_cast<double>(time_ms - a.time_ms) /
                                          static_cast<double>(b.time_ms - a.time_ms));
}

// Returns the time-weighted average of [from_ms, to_ms], given the samples inside and the nearest ones outside.
double WeightedAverage(const std::optional<Sample>& before, std::optional<Polyline> line,
                       const std::optional<Sample>& after, int64_t from_ms, int64_t to_ms) {
  if (!line) {
    if (!before || !after) return kNoValue;
    return (ValueOnLine(*before, *after, from_ms) + ValueOnLine(*before, *after, to_ms)) / 2;
  }
  const auto area = [](const Sample& a, const Sample& b) {
    return (a.value + b.value) / 2 * static_cast<double>(b.time_ms - a.time_ms);
  };
  Sample first = line->first, last = line->last;
  if (before) {
    first = {from_ms, ValueOnLine(*before, line->first, from_ms)};
    line->area += area(first, line->first);
  }
  if (after) {
    last = {to_ms, ValueOnLine(line->last, *after, to_ms)};
    line->area += area(line->last, last);
  }
  if (first.time_ms == last.time_ms) return line->last.value;
  return line->area / static_cast<double>(last.time_ms - first.time_ms);
}

// One aggregating query. It always reads forward, so both directions give the same values.
class BucketScan {
 public:
  BucketScan(const FilteredSamples& samples, const RangeQuery& query, size_t* fills_left)
      : samples_(samples), query_(query), fills_left_(fills_left) {
    table_.columns = query.aggregators.size();
    for (const Aggregator aggregator : query.aggregators) {
      if (aggregator.function == Aggregator::Function::kTwa) twa_column_ = columns_.size();
      columns_.emplace_back(aggregator);
    }
  }

  std::optional<SampleTable> Run() {
    if (query_.fills_gaps) ClampToSamples();
    if (from_ms_ > to_ms_) return std::move(table_);
    if (query_.fills_gaps && GapsAtLeast() > *fills_left_ / FillsOfGap()) return std::nullopt;
    const bool backward = query_.direction == Direction::kBackward;
    if (backward && query_.rows_max != SIZE_MAX) SkipToLastRows();
    bucket_ = query_.buckets.Of(from_ms_);
    bool more = true;
    samples_.Scan(from_ms_, to_ms_, Direction::kForward,
                  [&](std::span<const Sample> run) { return more = Add(run); });
    if (more && AdvanceTo(to_ms_)) CloseBucket();
    if (too_many_) return std::nullopt;
    if (table_.rows() == 0) return std::move(table_);
    if (twa_column_) FinishTwa();
    if (query_.fills_gaps) CarryLast();
    if (backward) Reverse();
    return std::move(table_);
  }

 private:
  struct TwaRow {
    Bucket bucket;
    std::optional<Polyline> line;
  };

  // Gaps are filled only between the first and the last sample.
  void ClampToSamples() {
    constexpr auto kCounts = FilteredSamples::Nan::kCounts;
    const auto first = samples_.Nearest(0, Direction::kForward, kCounts);
    const auto last = samples_.Nearest(kTimeMaxMs, Direction::kBackward, kCounts);
    from_ms_ = std::max(from_ms_, first ? first->time_ms : 0);
    to_ms_ = std::min(to_ms_, last ? last->time_ms : -1);
  }

  size_t FillsOfGap() const { return table_.columns * (query_.buckets.by_calendar() ? 10 : 1); }

  // Returns a lower bound that costs no scan. A calendar bucket is at most twice its nominal length.
  size_t GapsAtLeast() const {
    const int64_t buckets =
        (to_ms_ - from_ms_) / query_.buckets.NominalMs() / (query_.buckets.by_calendar() ? 2 : 1);
    const size_t rows = std::min(static_cast<size_t>(buckets), query_.rows_max);
    return rows - std::min(rows, samples_.CountAtMost());
  }

  // Raises from_ms_ to the start of the last rows_max rows.
  void SkipToLastRows() {
    size_t rows = 0;
    std::optional<int64_t> start_ms;
    if (query_.fills_gaps) {
      for (int64_t time_ms = to_ms_; time_ms >= from_ms_ && rows != query_.rows_max; ++rows) {
        start_ms = query_.buckets.Of(time_ms).first_ms();
        time_ms = *start_ms - 1;
      }
    } else {
      samples_.Scan(from_ms_, to_ms_, Direction::kBackward, [&](std::span<const Sample> run) {
        for (auto at = run.rbegin(); at != run.rend() && rows < query_.rows_max; ++at) {
          if ((start_ms && at->time_ms >= *start_ms) || !IsCounted(at->value)) continue;
          start_ms = query_.buckets.Of(at->time_ms).start_ms;
          ++rows;
        }
        return rows < query_.rows_max;
      });
    }
    if (rows == query_.rows_max) from_ms_ = std::max(from_ms_, *start_ms);
  }

  bool IsCounted(double value) const {
    return std::any_of(query_.aggregators.begin(), query_.aggregators.end(),
                       [value](Aggregator aggregator) { return aggregator.Counts(value); });
  }

  // These three return whether more rows may follow.
  bool Add(std::span<const Sample> run) {
    while (!run.empty()) {
      if (!AdvanceTo(run[0].time_ms)) return false;
      const auto inside = [this](const Sample& sample) {
        return sample.time_ms <= bucket_.last_ms;
      };
      const auto end =
          inside(run.back()) ? run.end() : std::find_if_not(run.begin(), run.end(), inside);
      for (Accumulator& column : columns_) column.Add({run.begin(), end});
      run = {end, run.end()};
    }
    return true;
  }

  bool AdvanceTo(int64_t time_ms) {
    while (time_ms > bucket_.last_ms) {
      if (!CloseBucket()) return false;
      bucket_ = query_.buckets.Of(query_.fills_gaps ? bucket_.last_ms + 1 : time_ms);
    }
    return true;
  }

  bool CloseBucket() {
    if (std::all_of(columns_.begin(), columns_.end(),
                    [](const Accumulator& column) { return column.count() == 0; })) {
      if (!query_.fills_gaps) return true;
      too_many_ = *fills_left_ < FillsOfGap();
      if (too_many_) return false;
      *fills_left_ -= FillsOfGap();
    }
    if (!TakeRows(query_, 1, table_.columns + (twa_column_ ? 3 : 0))) return false;
    if (table_.rows() == 0) first_row_ = bucket_;
    last_row_ = bucket_;
    if (twa_column_) {
      const Accumulator& twa = columns_[*twa_column_];
      twa_rows_.push_back(
          {bucket_, twa.count() > 0 ? std::optional(twa.polyline()) : std::nullopt});
    }
    table_.times.push_back(StampOfBucket());
    for (Accumulator& column : columns_) {
      table_.values.push_back(column.Result());
      column.Reset();
    }
    return table_.rows() < query_.rows_max;
  }

  int64_t StampOfBucket() const {
    if (query_.stamp == RangeQuery::Stamp::kStart) return bucket_.first_ms();
    if (query_.stamp == RangeQuery::Stamp::kEnd)
      return std::min(bucket_.last_ms, kTimeMaxMs - 1) + 1;
    const int64_t length_ms = bucket_.last_ms - bucket_.start_ms + 1;
    return std::max<int64_t>(bucket_.start_ms + length_ms / 2, 0);
  }

  // Extends each bucket's line to its borders, now that its neighbours are known.
  void FinishTwa() {
    std::optional<Sample> before = samples_.NumberBefore(std::max(first_row_.start_ms, from_ms_));
    const std::optional<Sample> beyond = samples_.NumberAfter(std::min(last_row_.last_ms, to_ms_));
    const int64_t end_ms =
        query_.to_ms + (query_.ends_with_bucket && query_.to_ms < kTimeMaxMs ? 1 : 0);
    for (size_t row = 0, next = 0; row < twa_rows_.size(); ++row) {
      while (next < twa_rows_.size() && (next <= row || !twa_rows_[next].line)) ++next;
      const TwaRow& twa = twa_rows_[row];
      const double value = WeightedAverage(
          before, twa.line, next < twa_rows_.size() ? twa_rows_[next].line->first : beyond,
          std::max(twa.bucket.start_ms, query_.from_ms),
          std::min(twa.bucket.last_ms, end_ms - 1) + 1);
      for (size_t column = 0; column < table_.columns; ++column) {
        if (Is(column, Aggregator::Function::kTwa)) Cell(row, column) = value;
      }
      if (twa.line) before = twa.line->last;
    }
  }

  // Gives a gap's `last` the value before it in time. The range may begin in the middle of a bucket.
  void CarryLast() {
    const int64_t begin_ms = NORN_PLANTED("series-carried")
                                 ? first_row_.start_ms
                                 : std::max(first_row_.start_ms, from_ms_);
    for (size_t column = 0; column < table_.columns; ++column) {
      if (!Is(column, Aggregator::Function::kLast)) continue;
      const std::optional<Sample> seed = samples_.NumberBefore(begin_ms);
      double carried = seed ? seed->value : kNoValue;
      for (size_t row = 0; row < table_.rows(); ++row) {
        if (std::isnan(Cell(row, column))) Cell(row, column) = carried;
        carried = Cell(row, column);
      }
    }
  }

  void Reverse() {
    std::reverse(table_.times.begin(), table_.times.end());
    for (size_t row = 0, other = table_.rows() - 1; row < other; ++row, --other) {
      std::swap_ranges(&Cell(row, 0), &Cell(row, 0) + table_.columns, &Cell(other, 0));
    }
  }

  bool Is(size_t column, Aggregator::Function function) const {
    return query_.aggregators[column].function == function;
  }
  double& Cell(size_t row, size_t column) { return table_.values[row * table_.columns + column]; }

  const FilteredSamples& samples_;
  const RangeQuery& query_;
  size_t* const fills_left_;
  int64_t from_ms_ = query_.from_ms;
  int64_t to_ms_ = query_.to_ms;
  std::vector<Accumulator> columns_;
  Bucket bucket_ = {};  // that the columns accumulate
  Bucket first_row_ = {};
  Bucket last_row_ = {};
  std::optional<size_t> twa_column_;
  std::vector<TwaRow> twa_rows_;
  SampleTable table_;
  bool too_many_ = false;
};

// Merges the rows of the tables. For each time it calls `row` for every table that has it, in their order, and then `end`.
void MergeByTime(std::span<const SampleTable> tables, const RangeQuery& query,
                 absl::FunctionRef<void(size_t table, std::span<const double> values)> row,
                 absl::FunctionRef<void(int64_t time_ms)> end) {
  const int64_t sign = query.direction == Direction::kForward ? 1 : -1;
  using Next = std::pair<int64_t, size_t>;  // sign * time, table
  std::priority_queue<Next, std::vector<Next>, std::greater<>> queue;
  std::vector<size_t> taken(tables.size());
  const auto enqueue = [&](size_t table) {
    if (taken[table] == tables[table].rows()) return;
    queue.emplace(sign * tables[table].times[taken[table]], table);
  };
  for (size_t table = 0; table < tables.size(); ++table) enqueue(table);
  for (size_t rows = 0; rows < query.rows_max && !queue.empty(); ++rows) {
    const int64_t position = queue.top().first;
    while (!queue.empty() && queue.top().first == position) {
      const size_t table = queue.top().second;
      queue.pop();
      row(table, tables[table].Row(taken[table]++));
      enqueue(table);
    }
    end(sign * position);
  }
}

}  // namespace

std::optional<SampleTable> RunQuery(const SampleSource& source, const RangeQuery& query,
                                    size_t* fills_left) {
  const FilteredSamples samples(source, query);
  if (query.aggregators.empty()) return ListSamples(samples, query);
  return BucketScan(samples, query, fills_left).Run();
}

SampleTable RunQuery(const SampleSource& source, const RangeQuery& query) {
  CHECK(!query.fills_gaps);
  return *RunQuery(source, query, nullptr);
}

std::optional<SampleTable> JoinByTime(std::span<const SampleTable> tables, const RangeQuery& query,
                                      size_t values_max) {
  SampleTable joined{.columns = 0};
  std::vector<size_t> first_columns;
  for (const SampleTable& table : tables) {
    first_columns.push_back(joined.columns);
    joined.columns += table.columns;
  }
  size_t rows = 0;
  MergeByTime(
      tables, query, [](size_t, std::span<const double>) {}, [&](int64_t) { ++rows; });
  if (rows > values_max / joined.columns) return std::nullopt;
  if (!TakeRows(query, rows, joined.columns)) return joined;
  joined.values.assign(rows * joined.columns, kNoValue);
  MergeByTime(
      tables, query,
      [&](size_t table, std::span<const double> values) {
        const size_t row_begin = joined.rows() * joined.columns;
        std::copy(values.begin(), values.end(), &joined.values[row_begin + first_columns[table]]);
      },
      [&](int64_t time_ms) { joined.times.push_back(time_ms); });
  return joined;
}

SampleTable ReduceByTime(std::span<const SampleTable> tables, Aggregator reducer,
                         const RangeQuery& query) {
  SampleTable reduced;
  Accumulator accumulator(reducer);
  std::vector<Sample> of_time;
  MergeByTime(
      tables, query,
      [&](size_t, std::span<const double> values) {
        of_time.push_back({0, values[0]});
      },
      [&](int64_t time_ms) {
        accumulator.Add(of_time);
        reduced.times.push_back(time_ms);
        // Where every series has a gap, their sum has one too.
        const bool is_gap =
            reducer.function == Aggregator::Function::kSum && accumulator.count() == 0;
        reduced.values.push_back(is_gap ? kNoValue : accumulator.Result());
        accumulator.Reset();
        of_time.clear();
      });
  return reduced;
}

}  // namespace norn::timeseries
