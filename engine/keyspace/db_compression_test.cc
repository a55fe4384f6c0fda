// A database that compresses behaves like one that does not.

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "engine/compression/testing.h"
#include "engine/keyspace/keyspace.h"

namespace norn {
namespace {

class DbCompressionTest : public testing::Test {
 protected:
  DbCompressionTest() {
    compressing_.set_compression({.bytes_min = 128, .compressor = &compressor_});
  }

  static std::string TextOf(const Entry& entry) {
    StringScratch scratch;
    return std::string(entry.String(scratch));
  }

  static void ChangeSomething(Keyspace& keyspace, Prng prng) {
    Db& db = keyspace.db({0});
    const std::string name = std::to_string(prng.Below(20));
    const std::string other = std::to_string(prng.Below(20));
    const Key key = keyspace.MakeKey(name);
    const EntryRef found = db.FindAny(key);
    const std::string value =
        compression::RecordOfKind(1, prng, prng.Below(prng.OneIn(2) ? 300 : 4000));
    switch (found ? prng.Below(8) : 0) {
      case 1:
        return db.Erase(key, found);
      case 2:
        return db.SetDeadline(key, found, found->has_deadline() ? kNoDeadline : 99);
      case 3:
        return db.Put(keyspace.MakeKey(other), db.Take(key, found), kNoDeadline, {});
      case 4:
        return db.Put(keyspace.MakeKey(other), db.Copy(found), 99, {});
      case 5:
        db.ResizeString(key, found, found->StringLength() + 1, {}).back() = '+';
        if (db.TakeExpanded() && prng.OneIn(2)) db.CompressAgain(key);
        return;
      case 6:
        db.Load(key, DetachedValue::String(value), kNoDeadline, Db::OnDuplicate::kReplace);
        return;
      default:
        return db.SetString(key, found, value, {}, {});
    }
  }

  compression::ValueCompressor compressor_{nullptr};
  Keyspace compressing_{{}};
  Db& db_ = compressing_.db({0});
};

TEST_F(DbCompressionTest, ChangesGiveTheSameValues) {
  Keyspace plain({});
  uint64_t compressed = 0;
  for (uint64_t seed = 0; seed < 3000; ++seed) {
    compressing_.set_compression({.bytes_min = seed % 5 == 0 ? SIZE_MAX : 1,
                                  .compressor = &compressor_,
                                  .forced = seed % 2 == 0});
    ChangeSomething(compressing_, Prng(seed));
    ChangeSomething(plain, Prng(seed));
    db_.CheckInvariants();
    compressed += db_.compressed().values;
    ASSERT_EQ(db_.Size(), plain.KeyCount());
    plain.db({0}).ForEach([&](const Entry& expected) {
      const EntryRef found = db_.FindAny(compressing_.MakeKey(expected.key()));
      ASSERT_TRUE(found && TextOf(*found) == TextOf(expected)) << seed;
      EXPECT_EQ(found->StringLength(), expected.StringLength());
      EXPECT_EQ(found->EncodingName(), expected.EncodingName());
      EXPECT_EQ(found->PlainBytes(), expected.PlainBytes());
      EXPECT_EQ(found->deadline_ms(), expected.deadline_ms());
    });
  }
  EXPECT_GT(compressed, 3000U * 5);
}

TEST_F(DbCompressionTest, ASnapshotKeepsItsDictionaryPastAFlush) {
  Prng prng(1);
  std::map<std::string, std::string> written;
  for (int i = 0; i < 1000; ++i) {
    const std::string name = std::to_string(i);
    db_.SetString(compressing_.MakeKey(name), written[name] = compression::RecordOfKind(1, prng),
                  {}, {});
  }
  EXPECT_LT(compressing_.UsedBytes(), 1000U * 800 / 2);
  std::map<std::string, std::string> saved;
  compressing_.BeginSnapshot(
      [&](DbIndex, const Entry& entry) { saved.emplace(entry.key(), TextOf(entry)); });
  compressing_.Flush(Db::Free::kNow);
  compressor_.Forget();
  ASSERT_EQ(compressor_.Stats().dictionaries, 1U);
  while (!compressing_.SaveSome(100)) continue;
  compressing_.EndSnapshot();
  EXPECT_TRUE(saved == written);
  compressing_.ReclaimSome(SIZE_MAX);
  compressor_.Tick();
  EXPECT_EQ(compressor_.Stats().dictionaries, 0U);
}

TEST_F(DbCompressionTest, AStringThatHasGrownIsCompressedAgain) {
  Prng prng(1);
  const Key key = compressing_.MakeKey("key");
  for (int i = 0; i < 1000; ++i) db_.SetString(key, compression::RecordOfKind(1, prng), {}, {});
  std::string text = TextOf(*db_.FindAny(key));
  for (const size_t length : {compression::kPlainBytesMax + 1, compression::kGrownBytesMax,
                              compression::kGrownBytesMax + 1}) {
    while (text.size() < length) text += compression::RecordOfKind(1, prng);
    text.resize(length);
    text.copy(db_.ResizeString(key, db_.FindAny(key), length, {}).data(), length);
    ASSERT_TRUE(db_.TakeExpanded());
    db_.CompressAgain(key);
    EXPECT_EQ(db_.FindAny(key)->IsCompressed(), length <= compression::kGrownBytesMax);
    EXPECT_TRUE(TextOf(*db_.FindAny(key)) == text);
    db_.CheckInvariants();
  }
}

TEST_F(DbCompressionTest, AResultMustSaveAnEighthAfterRounding) {
  EXPECT_EQ(CompressedBytesMax(128), 112U);
  EXPECT_EQ(CompressedBytesMax(256), 255U);  // 328 bytes outside
  EXPECT_EQ(CompressedBytesMax(1000), 888U);
  EXPECT_EQ(CompressedBytesMax(1100), 1016U);
}

}  // namespace
}  // namespace norn
