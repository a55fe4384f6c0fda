// What members log of slow and missing failovers. Node 4 follows node 1.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::string_view kUnable = "Currently unable to failover";

class FailoverLogTest : public ::testing::Test {
 protected:
  FailoverLogTest() {
    room_.Form(3);
    room_.on_input = [this](int node, const MemberInput&,
                            const std::vector<MemberAction>& actions) {
      for (const MemberAction& action : actions) {
        const auto* log = std::get_if<member_action::Log>(&action);
        if (log != nullptr && log->level >= member_action::Log::Level::kNotice) {
          lines_[node].push_back(log->line);
        }
      }
    };
  }
  std::vector<std::string> Lines(int node, std::string_view start) {
    std::vector<std::string> lines = lines_[node];
    std::erase_if(lines, [start](const std::string& line) { return !line.starts_with(start); });
    return lines;
  }

  MemberRoom room_{6};
  std::map<int, std::vector<std::string>> lines_;
};

TEST_F(FailoverLogTest, AnOrdinaryFailoverNeedsNoExplanation) {
  room_.Stop(1);
  ASSERT_TRUE(room_.RunUntil(4000, [&] { return room_.CanWrite(4); }));
  EXPECT_THAT(Lines(4, kUnable), IsEmpty());
  EXPECT_THAT(Lines(4, "Ballot"), IsEmpty());
  EXPECT_THAT(Lines(4, "This node stood still"), IsEmpty());
}

TEST_F(FailoverLogTest, AnObstacleIsLoggedOnceAMinute) {
  MemberOptions options = room_.PlaceOf(4).options;
  options.no_failover = true;
  room_.Of(4).SetOptions(options, room_.now());
  room_.Stop(1);
  room_.Run(30'000);
  EXPECT_THAT(Lines(4, kUnable), ElementsAre(HasSubstr("cluster-replica-no-failover")));
  room_.Run(60'000);
  EXPECT_EQ(Lines(4, kUnable).size(), 2u);
}

TEST_F(FailoverLogTest, AnotherObstacleIsLoggedAtOnce) {
  room_.PlaceOf(4).data.data_age = Duration::Seconds(1000);
  room_.PlaceOf(1).data.offset = 100;
  room_.Run(500);
  room_.Stop(1);
  room_.Run(5000);
  for (const int node : {2, 3, 5}) room_.Stop(node);
  room_.Run(5000);
  EXPECT_THAT(Lines(4, kUnable), ElementsAre(HasSubstr("cluster-replica-validity-factor"),
                                             HasSubstr("does not reach a majority")));
}

TEST_F(FailoverLogTest, APauseIsLoggedWithItsLength) {
  room_.PlaceOf(1).cut = true;
  room_.Run(4000);
  room_.PlaceOf(1).cut = false;
  room_.Run(500);
  EXPECT_THAT(Lines(1, "This node stood still"), ElementsAre(HasSubstr("for 4100 milliseconds")));
}

TEST_F(FailoverLogTest, BothSidesTellOfAHandover) {
  room_.Of(4).Failover(ManualMode::kNormal, room_.now());
  room_.Run(300);
  room_.Of(1).OnWritesHeld(room_.PlaceOf(1).data, room_.now());
  ASSERT_TRUE(room_.RunUntil(4000, [&] { return room_.CanWrite(4); }));
  room_.Run(15'000);
  EXPECT_THAT(Lines(1, "Manual failover"), ElementsAre(HasSubstr("requested by replica")));
  EXPECT_EQ(Lines(4, "All primary replication stream processed").size(), 1u);
  EXPECT_THAT(Lines(4, "Manual failover timed out"), IsEmpty());
}

TEST_F(FailoverLogTest, AHandoverThatCannotCatchUpTimesOut) {
  room_.PlaceOf(1).data.offset += 100;
  room_.Of(4).Failover(ManualMode::kNormal, room_.now());
  room_.Run(300);
  room_.Of(1).OnWritesHeld(room_.PlaceOf(1).data, room_.now());
  room_.Run(15'000);
  EXPECT_THAT(Lines(4, "All primary replication stream processed"), IsEmpty());
  for (const int node : {1, 4}) EXPECT_EQ(Lines(node, "Manual failover timed out").size(), 1u);
}

}  // namespace
}  // namespace norn::cluster
