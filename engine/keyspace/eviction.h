#pragma once
// maxmemory: which key to give up. Valkey's approximation: sample a few keys, keep the best candidates of all samples in a
// small pool, evict the best that still is there. The samples come from all shards in turn, so that the node gives up what it needs
// least, wherever that is. Deterministic: samples come from the generator passed in, ties fall to the one met first.
//
// Never parks.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/prng.h"
#include "engine/keyspace/adaptive.h"

namespace norn {

class Keyspace;
class Entry;

enum class EvictionPolicy : uint8_t {
  kNoEviction,
  kAllkeysLru,
  kAllkeysLfu,
  kAllkeysRandom,
  kVolatileLru,
  kVolatileLfu,
  kVolatileRandom,
  kVolatileTtl,
  kAllkeysAdaptive,  // adaptive.h
  kVolatileAdaptive,
};

// Whether it evicts only keys with a deadline.
bool VolatileOnly(EvictionPolicy policy);

// Candidates of earlier samples, worst first. Keys may have gone meanwhile.
class EvictionPool {
 public:
  static constexpr size_t kSize = 16;

  struct Candidate {
    uint64_t score;  // higher: rather evict
    uint32_t shard;
    DbIndex db;
    std::string key;
    uint32_t access;  // its bits when it was sampled
  };

  void Offer(uint64_t score, uint32_t shard, DbIndex db, std::string_view key, uint32_t access = 0);
  bool empty() const { return candidates_.empty(); }
  Candidate TakeBest();
  void Clear() { candidates_.clear(); }

  // ---- adaptive policies ----
  AdaptiveJudge& judge() { return judge_; }
  // Their scores grow at different speeds, so those of earlier samples are computed again.
  void Rescore(int64_t now_ms);

 private:
  std::vector<Candidate> candidates_;  // ascending by score
  AdaptiveJudge judge_;
};

struct Eviction {
  size_t freed_bytes = 0;  // 0 with an empty key: nothing to evict under this policy
  bool evicted = false;
  bool missed_some = false;  // a shard could not be looked at
  size_t sampled = 0;        // keys that were looked at
  DbIndex db;
  std::string key;
};

// The shards of a node, one at a time.
class EvictionSource {
 public:
  virtual ~EvictionSource() = default;
  virtual uint32_t Count() const = 0;
  // Null: others are at work there. Else it may be touched until Leave.
  virtual Keyspace* Enter(uint32_t shard) = 0;
  virtual void Leave(uint32_t shard) = 0;
};

// Deletes one key as `policy` says, looking at `samples` keys of each database of a drawn shard, and of others while these have
// too few; counts it in evicted_keys. Call again while memory is short. The pool of candidates belongs to one policy: clear it when
// the policy changes.
Eviction EvictOne(EvictionSource& source, EvictionPool& pool, EvictionPolicy policy, size_t samples,
                  Prng& prng, int64_t now_ms);

}  // namespace norn
