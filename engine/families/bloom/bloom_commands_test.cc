#include "engine/command/testing.h"
#include "engine/families/bloom/bloom_hash.h"

namespace norn {
namespace {

constexpr std::string_view kNotABloomFilter =
    "-WRONGTYPE Operation against a key holding the wrong kind of value";

class BloomCommands : public CommandTest {
 protected:
  // Which items are false positives is the same each time.
  BloomCommands() : CommandTest(2) { options().bf_bloom_use_random_seed = false; }
};

TEST_F(BloomCommands, AddAndAsk) {
  Session({{"BF.ADD k a", ":1"},
           {"BF.ADD k a", ":0"},
           {"BF.EXISTS k a", ":1"},
           {"BF.EXISTS k b", ":0"},
           {"BF.EXISTS none a", ":0"},
           {"BF.MADD k a b b c", "[:0, :1, :0, :1]"},
           {"BF.MEXISTS k a b x", "[:1, :1, :0]"},
           {"BF.MEXISTS none a b", "[:0, :0]"},
           {"BF.CARD k", ":3"},
           {"BF.CARD none", ":0"},
           {"EXISTS none", ":0"},
           {"TYPE k", "+bloomfltr"},
           {"OBJECT ENCODING k", "$raw"},
           {"bf.add k d", ":1"}});
}

TEST_F(BloomCommands, Reserve) {
  Session({{"BF.RESERVE k 0.01 1000", "+OK"},
           {"BF.RESERVE k 0.01 1000", "-ERR item exists"},
           {"BF.RESERVE fixed 1e-3 10 nonscaling", "+OK"},
           {"BF.RESERVE wide 0.01 10 EXPANSION 4", "+OK"},
           {"BF.INFO wide EXPANSION", ":4"},
           {"BF.RESERVE x String 100", "-ERR bad error rate"},
           {"BF.RESERVE x 0.99999999999999999 100", "-ERR (0 < error rate range < 1)"},
           {"BF.RESERVE x 1e-400 100", "-ERR (0 < error rate range < 1)"},
           {"BF.RESERVE x nan 100", "-ERR (0 < error rate range < 1)"},
           {"BF.RESERVE x 0.01 0.01", "-ERR bad capacity"},
           {"BF.RESERVE x 0.01 -1", "-ERR bad capacity"},
           {"BF.RESERVE x 0.01 9223372036854775808", "-ERR bad capacity"},
           {"BF.RESERVE x 0.01 9223372036854775807",
            "-ERR operation exceeds bloom object memory limit"},
           {"BF.RESERVE x 0.01 0", "-ERR (capacity should be larger than 0)"},
           {"BF.RESERVE x 0.01 10 EXPANSION 0", "-ERR bad expansion"},
           {"BF.RESERVE x 0.01 10 EXPANSION", "-ERROR"},
           {"BF.RESERVE x 0.01 10 FOO", "-ERROR"},
           {"BF.RESERVE x 0.01 1 NONSCALING EXPANSION 1",
            "-ERR wrong number of arguments for 'BF.RESERVE' command"},
           {"EXISTS x", ":0"}});
}

TEST_F(BloomCommands, Insert) {
  Session(
      {{"BF.INSERT empty", "[]"},
       {"BF.INFO empty CAPACITY", ":100"},
       {"BF.INSERT k CAPACITY 1000 error 0.001 EXPANSION 3 ITEMS a b a", "[:1, :1, :0]"},
       {"BF.INFO k CAPACITY", ":1000"},
       {"BF.INSERT k CAPACITY 5 NOCREATE NONSCALING ITEMS c", "[:1]"},
       {"BF.INFO k CAPACITY", ":1000"},
       {"BF.INSERT last CAPACITY 10 CAPACITY +20 NONSCALING EXPANSION 2 ITEMS EXPANSION", "[:1]"},
       {"BF.INFO last CAPACITY", ":20"},
       {"BF.INFO last EXPANSION", ":2"},
       {"BF.INSERT x NOCREATE ITEMS a", "-ERR not found"},
       {"BF.INSERT x HELLO", "-ERR unknown argument received"},
       {"BF.INSERT x ERROR err ITEMS a", "-ERR bad error rate"},
       {"BF.INSERT x TIGHTENING tr ITEMS a", "-ERR bad tightening ratio"},
       {"BF.INSERT x TIGHTENING 2 ITEMS a", "-ERR (0 < tightening ratio range < 1)"},
       {"BF.INSERT x EXPANSION 4294967299 ITEMS a", "-ERR bad expansion"},
       {"BF.INSERT x SEED short ITEMS a", "-ERR invalid seed"},
       {"BF.INSERT x EXPANSION 2 ITEMS", "-ERR wrong number of arguments for 'BF.INSERT' command"},
       {"BF.INSERT x ERROR 0.5 CAPACITY", "-ERR wrong number of arguments for 'BF.INSERT' command"},
       {"EXISTS x", ":0"}});
}

TEST_F(BloomCommands, InsertCanAskHowFarAFilterCouldGrow) {
  Session({{"BF.INSERT k VALIDATESCALETO 26214300", "[]"},
           {"BF.INSERT x VALIDATESCALETO 26214301",
            "-ERR provided VALIDATESCALETO causes bloom object to exceed memory limit"},
           {"BF.INSERT x EXPANSION 1 VALIDATESCALETO 101601",
            "-ERR provided VALIDATESCALETO causes false positive to degrade to 0"},
           {"BF.INSERT x VALIDATESCALETO 100 NONSCALING",
            "-ERR cannot use NONSCALING and VALIDATESCALETO options together"},
           {"EXISTS x", ":0"}});
}

TEST_F(BloomCommands, Info) {
  Run("BF.RESERVE k 0.01 100");
  Run("BF.RESERVE fixed 0.5 2000 NONSCALING");
  Session({{"BF.INFO k",
            "[+Capacity, :100, +Size, :384, +Number of filters, :1, +Number of items inserted, :0, "
            "+Error rate, $0.01, +Expansion rate, :2, +Tightening ratio, $0.5, "
            "+Max scaled capacity, :26214300]"},
           {"BF.INFO fixed",
            "[+Capacity, :2000, +Size, :625, +Number of filters, :1, "
            "+Number of items inserted, :0, +Error rate, $0.5, +Expansion rate, nil]"},
           {"BF.INFO k error", "$0.01"},
           {"BF.INFO k SIZE", ":384"},
           {"BF.INFO k FILTERS", ":1"},
           {"BF.INFO k ITEMS", ":0"},
           {"BF.INFO k TIGHTENING", "$0.5"},
           {"BF.INFO k MAXSCALEDCAPACITY", ":26214300"},
           {"BF.INFO fixed EXPANSION", "nil"},
           {"BF.INFO fixed TIGHTENING", "-ERR invalid information value"},
           {"BF.INFO fixed MAXSCALEDCAPACITY", "-ERR invalid information value"},
           {"BF.INFO k item", "-ERR invalid information value"},
           {"BF.INFO none item", "-ERR not found"},
           {"BF.INFO k capacity size", "-ERR wrong number of arguments for 'BF.INFO' command"}});
  session().resp = Resp::k3;
  EXPECT_EQ(RunBytes({"BF.INFO", "k", "ERROR"}), "%1\r\n+Error rate\r\n,0.01\r\n");
  EXPECT_EQ(RunBytes({"BF.ADD", "fixed", "a"}), "#t\r\n");
  session().library = ClientLibrary::kValkey;
  EXPECT_EQ(RunBytes({"BF.INFO", "k", "ERROR"}), ",0.01\r\n");
  EXPECT_EQ(RunBytes({"BF.INFO", "fixed"}).substr(0, 13), "*12\r\n+Capacit");
  EXPECT_EQ(RunBytes({"BF.ADD", "k", "a"}), ":1\r\n");
}

TEST_F(BloomCommands, AFullFilterGrowsOrRefuses) {
  Run("BF.RESERVE fixed 0.01 5 NONSCALING");
  Run("BF.RESERVE grows 0.01 5");
  Session({{"BF.MADD fixed x1 x2 x3 x4 x5 x6 x7",
            "[:1, :1, :1, :1, :1, -ERR non scaling filter is full]"},
           {"BF.ADD fixed x8", "-ERR non scaling filter is full"},
           {"BF.ADD fixed x1", ":0"},
           {"BF.MADD fixed x1 x8 x2", "[:0, -ERR non scaling filter is full]"},
           {"BF.MADD grows x1 x2 x3 x4 x5", "[:1, :1, :1, :1, :1]"},
           {"BF.INFO grows FILTERS", ":1"},
           {"BF.MADD grows x6 x1", "[:1, :0]"},
           {"BF.INFO grows FILTERS", ":2"},
           {"BF.INFO grows CAPACITY", ":15"},
           {"BF.CARD grows", ":6"}});
}

TEST_F(BloomCommands, AReplicaLeavesOutWhatItsPrimaryRefused) {
  Run("BF.RESERVE k 0.01 2 NONSCALING");
  session().from_primary = true;
  Session({{"BF.MADD k a b c d", "[:1, :1, :0]"}, {"BF.ADD k c", ":0"}, {"BF.CARD k", ":2"}});
}

TEST_F(BloomCommands, TheLimitIsForClientsOnly) {
  Run("BF.RESERVE k 0.01 5");
  Run("BF.MADD k x1 x2 x3 x4 x5");
  options().bf_bloom_memory_usage_limit = 300;
  constexpr std::string_view kTooLarge = "-ERR operation exceeds bloom object memory limit";
  Session({{"BF.ADD k x6", kTooLarge}, {"BF.ADD new x", kTooLarge}, {"EXISTS new", ":0"}});
  session().from_primary = true;
  Session({{"BF.ADD k x6", ":1"}, {"BF.ADD new x", ":1"}});
}

TEST_F(BloomCommands, NotABloomFilter) {
  Run("SET s v");
  Session({{"BF.ADD s a", kNotABloomFilter},
           {"BF.MADD s a", kNotABloomFilter},
           {"BF.EXISTS s a", kNotABloomFilter},
           {"BF.MEXISTS s a", kNotABloomFilter},
           {"BF.CARD s", kNotABloomFilter},
           {"BF.INFO s", kNotABloomFilter},
           {"BF.INSERT s ITEMS a", kNotABloomFilter},
           {"BF.RESERVE s 0.01 10", kNotABloomFilter},
           {"BF.RESERVE s abc 10", "-ERR bad error rate"},
           {"BF.LOAD s x", kNotABloomFilter},
           {"BF.ADD k a", ":1"},
           {"GET k", kNotABloomFilter},
           {"BF.LOAD k x", "-BUSYKEY Target key name already exists."},
           {"BF.LOAD new \"\"", "-ERR bloom object decoding failed"}});
}

TEST_F(BloomCommands, DefaultsAreOptions) {
  options().bf_bloom_capacity = 500;
  options().bf_bloom_expansion = 0;
  options().bf_bloom_fp_rate = "0.75";
  Session({{"BF.ADD k a", ":1"},
           {"BF.INFO k CAPACITY", ":500"},
           {"BF.INFO k ERROR", "$0.75"},
           {"BF.INFO k EXPANSION", "nil"}});
}

TEST_F(BloomCommands, EachFilterHasFalsePositivesOfItsOwn) {
  options().bf_bloom_use_random_seed = true;
  Run("BF.ADD a x");
  Run("BF.ADD b x");
  EXPECT_NE(Run("DUMP a").text, Run("DUMP b").text);
  options().bf_bloom_use_random_seed = false;
  Run("BF.ADD c x");
  Run("BF.ADD d x");
  EXPECT_EQ(Run("DUMP c").text, Run("DUMP d").text);
}

// What valkey-bloom 1.0.1 stored of BF.ADD with a capacity of 100, an error rate of 0.01 and a seed of its own: DUMP's payload without
// its checksum. The bits were computed apart.
TEST_F(BloomCommands, DumpIsWhatValkeyBloomWrites) {
  Run("BF.ADD k item");
  const std::string dump = Run("DUMP k").text;
  const std::string head(
      "\x07\x81\x6e\x5a\x28\x99\xf9\x6d\xac\x01"  // the type's name and version
      "\x02\x01\x02\x02"                          // one bitmap, expansion 2
      "\x04\x7b\x14\xae\x47\xe1\x7a\x84\x3f"      // 0.01
      "\x04\0\0\0\0\0\0\xe0\x3f\x02\0"            // 0.5, the fixed seed
      "\x02\x40\x64\x02\x01\x05",                 // capacity 100, one item
      40);
  EXPECT_EQ(dump.substr(0, head.size()), head);
  EXPECT_THAT(RunWords({"RESTORE", "back", "0", dump}), IsOk());
  Session({{"BF.EXISTS back item", ":1"},
           {"BF.CARD back", ":1"},
           {"BF.ADD back more", ":1"},
           {"COPY k other", ":1"},
           {"BF.EXISTS other item", ":1"}});
  EXPECT_EQ(Run("DEBUG DIGEST-VALUE k").items[0].text,
            Run("DEBUG DIGEST-VALUE other").items[0].text);
}

}  // namespace
}  // namespace norn
