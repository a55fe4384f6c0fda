#include "engine/compression/value_compressor.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "engine/compression/dictionary_refs.h"
#include "engine/compression/testing.h"
#include "engine/compression/value_codec.h"

namespace norn::compression {
namespace {

class ValueCompressorTest : public testing::Test {
 protected:
  ~ValueCompressorTest() override {
    std::unique_ptr<char[]> buffer;
    for (const auto& [plain, compressed] : stored_)
      EXPECT_TRUE(Expand(compressed, buffer) == plain);
  }

  // Returns the percentage that is left.
  size_t Store(const std::string& value) {
    const std::string_view bytes = compressor_.Compress(value, value.size() * 7 / 8, policy_);
    if (bytes.empty()) return 100;
    refs_.Add(bytes);
    stored_.emplace_back(value, bytes);
    return bytes.size() * 100 / value.size();
  }
  // Returns whether 2 MB of such records were enough.
  bool Learn(uint64_t kind) {
    for (int i = 0; i < 2500; ++i) {
      if (Store(RecordOfKind(kind, prng_)) < 25) return true;
    }
    return false;
  }
  void DeleteAll() {
    for (const auto& [plain, compressed] : std::exchange(stored_, {})) refs_.Remove(compressed);
  }
  void Idle() {
    for (int i = 0; i < 3; ++i) compressor_.Tick();
  }

  Prng prng_{1};
  ValueCompressor compressor_{nullptr};
  CompressionPolicy policy_;
  DictionaryRefs refs_;
  std::vector<std::pair<std::string, std::string>> stored_;
};

TEST_F(ValueCompressorTest, ValuesOfEveryLengthComeBack) {
  policy_.forced = true;
  for (size_t length = 1; length <= kPlainBytesMax; length += 1 + length / 16) {
    Store(RandomBytes(prng_, length));
    Store(RecordOfKind(1, prng_, length));
    ASSERT_EQ(PlainLength(stored_.back().second), length);
  }
  EXPECT_EQ(Store(std::string(kPlainBytesMax, 'a')), 0U);
  EXPECT_EQ(Store(std::string(kPlainBytesMax + 1, 'a')), 100U);
  EXPECT_GT(compressor_.Stats().adopted, 0U);
}

TEST_F(ValueCompressorTest, OneKindNeedsOneDictionary) {
  for (int i = 0; i < 10'000; ++i) Store(RecordOfKind(1, prng_));
  EXPECT_GT(stored_.size(), 9'800U);
  EXPECT_EQ(compressor_.Stats().adopted, 1U);
}

TEST_F(ValueCompressorTest, EachValueGetsTheDictionaryOfItsKind) {
  for (uint64_t kind = 0; kind < 20; ++kind) ASSERT_TRUE(Learn(kind)) << kind;
  for (uint64_t kind = 0; kind < 20; ++kind)
    EXPECT_LT(Store(RecordOfKind(kind, prng_)), 25U) << kind;
}

TEST_F(ValueCompressorTest, MixedKindsThatExceedOneDictionaryAreLearned) {
  size_t percents = 0;
  for (int i = 0; i < 9000; ++i) {
    const size_t percent = Store(RecordOfKind(prng_.Below(100), prng_, 2000));
    if (i >= 8000) percents += percent;
  }
  EXPECT_LT(percents / 1000, 20U);
}

TEST_F(ValueCompressorTest, FewLongValuesAmongManyShortOnesAreLearned) {
  size_t percents = 0;
  for (int i = 0; i < 1000; ++i) {
    for (int j = 0; j < 20; ++j) Store(RecordOfKind(9, prng_, 300));
    const size_t percent = Store(RecordOfKind(prng_.Below(3), prng_, 30'000));
    if (i >= 900) percents += percent;
  }
  EXPECT_LT(percents / 100, 20U);
}

TEST_F(ValueCompressorTest, NoiseIsSkippedAndTheValuesBetweenAreNot) {
  ASSERT_TRUE(Learn(1));
  for (int i = 0; i < 5000; ++i) {
    Store(RandomBytes(prng_, 800));
    if (i % 200 != 0) continue;
    EXPECT_LT(Store(RecordOfKind(1, prng_)), 25U);
    EXPECT_LT(Store(std::string(800, 'a')), 25U);
  }
  EXPECT_GT(compressor_.Stats().skipped, 4500U);
  EXPECT_EQ(compressor_.Stats().adopted, 1U);
}

TEST_F(ValueCompressorTest, ADictionaryLivesAsLongAsItsValues) {
  ASSERT_TRUE(Learn(1));
  Idle();
  EXPECT_EQ(compressor_.Stats().dictionaries, 1U);
  DeleteAll();
  Idle();
  EXPECT_EQ(compressor_.Stats().dictionary_bytes, 0U);
}

TEST_F(ValueCompressorTest, DictionariesAreLimitedUntilTheirValuesGo) {
  policy_.memory_bytes = 8 << 20;
  for (uint64_t kind = 0; kind < 16; ++kind) ASSERT_TRUE(Learn(kind)) << kind;
  EXPECT_FALSE(Learn(16));
  EXPECT_LT(compressor_.Stats().dictionary_bytes, policy_.memory_bytes / 4);
  DeleteAll();
  Idle();
  EXPECT_TRUE(Learn(16));
}

TEST_F(ValueCompressorTest, AForgottenDictionaryOnlyExpands) {
  ASSERT_TRUE(Learn(1));
  compressor_.Forget();
  Idle();
  EXPECT_EQ(Store(RecordOfKind(1, prng_)), 100U);
  EXPECT_EQ(compressor_.Stats().dictionaries, 1U);
}

}  // namespace
}  // namespace norn::compression
