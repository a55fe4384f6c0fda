#include "engine/command/slot_gather.h"

#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "engine/base/status.h"
#include "engine/command/one_executor_env.h"

namespace norn {
namespace {

// Node a owns the slots below 100, and node b the others. Each finishes what it is asked for, unless a test says otherwise.
class SlotGatherTest : public ::testing::Test, private PeerLinks, private SlotQuestion {
 protected:
  using Log = std::vector<std::string>;

  static SlotSet Range(uint16_t first, uint16_t last) {
    return SlotSet::OfRange({SlotId{first}, SlotId{last}});
  }

  // Returns the warning, or "error: " and the message.
  std::string Gather() {
    const absl::StatusOr<std::string> result = GatherSlots(env_, *this, *this, limits_);
    return result.ok() ? *result : "error: " + std::string(MessageOf(result.status()));
  }
  int64_t elapsed_ms() const { return (env_.now - Instant()).millis(); }

  OneExecutorEnv env_;
  GatherLimits limits_{.deadline = Instant::Never(), .patience = Duration::Seconds(2)};
  std::map<std::string, SlotSet> owners_ = {{"a", Range(0, 99)}, {"b", Range(100, 16383)}};
  std::string silent_;  // a node that does not reply
  std::map<std::string, std::function<absl::StatusOr<SlotCoverage>(const SlotRequest&)>> answers_;
  Log asked_;  // the node, its number of slots, and the number of invited ones after a plus
  int repeats_ = 0;
  int failures_ = 0;

 private:
  std::map<std::string, SlotSet> Owners() override { return owners_; }
  Holding Held(Use) override { return {}; }
  bool Keeps(SlotId) override { return false; }
  SlotSet OfOwnShard() override { return {}; }
  Members ListMembers() override { return {}; }
  std::vector<absl::StatusOr<std::string>> Send(std::vector<Call> calls, Instant) override {
    std::vector<absl::StatusOr<std::string>> replies(calls.size(), std::string());
    for (size_t i = 0; i < calls.size(); ++i) {
      if (calls[i].node == silent_) replies[i] = absl::UnavailableError("is silent");
    }
    return replies;
  }

  Call CallFor(const std::string& node, const SlotRequest& request) override {
    asked_.push_back(node + " " + std::to_string(request.slots.count()));
    if (!request.invited.empty()) asked_.back() += "+" + std::to_string(request.invited.count());
    return {node, {}};
  }
  absl::StatusOr<SlotCoverage> Take(const std::string& node, const SlotRequest& request,
                                    const std::string&) override {
    if (answers_.contains(node)) return answers_[node](request);
    return SlotCoverage{request.slots};
  }
  void OnRepeat() override { ++repeats_; }
  void OnFailure() override { ++failures_; }
};

TEST_F(SlotGatherTest, ACalmClusterTakesOneRound) {
  EXPECT_EQ(Gather(), "");
  EXPECT_EQ(asked_, (Log{"a 100", "b 16284"}));
  EXPECT_EQ(repeats_, 0);
  EXPECT_EQ(elapsed_ms(), 0);
}

TEST_F(SlotGatherTest, ARefusalIsReportedRatherThanTheLastCallsLackOfTime) {
  limits_.deadline = env_.now + Duration::Seconds(1);
  answers_["a"] = [this](const SlotRequest&) -> absl::StatusOr<SlotCoverage> {
    if (asked_.size() == 2) return absl::UnavailableError("NOAUTH");
    env_.now = limits_.deadline;
    return absl::UnavailableError("did not answer in time");
  };
  EXPECT_NE(Gather().find("NOAUTH"), std::string::npos);
}

TEST_F(SlotGatherTest, SlotsThatMovedAreAskedOfTheirNewOwnerAfterAWholePause) {
  answers_["a"] = [this](const SlotRequest&) {
    owners_ = {{"a", Range(0, 89)}, {"b", Range(90, 16383)}};
    return SlotCoverage{Range(0, 89)};
  };
  env_.wakes_early = 2;
  EXPECT_EQ(Gather(), "");
  EXPECT_EQ(asked_, (Log{"a 100", "b 16284", "b 10"}));
  EXPECT_EQ(repeats_, 1);
  EXPECT_EQ(elapsed_ms(), 1);
}

TEST_F(SlotGatherTest, TheTargetOfAnOpenSlotIsInvitedAtOnceAfterItsSource) {
  answers_["a"] = [](const SlotRequest&) { return SlotCoverage{Range(1, 99), {{SlotId{0}, "c"}}}; };
  EXPECT_EQ(Gather(), "");
  EXPECT_EQ(asked_, (Log{"a 100", "b 16284", "c 1+1"}));
  EXPECT_EQ(elapsed_ms(), 0);
}

TEST_F(SlotGatherTest, ATargetThatFailsLeadsBackToTheSource) {
  answers_["a"] = [](const SlotRequest&) { return SlotCoverage{Range(1, 99), {{SlotId{0}, "c"}}}; };
  answers_["c"] = [this](const SlotRequest& request) {
    return failures_ == 0 ? SlotCoverage::Damaged() : SlotCoverage{request.slots};
  };
  EXPECT_EQ(Gather(), "");
  EXPECT_EQ(asked_, (Log{"a 100", "b 16284", "c 1+1", "a 1", "c 1+1"}));
  EXPECT_EQ(elapsed_ms(), 1);
}

TEST_F(SlotGatherTest, AnAnswerCountsOnlyForTheSlotsThatItWasAskedFor) {
  answers_["a"] = [](const SlotRequest&) {
    return SlotCoverage{SlotSet::All(), {{SlotId{100}, "c"}}};
  };
  silent_ = "b";
  EXPECT_EQ(Gather(), "error: No answer for 16284 of 16384 slots: is silent");
  EXPECT_GE(elapsed_ms(), 2000);
  EXPECT_LE(elapsed_ms(), 2050);
}

TEST_F(SlotGatherTest, ProgressRenewsThePatience) {
  answers_["a"] = [](const SlotRequest& request) {
    const SlotId first = *request.slots.begin();
    return SlotCoverage{SlotSet::OfRange({first, first})};
  };
  EXPECT_EQ(Gather(), "");
  EXPECT_GT(elapsed_ms(), 2000);
}

TEST_F(SlotGatherTest, NoPauseOutlastsTheDeadline) {
  limits_.deadline = Instant() + Duration::Millis(100);
  owners_.erase("a");
  EXPECT_EQ(Gather(), "error: No answer for 100 of 16384 slots: some slots have no owner");
  EXPECT_EQ(elapsed_ms(), 100);
}

TEST_F(SlotGatherTest, APartialResultDoesNotWaitForAFailedNode) {
  limits_.may_be_partial = true;
  silent_ = "a";
  EXPECT_EQ(Gather(), "No answer for 100 of 16384 slots: is silent");
  EXPECT_EQ(failures_, 1);
  EXPECT_EQ(elapsed_ms(), 0);
}

TEST_F(SlotGatherTest, AnErrorOfTheCommandEndsTheGather) {
  limits_.may_be_partial = true;
  answers_["a"] = [](const SlotRequest&) { return absl::InvalidArgumentError("bad query"); };
  EXPECT_EQ(Gather(), "error: bad query");
  EXPECT_EQ(repeats_, 0);
}

}  // namespace
}  // namespace norn
