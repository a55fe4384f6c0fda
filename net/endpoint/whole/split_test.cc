#include "net/endpoint/whole/split.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/command/table.h"
#include "engine/families/reach.h"
#include "net/endpoint/whole/whole_commands.h"

namespace norn::net::endpoint {
namespace {

using SplitArgs = std::vector<std::string_view>;

// The slot of "b" comes before that of "a".
std::vector<Call> CallsOfSplit(const SplitArgs& args) {
  std::vector<Call> calls;
  SplitBySlot(*FindCommand(args[0]), args, &calls);
  return calls;
}

std::string MergedSplit(const SplitArgs& args, const std::vector<std::string>& replies) {
  std::vector<Call> calls = CallsOfSplit(args);
  EXPECT_EQ(calls.size(), replies.size());
  for (size_t i = 0; i < calls.size(); ++i) calls[i].reply = replies.at(i);
  ByteBuffer bytes;
  ReplyWriter reply(bytes, Resp::k3);
  MergeSplit(*FindCommand(args[0]), args, calls, reply);
  return std::string(bytes.view());
}

TEST(SplitCommand, KeepsTheItemsOfASlotTogetherAndInOrder) {
  const std::vector<Call> calls = CallsOfSplit({"mset", "a", "1", "b", "2", "a", "3"});
  ASSERT_EQ(calls.size(), 2u);
  EXPECT_EQ(calls[0].args, (SplitArgs{"mset", "b", "2"}));
  EXPECT_EQ(calls[1].args, (SplitArgs{"mset", "a", "1", "a", "3"}));
  EXPECT_EQ(calls[1].to.slot, KeySlot("a"));
}

TEST(SplitCommand, RepeatsThePathOfJson) {
  EXPECT_EQ(CallsOfSplit({"json.mget", "a", "b", "$"})[1].args, (SplitArgs{"json.mget", "a", "$"}));
}

TEST(SplitCommand, NeedsAValueForEachKey) {
  EXPECT_FALSE(HasWholeItems(*FindCommand("mset"), SplitArgs{"mset", "a", "1", "b"}));
}

TEST(SplitCommand, RepliesInTheOrderOfTheKeys) {
  EXPECT_EQ(MergedSplit({"mget", "a", "b", "{a}2"}, {"*1\r\n_\r\n", "*2\r\n:1\r\n$1\r\nx\r\n"}),
            "*3\r\n:1\r\n_\r\n$1\r\nx\r\n");
  EXPECT_EQ(MergedSplit({"del", "a", "b"}, {":1\r\n", ":1\r\n"}), ":2\r\n");
  EXPECT_THAT(MergedSplit({"mget", "a", "b"}, {"*0\r\n", "*0\r\n"}), ::testing::StartsWith("-ERR"));
}

TEST(SplitCommand, DoesNotSayThatNothingRanIfAPartHasWritten) {
  const std::string down = "-CLUSTERDOWN x\r\n";
  EXPECT_THAT(MergedSplit({"del", "a", "b"}, {":1\r\n", down}),
              ::testing::StartsWith("-UNCOMMITTED"));
  EXPECT_THAT(MergedSplit({"del", "a", "b"}, {down, "-UNCOMMITTED y\r\n"}),
              ::testing::StartsWith("-UNCOMMITTED"));
  EXPECT_EQ(MergedSplit({"del", "a", "b"}, {down, down}), down);
  EXPECT_EQ(MergedSplit({"exists", "a", "b"}, {":1\r\n", down}), down);
}

TEST(NodeCommands, AreThoseOfTheirReach) {
  for (uint32_t id = 0; id < CommandIdCount(); ++id) {
    const CommandSpec& spec = CommandById(id);
    EXPECT_EQ(IsAnsweredFromNodes(spec), ReachOf(spec) == Reach::kNodes) << spec.full_name;
  }
}

}  // namespace
}  // namespace norn::net::endpoint
