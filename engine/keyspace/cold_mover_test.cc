#include "engine/keyspace/cold_mover.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "engine/base/prng.h"
#include "engine/keyspace/cold_testing.h"

namespace norn {
namespace {

using Takes = MoverPass::Takes;

// These tests store only strings.
class StringsOnlyCodec final : public ColdCodec {
 public:
  std::optional<uint8_t> TagOf(const NamedType&) const override { return std::nullopt; }
  const NamedType& TypeOfTag(uint8_t) const override { throw std::logic_error("no named type"); }
  void Encode(const Entry&, ByteBuffer&) const override { throw std::logic_error("no object"); }
  DetachedValue Decode(std::string_view, uint64_t) const override {
    throw std::logic_error("no object");
  }
};

// Calls `during_write` between the copy of a block and the change of its entries.
class InterruptedDataset final : public MoverDataset {
 public:
  InterruptedDataset(std::span<Keyspace* const> keyspaces, std::function<void()> during_write)
      : MoverDataset(keyspaces), during_write_(std::move(during_write)) {}

  void Leave() override {
    if (during_write_) std::exchange(during_write_, nullptr)();
  }

 private:
  std::function<void()> during_write_;
};

// Finds its partition locked at every fifth attempt.
class BusyDataset final : public MoverDataset {
 public:
  using MoverDataset::MoverDataset;

  Keyspace* Enter(uint32_t partition) override {
    return ++attempts_ % 5 == 0 ? nullptr : MoverDataset::Enter(partition);
  }

 private:
  int attempts_ = 0;
};

class ColdMoverTest : public ::testing::Test {
 protected:
  Db& db(uint32_t index = 0) { return keyspace_.db(DbIndex{index}); }
  void Set(const std::string& name, const std::string& value, uint32_t index = 0) {
    db(index).SetString(keyspace_.MakeKey(name), value, {}, {});
  }
  std::string Get(const std::string& name, uint32_t index = 0) {
    StringScratch scratch;
    return std::string(db(index).Find(keyspace_.MakeKey(name), {})->String(scratch));
  }
  bool IsCold(const std::string& name) { return db().Peek(keyspace_.MakeKey(name))->IsCold(); }
  absl::Status Pass(Takes takes, std::function<void()> during_write = nullptr) {
    InterruptedDataset dataset({&pointer_, 1}, std::move(during_write));
    return cold_.Pass(dataset, takes);
  }
  uint64_t Count(tier::Counter counter) { return cold_.store.file().Load(counter); }
  void TearDown() override { db().CheckInvariants(); }

  const std::string long_a_ = std::string(1000, 'a');
  const std::string long_b_ = std::string(1000, 'b');
  StringsOnlyCodec codec_;
  TestColdStore cold_{codec_, 0, tier::kFileBytesMin};
  Keyspace keyspace_{{.cold_store = &cold_.store}};
  Keyspace* pointer_ = &keyspace_;
};

TEST_F(ColdMoverTest, AValueLeavesIfNoLookupUsesItBetweenTwoPasses) {
  for (const char* name : {"unused", "used"}) Set(name, long_a_);
  Set("embedded", std::string(200, 'e'));
  Set("short", std::string(100, 's'));
  ASSERT_TRUE(Pass(Takes::kIdle).ok());
  EXPECT_FALSE(IsCold("unused"));
  Get("used");
  db().FindKey(keyspace_.MakeKey("unused"), {});
  ASSERT_TRUE(Pass(Takes::kIdle).ok());
  EXPECT_TRUE(IsCold("unused") && IsCold("embedded"));
  EXPECT_FALSE(IsCold("used") || IsCold("short"));
  EXPECT_EQ(Get("unused"), long_a_);
  EXPECT_EQ(Get("embedded"), std::string(200, 'e'));
  EXPECT_EQ(Count(tier::Counter::kValues), 0U);
}

TEST_F(ColdMoverTest, LeavingAndReturningAreNoChanges) {
  Set("k", long_a_);
  const uint64_t version = db().Watch(keyspace_.MakeKey("k"), {});
  const uint64_t changes = keyspace_.stats().changes;
  ASSERT_TRUE(Pass(Takes::kMovable).ok());
  ASSERT_TRUE(IsCold("k"));
  Get("k");
  EXPECT_FALSE(db().ChangedSince(keyspace_.MakeKey("k"), version, {}));
  EXPECT_EQ(keyspace_.stats().changes, changes);
  db().Unwatch(keyspace_.MakeKey("k"));
}

TEST_F(ColdMoverTest, AValueThatChangesDuringItsWriteStays) {
  Set("k", long_a_);
  ASSERT_TRUE(Pass(Takes::kMovable, [&] { Set("k", long_b_); }).ok());
  EXPECT_FALSE(IsCold("k"));
  EXPECT_EQ(Get("k"), long_b_);
}

TEST_F(ColdMoverTest, DatabasesThatAreSwappedDuringAWriteKeepTheirValues) {
  Set("k", long_a_, 0);
  Set("k", long_b_, 1);
  ASSERT_TRUE(Pass(Takes::kMovable, [&] { keyspace_.SwapDb(DbIndex{0}, DbIndex{1}, {}); }).ok());
  EXPECT_EQ(Get("k", 0), long_b_);
  EXPECT_EQ(Get("k", 1), long_a_);
}

TEST_F(ColdMoverTest, ValuesStayInMemoryAfterAFailedWrite) {
  Set("k", long_a_);
  cold_.file->failing_writes = 1;
  EXPECT_FALSE(Pass(Takes::kMovable).ok());
  EXPECT_FALSE(IsCold("k"));
}

TEST_F(ColdMoverTest, AValueThatWasReadIsNotInstalledOverANewerOne) {
  Set("k", long_a_);
  ASSERT_TRUE(Pass(Takes::kMovable).ok());
  ColdBatch batch(&cold_.store);
  batch.Add(DbIndex{0}, *db().Peek(keyspace_.MakeKey("k")));
  Set("k", long_b_);
  ASSERT_TRUE(Pass(Takes::kMovable).ok());
  batch.ReadValues(tier::Reading::kParks,
                   [&](const ColdValue& cold, std::string_view name, DetachedValue value) {
                     db().Install(keyspace_.MakeKey(name), cold.ref.address(), std::move(value));
                   });
  EXPECT_EQ(Get("k"), long_b_);
}

TEST_F(ColdMoverTest, AboveTheLimitOnlyUnchangedLateValuesBecomeColdAgain) {
  keyspace_.late_values().set_recount([] { return false; });
  for (const char* name : {"read", "changed"}) Set(name, long_a_);
  ASSERT_TRUE(Pass(Takes::kMovable).ok());
  const uint64_t written_bytes = Count(tier::Counter::kWrittenBytes);
  Get("read");
  const Key key = keyspace_.MakeKey("changed");
  db().ResizeString(key, db().FindForWrite(key, {}), 1001, {}).back() = '+';
  keyspace_.SettleLateValues();
  EXPECT_TRUE(IsCold("read"));
  EXPECT_EQ(Get("changed"), long_a_ + "+");
  EXPECT_EQ(Count(tier::Counter::kWrittenBytes), written_bytes);
}

TEST_F(ColdMoverTest, OverwritesOfManyTimesTheFileKeepEveryValue) {
  constexpr uint64_t kKeys = 600;  // 60% of the file
  Prng prng(1);
  std::map<std::string, std::string> model;
  for (int round = 0; round < 300; ++round) {
    for (int write = 0; write < 40; ++write) {
      const std::string name = std::to_string(prng.Below(kKeys));
      Set(name, model[name] = std::to_string(prng.Next()) + long_a_);
    }
    ASSERT_TRUE(Pass(Takes::kMovable).ok()) << round;
  }
  EXPECT_EQ(Count(tier::Counter::kValues), kKeys);
  EXPECT_LT(Count(tier::Counter::kWrittenBytes), 3 * Count(tier::Counter::kMovedBytes));
  for (const auto& [name, value] : model) ASSERT_EQ(Get(name), value);
  keyspace_.SettleLateValues();
  EXPECT_EQ(Count(tier::Counter::kValueBytes) + Count(tier::Counter::kRefBytes), 0U);
}

TEST_F(ColdMoverTest, LockedPartitionsDoNotMakeTheCleanerUseUpTheFreePages) {
  Prng prng(1);
  const auto overwrite = [&] {
    for (int write = 0; write < 40; ++write) Set(std::to_string(prng.Below(600)), long_a_);
  };
  for (int round = 0; round < 100; ++round) {
    overwrite();
    ASSERT_TRUE(Pass(Takes::kMovable).ok());
  }
  BusyDataset busy({&pointer_, 1});
  for (int round = 0; round < 200; ++round) {
    overwrite();
    cold_.Pass(busy, Takes::kMovable).IgnoreError();
  }
  for (int round = 0; round < 3; ++round) Pass(Takes::kMovable).IgnoreError();
  EXPECT_EQ(Count(tier::Counter::kValues), db().Size());
}

TEST_F(ColdMoverTest, PagesThatRefsKeepDoNotPassForAFullFile) {
  ColdBatch noted(&cold_.store);
  absl::Status status;
  while (status.ok()) {
    for (int key = 0; key < 100; ++key) {
      const EntryRef old = db().Peek(keyspace_.MakeKey(std::to_string(key)));
      if (old) noted.Add(DbIndex{0}, *old);
      Set(std::to_string(key), long_a_);
    }
    status = Pass(Takes::kMovable);
  }
  EXPECT_TRUE(absl::IsAborted(status));
  EXPECT_TRUE(cold_.mover.has_pinned_page());
  noted = ColdBatch(nullptr);
  EXPECT_TRUE(Pass(Takes::kMovable).ok());
}

TEST_F(ColdMoverTest, TheBoundOfTheMovableValuesCoversTheirRecords) {
  for (const size_t length : {200, 1000, 8000})
    Set(std::to_string(length), std::string(length, 'v'));
  Set(std::string(2000, 'k'), std::string(200, 'v'));
  Set("8000", std::string(8100, 'v'));  // in the same block
  const uint64_t bound = db().cold().movable.record_bytes();
  ASSERT_TRUE(Pass(Takes::kMovable).ok());
  EXPECT_EQ(db().cold().movable, MovableSums());
  EXPECT_GE(bound, db().cold().cold_bytes);
  EXPECT_LE(bound, db().cold().cold_bytes + 16);
}

TEST_F(ColdMoverTest, AValueWhoseRecordFitsNoPageIsNotMovable) {
  for (const size_t length : {200, 1000})
    Set(std::string(20'000 + length, 'k'), std::string(length, 'v'));
  EXPECT_EQ(db().cold().movable, MovableSums());
}

TEST_F(ColdMoverTest, APausedReadCanTellALeavingValueFromAWrite) {
  struct Read final : OpenRead {
    void BeforeWrite(DbIndex, const Key&, const Entry* before) override {
      told += before->IsSaved() ? "leaves " : "changes ";
    }
    void BeforeAll() override {}
    std::string told;
  } read;
  for (const char* name : {"kept", "deleted"}) Set(name, long_a_);
  keyspace_.open_reads().Open(read);
  EXPECT_TRUE(
      Pass(Takes::kMovable, [&] { db().Erase(keyspace_.MakeKey("deleted"), Moment{}); }).ok());
  keyspace_.open_reads().Close(read);
  EXPECT_EQ(read.told, "changes leaves ");
}

TEST_F(ColdMoverTest, AFlushReleasesAllRecords) {
  Set("k", long_a_);
  ASSERT_TRUE(Pass(Takes::kMovable).ok());
  keyspace_.Flush(Db::Free::kNow);
  EXPECT_EQ(Count(tier::Counter::kValueBytes), 0U);
}

}  // namespace
}  // namespace norn
