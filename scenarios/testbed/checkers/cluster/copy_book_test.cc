// Lines by hand.

#include "scenarios/testbed/checkers/cluster/copy_book.h"

#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

constexpr std::string_view kCopied = "PRIMARY <-> REPLICA sync: finished with success, 3 keys";
constexpr std::string_view kResumed = "Successful partial resynchronization with primary.";
constexpr std::string_view kRewritten = "Background AOF rewrite finished successfully";
constexpr std::string_view kSaved = "DB saved on disk: 0.0 MB in 0.00 s (1.0 MB/s)";

cluster::ClusterShardId Shard(char letter) {
  return *cluster::ClusterShardId::Parse(std::string(40, letter));
}
const cluster::ClusterShardId kA = Shard('a'), kB = Shard('b');

// A replica of A whose data is on disk, and that is given to B.
CopyBook Moved(std::string_view kept_by) {
  CopyBook book;
  book.See(0, kA, false);
  book.Hear(0, kCopied);
  book.Hear(0, kept_by);
  EXPECT_FALSE(book.HasOthersData(0, kA));
  book.See(0, kB, false);
  return book;
}

void StartAgain(CopyBook& book) {
  book.Died(0);
  book.See(0, kB, false);
}

TEST(CopyBook, WhoMovedHasOthersDataUntilItCopiedOrResumed) {
  for (const std::string_view line : {kCopied, kResumed}) {
    CopyBook book = Moved(kSaved);
    EXPECT_TRUE(book.HasOthersData(0, kB));
    book.Hear(0, line);
    EXPECT_FALSE(book.HasOthersData(0, kB));
  }
}

TEST(CopyBook, WhoComesBackHasItsOwn) {
  CopyBook book = Moved(kSaved);
  book.See(0, kA, false);
  EXPECT_FALSE(book.HasOthersData(0, kA));
}

TEST(CopyBook, ACopyIsLostWithTheProcessUnlessItWasWritten) {
  for (const std::string_view kept_by : {kSaved, kRewritten}) {
    CopyBook book = Moved(kept_by);
    book.Hear(0, kCopied);
    StartAgain(book);
    EXPECT_TRUE(book.HasOthersData(0, kB));
    book.Hear(0, kCopied);
    book.Hear(0, kept_by);
    StartAgain(book);
    EXPECT_FALSE(book.HasOthersData(0, kB));
  }
}

TEST(CopyBook, ASnapshotBesideALogIsNotLoaded) {
  CopyBook book = Moved(kRewritten);
  book.Hear(0, kCopied);
  book.Hear(0, kSaved);
  StartAgain(book);
  EXPECT_TRUE(book.HasOthersData(0, kB));
}

TEST(CopyBook, AResumedLogGoesOn) {
  CopyBook book = Moved(kRewritten);
  book.Hear(0, kResumed);
  StartAgain(book);
  EXPECT_FALSE(book.HasOthersData(0, kB));
}

TEST(CopyBook, WhatIsCopiedBeforeANodeIsSeenIsOfTheShardThatItIsSeenIn) {
  CopyBook book = Moved(kRewritten);
  book.Died(0);
  book.Hear(0, kCopied);
  book.Hear(0, kRewritten);
  book.See(0, kB, false);
  EXPECT_FALSE(book.HasOthersData(0, kB));
  StartAgain(book);
  EXPECT_FALSE(book.HasOthersData(0, kB));
  book.See(0, kA, false);
  EXPECT_TRUE(book.HasOthersData(0, kA));
}

TEST(CopyBook, APrimarysDataIsItsShards) {
  CopyBook book = Moved(kRewritten);
  book.See(0, kB, true);
  EXPECT_FALSE(book.HasOthersData(0, kB));
  StartAgain(book);
  EXPECT_FALSE(book.HasOthersData(0, kB));
}

// A replica calls the shard of a node that it has just met by the node's id at first.
TEST(CopyBook, AShardMayGetItsNameAfterTheCopy) {
  CopyBook book;
  const cluster::ClusterShardId at_first = *cluster::ClusterShardId::Parse(std::string(40, 'a'));
  const cluster::ClusterShardId name = *cluster::ClusterShardId::Parse(std::string(40, 'b'));
  book.See(0, at_first, false, at_first.view());
  book.Hear(0, kCopied);
  book.See(0, name, false, at_first.view());
  EXPECT_FALSE(book.HasOthersData(0, name));
  book.See(0, name, false, std::string(40, 'c'));
  EXPECT_TRUE(book.HasOthersData(0, at_first));
}

}  // namespace
}  // namespace norn::scenarios
