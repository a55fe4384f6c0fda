#include "engine/exec/memory/reader_progress.h"

#include <gtest/gtest.h>

namespace norn {
namespace {

class ReaderProgressTest : public ::testing::Test {
 protected:
  // Lets time pass in which the reader takes so much.
  bool IsStalledAfter(Duration time, uint64_t bytes) {
    now_ = now_ + time;
    reader_.taken_bytes += bytes;
    progress_.Update({&reader_, 1}, uint64_t{32} << 20, now_);
    return progress_.IsStalled(reader_, now_);
  }

  ReaderProgress progress_;
  HeldBuffer reader_;
  Instant now_;
};

TEST_F(ReaderProgressTest, ATrickleIsNoProgress) {
  EXPECT_FALSE(IsStalledAfter({}, 0));
  EXPECT_FALSE(IsStalledAfter(Duration::Millis(900), 1000));
  EXPECT_TRUE(IsStalledAfter(Duration::Millis(200), 1000));
  EXPECT_FALSE(IsStalledAfter(Duration::Millis(200), 300'000));
}

TEST_F(ReaderProgressTest, ARetryHasMorePatienceForAWhile) {
  progress_.NoteDropped(now_);
  EXPECT_FALSE(IsStalledAfter({}, 0));
  EXPECT_FALSE(IsStalledAfter(Duration::Millis(1900), 0));
  EXPECT_TRUE(IsStalledAfter(Duration::Millis(200), 0));
  EXPECT_FALSE(IsStalledAfter(Duration::Seconds(600), 300'000));
  EXPECT_TRUE(IsStalledAfter(Duration::Millis(1100), 0));
}

TEST_F(ReaderProgressTest, AFullSyncGainsRoomAsItAdvances) {
  constexpr PeerRoom kRoom{.backlog_bytes = 60, .beyond_bytes = 40};
  reader_.full_sync = {.queued_bytes = 70, .done = 0.4};
  EXPECT_TRUE(HasFilled(reader_, kRoom));
  reader_.full_sync = {.queued_bytes = 70, .done = 0.5};
  EXPECT_FALSE(HasFilled(reader_, kRoom));
}

}  // namespace
}  // namespace norn
