#include "engine/meter/ledger.h"

#include <gtest/gtest.h>

namespace norn::meter {
namespace {

UsageByUser AnnRan(uint64_t commands) { return {{"ann", {.commands = commands}}}; }
uint64_t CommandsOfAnn(const Ledger& ledger) { return ledger.Sums()["ann"].commands; }
void Pass(const Ledger& from, Ledger& to) { to.Merge(from.ChangesSince(0, SIZE_MAX).cells); }

TEST(Ledger, CountsOnceHoweverOftenCopiesMeet) {
  Ledger a;
  Ledger b;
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

TEST(Ledger, AnOlderGatherChangesNothing) {
  Ledger ledger;
  for (const uint64_t commands : {5, 3, 6}) ledger.Count("a", AnnRan(commands));
  EXPECT_EQ(CommandsOfAnn(ledger), 6u);
}

TEST(Ledger, ARestartedNodeGoesOnFromWhatOthersKnowOfIt) {
  Ledger before;
  before.Count("a", AnnRan(10));
  const std::string file = before.FileBytes();
  before.Count("a", AnnRan(15));
  Ledger other;
  Pass(before, other);
  Ledger after;
  ASSERT_TRUE(after.MergeFile(file));
  EXPECT_EQ(CommandsOfAnn(after), 10u);
  Pass(other, after);
  after.Count("a", AnnRan(2));
  Pass(after, other);
  EXPECT_EQ(CommandsOfAnn(other), 17u);
}

TEST(Ledger, ChangesComeInPiecesAndOnlyOnce) {
  Ledger from;
  for (int user = 0; user < 10; ++user) from.Count("a", {{std::to_string(user), {.commands = 1}}});
  Ledger to;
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

TEST(Ledger, RefusesAFileWithAnyByteChangedOrCut) {
  Ledger ledger;
  ledger.Count("a", AnnRan(300));
  const std::string file = ledger.FileBytes();
  for (size_t at = 0; at < file.size(); ++at) {
    std::string damaged = file;
    damaged[at] ^= 1;
    EXPECT_FALSE(Ledger().MergeFile(damaged)) << at;
    EXPECT_FALSE(Ledger().MergeFile(file.substr(0, at))) << at;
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
