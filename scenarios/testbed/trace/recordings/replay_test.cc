// A primary is killed, its replica takes over, and what they recorded is run again.

#include "scenarios/testbed/trace/recordings/replay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "scenarios/testbed/trace/recordings/recordings_testing.h"

namespace norn::scenarios {
namespace {

using cluster::MemberInput;
using recordings::kNodes;
using recordings::Recorded;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(Recorded, EveryNodeDecidesAgainWhatItDecided) {
  FailOver();
  for (int node = 1; node <= kNodes; ++node) {
    const NodeReplay replay = Again(node);
    EXPECT_FALSE(replay.difference)
        << node << ": " << replay.difference->input << ", then " << replay.difference->then
        << ", now " << replay.difference->now;
    EXPECT_THAT(replay.unreadable, IsEmpty());
    EXPECT_GT(replay.inputs, 100u);
    EXPECT_EQ(replay.lives, node == 1 ? 1u : 0u);
    EXPECT_GT(tapes_[node].files().size(), 1u);
  }
}

TEST_F(Recorded, TheOldestFilesAreNotNeeded) {
  FailOver();
  std::vector<RecordedFile>& files = tapes_[4].files();
  const uint64_t all = Again(4).inputs;
  files.erase(files.begin());
  const NodeReplay replay = Again(4);
  EXPECT_FALSE(replay.difference);
  EXPECT_THAT(replay.unreadable, IsEmpty());
  EXPECT_GT(replay.inputs, 0u);
  EXPECT_LT(replay.inputs, all);
}

TEST_F(Recorded, WhatWasForgottenShowsAsADifference) {
  forgets_ = [](const MemberInput& input) {
    return std::holds_alternative<cluster::input::LinkDown>(input);
  };
  FailOver();
  const NodeReplay replay = Again(4);
  ASSERT_TRUE(replay.difference);
  EXPECT_NE(replay.difference->then, replay.difference->now);
  EXPECT_GT(replay.difference->wall, replay.from);
}

TEST_F(Recorded, AMissingEndIsNoticedWhereAnotherFileFollows) {
  FailOver();
  std::vector<RecordedFile>& files = tapes_[4].files();
  ASSERT_GT(files.size(), 2u);
  files[0].bytes.resize(files[0].bytes.size() - 5);
  NodeReplay replay = Again(4);
  EXPECT_FALSE(replay.difference);
  EXPECT_THAT(replay.unreadable, ::testing::ElementsAre(HasSubstr("flight/1.rec: truncated")));
  files.resize(1);  // as a killed process leaves it
  replay = Again(4);
  EXPECT_FALSE(replay.difference);
  EXPECT_THAT(replay.unreadable, IsEmpty());
}

}  // namespace
}  // namespace norn::scenarios
