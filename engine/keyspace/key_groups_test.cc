#include "engine/keyspace/key_groups.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "engine/keyspace/eviction.h"
#include "engine/keyspace/keyspace.h"

namespace norn {
namespace {

std::shared_ptr<const KeyGroups> GroupsOf(std::string_view value,
                                          std::string_view policy = "noeviction") {
  const std::vector<std::string_view> pairs = {"key-groups", value,       "maxmemory-policy",
                                               policy,       "maxmemory", "1000000"};
  return KeyGroups::Of(config::Set(config::Config(), pairs, {}).value().after.options);
}

TEST(KeyGroups, AKeyBelongsToItsDatabaseThenToItsLongestPrefixThenToTheRest) {
  const auto groups = GroupsOf("a:* 10% evict db=1 0 default a:b:* 1mb noeviction");
  const auto name_of = [&](uint32_t db, std::string_view key) {
    return (*groups)[groups->GroupOf({db}, key)].name;
  };
  EXPECT_EQ(name_of(0, "a:x"), "a:*");
  EXPECT_EQ(name_of(0, "a:b:x"), "a:b:*");
  EXPECT_EQ(name_of(1, "a:b:x"), "db=1");
  EXPECT_EQ(name_of(0, "a"), "*");
  EXPECT_EQ((*groups)[0].cap_bytes, 100'000U);
  EXPECT_EQ(groups->capped(), 0b101U);
}

TEST(KeyGroups, EvictFollowsTheNodesPolicyExceptForNoeviction) {
  using config::MaxmemoryPolicy;
  const std::string_view value = "a* 0 evict b* 0 noeviction";
  EXPECT_EQ(GroupsOf(value)->policy(), MaxmemoryPolicy::kAllKeysLru);
  EXPECT_EQ(GroupsOf(value)->evictable(), 0b001U);
  EXPECT_EQ(GroupsOf(value, "volatile-ttl")->policy(), MaxmemoryPolicy::kVolatileTtl);
  EXPECT_EQ(GroupsOf(value, "volatile-ttl")->evictable(), 0b101U);
  EXPECT_EQ(GroupsOf("* 0 noeviction", "allkeys-lru")->policy(), MaxmemoryPolicy::kNoEviction);
  EXPECT_EQ(GroupsOf("a* 1 default", "allkeys-lru")->evictable(), kAllGroups);
}

// One partition, with one table or with one for each slot.
class GroupedKeyspace : public testing::TestWithParam<bool>, public EvictionSource {
 protected:
  static constexpr GroupSet kFirstGroup = 1;

  uint32_t Count() const override { return 1; }
  size_t KeysIn(uint32_t /*partition*/) override {
    return CountEvictable(keyspace_, request_.policy, request_.groups);
  }
  Keyspace* Enter(uint32_t /*partition*/) override { return &keyspace_; }
  void Leave(uint32_t /*partition*/, bool /*changed*/) override {}

  void Put(const std::string& key, size_t bytes = 5, int64_t deadline_ms = kNoDeadline,
           DbIndex db = {}) {
    keyspace_.db(db).SetString(keyspace_.MakeKey(key), std::string(bytes, 'v'),
                               {.deadline_ms = deadline_ms}, now_);
  }
  void Fill(const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) Put(prefix + std::to_string(i));
  }
  void Recount() {
    while (!keyspace_.RecountSome(1000)) {
    }
  }
  Eviction Evict(EvictionPolicy policy) {
    request_ = {.policy = policy, .now_ms = now_.now_ms, .groups = kFirstGroup};
    return evictor_.Evict(*this, request_, prng_);
  }
  void ChangeAKey() {
    const DbIndex index{static_cast<uint32_t>(prng_.Below(2))};
    Db& db = keyspace_.db(index);
    const std::string name =
        std::string(1, "abc"[prng_.Below(3)]) + std::to_string(prng_.Below(200));
    const Key key = keyspace_.MakeKey(name);
    const EntryRef found = db.FindForWrite(key, now_);
    const uint64_t kind = found ? prng_.Below(6) : 0;
    if (kind <= 1) Put(name, prng_.Below(600), prng_.OneIn(2) ? kNoDeadline : INT64_MAX, index);
    if (kind == 2) db.Erase(key, found);
    if (kind == 3) db.SetDeadline(key, found, found->has_deadline() ? kNoDeadline : INT64_MAX);
    if (kind == 4) db.ResizeString(key, found, prng_.Below(900), now_);
    if (kind == 5) db.Put(keyspace_.MakeKey("b" + name), db.Take(key, found), kNoDeadline, now_);
  }

  Keyspace keyspace_{{.hash_seed = 5, .prng_seed = 6, .slots = GetParam()}};
  Moment now_{.now_ms = 1'700'000'000'000};
  Prng prng_{7};
  Evictor evictor_;
  EvictionRequest request_;
};

TEST_P(GroupedKeyspace, TheCountsStayExactWhileKeysAndGroupsChange) {
  const std::vector<std::string_view> values = {"a* 0 evict", "a* 0 evict b1* 0 evict db=1 0 evict",
                                                "b* 0 evict a* 0 evict", ""};
  for (int step = 0; step < 4000; ++step) {
    ChangeAKey();
    if (prng_.OneIn(100)) keyspace_.set_groups(GroupsOf(values[prng_.Below(values.size())]));
    if (prng_.OneIn(4) && keyspace_.IsRecounting()) keyspace_.RecountSome(20);
    if (prng_.OneIn(200)) keyspace_.SwapDb({0}, {1}, now_);
    if (prng_.OneIn(1500)) keyspace_.db({1}).Clear(Db::Free::kLater);
    if (prng_.OneIn(20)) keyspace_.ReclaimSome(1000);
    if (GetParam() && prng_.OneIn(50))
      keyspace_.db({0}).ClearSlot(KeySlot("a" + std::to_string(step % 200)), Db::Free::kLater);
    if (step % 20 != 0) continue;
    for (const uint32_t db : {0U, 1U}) keyspace_.db({db}).CheckInvariants();
  }
  keyspace_.set_groups(GroupsOf("a* 0 evict"));
  keyspace_.ReclaimSome(SIZE_MAX);
  Recount();
  EXPECT_EQ(keyspace_.SumGroups()[0].keys + keyspace_.SumGroups()[1].keys, keyspace_.KeyCount());
}

TEST_P(GroupedKeyspace, SwapDbMovesKeysToTheOtherGroupWithoutARecount) {
  keyspace_.set_groups(GroupsOf("db=1 0 noeviction"));
  Fill("a", 10);
  keyspace_.SwapDb({0}, {1}, now_);
  EXPECT_FALSE(keyspace_.IsRecounting());
  EXPECT_EQ(keyspace_.SumGroups()[0].keys, 10U);
  EXPECT_EQ(keyspace_.SumGroups()[1], KeySums());
}

TEST_P(GroupedKeyspace, AGroupKeepsItsCountersWhenOthersChange) {
  keyspace_.set_groups(GroupsOf("a* 0 evict"));
  Put("a1");
  for (const std::string_view key : {"a1", "a2", "a3", "b"})
    keyspace_.db({}).Find(keyspace_.MakeKey(key), now_);
  keyspace_.set_groups(GroupsOf("b* 0 evict a* 1mb noeviction"));
  EXPECT_EQ(keyspace_.group_counters()[1].hits, 1U);
  EXPECT_EQ(keyspace_.group_counters()[1].misses, 2U);
  EXPECT_EQ(keyspace_.group_counters()[0].misses, 0U);
}

TEST_P(GroupedKeyspace, EvictionTakesEveryKeyOfItsGroupAndNoOtherAlsoDuringARecount) {
  Fill("session:", 3000);
  for (const EvictionPolicy policy :
       {EvictionPolicy::kAllkeysLru, EvictionPolicy::kAllkeysRandom}) {
    keyspace_.set_groups(nullptr);
    Fill("cache:", 30);
    keyspace_.set_groups(GroupsOf("cache:* 0 evict"));
    for (int calls = 0; calls < 200 && keyspace_.KeyCount() > 3000; ++calls) {
      const Eviction eviction = Evict(policy);
      EXPECT_TRUE(eviction.evicted == 0 || eviction.key.starts_with("cache:")) << eviction.key;
    }
    EXPECT_EQ(keyspace_.KeyCount(), 3000U);
    EXPECT_EQ(Evict(policy).evicted, 0U);
  }
}

TEST_P(GroupedKeyspace, TheWorkOfAnEvictionDoesNotGrowWithOtherGroups) {
  keyspace_.set_groups(GroupsOf("cache:* 0 evict"));
  Fill("session:", 50'000);
  Fill("cache:", 100);
  size_t reads = 0;
  for (int i = 100; i < 1100; ++i) {
    now_.now_ms += 1000;
    Put("cache:" + std::to_string(i));
    const Eviction eviction = Evict(EvictionPolicy::kAllkeysLru);
    ASSERT_EQ(eviction.evicted, 1U);
    EXPECT_LT(std::stoi(std::string(eviction.key.substr(6))), i - 20 + 100 * (i < 200));
    reads += eviction.sampled;
  }
  EXPECT_LT(reads, 1000U * 86);
}

INSTANTIATE_TEST_SUITE_P(Slots, GroupedKeyspace, testing::Bool());

}  // namespace
}  // namespace norn
