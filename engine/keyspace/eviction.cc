#include "engine/keyspace/eviction.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/keyspace/access.h"
#include "engine/keyspace/adaptive.h"
#include "engine/keyspace/eviction_pool.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/spared_keys.h"
#include "engine/structs/prefetch.h"

namespace norn {
namespace {

// One visit to a partition takes the samples for so many evictions.
constexpr size_t kEvictionsPerVisit = 8;
// The most partitions that one search draws before it settles for the candidates that it has.
constexpr int kDrawsMax = 64;
// The attempts to find a key of a partition that is neither hidden nor spared.
constexpr int kHiddenAttemptsMax = 500;
// The partitions' key counts are read again after this time, or after evicting this part of all keys.
constexpr int64_t kCountsAgeMaxMs = 100;
constexpr size_t kCountsPerTurnover = 32;
// With more keys than this, a key enters the pool twice so rarely that looking for it costs more.
constexpr size_t kRepeatingKeysMax = 64 * EvictionPool::kSize;
// E5. These reads take about as long as a command may evict by default.
constexpr size_t kGroupReadsMax = 4096;

bool IsAdaptive(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllkeysAdaptive || policy == EvictionPolicy::kVolatileAdaptive;
}

bool IsLfu(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllkeysLfu || policy == EvictionPolicy::kVolatileLfu;
}

bool IsRandom(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllkeysRandom || policy == EvictionPolicy::kVolatileRandom;
}

size_t SamplesPerEviction(const EvictionRequest& request) {
  // Keys without uses may be a small part of all, and have to be found early.
  return IsAdaptive(request.policy) ? 2 * request.samples : request.samples;
}

size_t SamplesPerVisit(const EvictionRequest& request) {
  return IsRandom(request.policy) ? 1 : kEvictionsPerVisit * SamplesPerEviction(request);
}

size_t CountEvictableIn(const Db* db, bool volatile_only, GroupSet groups) {
  return db == nullptr ? 0 : db->CountInGroups(groups, volatile_only);
}

// Another thread may have read the clock later, so a use up to a minute ahead counts as one of now.
uint64_t LruScore(uint32_t access, int64_t now_ms) {
  const uint64_t idle_ms = LruIdleMs(access, now_ms);
  return idle_ms > uint64_t{kLruClockMax - 60} * 1000 ? 0 : idle_ms;
}

// Draws partitions so that each key is sampled with the same chance (E1).
class PartitionWeights {
 public:
  // A visit samples `visit_samples` keys, or all keys of a smaller partition. All those smaller
  // partitions must therefore be drawn equally often.
  void Read(EvictionSource& source, size_t visit_samples) {
    ends_.resize(source.Count());
    keys_ = 0;
    uint64_t sum = 0;
    for (uint32_t partition = 0; partition < ends_.size(); ++partition) {
      const size_t keys = source.KeysIn(partition);
      keys_ += keys;
      if (keys > 0) sum += std::max(keys, visit_samples);
      ends_[partition] = sum;
    }
  }

  size_t keys() const { return keys_; }

  uint32_t Draw(Prng& prng) const {
    CHECK(keys_ > 0);
    return static_cast<uint32_t>(std::ranges::upper_bound(ends_, prng.Below(ends_.back())) -
                                 ends_.begin());
  }

 private:
  std::vector<uint64_t> ends_;  // the running sums of the weights
  size_t keys_ = 0;
};

struct ScoredEntry {
  const Entry* entry = nullptr;
  EvictionPool::Priority priority = {};
};

}  // namespace

struct Evictor::State {
  // The settings for which the pool and the weights were made.
  EvictionPolicy policy = EvictionPolicy::kNoEviction;
  size_t samples = 0;
  GroupSet groups = kAllGroups;

  PartitionWeights weights;
  int64_t weights_read_ms = 0;
  size_t evictions_until_read = 0;

  // E4: a partition that has been locked at every attempt since that time.
  std::optional<uint32_t> awaited;
  int64_t awaited_since_ms = 0;

  EvictionPool pool;
  size_t unspent_samples = 0;  // E2
  AdaptiveJudge judge;
  // The clock and the weight of uses with which the pool's scores were computed.
  uint32_t scored_clock = 0;
  double scored_weight = 0;

  // Buffers that keep their capacity between calls.
  std::vector<ScoredEntry> sampled;
  std::string evicted_key;
};

// One call of Evictor::Evict.
class Evictor::Search {
 public:
  Search(State& state, EvictionSource& source, const EvictionRequest& request, Prng& prng)
      : state_(state),
        pool_(state.pool),
        source_(source),
        request_(request),
        prng_(prng),
        volatile_only_(VolatileOnly(request.policy)) {}

  Eviction Run() {
    RefreshWeights();
    if (IsRandom(request_.policy)) {
      VisitPartitions([this] { return result_.evicted == 0; });
    } else {
      EvictBest();
    }
    result_.gave_up = result_.evicted == 0 && !MayRead();
    return result_;
  }

 private:
  void EvictBest() {
    while (result_.evicted == 0 && !result_.deferred) {
      VisitPartitions([this] { return NeedsSamples(); });
      if (pool_.empty() || result_.deferred) break;
      EvictBestInReach();
    }
  }

  bool SelectsGroups() const { return request_.groups != kAllGroups; }
  bool MayRead() const { return !SelectsGroups() || result_.sampled < kGroupReadsMax; }  // E5

  void RefreshWeights() {
    if (state_.policy != request_.policy || state_.samples != request_.samples ||
        state_.groups != request_.groups) {
      state_.groups = request_.groups;
      state_.policy = request_.policy;
      state_.samples = request_.samples;
      state_.evictions_until_read = 0;
      pool_.Clear();
    }
    const bool is_recent = std::abs(request_.now_ms - state_.weights_read_ms) < kCountsAgeMaxMs;
    if (is_recent && state_.evictions_until_read > 0) return;
    state_.weights.Read(source_, SamplesPerVisit(request_));
    state_.weights_read_ms = request_.now_ms;
    state_.evictions_until_read = state_.weights.keys() / kCountsPerTurnover;
    state_.unspent_samples = 0;  // the keys that came meanwhile may be better candidates
  }

  // ---- sampling ----

  bool NeedsSamples() const {
    const size_t keys = state_.weights.keys();
    return pool_.size() <= std::min(EvictionPool::kSize, keys) / 2 ||
           state_.unspent_samples < std::min(SamplesPerEviction(request_), keys);
  }

  // Visits drawn partitions while wanted() holds. If they have no evictable key, the weights may be
  // out of date, so it goes on through all partitions.
  template <typename Wanted>
  void VisitPartitions(const Wanted& wanted) {
    for (int draws = 0; draws < kDrawsMax && state_.weights.keys() > 0 && wanted() && MayRead();
         ++draws) {
      const uint32_t partition =
          draws == 0 && state_.awaited ? *state_.awaited : state_.weights.Draw(prng_);
      if (!Visit(partition, 1) && Defer(partition)) return;
    }
    if (HasFound()) return;
    const uint32_t count = source_.Count();
    const auto first = static_cast<uint32_t>(prng_.Below(count));
    for (uint32_t i = 0; i < count && !HasFound() && MayRead(); ++i) {
      Visit((first + i) % count, kHiddenAttemptsMax);
    }
    state_.evictions_until_read = 0;
  }

  bool IsExempt(const Keyspace& keyspace, const Entry& entry) const {
    return keyspace.Hides(entry.key()) ||
           (request_.spared != nullptr && request_.spared->Has(keyspace.MakeKey(entry.key()).hash));
  }

  bool HasFound() const { return result_.evicted > 0 || !pool_.empty(); }

  Keyspace* Enter(uint32_t partition) {
    Keyspace* const keyspace = source_.Enter(partition);
    if (keyspace == nullptr) {
      result_.missed_some = true;
      return nullptr;
    }
    if (state_.awaited == partition) state_.awaited.reset();
    if (IsAdaptive(request_.policy)) {
      state_.judge.Meet(keyspace->evicted_keys(), state_.weights.keys());
    }
    return keyspace;
  }

  // Decides whether this call ends because the partition is locked (E4).
  bool Defer(uint32_t partition) {
    if (request_.patience_ms == 0) return false;
    if (!state_.awaited) {
      state_.awaited = partition;
      state_.awaited_since_ms = request_.now_ms;
    }
    result_.deferred = std::abs(request_.now_ms - state_.awaited_since_ms) < request_.patience_ms;
    return result_.deferred;
  }

  // Samples the partition, or under a random policy evicts one of its keys. Returns false if the
  // partition is locked.
  bool Visit(uint32_t partition, int attempts) {
    Keyspace* const keyspace = Enter(partition);
    if (keyspace == nullptr) return false;
    const size_t keys = CountEvictable(*keyspace, request_.policy, request_.groups);
    const size_t per_visit = SamplesPerVisit(request_);
    for (size_t tried = 0; tried < static_cast<size_t>(attempts) && keys > 0; ++tried) {
      SampleDatabases(*keyspace, partition, keys);
      if (HasFound() || !MayRead() || (per_visit >= keys && !IsRandom(request_.policy))) break;
    }
    source_.Leave(partition, result_.evicted > 0);
    return true;
  }

  // Divides a visit's samples among the databases in proportion to their keys, rounding at random.
  void SampleDatabases(Keyspace& keyspace, uint32_t partition, size_t keys) {
    const size_t samples = std::min(SamplesPerVisit(request_), keys);
    uint64_t remainder = prng_.Below(keys);
    for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
      Db* const db = keyspace.FindDb({i});
      remainder += CountEvictableIn(db, volatile_only_, request_.groups) * samples;
      if (remainder < keys) continue;
      if (IsRandom(request_.policy)) {
        EvictAny(keyspace, *db);
        return;
      }
      Sample(keyspace, partition, *db, remainder / keys);
      remainder %= keys;
    }
  }

  // Replaces state_.sampled by about `count` evictable entries.
  void DrawEntries(Db& db, size_t count) {
    std::vector<ScoredEntry>& sampled = state_.sampled;
    sampled.clear();
    const auto add = [&](const Entry& entry) {
      Prefetch(&entry);
      sampled.push_back({.entry = &entry});
    };
    result_.sampled += db.SampleGroups(prng_, request_.groups, volatile_only_, count, add);
  }

  void Sample(const Keyspace& keyspace, uint32_t partition, Db& db, size_t count) {
    DrawEntries(db, count);
    std::vector<ScoredEntry>& sampled = state_.sampled;
    if (keyspace.hides_some() || request_.spared != nullptr) {
      std::erase_if(sampled, [&](ScoredEntry one) { return IsExempt(keyspace, *one.entry); });
    }
    state_.unspent_samples =
        std::min(state_.unspent_samples + sampled.size(), 2 * SamplesPerVisit(request_));
    const AccessPolicy& access = keyspace.access_policy();
    RescorePool(access);
    for (ScoredEntry& one : sampled) {
      one.priority = {ScoreOf(*one.entry, access), static_cast<uint16_t>(prng_.Next())};
    }
    OfferSampled(keyspace, partition, db.index());
  }

  // Offers the best first, so that no sample enters the pool only to be displaced by the next.
  void OfferSampled(const Keyspace& keyspace, uint32_t partition, DbIndex db) {
    std::vector<ScoredEntry>& sampled = state_.sampled;
    const auto is_worse = [](const ScoredEntry& a, const ScoredEntry& b) {
      return a.priority < b.priority;
    };
    std::make_heap(sampled.begin(), sampled.end(), is_worse);
    const bool may_repeat = state_.weights.keys() < kRepeatingKeysMax;
    while (!sampled.empty() && pool_.Admits(sampled.front().priority)) {
      const ScoredEntry& best = sampled.front();
      const Key key = keyspace.MakeKey(best.entry->key());
      const EvictionPool::Candidate candidate{.score = best.priority.first,
                                              .hash = key.hash,
                                              .stamp = StampOf(*best.entry),
                                              .partition = partition,
                                              .db = db,
                                              .slot = key.slot,
                                              .tie_break = best.priority.second};
      if (!may_repeat || !pool_.Has(candidate)) pool_.Offer(candidate);
      std::pop_heap(sampled.begin(), sampled.end(), is_worse);
      sampled.pop_back();
    }
  }

  // ---- scores ----

  uint32_t StampOf(const Entry& entry) const {
    if (request_.policy != EvictionPolicy::kVolatileTtl) return entry.access();
    return static_cast<uint32_t>(entry.deadline_ms());
  }

  uint64_t ScoreOfAccess(uint32_t bits, const AccessPolicy& access) const {
    if (IsAdaptive(request_.policy)) return state_.judge.Score(bits, request_.now_ms);
    if (IsLfu(request_.policy)) return 255 - LfuCount(bits, request_.now_ms, access);
    return LruScore(bits, request_.now_ms);
  }

  uint64_t ScoreOf(const Entry& entry, const AccessPolicy& access) const {
    if (request_.policy != EvictionPolicy::kVolatileTtl) {
      return ScoreOfAccess(entry.access(), access);
    }
    if (NORN_PLANTED("evicts-latest")) return static_cast<uint64_t>(entry.deadline_ms());
    return UINT64_MAX - static_cast<uint64_t>(entry.deadline_ms());
  }

  // Scores grow with time, so those in the pool are computed again before new ones join them.
  void RescorePool(const AccessPolicy& access) {
    if (request_.policy == EvictionPolicy::kVolatileTtl) return;
    const uint32_t clock = AdaptiveClock(request_.now_ms);
    if (clock == state_.scored_clock && state_.judge.weight() == state_.scored_weight) return;
    state_.scored_clock = clock;
    state_.scored_weight = state_.judge.weight();
    pool_.Rescore([&](uint32_t bits) { return ScoreOfAccess(bits, access); });
  }

  // ---- evicting ----

  // Uses up at least one candidate, unless it defers. Candidates in locked partitions stay in the
  // pool while they are less than half of it.
  void EvictBestInReach() {
    const size_t ranks = (pool_.size() + 1) / 2;
    for (size_t rank = 0; rank < ranks; ++rank) {
      const uint32_t partition = pool_.At(rank).partition;
      if (rank > 0 && pool_.At(rank - 1).partition == partition) continue;
      Keyspace* const keyspace = Enter(partition);
      if (keyspace == nullptr) continue;
      do {
        EvictCandidate(*keyspace, pool_.Take(rank));
      } while (rank < pool_.size() && pool_.At(rank).partition == partition &&
               ExtendsBatch(*keyspace));
      source_.Leave(partition, result_.evicted > 0);
      return;
    }
    if (!Defer(pool_.At(0).partition)) pool_.DropBest(ranks);
  }

  // A value that is freed later, or that a snapshot needs, does not show in freed_bytes.
  bool ExtendsBatch(Keyspace& keyspace) const {
    return result_.freed_bytes < request_.batch_bytes && !NeedsSamples() &&
           keyspace.reclaimer().empty() && !keyspace.MayHoldValues();
  }

  void EvictCandidate(Keyspace& keyspace, const EvictionPool::Candidate& candidate) {
    state_.unspent_samples -= std::min(state_.unspent_samples, SamplesPerEviction(request_));
    Db* const db = keyspace.FindDb(candidate.db);
    if (db == nullptr) return;
    const EntryRef found = db->FindByHash(candidate.slot, candidate.hash);
    if (!found || (volatile_only_ && !found->has_deadline())) return;
    if (StampOf(*found) != candidate.stamp) return;  // E3
    if (IsExempt(keyspace, *found) || !IsOfWantedGroup(keyspace, *db, *found)) return;
    Delete(keyspace, *db, found, {.bytes = {}, .hash = candidate.hash, .slot = candidate.slot});
  }

  // E5. A candidate may have changed its group since it was sampled, by SWAPDB or by new groups.
  bool IsOfWantedGroup(const Keyspace& keyspace, const Db& db, const Entry& entry) const {
    return !SelectsGroups() ||
           (request_.groups & BitOfIndex(keyspace.groups()->GroupOf(db.index(), entry.key()))) != 0;
  }

  // Returns an empty ref if it has found no key of the wanted groups.
  EntryRef DrawAny(const Keyspace& keyspace, Db& db) {
    if (!SelectsGroups()) return db.Sample(prng_, volatile_only_);
    DrawEntries(db, 1);
    const std::vector<ScoredEntry>& sampled = state_.sampled;
    if (sampled.empty()) return {};
    return db.Peek(keyspace.MakeKey(sampled[prng_.Below(sampled.size())].entry->key()));
  }

  void EvictAny(Keyspace& keyspace, Db& db) {
    const EntryRef found = DrawAny(keyspace, db);
    CHECK(found || SelectsGroups());
    if (found && !IsExempt(keyspace, *found))
      Delete(keyspace, db, found, keyspace.MakeKey(found->key()));
  }

  // Takes only the hash and the slot from `key`.
  void Delete(Keyspace& keyspace, Db& db, EntryRef found, Key key) {
    state_.evicted_key = found->key();
    key.bytes = state_.evicted_key;
    const uint64_t before = keyspace.UsedBytes();
    const uint32_t uses = UsesOf(found->access());
    db.Evict(key, found);
    if (keyspace.access_policy().adaptive) {
      keyspace.evicted_keys().Remember(db.index(), key.hash, uses, keyspace.KeyCount());
    }
    result_.freed_bytes += before - std::min(before, keyspace.UsedBytes());
    ++result_.evicted;
    result_.db = db.index();
    result_.key = key.bytes;
    if (state_.evictions_until_read > 0) --state_.evictions_until_read;
  }

  State& state_;
  EvictionPool& pool_;
  EvictionSource& source_;
  const EvictionRequest& request_;
  Prng& prng_;
  const bool volatile_only_;
  Eviction result_;
};

bool VolatileOnly(EvictionPolicy policy) {
  if (policy == EvictionPolicy::kVolatileLfu && NORN_PLANTED("evicts-lasting")) return false;
  return policy == EvictionPolicy::kVolatileLru || policy == EvictionPolicy::kVolatileLfu ||
         policy == EvictionPolicy::kVolatileRandom || policy == EvictionPolicy::kVolatileTtl ||
         policy == EvictionPolicy::kVolatileAdaptive;
}

size_t CountEvictable(const Keyspace& keyspace, EvictionPolicy policy, GroupSet groups) {
  if (policy == EvictionPolicy::kNoEviction) return 0;
  const bool volatile_only = VolatileOnly(policy);
  size_t count = 0;
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    count += CountEvictableIn(keyspace.FindDb({i}), volatile_only, groups);
  }
  return count;
}

Evictor::Evictor() : state_(std::make_unique<State>()) {}

Evictor::~Evictor() = default;

Eviction Evictor::Evict(EvictionSource& source, const EvictionRequest& request, Prng& prng) {
  CHECK(request.samples > 0);
  if (request.policy == EvictionPolicy::kNoEviction) return {};
  return Search(*state_, source, request, prng).Run();
}

double Evictor::use_weight() const { return state_->judge.weight(); }

}  // namespace norn
