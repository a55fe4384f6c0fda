#pragma once
// The policies allkeys-adaptive and volatile-adaptive: LRU in which a key that was used again may stay idle for longer.
//
// The problem. LRU lets keys that are never used again push out those that are; LFU clings to keys that were popular once. Which of
// the two costs more depends on the workload. The known answers (S3-FIFO, W-TinyLFU, ARC) keep queues, which cost 16 bytes a key.
//
// The design. Eviction samples, as it does for LRU, and takes the key with the highest
//
//     idle time / (1 + weight * uses^1.5)          uses: 0 to 7, in the entry's access bits (access.h)
//
// A weight of 0 is LRU. A high weight drops new keys early unless they are used again, as S3-FIFO does (Yang et al., SOSP 2023).
// Each shard remembers fingerprints of the keys that it evicted last, for two purposes:
//
//   - A key that comes back keeps its uses.
//   - A key that comes back soon was evicted too early. If that happens more often to keys with uses than to those without, the
//     weight rises, else it falls. Where both happen equally often, no shift of memory between them would gain a hit.
//
//   A1  The fingerprints take at most 4 bytes for each key of the shard, once Trim has caught up.
//
// Never parks.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "engine/base/ids.h"

namespace norn {

// What evictions led to. Index 0: keys without uses; 1: with.
struct EvictionEvidence {
  std::array<double, 2> evicted = {};
  std::array<double, 2> soon_back = {};
};

// Executors learn it in turn, and hand it to each other through the shards that they sample.
struct UseWeight {
  double value = 1;
  uint64_t version = 0;
};

// The keys that a shard evicted last, about one and a half for each key that it has. May mistake one key in 2,000 for one of them.
class EvictedKeys {
 public:
  // `keys`: how many the shard has.
  void Remember(DbIndex db, uint64_t key_hash, uint32_t uses, size_t keys);
  // Returns the uses that the key had, and forgets it. nullopt: it is not among them.
  std::optional<uint32_t> Recall(DbIndex db, uint64_t key_hash);
  // Whether it is larger than A1 allows.
  bool Exceeds(size_t keys) const;
  // Frees up to about `effort` allocations of what exceeds A1; true when A1 holds.
  bool Trim(size_t keys, size_t effort);
  void Clear() { buckets_.reset(); }

  uint64_t UsedBytes() const { return buckets_ ? buckets_->size() * sizeof(Bucket) : 0; }

 private:
  friend class AdaptiveJudge;

  // The latest first. Each has 13 bits of fingerprint and 3 of uses; 0: none.
  using Bucket = std::array<uint16_t, 4>;

  Bucket& BucketOf(uint64_t hash);

  // Linear hashing (Litwin 1980): the table follows the number of keys one bucket at a time.
  std::optional<std::deque<Bucket>> buckets_;
  EvictionEvidence evidence_;  // that no judge has taken yet
  UseWeight weight_;
};

// An executor's part: scores keys, and learns the weight.
class AdaptiveJudge {
 public:
  // Takes the evidence of a shard and exchanges weights with it. `node_keys`: an estimate for all shards.
  void Meet(EvictedKeys& shard, size_t node_keys);
  // Higher: rather evict.
  uint64_t Score(uint32_t access, int64_t now_ms) const;
  double weight() const { return weight_.value; }

 private:
  void Learn();

  UseWeight weight_;
  EvictionEvidence evidence_;  // fades with each lesson
  double unlearned_ = 0;       // evictions since the last lesson
  double node_keys_ = 0;       // smoothed
};

}  // namespace norn
