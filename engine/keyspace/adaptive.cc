#include "engine/keyspace/adaptive.h"

#include <algorithm>
#include <bit>

#include "engine/base/check.h"
#include "engine/keyspace/access.h"

namespace norn {
namespace {

// uses^1.5, as a table: pow() is not the same on every machine.
constexpr std::array<double, kUsesMax + 1> kWorthOfUses = {0, 1, 2.83, 5.2, 8, 11.18, 14.7, 18.52};

// Above 0, because lessons multiply.
constexpr double kWeightMin = 0.02;
constexpr double kWeightMax = 12;
// A lesson comes when an eighth of the keys was replaced, and changes the weight by at most 30%.
constexpr double kLessonsPerTurnover = 8;
constexpr double kLessonEvictionsMin = 32;
constexpr double kLessonStep = 0.3;
constexpr double kEvidenceKept = 0.75;
// A key with uses that comes back is likely to be used further, so its return counts for more.
constexpr double kReturnWithUses = 1.25;

// Of a deque, about.
constexpr size_t kBucketsPerAllocation = 64;

// All keys of a shard share bits of their hash, so the bits are mixed again.
uint64_t EvictedHash(DbIndex db, uint64_t key_hash) {
  uint64_t hash = key_hash + db.value * 0x9e3779b97f4a7c15;
  hash = (hash ^ hash >> 32) * 0xd6e8feb86659fd93;
  return hash ^ hash >> 32;
}

uint32_t FingerprintOf(uint64_t hash) { return std::max(static_cast<uint32_t>(hash >> 51), 1u); }

// A bucket has 8 bytes.
size_t BucketsWanted(size_t keys) { return keys * 3 / 8; }
size_t BucketsMax(size_t keys) { return keys / 2; }  // A1

}  // namespace

// ---- EvictedKeys ----

EvictedKeys::Bucket& EvictedKeys::BucketOf(uint64_t hash) {
  const size_t span = std::bit_ceil(buckets_->size());
  const size_t at = hash & (span - 1);
  return (*buckets_)[at < buckets_->size() ? at : at - span / 2];
}

void EvictedKeys::Remember(DbIndex db, uint64_t key_hash, uint32_t uses, size_t keys) {
  CHECK(uses <= kUsesMax);
  evidence_.evicted[uses > 0 ? 1 : 0] += 1;
  Trim(keys, 1);
  if (BucketsWanted(keys) == 0) return;
  if (!buckets_) buckets_.emplace(1);
  if (const size_t size = buckets_->size(); size < BucketsWanted(keys)) {
    // A fingerprint does not tell to which half of a split bucket it belongs, so both keep it.
    const Bucket split = (*buckets_)[size - std::bit_floor(size)];
    buckets_->push_back(split);
  }
  const uint64_t hash = EvictedHash(db, key_hash);
  Bucket& bucket = BucketOf(hash);
  std::copy_backward(bucket.begin(), bucket.end() - 1, bucket.end());
  bucket[0] = static_cast<uint16_t>(FingerprintOf(hash) << 3 | uses);
}

std::optional<uint32_t> EvictedKeys::Recall(DbIndex db, uint64_t key_hash) {
  if (!buckets_) return std::nullopt;
  const uint64_t hash = EvictedHash(db, key_hash);
  Bucket& bucket = BucketOf(hash);
  for (size_t at = 0; at < bucket.size(); ++at) {
    const uint32_t slot = bucket[at];
    if (slot >> 3 != FingerprintOf(hash)) continue;
    bucket[at] = 0;
    const uint32_t uses = slot & kUsesMax;
    if (at == 0) evidence_.soon_back[uses > 0 ? 1 : 0] += 1;
    return uses;
  }
  return std::nullopt;
}

bool EvictedKeys::Exceeds(size_t keys) const {
  return buckets_ && buckets_->size() > BucketsMax(keys);
}

bool EvictedKeys::Trim(size_t keys, size_t effort) {
  if (!Exceeds(keys)) return true;
  const size_t excess = buckets_->size() - BucketsMax(keys);
  const size_t dropped = std::min(excess, std::min(effort, excess) * kBucketsPerAllocation);
  buckets_->resize(buckets_->size() - dropped);
  if (buckets_->empty()) Clear();
  return dropped == excess;
}

// ---- AdaptiveJudge ----

void AdaptiveJudge::Meet(EvictedKeys& shard, size_t node_keys) {
  const auto keys = static_cast<double>(node_keys);
  node_keys_ = node_keys_ == 0 ? keys : node_keys_ + (keys - node_keys_) / 64;
  for (size_t kind = 0; kind < 2; ++kind) {
    evidence_.evicted[kind] += shard.evidence_.evicted[kind];
    evidence_.soon_back[kind] += shard.evidence_.soon_back[kind];
    unlearned_ += shard.evidence_.evicted[kind];
  }
  shard.evidence_ = {};
  if (shard.weight_.version > weight_.version) weight_ = shard.weight_;
  if (unlearned_ >= std::max(node_keys_ / kLessonsPerTurnover, kLessonEvictionsMin)) Learn();
  shard.weight_ = weight_;
}

void AdaptiveJudge::Learn() {
  // A kind of which hardly any key was evicted is taken to come back once in 16 times.
  const auto rate = [this](size_t kind) {
    return (evidence_.soon_back[kind] + 0.5) / (evidence_.evicted[kind] + 8);
  };
  const double without_uses = rate(0);
  const double with_uses = rate(1) * kReturnWithUses;
  const double lean = (with_uses - without_uses) / (with_uses + without_uses);
  weight_.value = std::clamp(weight_.value * (1 + kLessonStep * lean), kWeightMin, kWeightMax);
  ++weight_.version;
  unlearned_ = 0;
  for (size_t kind = 0; kind < 2; ++kind) {
    evidence_.evicted[kind] *= kEvidenceKept;
    evidence_.soon_back[kind] *= kEvidenceKept;
  }
}

uint64_t AdaptiveJudge::Score(uint32_t access, int64_t now_ms) const {
  // Half a tick more, so that uses decide among keys of this very tick.
  const double idle = IdleTicks(access, now_ms) + 0.5;
  return static_cast<uint64_t>(idle * 65536 / (1 + weight_.value * kWorthOfUses[UsesOf(access)]));
}

}  // namespace norn
