#include "scenarios/testbed/checkers/cluster/stored_writes.h"

#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

Instant AtMilli(int64_t ms) { return Instant{0} + Duration::Millis(ms); }

// Node 0 has acknowledged write 1 at 1 s, and its replica, node 1, has had it since then.
class StoredWritesTest : public testing::Test {
 protected:
  StoredWritesTest() {
    history_.writes.push_back({.invoke_ns = AtMilli(999).ns,
                               .complete_ns = AtMilli(1000).ns,
                               .outcome = Outcome::kAcked});
    stored_.SetTime(AtMilli(1000));
    stored_.NoteHeld(1, 1, AtMilli(1000));
  }

  // Tells whether the write would outlast an end of the node at that time.
  bool Outlasts(NodeNumber node, int64_t ms, AofPromise promise, bool lost_power = false) const {
    StoredWrites stored = stored_;
    stored.NoteEnd(node, AtMilli(ms), promise, lost_power);
    return stored.Has(node, 1, AtMilli(ms));
  }

  ClusterHistory history_;
  Disruptions disruptions_;
  StoredWrites stored_{2, history_, disruptions_};
};

TEST_F(StoredWritesTest, OnlyACompletedSaveCounts) {
  stored_.BeginSave(1);
  EXPECT_FALSE(Outlasts(1, 9000, AofPromise::kNothing));
  stored_.CompleteSave(1);
  EXPECT_TRUE(Outlasts(1, 9000, AofPromise::kNothing, /*lost_power=*/true));
}

TEST_F(StoredWritesTest, AnAofHasAcknowledgedWritesAtOnceAndOthersSoon) {
  EXPECT_TRUE(Outlasts(0, 1001, AofPromise::kWritten));
  EXPECT_FALSE(Outlasts(1, 1001, AofPromise::kWritten));
  EXPECT_TRUE(Outlasts(1, 1500, AofPromise::kWritten));
}

TEST_F(StoredWritesTest, APowerFailureKeepsWhatWasSynced) {
  EXPECT_TRUE(Outlasts(0, 1001, AofPromise::kSyncedAlways, true));
  EXPECT_FALSE(Outlasts(0, 3400, AofPromise::kSyncedEverySecond, true));
  EXPECT_TRUE(Outlasts(0, 3500, AofPromise::kSyncedEverySecond, true));
  EXPECT_FALSE(Outlasts(0, 9000, AofPromise::kWritten, true));
  disruptions_.push_back({0, cost::kLate, AtMilli(2000), AtMilli(2100)});
  EXPECT_FALSE(Outlasts(0, 3500, AofPromise::kSyncedEverySecond, true));
}

TEST_F(StoredWritesTest, AfterAFullSyncTheAofNeedsARewrite) {
  stored_.BeginFullSync(1);
  stored_.NoteHeld(1, 1, AtMilli(1001));
  EXPECT_FALSE(Outlasts(1, 9000, AofPromise::kWritten));
  stored_.BeginSave(1);
  stored_.CompleteSave(1);
  EXPECT_TRUE(Outlasts(1, 9000, AofPromise::kWritten));
}

TEST_F(StoredWritesTest, ARepairKeepsTheBaseAndARestoreKeepsItsBackup) {
  const StoredWrites::Files backup = stored_.Backup(0, AofPromise::kWritten);
  stored_.BeginSave(1);
  stored_.CompleteSave(1);
  stored_.SetTime(AtMilli(2000));
  for (const NodeNumber node : {0U, 1U}) {
    stored_.NoteEnd(node, AtMilli(2000), AofPromise::kWritten, false);
    stored_.CutAof(node);
  }
  EXPECT_TRUE(stored_.Has(1, 1, AtMilli(2000)));
  EXPECT_FALSE(stored_.Has(0, 1, AtMilli(2000)));
  stored_.Restore(0, backup);
  EXPECT_TRUE(stored_.Has(0, 1, AtMilli(2000)));
}

}  // namespace
}  // namespace norn::scenarios
