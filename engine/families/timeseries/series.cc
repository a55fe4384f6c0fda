#include "engine/families/timeseries/series.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "engine/base/plant.h"
#include "engine/base/words.h"
#include "engine/families/timeseries/time_zone.h"

namespace norn::timeseries {
namespace {

// In the order of DuplicatePolicy.
constexpr std::string_view kPolicyNames[] = {"", "block", "last", "first", "min", "max", "sum"};

// Returns the value to keep; nullopt refuses the new one.
std::optional<double> ResolveDuplicate(DuplicatePolicy policy, double stored, double added) {
  if (policy == DuplicatePolicy::kLast)
    return std::isnan(added) && !std::isnan(stored) ? stored : added;
  if (policy == DuplicatePolicy::kFirst) return std::isnan(stored) ? added : stored;
  if (policy == DuplicatePolicy::kBlock || std::isnan(stored) != std::isnan(added)) {
    return std::nullopt;
  }
  if (policy == DuplicatePolicy::kSum) return stored + added;
  return policy == DuplicatePolicy::kMin ? std::min(stored, added) : std::max(stored, added);
}

}  // namespace

std::optional<DuplicatePolicy> ParsePolicy(std::string_view text) {
  for (size_t i = 1; i < std::size(kPolicyNames); ++i) {
    if (WordIs(text, kPolicyNames[i])) return static_cast<DuplicatePolicy>(i);
  }
  return std::nullopt;
}

std::string_view PolicyName(DuplicatePolicy policy) {
  return kPolicyNames[static_cast<size_t>(policy)];
}

void Series::set_settings(const SeriesSettings& settings) {
  if (!NORN_PLANTED("series-revived")) Trim();  // T2
  settings_ = settings;
  Trim();
}

int64_t Series::kept_from_ms() const {
  int64_t from_ms = floor_ms();
  for (const CompactionRule& rule : links_.rules) {
    from_ms = std::min(from_ms, rule.pending_from_ms.value_or(from_ms));
  }
  return from_ms;
}

void Series::Trim() { samples_.Erase(0, kept_from_ms() - 1, settings_.layout); }

void Series::Append(Sample sample) {
  if (samples_.Append(sample, settings_.layout)) Trim();
}

bool Series::Ignores(Sample sample) const {
  if (samples_.empty() || !settings_.ignores_some()) return false;
  const Sample& last = samples_.last();
  return sample.time_ms >= last.time_ms &&
         sample.time_ms - last.time_ms <= settings_.ignore_time_ms &&
         std::abs(sample.value - last.value) <= settings_.ignore_value;
}

WriteOutcome Series::Write(Sample sample, DuplicatePolicy policy) {
  if (policy == DuplicatePolicy::kLast && Ignores(sample)) return WriteOutcome::kIgnored;
  if (last_ms() < sample.time_ms) {
    Append(sample);
    return WriteOutcome::kAdded;
  }
  if (sample.time_ms < floor_ms()) return WriteOutcome::kTooOld;
  WriteOutcome outcome = WriteOutcome::kAdded;
  const bool sealed = samples_.Put(sample, settings_.layout, [&](double stored) {
    const std::optional<double> value = ResolveDuplicate(policy, stored, sample.value);
    outcome = value ? WriteOutcome::kResolved : WriteOutcome::kRefused;
    return value;
  });
  if (sealed) Trim();
  return outcome;
}

WriteOutcome Series::Replace(Sample sample) {
  if (last_ms() < sample.time_ms) {
    Append(sample);
    return WriteOutcome::kAdded;
  }
  if (sample.time_ms < floor_ms()) return WriteOutcome::kTooOld;
  WriteOutcome outcome = WriteOutcome::kAdded;
  const bool sealed = samples_.Put(sample, settings_.layout, [&](double) {
    outcome = WriteOutcome::kResolved;
    return std::optional(sample.value);
  });
  if (sealed) Trim();
  return outcome;
}

size_t Series::Erase(int64_t from_ms, int64_t to_ms) {
  Trim();  // T2
  return samples_.Erase(std::max(from_ms, floor_ms()), to_ms, settings_.layout);
}

size_t Series::UsedBytes() const {
  size_t bytes = sizeof(Series) + labels().bytes() + samples_.HeapBytes();
  if (links_.source) bytes += links_.source->size();
  for (const CompactionRule& rule : links_.rules) bytes += sizeof(rule) + rule.destination.size();
  return bytes;
}

ObjectSums Series::Sums() const {
  return {.type = &kSeriesType,
          .objects = 1,
          .bytes = UsedBytes(),
          .parts = samples_.chunk_count(),
          .items = samples_.size()};
}

void Series::MixInto(DatasetDigest& digest) const {
  digest.Mix(fmt::format(
      "{} {} {} {} {} {} {} {}", settings_.retention_ms, settings_.ignore_time_ms,
      settings_.ignore_value, settings_.layout.chunk_bytes, settings_.layout.compressed,
      PolicyName(settings_.policy), links_.source.has_value(), links_.source.value_or("")));
  for (const Label label : labels()) {
    digest.Mix(label.name);
    digest.Mix(label.value);
  }
  for (const CompactionRule& rule : links_.rules) {
    const Buckets& buckets = rule.buckets;
    digest.Mix(fmt::format("{} {} {} {} {} {}", rule.aggregator.Name(), buckets.Text(),
                           buckets.align_ms, buckets.zone == nullptr ? "" : buckets.zone->name,
                           rule.pending_from_ms.value_or(-1), rule.destination));
  }
  constexpr size_t kBatchSamples = 256;  // runs differ between copies; these batches do not
  std::vector<Sample> batch;
  samples_.Scan(kept_from_ms(), kTimeMaxMs, Direction::kForward, [&](std::span<const Sample> run) {
    for (const Sample& sample : run) {
      batch.push_back(sample);
      if (batch.size() < kBatchSamples) continue;
      digest.Mix(BytesOfSamples(batch));
      batch.clear();
    }
    return true;
  });
  if (!batch.empty()) digest.Mix(BytesOfSamples(batch));
}

void Series::EmitRebuild(std::string_view key, EmitCommand emit) const {
  EmitRestore(*this, key, emit);
}

}  // namespace norn::timeseries
