#include "engine/meter/usage_table.h"

#include <gtest/gtest.h>

namespace norn::meter {
namespace {

UsageByUser AnnRan(uint64_t commands) { return {{"ann", {.commands = commands}}}; }
uint64_t CommandsOfAnn(const UsageTable& table) { return table.Sums()["ann"].commands; }
void Pass(const UsageTable& from, UsageTable& to) {
  to.Merge(from.ChangesSince(0, SIZE_MAX).cells);
}

TEST(UsageTable, CountsOnceHoweverOftenCopiesMeet) {
  UsageTable a;
  UsageTable b;
  a.Count("a", AnnRan(3));
  b.Count("b", AnnRan(4));
  for (int round = 0; round < 3; ++round) {
    Pass(a, b);
    Pass(b, a);
    a.Count("a", AnnRan(5));
  }
  EXPECT_EQ(CommandsOfAnn(a), 9u);
  EXPECT_EQ(CommandsOfAnn(b), 9u);
}

TEST(UsageTable, AnOlderGatherChangesNothing) {
  UsageTable table;
  for (const uint64_t commands : {5, 3, 6}) table.Count("a", AnnRan(commands));
  EXPECT_EQ(CommandsOfAnn(table), 6u);
}

TEST(UsageTable, ARestartedNodeGoesOnFromWhatOthersKnowOfIt) {
  UsageTable before;
  before.Count("a", AnnRan(10));
  const std::string file = before.FileBytes();
  before.Count("a", AnnRan(15));
  UsageTable other;
  Pass(before, other);
  UsageTable after;
  ASSERT_TRUE(after.MergeFile(file));
  EXPECT_EQ(CommandsOfAnn(after), 10u);
  Pass(other, after);
  after.Count("a", AnnRan(2));
  Pass(after, other);
  EXPECT_EQ(CommandsOfAnn(other), 17u);
}

TEST(UsageTable, ChangesComeInPiecesAndOnlyOnce) {
  UsageTable from;
  for (int user = 0; user < 10; ++user) from.Count("a", {{std::to_string(user), {.commands = 1}}});
  UsageTable to;
  Note note{.more = true};
  size_t cells = 0;
  while (note.more) {
    note = from.ChangesSince(note.version, 100);
    EXPECT_LE(note.cells.size(), 3u);
    cells += note.cells.size();
    to.Merge(note.cells);
  }
  EXPECT_EQ(cells, 10u);
  EXPECT_EQ(to.Sums(), from.Sums());
  EXPECT_TRUE(from.ChangesSince(note.version, 100).cells.empty());
}

TEST(UsageTable, RefusesAFileWithAnyByteChangedOrCut) {
  UsageTable table;
  table.Count("a", AnnRan(300));
  const std::string file = table.FileBytes();
  for (size_t at = 0; at < file.size(); ++at) {
    std::string damaged = file;
    damaged[at] ^= 1;
    EXPECT_FALSE(UsageTable().MergeFile(damaged)) << at;
    EXPECT_FALSE(UsageTable().MergeFile(file.substr(0, at))) << at;
  }
}

TEST(Note, IsReadBackAndHasNoShareOfNothing) {
  Note note{"run", 7, {{"ann", "a", {1, 2, 3}}}, true, RateShares{{"ann", 5}}};
  EXPECT_EQ(Note::Decode(note.Encode()), note);
  note.shares = RateShares{{"ann", 0}};
  EXPECT_EQ(Note::Decode(note.Encode()), std::nullopt);
}

}  // namespace
}  // namespace norn::meter
