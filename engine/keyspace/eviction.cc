#include "engine/keyspace/eviction.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/keyspace/access.h"
#include "engine/keyspace/keyspace.h"

namespace norn {
namespace {

// What is drawn may belong to slots that are on their way here: then others are looked for that often.
constexpr int kRoundsMax = 100;
constexpr int kDrawsMax = 500;
// Once there is a candidate, at most so many shards are visited for each sample.
constexpr size_t kShardsPerSampleMax = 16;

bool IsAdaptive(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllkeysAdaptive || policy == EvictionPolicy::kVolatileAdaptive;
}

bool IsRandom(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllkeysRandom || policy == EvictionPolicy::kVolatileRandom;
}

uint64_t ScoreOf(const Entry& entry, EvictionPolicy policy, const AccessPolicy& access,
                 const AdaptiveJudge& judge, int64_t now_ms) {
  switch (policy) {
    case EvictionPolicy::kAllkeysAdaptive:
    case EvictionPolicy::kVolatileAdaptive:
      return judge.Score(entry.access(), now_ms);
    case EvictionPolicy::kAllkeysLru:
    case EvictionPolicy::kVolatileLru:
      return LruIdleMs(entry.access(), now_ms);
    case EvictionPolicy::kAllkeysLfu:
    case EvictionPolicy::kVolatileLfu:
      return 255 - LfuCount(entry.access(), now_ms, access);
    case EvictionPolicy::kVolatileTtl:
      if (NORN_PLANTED("evicts-latest")) return static_cast<uint64_t>(entry.deadline_ms());
      return UINT64_MAX - static_cast<uint64_t>(entry.deadline_ms());
    default:
      return 0;
  }
}

size_t CandidateCount(const Db* db, bool volatile_only) {
  if (db == nullptr) return 0;
  return volatile_only ? db->DeadlineCount() : db->Size();
}

size_t CandidateCount(const Keyspace& keyspace, bool volatile_only) {
  size_t count = 0;
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    count += CandidateCount(keyspace.FindDb({i}), volatile_only);
  }
  return count;
}

// Returns how many keys it looked at.
size_t Populate(Keyspace& keyspace, uint32_t shard, EvictionPool& pool, EvictionPolicy policy,
                size_t samples, Prng& prng, int64_t now_ms) {
  // Keys without uses may be a small part of all, and have to be found early.
  if (IsAdaptive(policy)) samples *= 2;
  size_t sampled = 0;
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    Db* db = keyspace.FindDb({i});
    for (size_t s = 0; db != nullptr && s < samples; ++s) {
      const EntryRef entry = db->Sample(prng, VolatileOnly(policy));
      if (!entry) break;
      ++sampled;
      if (keyspace.Hides(entry->key())) continue;
      pool.Offer(ScoreOf(*entry, policy, keyspace.access_policy(), pool.judge(), now_ms), shard,
                 {i}, entry->key(), entry->access());
    }
  }
  return sampled;
}

Eviction Evict(Keyspace& keyspace, Db& db, std::string key, EntryRef found) {
  Eviction eviction;
  const uint64_t before = keyspace.UsedBytes();
  const Key made = keyspace.MakeKey(key);
  const uint32_t uses = UsesOf(found->access());
  db.Evict(made, found);
  if (keyspace.access_policy().adaptive) {
    keyspace.evicted_keys().Remember(db.index(), made.hash, uses, keyspace.KeyCount());
  }
  const uint64_t after = keyspace.UsedBytes();
  eviction.freed_bytes = before > after ? before - after : 0;
  eviction.evicted = true;
  eviction.db = db.index();
  eviction.key = std::move(key);
  return eviction;
}

// Any key, of each database in proportion to its candidates. None: there is no candidate, or the one drawn is hidden.
Eviction EvictDrawn(Keyspace& keyspace, bool volatile_only, Prng& prng) {
  const size_t total = CandidateCount(keyspace, volatile_only);
  if (total == 0) return {};
  size_t draw = prng.Below(total);
  for (uint32_t i = 0; i < keyspace.database_count(); ++i) {
    Db* db = keyspace.FindDb({i});
    const size_t here = CandidateCount(db, volatile_only);
    if (draw >= here) {
      draw -= here;
      continue;
    }
    const EntryRef found = db->Sample(prng, volatile_only);
    CHECK(found);
    if (keyspace.Hides(found->key())) return {};
    return Evict(keyspace, *db, std::string(found->key()), found);
  }
  CHECK(false);
}

Eviction EvictRandom(Keyspace& keyspace, bool volatile_only, Prng& prng) {
  const int draws = keyspace.hides_some() ? kDrawsMax : 1;
  Eviction eviction;
  for (int i = 0; i < draws && !eviction.evicted; ++i) {
    eviction = EvictDrawn(keyspace, volatile_only, prng);
  }
  return eviction;
}

// The best candidate, if it is still there.
Eviction EvictBest(EvictionSource& source, EvictionPool& pool, EvictionPolicy policy) {
  EvictionPool::Candidate best = pool.TakeBest();
  Eviction eviction;
  Keyspace* const keyspace = source.Enter(best.shard);
  if (keyspace == nullptr) {
    eviction.missed_some = true;
    return eviction;
  }
  Db* const db = keyspace->FindDb(best.db);
  const EntryRef found = db == nullptr ? EntryRef() : db->FindAny(keyspace->MakeKey(best.key));
  const bool fits = found && (!VolatileOnly(policy) || found->has_deadline());
  const bool used_since = fits && IsAdaptive(policy) && found->access() != best.access;
  if (fits && !used_since && !keyspace->Hides(best.key)) {
    eviction = Evict(*keyspace, *db, std::move(best.key), found);
  }
  source.Leave(best.shard);
  return eviction;
}

}  // namespace

void EvictionPool::Offer(uint64_t score, uint32_t shard, DbIndex db, std::string_view key,
                         uint32_t access) {
  if (candidates_.size() == kSize && score <= candidates_.front().score) return;
  for (const Candidate& candidate : candidates_) {
    if (candidate.shard == shard && candidate.db == db && candidate.key == key) return;
  }
  if (candidates_.size() == kSize) candidates_.erase(candidates_.begin());
  auto place = candidates_.begin();
  while (place != candidates_.end() && place->score < score) ++place;
  candidates_.insert(place, Candidate{score, shard, db, std::string(key), access});
}

void EvictionPool::Rescore(int64_t now_ms) {
  // An insertion sort: the order is nearly right, and ties keep theirs.
  for (size_t i = 0; i < candidates_.size(); ++i) {
    candidates_[i].score = judge_.Score(candidates_[i].access, now_ms);
    for (size_t at = i; at > 0 && candidates_[at].score < candidates_[at - 1].score; --at) {
      std::swap(candidates_[at], candidates_[at - 1]);
    }
  }
}

EvictionPool::Candidate EvictionPool::TakeBest() {
  CHECK(!candidates_.empty());
  Candidate best = std::move(candidates_.back());
  candidates_.pop_back();
  return best;
}

bool VolatileOnly(EvictionPolicy policy) {
  if (policy == EvictionPolicy::kVolatileLfu && NORN_PLANTED("evicts-lasting")) return false;
  return policy == EvictionPolicy::kVolatileLru || policy == EvictionPolicy::kVolatileLfu ||
         policy == EvictionPolicy::kVolatileRandom || policy == EvictionPolicy::kVolatileTtl ||
         policy == EvictionPolicy::kVolatileAdaptive;
}

Eviction EvictOne(EvictionSource& source, EvictionPool& pool, EvictionPolicy policy, size_t samples,
                  Prng& prng, int64_t now_ms) {
  Eviction none;
  if (policy == EvictionPolicy::kNoEviction) return none;
  const uint32_t count = source.Count();
  const auto first = static_cast<uint32_t>(count == 1 ? 0 : prng.Below(count));
  for (;;) {
    // With long values a shard has fewer keys than `samples`, and its samples repeat them.
    size_t candidates = 0;
    for (uint32_t i = 0; i < count; ++i) {
      const bool has_enough = candidates >= samples || i >= samples * kShardsPerSampleMax;
      if (has_enough && !pool.empty() && !IsRandom(policy)) break;
      const uint32_t shard = (first + i) % count;
      Keyspace* const keyspace = source.Enter(shard);
      if (keyspace == nullptr) {
        none.missed_some = true;
        continue;
      }
      if (IsRandom(policy)) {
        Eviction eviction = EvictRandom(*keyspace, VolatileOnly(policy), prng);
        source.Leave(shard);
        if (eviction.evicted) return eviction;
        continue;
      }
      if (IsAdaptive(policy)) {
        pool.judge().Meet(keyspace->evicted_keys(), keyspace->KeyCount() * count);
        pool.Rescore(now_ms);
      }
      int rounds = keyspace->hides_some() ? kRoundsMax : 1;
      do {
        none.sampled += Populate(*keyspace, shard, pool, policy, samples, prng, now_ms);
      } while (pool.empty() && --rounds > 0);
      candidates += CandidateCount(*keyspace, VolatileOnly(policy));
      source.Leave(shard);
    }
    if (pool.empty() || IsRandom(policy)) return none;
    // If all candidates have gone, they have displaced the new samples, so the search starts again.
    while (!pool.empty()) {
      Eviction eviction = EvictBest(source, pool, policy);
      eviction.sampled = none.sampled;
      if (eviction.evicted) return eviction;
      none.missed_some |= eviction.missed_some;
    }
  }
}

}  // namespace norn
