// A CI service sees each check of each story under the same name every time, and how to play what failed.

#include "scenarios/tools/campaign/campaign_junit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class Junit : public ::testing::Test {
 protected:
  Junit() : state_({1, {"a.toml"}, {1}, ""}), scenarios_(1) {
    scenarios_[0].name = "a & b";
    scenarios_[0].checks = {"loss_model", "vote_once"};
  }
  void Add(uint64_t seed, const std::string& check, const std::string& message) {
    FinishedRun run{.story = 0, .seed = seed, .check = check, .message = message};
    run.totals.runs = 1;
    run.totals.passes = check.empty() ? 1 : 0;
    run.totals.wall_us = 250'000;
    state_.Add(run);
  }
  std::string Text() const {
    return CampaignJunit(CampaignSummary(state_, scenarios_), {.program = "norn-sim"});
  }

  CampaignState state_;
  std::vector<Scenario> scenarios_;
};

TEST_F(Junit, ChecksThatNeverFailedPass) {
  Add(1, "", "");
  Add(2, "", "");
  const std::string text = Text();
  EXPECT_THAT(
      text,
      HasSubstr(
          "<testsuites name=\"norn-sim campaign\" tests=\"2\" failures=\"0\" time=\"0.500\">"));
  EXPECT_THAT(text, HasSubstr("<testcase classname=\"a &amp; b\" name=\"loss_model\"/>"));
  EXPECT_THAT(text, HasSubstr("<property name=\"seeds\" value=\"2\"/>"));
  EXPECT_THAT(text, Not(HasSubstr("<failure")));
}

TEST_F(Junit, AFailureHoldsItsCommands) {
  Add(3, "loss_model", "write 17 of <k> is lost\x01");
  Add(4, "loss_model", "write 4 of <k> is lost\x01");
  const std::string text = Text();
  EXPECT_THAT(text, HasSubstr("tests=\"2\" failures=\"1\""));
  EXPECT_THAT(text, HasSubstr("<failure message=\"2 seeds: write 17 of &lt;k&gt; is lost?\">"));
  EXPECT_THAT(text, HasSubstr("norn-sim run a.toml --seed 3\n"));
}

TEST_F(Junit, ACrashIsACaseOfItsOwn) {
  Add(5, "crash", "signal 11");
  EXPECT_THAT(Text(), HasSubstr("name=\"crash\">"));
  EXPECT_THAT(Text(), HasSubstr("tests=\"3\" failures=\"1\""));
}

}  // namespace
}  // namespace norn::scenarios
