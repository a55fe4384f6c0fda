// A primary is killed, its replica takes over, and what they recorded is run again.

#include "scenarios/testbed/trace/recordings/replay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "scenarios/testbed/trace/recordings/recorded_timeline.h"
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

TEST_F(Recorded, ATimelineTellsOfTheElection) {
  FailOver();
  Timeline timeline;
  RecordedTimeline listener(timeline);
  for (int node = 1; node <= kNodes; ++node) {
    listener.BeginNode("node" + std::to_string(node));
    Replay(tapes_[node].files(), &listener);
  }
  EXPECT_EQ(timeline.lanes().size(), static_cast<size_t>(kNodes));
  constexpr Timeline::Lane kSuccessor = 3;
  EXPECT_TRUE(std::ranges::any_of(timeline.spans(), [](const Timeline::Span& span) {
    return span.lane == kSuccessor && span.track == Timeline::Track::kRole &&
           span.state.value == "primary";
  }));
  const auto tells = [&](Timeline::Lane lane, std::string_view kind, std::string_view words) {
    return std::ranges::any_of(timeline.events(), [&](const Timeline::Event& event) {
      return event.lane == lane && event.kind == kind &&
             event.words.find(words) != std::string::npos;
    });
  };
  EXPECT_TRUE(tells(kSuccessor, "request", "asks for ballot"));
  EXPECT_TRUE(tells(kSuccessor, "grant", "promises ballot"));
  EXPECT_TRUE(tells(kSuccessor, "log", "Failover election won"));
  EXPECT_TRUE(tells(0, "life", "started"));
}

}  // namespace
}  // namespace norn::scenarios
