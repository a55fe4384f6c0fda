#pragma once
// Series: the value of a key. Samples, settings, labels, and the rules that compact it into other series.
//
// Retention hides samples at once and frees them later, in frames. Where frames begin differs between a primary and a replica that
// loaded a snapshot, so nothing that a client can see may depend on it:
//
//   T1  All samples from kept_from_ms() on are stored. Older ones may be stored, and are never read.
//   T2  kept_from_ms() falls only after the older ones were erased.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/families/timeseries/range_query.h"
#include "engine/keyspace/label_index.h"
#include "engine/types/named_object.h"

namespace norn::timeseries {

extern const NamedType kSeriesType;

// What happens to a second sample with the same time. Snapshots have these numbers.
enum class DuplicatePolicy : uint8_t { kUnset, kBlock, kLast, kFirst, kMin, kMax, kSum };

std::optional<DuplicatePolicy> ParsePolicy(std::string_view text);
std::string_view PolicyName(DuplicatePolicy policy);

inline constexpr int64_t kChunkSizeMin = 48;
inline constexpr int64_t kChunkSizeMax = 1 << 20;

struct SeriesSettings {
  bool ignores_some() const { return ignore_time_ms > 0 || ignore_value > 0; }

  int64_t retention_ms = 0;  // 0: for ever
  // Under kLast, a new sample this close to the newest one is dropped.
  int64_t ignore_time_ms = 0;
  double ignore_value = 0;
  StoreLayout layout = {};
  DuplicatePolicy policy = DuplicatePolicy::kUnset;
};

// A rule keeps no running aggregate. It computes a bucket from the source's samples, which stay stored until then.
struct CompactionRule {
  std::string destination;  // a key
  Aggregator aggregator = {};
  Buckets buckets = {};
  // The destination has not received the samples from here on. Usually the start of the newest sample's bucket.
  std::optional<int64_t> pending_from_ms = std::nullopt;
};

// Names the other ends of rules. A rule is in force only while both ends name each other (series_keys.h).
struct SeriesLinks {
  bool empty() const { return !source && rules.empty(); }

  std::optional<std::string> source;  // "": any, in snapshots that did not record it
  std::vector<CompactionRule> rules;
};

enum class WriteOutcome : uint8_t {
  kAdded,
  kResolved,  // a sample had this time, and the policy has decided
  kIgnored,
  kTooOld,
  kRefused,  // by the policy
};

class Series final : public NamedObject, public Labelled {
 public:
  explicit Series(const SeriesSettings& settings, SampleStore samples = {})
      : settings_(settings), samples_(std::move(samples)) {}

  const SeriesSettings& settings() const { return settings_; }
  void set_settings(const SeriesSettings& settings);
  const SeriesLinks& links() const { return links_; }
  SeriesLinks& links() { return links_; }
  const SampleStore& samples() const { return samples_; }

  std::optional<int64_t> last_ms() const {
    return samples_.empty() ? std::nullopt : std::optional(samples_.last().time_ms);
  }
  // Returns the oldest time within retention.
  int64_t floor_ms() const {
    if (settings_.retention_ms == 0 || samples_.empty()) return 0;
    return std::max<int64_t>(samples_.last().time_ms - settings_.retention_ms, 0);
  }
  // Returns the oldest time that is within retention or pending for a rule.
  int64_t kept_from_ms() const;
  SampleSource Visible() const { return {samples_, floor_ms()}; }

  // Returns whether Write would look at its policy.
  bool MayNeedPolicy(int64_t time_ms) const {
    return last_ms() >= time_ms || settings_.ignores_some();
  }
  // Applies retention, IGNORE and the policy, in this order. Rules are the caller's (compaction.h).
  WriteOutcome Write(Sample sample, DuplicatePolicy policy);
  // Applies retention alone: the sample replaces one of its time, even if it is NaN.
  WriteOutcome Replace(Sample sample);
  // Returns whether IGNORE drops the sample under the policy `last`.
  bool Ignores(Sample sample) const;
  // Stores a bucket of a rule, unless it is too old.
  void Overwrite(Sample sample) { Replace(sample); }
  // Erases samples within retention, and returns their number.
  size_t Erase(int64_t from_ms, int64_t to_ms);

  size_t UsedBytes() const override;
  std::unique_ptr<Object> Copy() const override { return std::make_unique<Series>(*this); }
  size_t FreeEffort() const override { return 1 + samples_.chunk_count(); }
  bool FreeSome(size_t effort) override { return samples_.FreeChunks(effort); }
  bool MoveSome(MoveCursor& cursor, BlockMover& mover) override {
    return IsCopiedToMove() || samples_.MoveSome(cursor, mover);
  }
  ObjectSums Sums() const override;
  const NamedType& type() const override { return kSeriesType; }
  void Save(ValueWriter& out) const override;  // series_codec.cc
  void MixInto(DatasetDigest& digest) const override;
  void EmitRebuild(std::string_view key, EmitCommand emit) const override;
  bool RebuildsByRestore() const override { return true; }

 private:
  void Append(Sample sample);
  void Trim();

  SeriesSettings settings_;
  SampleStore samples_;
  SeriesLinks links_;
};

}  // namespace norn::timeseries
