#include "scenarios/testbed/workloads/reference/reply_comparison.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string_view>
#include <vector>

namespace norn::scenarios::workloads {
namespace {

RequestOutcome OutcomeOfBytes(std::initializer_list<std::string_view> bytes) {
  std::vector<net::Reply> replies;
  for (const std::string_view one : bytes) replies.push_back(net::ParseReply(one).value());
  return OutcomeOfRequest(replies);
}

std::string ComparableBytes(std::string_view bytes, bool unordered = false) {
  return ComparableText(net::ParseReply(bytes).value(), unordered);
}

TEST(ReplyComparison, AnErrorAboutTheDataIsAnAnswer) {
  EXPECT_EQ(OutcomeOfBytes({"-WRONGTYPE Operation against a key\r\n"}), RequestOutcome::kAnswered);
  EXPECT_EQ(OutcomeOfBytes({"$11\r\nCLUSTERDOWN\r\n"}), RequestOutcome::kAnswered);
}

TEST(ReplyComparison, ARefusalHasNoEffectUnlessAPartMayHaveRun) {
  EXPECT_EQ(OutcomeOfBytes({"-CLUSTERDOWN No node took it\r\n"}), RequestOutcome::kNotRun);
  EXPECT_EQ(OutcomeOfBytes({"+OK\r\n", "+QUEUED\r\n", "-EXECABORT because of: OOM\r\n"}),
            RequestOutcome::kNotRun);
  EXPECT_EQ(OutcomeOfBytes({"-UNCOMMITTED Some keys only: CLUSTERDOWN\r\n"}),
            RequestOutcome::kUnknown);
  EXPECT_EQ(OutcomeOfBytes({"+OK\r\n", "+QUEUED\r\n", "*1\r\n-OOM no\r\n"}),
            RequestOutcome::kUnknown);
}

TEST(ReplyComparison, TypesAlwaysCountAndOrderOnlyIfItIsFixed) {
  EXPECT_NE(ComparableBytes(":1\r\n"), ComparableBytes("$1\r\n1\r\n"));
  EXPECT_NE(ComparableBytes("$-1\r\n"), ComparableBytes("*-1\r\n"));
  EXPECT_NE(ComparableBytes("*2\r\n:1\r\n:2\r\n"), ComparableBytes("*2\r\n:2\r\n:1\r\n"));
  EXPECT_EQ(ComparableBytes("*2\r\n:1\r\n:2\r\n", true),
            ComparableBytes("*2\r\n:2\r\n:1\r\n", true));
}

}  // namespace
}  // namespace norn::scenarios::workloads
