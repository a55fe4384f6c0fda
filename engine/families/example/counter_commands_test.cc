// A type that the server knows only by its folder takes every path that a value can take.

#include <fmt/ranges.h>

#include <string>
#include <string_view>
#include <vector>

#include "engine/command/effect_testing.h"
#include "engine/families/example/counter.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/types/dataset_digest.h"

namespace norn {
namespace {

constexpr std::string_view kWrong =
    "WRONGTYPE Operation against a key holding the wrong kind of value";

class Counters : public EffectTest {
 protected:
  std::string DigestNow() {
    const Keyspace* shard = &keyspace();
    return DigestOf({&shard, 1}).Hex();
  }
  std::vector<std::string> Rebuilt(const std::string& key) {
    std::vector<std::string> commands;
    const EntryRef found = keyspace().db(DbIndex{0}).FindAny(keys().MakeKey(key));
    EmitRebuild(*found, [&](std::span<const std::string_view> words) {
      commands.push_back(fmt::format("{}", fmt::join(words, " ")));
    });
    return commands;
  }
};

TEST_F(Counters, CountAndNameTheirType) {
  Session({{"COUNTER.ADD k 5", ":5"},
           {"COUNTER.ADD k -7", ":-2"},
           {"COUNTER.GET k", ":-2"},
           {"COUNTER.GET none", ":0"},
           {"TYPE k", "+norncount"},
           {"OBJECT ENCODING k", "$raw"},
           {"SET s v", "+OK"},
           {"EXISTS k s", ":2"}});
  EXPECT_THAT(Run("COUNTER.GET s"), IsError(kWrong));
  EXPECT_THAT(Run("COUNTER.ADD k x"), IsError("ERR value is not an integer or out of range"));
  EXPECT_THAT(Run("GET k"), IsError(kWrong));
  EXPECT_GT(Run("MEMORY USAGE k").integer, 0);
}

TEST_F(Counters, AreFoundByTheirTypeAndCopied) {
  Run("COUNTER.ADD k 5");
  Run("SET s v");
  const ReplyValue scanned = Run("SCAN 0 TYPE NORNCOUNT COUNT 100");
  ASSERT_EQ(scanned.items.size(), 2u);
  ASSERT_EQ(scanned.items[1].items.size(), 1u);
  EXPECT_EQ(scanned.items[1].items[0].text, "k");
  Session({{"COPY k copy", ":1"}, {"COUNTER.ADD copy 1", ":6"}, {"COUNTER.GET k", ":5"}});
}

TEST_F(Counters, ComeBackFromASnapshotAndFromTheLog) {
  Run("COUNTER.ADD k -9000000000");
  const std::string before = DigestNow();
  const std::string payload = Run("DUMP k").text;
  EXPECT_EQ(Rebuilt("k"), std::vector<std::string>{"COUNTER.ADD k -9000000000"});
  Run("DEL k");
  const std::vector<std::string_view> restore = {"RESTORE", "k", "0", payload};
  EXPECT_THAT(RunWords(restore), IsOk());
  EXPECT_THAT(Run("COUNTER.GET k"), IsInt(-9000000000));
  EXPECT_EQ(DigestNow(), before);
  Run("COUNTER.ADD k 1");
  EXPECT_NE(DigestNow(), before);
}

TEST_F(Counters, AreRepeatedByTheirCommands) {
  Repeat({{"COUNTER.ADD k 5", "COUNTER.ADD k 5"}, {"COUNTER.GET k", ""}});
}

}  // namespace
}  // namespace norn
