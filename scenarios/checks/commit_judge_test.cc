#include "scenarios/checks/commit_judge.h"

#include <gtest/gtest.h>

#include <vector>

namespace norn::scenarios {
namespace {

// One key; each operation ends before the next begins.
class CommitJudge : public ::testing::Test {
 protected:
  CommitJudge() { history_.keys.push_back({"k", SlotId{1}, true}); }

  WriteId Append(Outcome outcome, uint32_t length = 0) {
    now_ns_ += 2;
    history_.writes.push_back(
        {.invoke_ns = now_ns_, .complete_ns = now_ns_ + 1, .outcome = outcome, .length = length});
    return static_cast<WriteId>(history_.writes.size());
  }
  void Read(const std::vector<WriteId>& list, bool of_replica = false) {
    now_ns_ += 2;
    history_.reads.push_back(
        {.of_replica = of_replica, .invoke_ns = now_ns_, .complete_ns = now_ns_ + 1, .list = list});
  }
  uint64_t Failures() const {
    CheckTally tally;
    JudgeCommits(history_, tally);
    return tally.failures;
  }

  ClusterHistory history_;
  int64_t now_ns_ = 0;
};

TEST_F(CommitJudge, UnknownWritesMayVanishAndReplicasMayLag) {
  const WriteId first = Append(Outcome::kAcked, 1);
  Append(Outcome::kUnknown);
  const WriteId third = Append(Outcome::kAcked, 2);
  Read({first}, true);
  Read({first, third});
  EXPECT_EQ(Failures(), 0u);
}

TEST_F(CommitJudge, AnAcknowledgedWriteMustStay) {
  Append(Outcome::kAcked, 1);
  Read({});
  EXPECT_EQ(Failures(), 1u);
}

TEST_F(CommitJudge, WhatAReplicaShowedMustStay) {
  Read({Append(Outcome::kUnknown)}, true);
  Read({});
  EXPECT_EQ(Failures(), 1u);
}

TEST_F(CommitJudge, NoPlaceHasTwoWrites) {
  const WriteId unknown = Append(Outcome::kUnknown);
  Append(Outcome::kAcked, 1);
  Read({unknown}, true);
  EXPECT_EQ(Failures(), 1u);
}

}  // namespace
}  // namespace norn::scenarios
