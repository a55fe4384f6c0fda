#include "engine/families/timeseries/compaction.h"

#include <algorithm>
#include <cmath>

#include "engine/base/plant.h"

namespace norn::timeseries {
namespace {

// Returns the oldest time that the rule may read (T1 of series.h).
int64_t ReadableFrom(const Series& source, const CompactionRule& rule) {
  return std::min(source.floor_ms(), rule.pending_from_ms.value_or(kTimeMaxMs));
}

// Returns the start of the open bucket. Requires a sample.
int64_t OpenFrom(const Series& source, const CompactionRule& rule) {
  return rule.buckets.Of(source.samples().last().time_ms).first_ms();
}

void AddBuckets(const SampleSource& samples, const CompactionRule& rule, int64_t from_ms,
                int64_t to_ms, std::vector<Sample>* out) {
  const SampleTable table = RunQuery(samples, {.from_ms = from_ms,
                                               .to_ms = to_ms,
                                               .aggregators = {rule.aggregator},
                                               .buckets = rule.buckets,
                                               .ends_with_bucket = true});
  for (size_t row = 0; row < table.rows(); ++row)
    out->push_back({table.times[row], table.values[row]});
}

bool HasSampleIn(const Series& series, int64_t from_ms, int64_t to_ms) {
  return RunQuery(series.Visible(), {.from_ms = from_ms, .to_ms = to_ms, .rows_max = 1}).rows() > 0;
}

// Returns the time of the first sample that is not NaN, reading from `time_ms` on.
std::optional<int64_t> NearestNumber(const Series& source, int64_t time_ms, Direction direction) {
  RangeQuery query{
      .direction = direction, .rows_max = 1, .only_values = std::pair(-HUGE_VAL, HUGE_VAL)};
  (direction == Direction::kForward ? query.from_ms : query.to_ms) = time_ms;
  const SampleTable table = RunQuery(source.Visible(), query);
  return table.rows() == 0 ? std::nullopt : std::optional(table.times[0]);
}

// The closed buckets that a late sample or a deletion touches.
struct ClosedBuckets {
  // Computes the buckets from that of `from_ms` to that of `to_ms` again.
  void Recompute(int64_t from_ms, int64_t to_ms, Compaction* out) const {
    from_ms = rule.buckets.Of(from_ms).first_ms();
    if (from_ms >= end_ms) return;
    const bool only_if_missing = change.repeated || from_ms < source.floor_ms();  // C1
    if (only_if_missing && HasSampleIn(destination, from_ms, from_ms)) return;
    const Bucket last = rule.buckets.Of(std::min(to_ms, end_ms - 1));
    out->erased.emplace_back(from_ms, last.first_ms());
    AddBuckets(source.Visible(), rule, from_ms, last.last_ms, &out->written);
  }

  // A time-weighted average also depends on the samples next to its bucket.
  void RecomputeNeighbours(Compaction* out) const {
    const int64_t after_ms = std::min(change.to_ms, kTimeMaxMs - 1) + 1;
    for (const std::optional<int64_t> time_ms :
         {NearestNumber(source, change.from_ms - 1, Direction::kBackward),
          NearestNumber(source, after_ms, Direction::kForward)}) {
      if (time_ms && !LostSampleBefore(*time_ms)) Recompute(*time_ms, *time_ms, out);
    }
  }

  // A bucket that a NaN has closed did not know the number that its line leads to.
  void RecomputeBeforeGap(Compaction* out) const {
    const std::optional<int64_t> time_ms =
        NearestNumber(source, change.from_ms - 1, Direction::kBackward);
    if (!time_ms || LostSampleBefore(*time_ms)) return;
    const int64_t start_ms = rule.buckets.Of(*time_ms).first_ms();
    if (HasSampleIn(destination, start_ms, start_ms)) Recompute(*time_ms, *time_ms, out);
  }

  // Returns whether the destination has this time's bucket, and retention has taken the sample that leads into it (C1).
  bool LostSampleBefore(int64_t time_ms) const {
    const int64_t start_ms = rule.buckets.Of(time_ms).first_ms();
    return HasSampleIn(destination, 0, source.floor_ms() - 1) &&
           HasSampleIn(destination, start_ms, start_ms) &&
           !NearestNumber(source, start_ms, Direction::kBackward);
  }

  const Series& source;
  const CompactionRule& rule;
  const SourceChange& change;
  const Series& destination;
  int64_t end_ms;  // the buckets begin before it
};

}  // namespace

bool ReachesDestination(const CompactionRule& rule, const SourceChange& change) {
  if (!change.last_before_ms) return false;
  if (change.erased) return true;
  if (rule.aggregator.function == Aggregator::Function::kTwa &&
      (!change.appended() || change.ends_gap)) {
    return true;
  }
  const Bucket open = rule.buckets.Of(*change.last_before_ms);
  return change.from_ms < open.start_ms || change.to_ms > open.last_ms;
}

std::optional<int64_t> PendingAfter(const Series& source, const CompactionRule& rule,
                                    const SourceChange& change) {
  if (change.appended() && rule.pending_from_ms) return rule.pending_from_ms;
  if (source.samples().empty()) return std::nullopt;
  const int64_t open_ms = OpenFrom(source, rule);
  // A new rule does not compact the samples that were there before it.
  if (change.appended()) return change.last_before_ms >= open_ms ? change.from_ms : open_ms;
  const int64_t pending_ms = rule.pending_from_ms.value_or(open_ms);
  const int64_t start_ms = std::min(rule.buckets.Of(pending_ms).first_ms(), open_ms);
  if (change.to_ms < start_ms) return rule.pending_from_ms;
  return std::max(start_ms, ReadableFrom(source, rule));
}

std::optional<int64_t> PendingWithoutDestination(const Series& source, const CompactionRule& rule,
                                                 const SourceChange& change) {
  const std::optional<int64_t> pending_ms = PendingAfter(source, rule, change);
  if (source.samples().empty()) return std::nullopt;
  const int64_t open_ms = OpenFrom(source, rule);
  if (NORN_PLANTED("series-uncaught")) return open_ms;
  int64_t from_ms = pending_ms.value_or(kTimeMaxMs);
  if (!change.appended() && !change.repeated) {
    const int64_t start_ms = rule.buckets.Of(change.from_ms).first_ms();
    from_ms = std::min(from_ms, std::max(start_ms, ReadableFrom(source, rule)));
  }
  // A destination that never returns must not suspend retention.
  return std::max(from_ms, std::min(source.floor_ms(), open_ms));
}

Compaction Compact(const Series& source, const CompactionRule& rule, const SourceChange& change,
                   const Series& destination) {
  Compaction out;
  out.pending_from_ms = PendingAfter(source, rule, change);
  const int64_t open_ms = rule.buckets.Of(source.last_ms().value_or(change.from_ms)).first_ms();
  const int64_t pending_ms = out.pending_from_ms.value_or(open_ms);
  const int64_t pending_start_ms = rule.buckets.Of(pending_ms).first_ms();
  const ClosedBuckets closed{source, rule, change, destination, pending_start_ms};
  if (change.ends_gap && rule.aggregator.function == Aggregator::Function::kTwa) {
    closed.RecomputeBeforeGap(&out);
  }
  if (!change.appended() && !NORN_PLANTED("series-late")) {
    closed.Recompute(change.from_ms, change.to_ms, &out);
    if (rule.aggregator.function == Aggregator::Function::kTwa) closed.RecomputeNeighbours(&out);
  }
  // Buckets before the one that was open are missing or outdated after an absence, and too early after the newest samples went.
  const int64_t was_open_ms = rule.buckets.Of(*change.last_before_ms).first_ms();
  const bool keeps_first = pending_start_ms < std::min(pending_ms, was_open_ms) &&
                           HasSampleIn(destination, pending_start_ms, pending_start_ms);  // C1
  const int64_t first_ms = keeps_first ? rule.buckets.Of(pending_ms).last_ms + 1 : pending_start_ms;
  if (first_ms < was_open_ms) out.erased.emplace_back(first_ms, was_open_ms - 1);
  if (pending_ms < open_ms) {
    const size_t written = out.written.size();
    AddBuckets({source.samples(), ReadableFrom(source, rule)}, rule, std::max(first_ms, pending_ms),
               open_ms - 1, &out.written);
    out.closed_bucket = out.written.size() > written;
    out.pending_from_ms = open_ms;
  }
  return out;
}

bool ErasesBeyondRetention(const Series& source, const CompactionRule& rule, int64_t from_ms,
                           int64_t to_ms) {
  if (rule.buckets.Of(from_ms).first_ms() < source.floor_ms()) return true;
  if (source.last_ms() < from_ms || source.last_ms() > to_ms) return false;
  const SampleTable newest_left = RunQuery(
      source.Visible(), {.to_ms = from_ms - 1, .direction = Direction::kBackward, .rows_max = 1});
  return newest_left.rows() > 0 &&
         rule.buckets.Of(newest_left.times[0]).first_ms() < source.floor_ms();
}

void Compaction::ApplyTo(Series& destination) const {
  for (const auto& [from_ms, to_ms] : erased) destination.Erase(from_ms, to_ms);
  for (const Sample& sample : written) destination.Overwrite(sample);
}

std::optional<Sample> OpenBucketOf(const Series& source, const CompactionRule& rule) {
  if (!rule.pending_from_ms) return std::nullopt;
  std::vector<Sample> bucket;
  AddBuckets({source.samples(), ReadableFrom(source, rule)}, rule,
             std::max(*rule.pending_from_ms, OpenFrom(source, rule)), kTimeMaxMs, &bucket);
  return bucket.empty() ? std::nullopt : std::optional(bucket[0]);
}

}  // namespace norn::timeseries
