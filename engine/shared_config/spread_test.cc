#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/acl/testing.h"
#include "engine/shared_config/codec.h"
#include "engine/shared_config/turn.h"
#include "engine/shared_config/user_record.h"

namespace norn::shared_config {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

State StateWith(const Change& change) { return State().Delta(change, 1, "a"); }

TEST(SpreadLimits, RefuseOnlyAChangeThatAddsTooMuch) {
  const State full = StateWith({.values = {{"a", std::string(kLiveBytesMax - 1, 'x')}}});
  EXPECT_FALSE(full.CheckLimits({.values = {{"b", ""}}}).ok());
  EXPECT_TRUE(full.CheckLimits({.values = {{"a", "short"}, {"b", ""}}}).ok());
  EXPECT_TRUE(full.CheckLimits({.values = {{"b", std::nullopt}}}).ok());
  EXPECT_TRUE(full.CheckLimits({.kind = Kind::kScript, .values = {{"b", ""}}}).ok());
  EXPECT_FALSE(State().CheckLimits({.values = {{std::string(kNameBytesMax + 1, 'n'), ""}}}).ok());
  Change many;
  for (size_t i = 0; i < kLiveRecordsMax; ++i) many.values[std::to_string(i)] = "";
  EXPECT_TRUE(State().CheckLimits(many).ok());
  EXPECT_FALSE(StateWith(many).CheckLimits({.values = {{"one more", ""}}}).ok());
}

TEST(SpreadCodec, MessagesAreReadBackAndNoPrefixIs) {
  const Request request{.step = Request::Step::kCommit,
                        .part = Request::Part::kWhole,
                        .digest = UINT64_MAX,
                        .finished = 3,
                        .version = 4,
                        .state = StateWith({.values = {{"a", "on"}, {"b", std::nullopt}}}),
                        .told = {"x", "y"},
                        .scripts = {"return 1"}};
  const std::string bytes = Encode(request);
  EXPECT_EQ(DecodeRequest(bytes), request);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(DecodeRequest(bytes.substr(0, size)), std::nullopt) << size;
  }
  const Response response{Response::Verdict::kRefused, true, false, 9, "run", "why", {"lib"}};
  EXPECT_EQ(DecodeResponse(Encode(response)), response);
  EXPECT_EQ(DecodeResponse(Encode(response) + "x"), std::nullopt);
}

TEST(SpreadCodec, AnyDamageOfTheFileIsNoticed) {
  const std::string bytes = EncodeFile("node", 1, StateWith({.values = {{"a", "on"}}}));
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string flipped = bytes;
    flipped[at] ^= 1;
    EXPECT_FALSE(DecodeFile(flipped).ok()) << at;
    EXPECT_EQ(DecodeFile(bytes.substr(0, at)).ok(), at == 0) << at;
  }
}

TEST(SpreadCodec, TheFileKeepsItsFormat) {
  const State state = StateWith({.values = {{"u", "on"}, {"v", std::nullopt}}});
  const std::string bytes = EncodeFile("n", 2, state);
  using namespace std::string_literals;
  EXPECT_EQ(bytes.substr(0, bytes.size() - 16),
            "norn-shared\1\1n\2\0\2\1u\1\1a\1\2on\1v\1\1a\0\0\0\0\0\0\0"s);
  EXPECT_EQ(bytes.substr(bytes.size() - 16), "34d73b352a84e7c2");
}

TEST(SpreadTurn, OneNodeHasItUntilItFinishesOrTimeIsUp) {
  const Duration lease = Duration::Seconds(1);
  const Instant now;
  Turn turn;
  EXPECT_TRUE(turn.Promise("a", 1, now, lease));
  EXPECT_TRUE(turn.Promise("a", 1, now, lease));
  EXPECT_FALSE(turn.Promise("b", 2, now, lease));
  turn.Finish("b", 5);
  turn.Finish("a", 0);
  EXPECT_EQ(turn.holder(now), "a");
  turn.Finish("a", 1);
  EXPECT_FALSE(turn.Promise("b", 1, now, lease));
  EXPECT_TRUE(turn.Promise("b", 2, now, lease));
  EXPECT_TRUE(turn.Promise("a", 3, now + lease, lease));
  turn.Finish("b", 2);
  EXPECT_TRUE(turn.Kept(1));
  EXPECT_FALSE(turn.Kept(2));
  EXPECT_TRUE(turn.Kept(3));
}

TEST(SpreadUser, TravelsWithoutItsPasswordAndWhateverTheDefaultOfChannels) {
  const acl::User user = acl::UserWith({"on", ">secret", "~a*", "+get", "(+set %W~b &c)"});
  const absl::StatusOr<std::string> rules = RulesOfUser(user, acl::SomeRules());
  ASSERT_TRUE(rules.ok());
  EXPECT_THAT(*rules, Not(HasSubstr("secret")));
  const auto there = UserOfRules("bob", *rules, acl::SomeRules(/*all_channels=*/true));
  ASSERT_TRUE(there.ok());
  EXPECT_EQ((*there)->Line(), user.Line());
  EXPECT_TRUE((*there)->Accepts("secret"));
  EXPECT_FALSE(UserOfRules("bob", "on +later", acl::SomeRules()).ok());
}

TEST(SpreadUser, RulesThatWouldBeReadDifferentlyAreRefused) {
  EXPECT_FALSE(RulesOfUser(acl::UserWith({"(~a) +get)"}), acl::SomeRules()).ok());
}

}  // namespace
}  // namespace norn::shared_config
