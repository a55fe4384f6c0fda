#pragma once
// Evictor: chooses and deletes the keys that a node gives up at maxmemory.
//
// Like Valkey, it samples keys, keeps the best candidates in a pool, and evicts the best one. Unlike
// Valkey, it takes the samples for several evictions in one visit to a partition, from neighbouring
// lines of a table, so that their cache misses overlap.
//
//   E1  Every evictable key is sampled with the same chance, whatever its partition, database and
//       slot. The exceptions are skipped partitions (E4), and the error of EvictionSource::KeysIn.
//   E2  On average, at least `samples` keys are sampled for each evicted key, if there are so many.
//   E3  A candidate whose access bits (under volatile-ttl, whose expiry) have changed since it was
//       sampled is not evicted.
//   E4  A call that needs a locked partition evicts nothing, and the next call begins with that
//       partition. Locked partitions are skipped only after EvictionRequest::patience_ms.
//   E5  A call for some key groups evicts only their keys, and stops sampling after a fixed number of
//       reads. Their chances (E1) are only as even as group_sampler.h makes them.
//
// Deterministic for a given generator. Belongs to one executor, and never parks.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/base/ids.h"
#include "engine/base/prng.h"
#include "engine/keyspace/key_groups.h"

namespace norn {

class Keyspace;
class SparedKeys;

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

// Tells whether the policy evicts only keys with a TTL.
bool VolatileOnly(EvictionPolicy policy);

// Returns the number of keys of `groups` that the policy may evict, including those of hidden slots.
size_t CountEvictable(const Keyspace& keyspace, EvictionPolicy policy,
                      GroupSet groups = kAllGroups);

// The partitions of a node. An evictor enters one at a time.
class EvictionSource {
 public:
  virtual ~EvictionSource() = default;
  virtual uint32_t Count() const = 0;
  // Returns an estimate of the partition's CountEvictable, without entering it.
  virtual size_t KeysIn(uint32_t partition) = 0;
  // Returns the keyspace, which may be used until Leave, or null if the partition is locked.
  virtual Keyspace* Enter(uint32_t partition) = 0;
  // `changed` tells whether keys were evicted since Enter.
  virtual void Leave(uint32_t partition, bool changed) = 0;
};

struct EvictionRequest {
  EvictionPolicy policy = EvictionPolicy::kNoEviction;
  size_t samples = 5;  // maxmemory-samples
  int64_t now_ms = 0;  // unix
  // Until so many bytes are freed, the next best candidates are evicted too, if they are in the
  // partition of the first. With 0, one key is evicted.
  size_t batch_bytes = 0;
  // How long calls may evict nothing because one partition stays locked (E4).
  int64_t patience_ms = 0;
  const SparedKeys* spared = nullptr;  // never evicted
  GroupSet groups = kAllGroups;  // E5; any other value requires that the keyspaces have groups
};

struct Eviction {
  size_t evicted = 0;  // keys
  size_t freed_bytes = 0;
  size_t sampled = 0;        // keys
  bool missed_some = false;  // a partition was locked
  bool deferred = false;     // nothing was evicted, by E4
  bool gave_up = false;      // nothing was evicted, but a later call may find a key (E5)
  // The last evicted key. The view is valid until the evictor's next call.
  DbIndex db;
  std::string_view key;
};

class Evictor {
 public:
  Evictor();
  ~Evictor();
  Evictor(const Evictor&) = delete;
  Evictor& operator=(const Evictor&) = delete;

  // Deletes the policy's best candidate, and counts it in evicted_keys. Call it again while memory
  // is short.
  Eviction Evict(EvictionSource& source, const EvictionRequest& request, Prng& prng);

  // Returns the weight of uses that the adaptive policies have learned (adaptive.h).
  double use_weight() const;

 private:
  struct State;
  class Search;

  std::unique_ptr<State> state_;
};

}  // namespace norn
