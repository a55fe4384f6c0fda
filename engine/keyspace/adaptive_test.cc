#include "engine/keyspace/adaptive.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/keyspace/eviction.h"
#include "engine/keyspace/keyspace.h"

namespace norn {
namespace {

constexpr int64_t kAdaptiveStartMs = 1'700'000'000'000;

TEST(AdaptiveBits, ABurstIsOneUseAndUsesEndAtSeven) {
  uint32_t access = AdaptiveClock(kAdaptiveStartMs);
  access = AdaptiveTouched(access, kAdaptiveStartMs + 10);
  EXPECT_EQ(UsesOf(access), 0u);
  for (uint32_t use = 1; use < 10; ++use) {
    access = AdaptiveTouched(access, kAdaptiveStartMs + int64_t{use} * 250);
    access = AdaptiveTouched(access, kAdaptiveStartMs + int64_t{use} * 250 + 1);
    EXPECT_EQ(UsesOf(access), std::min(use, 7u));
  }
  EXPECT_EQ(IdleTicks(access, kAdaptiveStartMs + 3250), kTicksPerSecond);
  EXPECT_EQ(IdleTicks(access, kAdaptiveStartMs), 0u);
  EXPECT_EQ(LruIdleMs(access, kAdaptiveStartMs + 7250), 5000u);
}

TEST(EvictedKeys, RecallTheLatestAndFewStrangers) {
  constexpr size_t kKeys = 4000;
  EvictedKeys evicted;
  Prng hashes(1);
  for (size_t i = 0; i < 5 * kKeys; ++i) evicted.Remember({0}, hashes.Next(), 0, kKeys);
  EXPECT_EQ(evicted.UsedBytes(), 3 * kKeys);
  evicted.Remember({0}, 77, 5, kKeys);
  EXPECT_EQ(evicted.Recall({1}, 77), std::nullopt);
  EXPECT_EQ(evicted.Recall({0}, 77), 5u);
  EXPECT_EQ(evicted.Recall({0}, 77), std::nullopt);
  size_t mistaken = 0;
  for (size_t i = 0; i < 10'000; ++i) mistaken += evicted.Recall({0}, hashes.Next()) ? 1 : 0;
  EXPECT_LT(mistaken, 20u);
  EXPECT_FALSE(evicted.Trim(100, 1));
  EXPECT_TRUE(evicted.Trim(100, SIZE_MAX));
  EXPECT_EQ(evicted.UsedBytes(), 400u);  // A1
}

// A cache-aside client of one shard with room for 500 keys, which reads a key every 2 ms.
class SmallCache final : public EvictionSource {
 public:
  explicit SmallCache(EvictionPolicy policy) : policy_(policy) {
    keyspace.set_access_policy({.adaptive = policy == EvictionPolicy::kAllkeysAdaptive});
  }

  double Misses(const std::vector<uint64_t>& trace) {
    double misses = 0;
    for (const uint64_t number : trace) {
      now_.now_ms += 2;
      const std::string name = std::to_string(number);
      if (keyspace.db({0}).Find(keyspace.MakeKey(name), now_)) continue;
      ++misses;
      if (keyspace.KeyCount() == 500) {
        evictor.Evict(*this, {.policy = policy_, .now_ms = now_.now_ms}, prng_);
      }
      keyspace.db({0}).SetString(keyspace.MakeKey(name), "v", {}, now_);
    }
    return misses;
  }

  uint32_t Count() const override { return 1; }
  Keyspace* Enter(uint32_t) override { return &keyspace; }
  size_t KeysIn(uint32_t) override { return keyspace.KeyCount(); }
  void Leave(uint32_t, bool) override {}

  Keyspace keyspace{{.hash_seed = 5, .prng_seed = 6}};
  Evictor evictor;

 private:
  const EvictionPolicy policy_;
  Moment now_{.now_ms = kAdaptiveStartMs};
  Prng prng_{7};
};

// Every other read is of a key that never comes again.
std::vector<uint64_t> HotKeysAndAScan() {
  Prng prng(1);
  std::vector<uint64_t> trace;
  for (uint64_t i = 0; i < 20'000; ++i) trace.push_back(i % 2 == 0 ? prng.Below(400) : 1000 + i);
  return trace;
}

// Each key is read at three times and never again, so its uses mislead.
std::vector<uint64_t> ShortLivedKeys() {
  std::vector<uint64_t> trace;
  for (uint64_t i = 100'000; i < 110'000; ++i) trace.insert(trace.end(), {i, i - 200, i - 230});
  return trace;
}

TEST(AdaptivePolicy, KeepsHotKeysThroughAScan) {
  const std::vector<uint64_t> trace = HotKeysAndAScan();
  SmallCache cache(EvictionPolicy::kAllkeysAdaptive);
  EXPECT_LT(cache.Misses(trace), 0.8 * SmallCache(EvictionPolicy::kAllkeysLru).Misses(trace));
  EXPECT_GT(cache.evictor.use_weight(), 4);
}

TEST(AdaptivePolicy, ReturnsToRecencyWhenUsesMislead) {
  SmallCache cache(EvictionPolicy::kAllkeysAdaptive);
  cache.Misses(HotKeysAndAScan());
  const std::vector<uint64_t> trace = ShortLivedKeys();
  EXPECT_LT(cache.Misses(trace), 1.3 * 10'000);
  EXPECT_LT(cache.evictor.use_weight(), 1);
}

TEST(AdaptivePolicy, GivesItsMemoryBackUnderAnotherPolicy) {
  SmallCache cache(EvictionPolicy::kAllkeysAdaptive);
  cache.Misses(HotKeysAndAScan());
  const uint64_t before = cache.keyspace.UsedBytes();
  cache.keyspace.set_access_policy({});
  EXPECT_TRUE(cache.keyspace.HasDeleted());
  EXPECT_TRUE(cache.keyspace.ReclaimSome(1000));
  EXPECT_NEAR(static_cast<double>(before - cache.keyspace.UsedBytes()), 3 * 500, 16);
}

}  // namespace
}  // namespace norn
