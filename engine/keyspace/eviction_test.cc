#include "engine/keyspace/eviction.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/keyspace/eviction_pool.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/spared_keys.h"

namespace norn {
namespace {

// A node's partitions, of which one may be locked.
class Partitions : public EvictionSource {
 public:
  explicit Partitions(uint32_t count, bool slots = false) {
    for (uint32_t i = 0; i < count; ++i) {
      keyspaces_.push_back(std::make_unique<Keyspace>(
          KeyspaceOptions{.hash_seed = 5, .prng_seed = 6 + i, .slots = slots}));
    }
  }
  uint32_t Count() const override { return static_cast<uint32_t>(keyspaces_.size()); }
  size_t KeysIn(uint32_t partition) override {
    return has_counts ? CountEvictable(keyspace(partition), policy_) : 0;
  }
  Keyspace* Enter(uint32_t partition) override {
    EXPECT_EQ(entered_, std::nullopt) << "one at a time";
    if (partition == locked) return nullptr;
    entered_ = partition;
    return &keyspace(partition);
  }
  void Leave(uint32_t partition, bool /*changed*/) override {
    EXPECT_EQ(entered_, partition);
    entered_.reset();
  }

  Keyspace& keyspace(uint32_t partition) { return *keyspaces_[partition]; }
  void Set(uint32_t partition, std::string_view key, int64_t now_ms,
           int64_t deadline_ms = kNoDeadline, DbIndex db = {0}) {
    keyspace(partition).db(db).SetString(keyspace(partition).MakeKey(key), "value",
                                         {.deadline_ms = deadline_ms}, {.now_ms = now_ms});
  }
  Eviction Evict(const EvictionRequest& request) {
    policy_ = request.policy;
    return evictor_.Evict(*this, request, prng_);
  }

  std::optional<uint32_t> locked;
  bool has_counts = true;

 private:
  std::vector<std::unique_ptr<Keyspace>> keyspaces_;
  std::optional<uint32_t> entered_;
  EvictionPolicy policy_ = EvictionPolicy::kNoEviction;
  Evictor evictor_;
  Prng prng_{7};
};

constexpr int64_t kEvictionNowMs = 1'700'000'000'000;
constexpr int64_t kLongAgoMs = kEvictionNowMs - 1'000'000;
constexpr EvictionRequest kLruRequest{.policy = EvictionPolicy::kAllkeysLru,
                                      .now_ms = kEvictionNowMs};

TEST(SparedKeysAreNotEvicted, UnderAnyPolicyThoughTheyAreTheBestCandidates) {
  for (const EvictionPolicy policy : {EvictionPolicy::kAllkeysLru, EvictionPolicy::kAllkeysRandom,
                                      EvictionPolicy::kVolatileTtl}) {
    Partitions node(2);
    SparedKeys spared;
    for (uint32_t i = 0; i < 200; ++i) {
      const std::string key = std::to_string(i);
      node.Set(i % 2, key, i < 100 ? kLongAgoMs : kEvictionNowMs, kEvictionNowMs + 1 + i);
      if (i < 100) spared.Add(node.keyspace(0).MakeKey(key).hash);
    }
    for (Eviction last{.evicted = 1, .db = {}, .key = {}}; last.evicted > 0;) {
      last = node.Evict({.policy = policy, .now_ms = kEvictionNowMs, .spared = &spared});
      EXPECT_TRUE(last.evicted == 0 || std::stoi(std::string(last.key)) >= 100) << last.key;
    }
    EXPECT_EQ(node.keyspace(0).KeyCount() + node.keyspace(1).KeyCount(), 100u);
  }
}

// With one table, and with one a slot.
class EvictionTest : public testing::TestWithParam<bool> {
 protected:
  Key K(std::string_view key) const { return keyspace_.MakeKey(key); }
  Db& db() { return keyspace_.db({0}); }
  static std::string Name(int i) { return "key" + std::to_string(i); }
  void Set(int i, int64_t deadline_ms = kNoDeadline) {
    db().SetString(K(Name(i)), "value", {.deadline_ms = deadline_ms}, now_);
  }
  Eviction Evict(EvictionPolicy policy) {
    return source_.Evict({.policy = policy, .now_ms = now_.now_ms});
  }
  // The mean number of the first `count` evicted keys.
  double MeanEvicted(EvictionPolicy policy, int count) {
    double sum = 0;
    for (int i = 0; i < count; ++i) {
      const Eviction eviction = Evict(policy);
      EXPECT_TRUE(eviction.evicted);
      EXPECT_GT(eviction.freed_bytes, 0u);
      EXPECT_FALSE(db().FindAny(K(eviction.key)));
      sum += std::stoi(std::string(eviction.key.substr(3)));
    }
    return sum / count;
  }

  Moment now_{.now_ms = kEvictionNowMs};
  Partitions source_{1, GetParam()};
  Keyspace& keyspace_ = source_.keyspace(0);
};

INSTANTIATE_TEST_SUITE_P(Modes, EvictionTest, testing::Bool(),
                         [](const testing::TestParamInfo<bool>& slots) {
                           return slots.param ? "ATableASlot" : "OneTable";
                         });

TEST_P(EvictionTest, NothingToEvictSaysSo) {
  EXPECT_FALSE(Evict(EvictionPolicy::kAllkeysLru).evicted);
  EXPECT_FALSE(Evict(EvictionPolicy::kAllkeysRandom).evicted);
  Set(1);
  EXPECT_FALSE(Evict(EvictionPolicy::kVolatileLru).evicted);
  EXPECT_FALSE(Evict(EvictionPolicy::kVolatileTtl).evicted);
  EXPECT_FALSE(Evict(EvictionPolicy::kVolatileRandom).evicted);
  EXPECT_FALSE(Evict(EvictionPolicy::kNoEviction).evicted);
  EXPECT_TRUE(Evict(EvictionPolicy::kAllkeysLru).evicted);
  EXPECT_EQ(keyspace_.stats().evicted_keys, 1u);
}

TEST_P(EvictionTest, LruPrefersTheLongestIdle) {
  for (int i = 0; i < 1000; ++i) {
    now_.now_ms += 1000;
    Set(i);
  }
  EXPECT_LT(MeanEvicted(EvictionPolicy::kAllkeysLru, 200), 200);
}

TEST_P(EvictionTest, LfuPrefersTheLeastUsed) {
  keyspace_.set_access_policy({.lfu = true});
  for (int i = 0; i < 500; ++i) {
    Set(i);
    for (int use = 0; use < i; ++use) db().Find(K(Name(i)), now_);
  }
  EXPECT_LT(MeanEvicted(EvictionPolicy::kAllkeysLfu, 100), 100);
}

TEST_P(EvictionTest, TtlPrefersTheSoonestDeadline) {
  for (int i = 0; i < 1000; ++i) Set(i, now_.now_ms + 1000 + i);
  EXPECT_LT(MeanEvicted(EvictionPolicy::kVolatileTtl, 200), 200);
}

TEST_P(EvictionTest, RandomIsRandom) {
  for (int i = 0; i < 1000; ++i) Set(i);
  EXPECT_NEAR(MeanEvicted(EvictionPolicy::kAllkeysRandom, 300), 500, 60);
}

TEST_P(EvictionTest, VolatilePoliciesSpareKeysWithoutDeadline) {
  for (EvictionPolicy policy : {EvictionPolicy::kVolatileLru, EvictionPolicy::kVolatileLfu,
                                EvictionPolicy::kVolatileRandom, EvictionPolicy::kVolatileTtl}) {
    for (int i = 0; i < 300; ++i) Set(i, i % 10 == 0 ? now_.now_ms + 1000 : kNoDeadline);
    for (int i = 0; i < 30; ++i) {
      EXPECT_EQ(std::stoi(std::string(Evict(policy).key.substr(3))) % 10, 0);
    }
    EXPECT_FALSE(Evict(policy).evicted);
    EXPECT_EQ(db().Size(), 270u);
  }
}

// Slots that are on their way here: their source says when a key of them goes.
TEST_P(EvictionTest, HiddenKeysAreNeverEvicted) {
  constexpr int kKeys = 50;
  for (int i = 0; i < kKeys; ++i) Set(i, now_.now_ms + 1000 + i);
  const auto hide_all_but = [this](const std::vector<int>& shown) {
    std::vector<bool> hidden(kSlotCount, true);
    for (const int i : shown) hidden[KeySlot(Name(i)).value] = false;
    keyspace_.set_hidden_slots(hidden);
  };
  for (const EvictionPolicy policy :
       {EvictionPolicy::kAllkeysLru, EvictionPolicy::kAllkeysLfu, EvictionPolicy::kVolatileTtl,
        EvictionPolicy::kAllkeysRandom, EvictionPolicy::kVolatileRandom}) {
    hide_all_but({});
    EXPECT_FALSE(Evict(policy).evicted);
    EXPECT_EQ(db().Size(), static_cast<size_t>(kKeys));
    hide_all_but({17});
    EXPECT_EQ(Evict(policy).key, "key17");
    EXPECT_FALSE(Evict(policy).evicted);
    Set(17, now_.now_ms + 1000);
  }
}

TEST_P(EvictionTest, EqualSeedsEvictEqualKeys) {
  std::vector<std::string> runs[2];
  for (auto& run : runs) {
    Partitions node(1, GetParam());
    for (int i = 0; i < 500; ++i) node.Set(0, Name(i), kEvictionNowMs);
    for (int i = 0; i < 100; ++i) run.emplace_back(node.Evict(kLruRequest).key);
  }
  EXPECT_EQ(runs[0], runs[1]);
}

TEST_P(EvictionTest, EveryDatabaseGivesItsShare) {
  for (int i = 0; i < 300; ++i) {
    keyspace_.db({static_cast<uint32_t>(i % 3)}).SetString(K(Name(i)), "v", {}, now_);
  }
  std::set<uint32_t> seen;
  for (int i = 0; i < 60; ++i) seen.insert(Evict(EvictionPolicy::kAllkeysRandom).db.value);
  EXPECT_EQ(seen, (std::set<uint32_t>{0, 1, 2}));
}

TEST_P(EvictionTest, ACandidateThatWasUsedSinceStays) {
  for (int i = 0; i < 40; ++i) Set(i);
  now_.now_ms += 10'000;
  for (int i = 40; i < 80; ++i) Set(i);
  EXPECT_LT(MeanEvicted(EvictionPolicy::kAllkeysLru, 5), 40);
  now_.now_ms += 10'000;
  for (int i = 0; i < 40; ++i) db().Find(K(Name(i)), now_);
  for (int i = 0; i < 20; ++i) EXPECT_GE(MeanEvicted(EvictionPolicy::kAllkeysLru, 1), 40);
}

TEST_P(EvictionTest, AKeyThatALaterClockHasTouchedIsRecent) {
  for (int i = 0; i < 100; ++i)
    source_.Set(0, Name(i), i < 50 ? kLongAgoMs : kEvictionNowMs + 1000);
  for (int i = 0; i < 25; ++i) EXPECT_LT(MeanEvicted(EvictionPolicy::kAllkeysLru, 1), 50);
}

TEST_P(EvictionTest, EachEvictionOfABatchHasItsSamples) {
  for (int i = 0; i < 4000; ++i) Set(i);
  for (const size_t samples : {size_t{5}, size_t{10}}) {
    EvictionRequest request = kLruRequest;
    request.samples = samples;
    request.batch_bytes = 400;
    size_t evicted = 0;
    size_t sampled = 0;
    for (int i = 0; i < 80; ++i) {
      const Eviction eviction = source_.Evict(request);
      EXPECT_LE(eviction.evicted, 17U);  // an entry has 24 bytes
      evicted += eviction.evicted;
      sampled += eviction.sampled;
    }
    EXPECT_GT(evicted, 160U);
    EXPECT_GE(sampled, samples * evicted);  // E2
    EXPECT_LT(sampled, 2 * samples * evicted);
  }
}

// Half of the keys share a slot, and one in 50 has a TTL.
TEST_P(EvictionTest, SamplesAreUniformOverUnevenSlots) {
  constexpr int kKeys = 3000;
  for (int i = 0; i < kKeys; ++i) {
    source_.Set(0, (i < kKeys / 2 ? "{tag}" : "") + Name(i), kEvictionNowMs,
                i % 50 == 0 ? INT64_MAX : kNoDeadline);
  }
  Prng prng(1);
  for (const bool volatile_only : {false, true}) {
    const size_t keys = volatile_only ? kKeys / 50 : kKeys;
    const size_t count = volatile_only ? 10 : 40;
    std::map<const Entry*, int> times;
    for (size_t i = 0; i < 100 * keys / count; ++i) {
      db().SampleMany(prng, volatile_only, count, [&](const Entry& entry) { ++times[&entry]; });
    }
    EXPECT_EQ(times.size(), keys);
    for (const auto& [entry, sampled] : times) ASSERT_NEAR(sampled, 100, 45) << entry->key();
  }
}

// Under a random policy, or with equal scores, the victims show what is sampled. The keys
// of kind "a" fill one partition, "b" are in its second database, and "c" are spread thinly.
TEST(EvictionOfPartitions, EveryKeyHasTheSameChance) {
  for (const EvictionPolicy policy :
       {EvictionPolicy::kAllkeysRandom, EvictionPolicy::kVolatileRandom,
        EvictionPolicy::kAllkeysLru}) {
    Partitions node(101);
    const auto set = [&](std::string_view key) {
      const int number = std::stoi(std::string(key.substr(1)));
      node.Set(key[0] == 'c' ? 1 + static_cast<uint32_t>(number % 100) : 0, key, kEvictionNowMs,
               INT64_MAX, {key[0] == 'b' ? 1U : 0U});
    };
    for (int i = 0; i < 1000; ++i) set((i < 700 ? "a" : i < 800 ? "b" : "c") + std::to_string(i));
    std::map<char, int> victims;
    for (int i = 0; i < 3000; ++i) {
      const std::string key(node.Evict({.policy = policy, .now_ms = kEvictionNowMs}).key);
      ++victims[key[0]];
      set(key);
    }
    EXPECT_NEAR(victims['a'], 2100, 100);
    EXPECT_NEAR(victims['b'], 300, 65);
    EXPECT_NEAR(victims['c'], 600, 90);
  }
}

TEST(EvictionOfPartitions, HotKeysInSparsePartitionsStay) {
  for (const EvictionPolicy policy :
       {EvictionPolicy::kAllkeysLru, EvictionPolicy::kVolatileLru, EvictionPolicy::kVolatileTtl,
        EvictionPolicy::kAllkeysAdaptive}) {
    Partitions node(128);
    for (uint32_t i = 0; i < 3000; ++i) {
      node.Set(i % 2, "cold" + std::to_string(i), kLongAgoMs, INT64_MAX - 1);
    }
    for (uint32_t i = 0; i < 400; ++i) {
      node.Set(i % 128, "hot" + std::to_string(i), kEvictionNowMs, INT64_MAX);
    }
    for (int i = 0; i < 2000; ++i) {
      ASSERT_TRUE(node.Evict({.policy = policy, .now_ms = kEvictionNowMs}).key.starts_with("cold"))
          << i;
    }
  }
}

TEST(EvictionOfPartitions, TheOldestKeysGoWhereverTheyAre) {
  Partitions node(3);
  for (int i = 0; i < 300; ++i) {
    node.Set(1, "old" + std::to_string(i), kLongAgoMs);
    node.Set(i % 2 == 0 ? 0 : 2, "new" + std::to_string(i), kEvictionNowMs);
  }
  int old = 0;
  for (int i = 0; i < 200; ++i) old += node.Evict(kLruRequest).key.starts_with("old") ? 1 : 0;
  EXPECT_GT(old, 190);
}

TEST(EvictionOfPartitions, RecentKeysStayWhenPartitionsHaveFewerKeysThanSamples) {
  Partitions node(400);
  for (uint32_t i = 0; i < node.Count(); ++i) {
    const bool is_old = i % 2 == 0;
    node.Set(i, (is_old ? "old" : "new") + std::to_string(i), is_old ? kLongAgoMs : kEvictionNowMs);
  }
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(node.Evict(kLruRequest).key.starts_with("old")) << i;
}

TEST(EvictionOfPartitions, AKeyIsFoundThoughItsCountIsMissing) {
  Partitions node(50);
  node.has_counts = false;
  node.Set(17, "k", kEvictionNowMs);
  EXPECT_EQ(node.Evict(kLruRequest).key, "k");
}

TEST(EvictionOfPartitions, ALockedPartitionIsSkippedAndReported) {
  for (const EvictionPolicy policy :
       {EvictionPolicy::kAllkeysRandom, EvictionPolicy::kAllkeysLru}) {
    Partitions node(3);
    node.Set(1, "k", kEvictionNowMs);
    node.locked = 1;
    const Eviction eviction = node.Evict({.policy = policy, .now_ms = kEvictionNowMs});
    EXPECT_EQ(eviction.evicted, 0U);
    EXPECT_TRUE(eviction.missed_some);
    node.locked = 0;
    EXPECT_EQ(node.Evict({.policy = policy, .now_ms = kEvictionNowMs}).key, "k");
  }
}

TEST(EvictionOfPartitions, HotKeysGoInPlaceOfLockedOnesOnlyIfEvictionCannotWait) {
  Partitions node(2);
  for (int i = 0; i < 2000; ++i) node.Set(0, "cold" + std::to_string(i), kLongAgoMs);
  for (int i = 0; i < 20; ++i) node.Set(1, "hot" + std::to_string(i), kEvictionNowMs);
  ASSERT_TRUE(node.Evict(kLruRequest).key.starts_with("cold"));
  node.locked = 0;
  EvictionRequest patient = kLruRequest;
  patient.patience_ms = 100;
  for (int i = 0; i < 10; ++i) {
    const Eviction eviction = node.Evict(patient);
    EXPECT_EQ(eviction.evicted, 0U);
    EXPECT_TRUE(eviction.missed_some);
  }
  patient.now_ms += patient.patience_ms;
  EXPECT_TRUE(node.Evict(patient).key.starts_with("hot"));
  EXPECT_TRUE(node.Evict(kLruRequest).key.starts_with("hot"));
}

TEST(EvictionOfPartitions, APartitionThatIsUsuallyLockedGivesItsShare) {
  for (const EvictionPolicy policy :
       {EvictionPolicy::kAllkeysRandom, EvictionPolicy::kAllkeysLru}) {
    Partitions node(2);
    const auto set = [&](std::string_view key) {
      node.Set(key[0] == 'a' ? 0 : 1, key, kEvictionNowMs);
    };
    for (int i = 0; i < 2000; ++i) set((i < 1000 ? "a" : "b") + std::to_string(i));
    std::map<char, int> victims;
    for (int call = 0; victims['a'] + victims['b'] < 4000; ++call) {
      node.locked = call % 5 == 0 ? std::nullopt : std::optional<uint32_t>(0);
      const Eviction eviction =
          node.Evict({.policy = policy, .now_ms = kEvictionNowMs, .patience_ms = 100});
      ASSERT_EQ(eviction.deferred, eviction.evicted == 0);
      if (eviction.deferred) continue;
      ++victims[eviction.key[0]];
      set(std::string(eviction.key));
    }
    EXPECT_NEAR(victims['a'], 2000, 300);
  }
}

TEST(EvictionPool, KeepsTheBestInOrder) {
  constexpr uint64_t kOffered = 300;
  EvictionPool pool;
  const auto offer = [&](uint64_t score) {
    pool.Offer({.score = score, .hash = score, .db = {}, .slot = {}});
  };
  for (uint64_t i = 0; i < kOffered; ++i) offer(i * 7 % kOffered);
  EXPECT_TRUE(pool.Has({.hash = kOffered - 1, .db = {}, .slot = {}}));
  EXPECT_FALSE(pool.Has({.hash = 0, .db = {}, .slot = {}}));
  for (uint64_t i = 1; i <= EvictionPool::kSize; ++i) EXPECT_EQ(pool.Take(0).score, kOffered - i);
  EXPECT_TRUE(pool.empty());
}

}  // namespace
}  // namespace norn
