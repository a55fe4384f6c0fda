#include "scenarios/tools/explore/findings.h"

#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

StoryOutcome LostWrite() {
  return {.check = "replies_true",
          .message = "at 5.1 s lost: node1 lacks write 7\n  why: unknown",
          .counts = {.excuses = {{"forced", 2}, {"no-copy", 40}},
                     .steps = {{"kill", 3}, {"send", 2}},
                     .idle_steps = {{"send", 1}},
                     .figures = {},
                     .protocol_steps = {"node0 sends psync", "node1 changes nodes.conf"}},
          .marks = {"vote_not_ready", "aof_cut_torn"}};
}

TEST(StoryOutcome, TravelsAsText) {
  EXPECT_EQ(StoryOutcome::Decode(LostWrite().Encode()), LostWrite());
  EXPECT_EQ(StoryOutcome::Decode(StoryOutcome().Encode()), StoryOutcome());
  EXPECT_EQ(LostWrite().Kind(), "replies_true/lost");
}

TEST(KnownFinding, ExplainsOnlyItsKindInAStoryWithAllItsSteps) {
  Scenario small;
  small.description = "replies_true/lost";
  small.drill.steps = {"1s kill 0 1s", "2s send 1 CLUSTER FORGET $id(0)"};
  const KnownFinding known = KnownFinding::Of(small);
  Scenario story;
  story.drill.steps = {"1s send 4 CLUSTER FORGET $id(2)", "2s pause 1 1s", "3s kill 2 5ms"};
  EXPECT_TRUE(known.Explains(story, LostWrite()));
  EXPECT_FALSE(known.Explains(story, {.check = "crash", .message = ""}));
  story.drill.steps.pop_back();
  EXPECT_FALSE(known.Explains(story, LostWrite()));
}

}  // namespace
}  // namespace norn::scenarios
