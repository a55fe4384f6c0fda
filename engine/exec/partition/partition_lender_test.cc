// Lent strings under random changes of their keys.

#include "engine/exec/partition/partition_lender.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/prng.h"
#include "engine/command/one_executor_env.h"
#include "engine/exec/partition/partition.h"

namespace norn {
namespace {

class Lending : public ::testing::Test {
 protected:
  Lending() : partition_(ShardId{0}, std::make_unique<Keyspace>(KeyspaceOptions{.hash_seed = 1})) {
    partition_.LendThrough(env_.executor());
  }

  Db& db(uint32_t index = 0) { return partition_.keyspace().db(DbIndex{index}); }
  Key KeyOf(std::string_view name) { return partition_.keyspace().MakeKey(name); }
  void Set(std::string_view name, const std::string& value) {
    db().SetString(KeyOf(name), value, {}, moment_);
  }
  LoanPtr Lend(std::string_view name) {
    StringBlock& block = *db().FindAny(KeyOf(name))->value().block();
    return partition_.keyspace().lender()->Lend(block, block.view());
  }
  std::string Get(std::string_view name) {
    StringScratch scratch;
    const EntryRef found = db().FindAny(KeyOf(name));
    return found ? std::string(found->String(scratch)) : "none";
  }

  OneExecutorEnv env_;
  const Moment moment_{.now_ms = 1000};
  Partition partition_;
};

TEST_F(Lending, AValueThatIsLentIsReplacedInsteadOfChanged) {
  Set("key", std::string(1000, 'a'));
  const char* const place = db().FindAny(KeyOf("key"))->value().block()->bytes();
  LoanPtr loan = Lend("key");
  EXPECT_EQ(loan->bytes.data(), place);
  Set("key", std::string(1000, 'b'));
  EXPECT_EQ(loan->bytes, std::string(1000, 'a'));
  EXPECT_EQ(Get("key"), std::string(1000, 'b'));
  loan.reset();
  const char* const next = db().FindAny(KeyOf("key"))->value().block()->bytes();
  EXPECT_NE(next, place);
  Set("key", std::string(1000, 'c'));
  EXPECT_EQ(db().FindAny(KeyOf("key"))->value().block()->bytes(), next);
}

TEST_F(Lending, WhatWasGivenBackCanBeChangedOnceItIsCollected) {
  Set("key", std::string(1000, 'a'));
  StringBlock* const block = db().FindAny(KeyOf("key"))->value().block();
  LoanPtr first = Lend("key");
  LoanPtr second = Lend("key");
  first.reset();
  partition_.TakeBackLoans();
  EXPECT_TRUE(block->IsLent());
  second.reset();
  EXPECT_TRUE(block->IsLent());
  partition_.TakeBackLoans();
  EXPECT_FALSE(block->IsLent());
}

TEST_F(Lending, NoChangeOfAKeyChangesWhatIsLent) {
  constexpr int kKeys = 4;
  struct Held {
    LoanPtr loan;
    std::string expected;
  };
  for (uint64_t seed = 0; seed < 40; ++seed) {
    Prng prng(seed);
    std::vector<Held> held;
    char letter = 0;
    const auto name = [&] { return "key" + std::to_string(prng.Below(kKeys)); };
    const auto length = [&] { return 200 + prng.Below(3) * 60 + prng.Below(30); };
    const std::vector<std::function<void(const Key&, EntryRef)>> changes = {
        [&](const Key& key, EntryRef) {
          db().SetString(key, std::string(length(), ++letter), {}, moment_);
        },
        [&](const Key& key, EntryRef found) {
          const std::span<char> bytes = db().ResizeString(key, found, length(), moment_);
          bytes[prng.Below(bytes.size())] = ++letter;
        },
        [&](const Key& key, EntryRef found) { db().Erase(key, found); },
        [&](const Key& key, EntryRef found) { db().Evict(key, found); },
        [&](const Key& key, EntryRef found) { db().SetInteger(key, found, 7); },
        [&](const Key& key, EntryRef found) { db().SetDeadline(key, found, 1 + moment_.now_ms); },
        [&](const Key& key, EntryRef found) {
          DetachedValue value = db().Take(key, found);
          const std::string to = name();
          db().Put(KeyOf(to), std::move(value), kNoDeadline, moment_);
        },
        [&](const Key&, EntryRef) {
          partition_.keyspace().SwapDb(DbIndex{0}, DbIndex{1}, moment_);
        },
        [&](const Key&, EntryRef) { db().ExpireSome(100, 2 * moment_.now_ms); },
        [&](const Key&, EntryRef) {
          partition_.keyspace().Flush(prng.OneIn(2) ? Db::Free::kNow : Db::Free::kLater);
        },
        [&](const Key&, EntryRef) { partition_.keyspace().ReclaimSome(1000); },
        [&](const Key&, EntryRef) { partition_.TakeBackLoans(); },
    };
    for (int step = 0; step < 500; ++step) {
      const std::string changed = name();
      const Key key = KeyOf(changed);
      const EntryRef found = db().FindAny(key);
      changes[found ? prng.Below(changes.size()) : 0](key, found);
      const std::string read = name();
      if (Get(read).size() > kEmbeddedBytesMax) held.push_back({Lend(read), Get(read)});
      for (const Held& one : held) ASSERT_EQ(one.loan->bytes, one.expected) << seed;
      while (held.size() > prng.Below(8)) {
        std::swap(held[prng.Below(held.size())], held.back());
        held.pop_back();
      }
    }
    held.clear();
    partition_.TakeBackLoans();
    db().CheckInvariants();
    db(1).CheckInvariants();
  }
}

}  // namespace
}  // namespace norn
