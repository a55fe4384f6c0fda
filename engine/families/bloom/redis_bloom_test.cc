// Filters of Redis' module: what it stored comes in, answers as it did there, and goes back.

#include "engine/command/effect_testing.h"
#include "engine/types/value_types.h"

namespace norn {
namespace {

using namespace std::string_literals;

class RedisBloom : public EffectTest {
 protected:
  static std::string WithoutFooter(const std::string& dump) {
    return dump.substr(0, dump.size() - 10);  // a version, which is norn's, and a checksum
  }
};

// BF.RESERVE k 0.01 4, and the items 0 to 8, as DUMP gives it in RedisBloom 8.0.8. It took 8 for one that was there.
const std::string kGrown =
    "\7\2010\26\345\242\211\276\370\4\2\10\2\2\2\5\2\2\2\4\4{\24\256G\341zt\77\2\10\4\351"
    "\206/\2625\16&@\2@@\2\0\5\0104\342)0p%q\256\2\4\2\10\4{\24\256G\341zd\77\2\11\4J\367"
    "\324\236\336\360(@\2@\200\2\0\5\20\1\0\1\09\250\353\12\3\320\201\0\5 \1\17\2\4\0\14"
    "\0\321\323i\306\335\333\247\242"s;

TEST_F(RedisBloom, AnswersAsItDidInRedis) {
  EXPECT_THAT(RunWords({"RESTORE", "k", "0", kGrown}), IsOk());
  Session({{"TYPE k", "+MBbloom--"},
           {"BF.MEXISTS k 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15",
            "[:1, :1, :1, :1, :1, :1, :1, :1, :1, :0, :0, :0, :0, :0, :1, :0]"},
           {"BF.CARD k", ":8"},
           {"BF.INFO k",
            "[+Capacity, :12, +Size, :184, +Number of filters, :2, +Number of items inserted, :8, "
            "+Error rate, $0.01, +Expansion rate, :2, +Tightening ratio, $0.5, "
            "+Max scaled capacity, :16777212]"}});
  EXPECT_EQ(WithoutFooter(Run("DUMP k").text), WithoutFooter(kGrown));
}

// The same items in RedisBloom 1.0.0, whose hashes have 32 bits, and 2.0.3. Both rounded bitmaps up to powers of two.
TEST_F(RedisBloom, ReadsEarlierVersions) {
  const std::string first =
      "\7\2010\26\345\242\211\276\370\1\2\10\2\2\2\6\4{\24\256G\341z\204\77\2\7\4\210\26"
      "\212\305\214+#@\2\0\2\6\5\10\337\254q\23\77i\202\306\2\6\2\24\4{\24\256G\341zd\77\2"
      "\11\4J\367\324\236\336\360(@\2\0\2\10\5 \1@\0\20\0\14\0\1@\0\0\2\0\0\10\0\200\0\0\0"
      "\2\0 \0\0\200@\0\30\0\4 \2\2\0\14\0\12}E]Li\362_"s;
  const std::string second =
      "\7\2010\26\345\242\211\276\370\3\2\11\2\2\2\4\2\6\4{\24\256G\341z\204\77\2\7\4\210"
      "\26\212\305\214+#@\2\0\2\6\5\0106\362\241\20<%a\257\2\6\2\24\4{\24\256G\341zd\77\2"
      "\11\4J\367\324\236\336\360(@\2\0\2\10\5\303\33 \11\21@\1\0\0\250\253\12\0\0 \7\5\10!"
      "\200\1\2\10@\11\240\3\1\1\4\2\3\0\14\09\366\243\272\302;\3011"s;
  EXPECT_THAT(RunWords({"RESTORE", "first", "0", first}), IsOk());
  EXPECT_THAT(RunWords({"RESTORE", "second", "0", second}), IsOk());
  Session({{"BF.MEXISTS first 0 1 2 3 4 5 6 7 8 9 10 14 17 18",
            "[:1, :1, :1, :1, :1, :1, :1, :1, :1, :0, :0, :0, :1, :1]"},
           {"BF.MEXISTS second 0 1 2 3 4 5 6 7 8 9 10 14 17 18",
            "[:1, :1, :1, :1, :1, :1, :1, :1, :1, :0, :0, :1, :0, :0]"},
           {"BF.INFO first CAPACITY", ":26"},
           {"BF.INFO second CAPACITY", ":26"}});
  for (const std::string key : {"first", "second"}) {
    const std::string again = key + "-again";
    EXPECT_THAT(RunWords({"RESTORE", again, "0", Run("DUMP " + key).text}), IsOk());
    for (int i = 100; i < 200; ++i) {
      EXPECT_EQ(Show(Run(fmt::format("BF.ADD {} {}", key, i))),
                Show(Run(fmt::format("BF.ADD {} {}", again, i))));
    }
    EXPECT_EQ(Run("BF.INFO " + key + " FILTERS").integer, 4) << key;
  }
}

TEST_F(RedisBloom, RefusesAnErrorRateThatUnderflowsWhenTightened) {
  options().bf_bloom_redis_format = true;
  Session({{"BF.RESERVE k 5e-324 4", "-ERR operation exceeds bloom object memory limit"},
           {"EXISTS k", ":0"}});
}

TEST_F(RedisBloom, AnOptionMakesNewFiltersOfThisFormat) {
  options().bf_bloom_redis_format = true;
  EXPECT_THAT(Run("BF.RESERVE k 0.01 4"), IsOk());
  const std::string header = Run("BF.SCANDUMP k 0").items[1].text;
  EXPECT_EQ(TakeEffects(), "BF.LOADCHUNK k 1 " + header);
  Run("BF.MADD k 0 1 2 3 4 5 6 7 8");
  EXPECT_EQ(TakeEffects(), "BF.MADD k 0 1 2 3 4 5 6 7 8");
  EXPECT_EQ(WithoutFooter(Run("DUMP k").text), WithoutFooter(kGrown));
  // Filters of valkey-bloom stay what they are.
  options().bf_bloom_redis_format = false;
  Session({{"BF.ADD other a", ":1"}, {"TYPE other", "+bloomfltr"}});
}

TEST_F(RedisBloom, APrimaryThatGivesNoSeedIsRedis) {
  session().from_primary = true;
  Session(
      {{"BF.INSERT k CAPACITY 4 ITEMS 0 1 2 3 4 5 6 7 8", "[:1, :1, :1, :1, :1, :1, :1, :1, :0]"},
       {"TYPE k", "+MBbloom--"}});
  EXPECT_EQ(WithoutFooter(Run("DUMP k").text), WithoutFooter(kGrown));
  const std::vector<Repeated> repeated = TakeRepeated();
  ASSERT_EQ(repeated.size(), 4u);  // a transaction
  EXPECT_EQ(repeated[1].words[0], "BF.LOADCHUNK");
  EXPECT_EQ(repeated[2].words[0], "BF.MADD");
  Session({{"BF.INSERT seeded SEED 01234567890123456789012345678901 ITEMS a", "[:1]"},
           {"TYPE seeded", "+bloomfltr"},
           {"BF.INSERT tightened TIGHTENING 0.5 ITEMS a", "[:1]"},
           {"TYPE tightened", "+bloomfltr"},
           {"BF.RESERVE fixed 0.3 4 EXPANSION 0", "+OK"},
           {"BF.INFO fixed",
            "[+Capacity, :4, +Size, :104, +Number of filters, :1, +Number of items inserted, :0, "
            "+Error rate, $0.25, +Expansion rate, nil]"},
           {"BF.RESERVE both 0.01 4 EXPANSION 0 NONSCALING", "+OK"},
           {"BF.INFO both EXPANSION", "nil"},
           {"BF.RESERVE wide 0.01 4 EXPANSION 5", "+OK"},
           {"BF.INFO wide EXPANSION", ":5"}});
}

TEST_F(RedisBloom, FiltersOfBothFormatsGoInPieces) {
  EXPECT_THAT(RunWords({"RESTORE", "redis", "0", kGrown}), IsOk());
  Run("BF.MADD valkey a b c");
  for (const std::string key : {"redis", "valkey"}) {
    int64_t position = 0;
    for (;;) {
      const ReplyValue piece = Run(fmt::format("BF.SCANDUMP {} {}", key, position));
      position = piece.items[0].integer;
      if (position == 0) break;
      const std::string at = std::to_string(position);
      EXPECT_THAT(RunWords({"BF.LOADCHUNK", key + "-again", at, piece.items[1].text}), IsOk());
    }
    EXPECT_EQ(Run("DUMP " + key).text, Run("DUMP " + key + "-again").text);
  }
  Session({{"BF.SCANDUMP none 0", "-ERR not found"},
           {"BF.SCANDUMP redis x", "-Second argument must be numeric"},
           {"BF.SCANDUMP redis -1", "[:0, $]"},
           {"BF.LOADCHUNK redis x y", "-ERR Second argument must be numeric"},
           {"BF.LOADCHUNK none 2 x", "-ERR not found"},
           {"BF.LOADCHUNK none 1 x", "-ERR received bad data"},
           {"BF.LOADCHUNK redis 1 x", "-ERR received bad data"},
           {"BF.LOADCHUNK redis 26 x", "-ERR received bad data"},
           {"BF.LOADCHUNK valkey 2 x", "-ERR received bad data"}});
}

TEST_F(RedisBloom, ALogRebuildsIt) {
  EXPECT_THAT(RunWords({"RESTORE", "k", "0", kGrown}), IsOk());
  const std::string dump = Run("DUMP k").text;
  std::vector<std::vector<std::string>> lines;
  const Key key = keys().MakeKey("k");
  EmitRebuild(
      *keys().DbFor(key, DbIndex{0}).FindAny(key),
      [&](std::span<const std::string_view> of) { lines.emplace_back(of.begin(), of.end()); });
  Run("DEL k");
  for (const std::vector<std::string>& line : lines) {
    EXPECT_THAT(RunWords({line.begin(), line.end()}), IsOk());
  }
  EXPECT_EQ(Run("DUMP k").text, dump);
}

// Any byte of what makes a filter: refused, or a filter that answers and grows.
TEST_F(RedisBloom, ADamagedHeaderDoesNoHarm) {
  EXPECT_THAT(RunWords({"RESTORE", "k", "0", kGrown}), IsOk());
  const std::string header = Run("BF.SCANDUMP k 0").items[1].text;
  int refused = 0;
  for (size_t at = 0; at < header.size(); ++at) {
    for (const char damage : {'\1', '\x80', '\xff'}) {
      std::string damaged = header;
      damaged[at] = static_cast<char>(damaged[at] ^ damage);
      if (RunWords({"BF.LOADCHUNK", "new", "1", damaged}).kind == '-') {
        ++refused;
        continue;
      }
      for (int i = 0; i < 30; ++i) Run(fmt::format("BF.ADD new {}", i));
      EXPECT_THAT(Run("BF.EXISTS new 0"), IsInt(1));
      Run("DEL new");
    }
  }
  EXPECT_GT(refused, 50);
}

}  // namespace
}  // namespace norn
