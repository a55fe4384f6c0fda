#include "net/peer/key_report_replies.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace norn::net {
namespace {

using config::GroupPolicy;
using ::testing::ElementsAre;

GroupReport SampleGroup(const std::string& name, GroupPolicy policy, uint64_t cap_bytes,
                        uint64_t bytes) {
  return {.group = {name, policy, cap_bytes},
          .sums = {.keys = 1, .bytes = bytes},
          .counters = {.hits = 2},
          .full = 1};
}

PrefixRow SampleRow(uint32_t db, const std::string& prefix, uint64_t bytes) {
  return {.db = DbIndex{db}, .prefix = prefix, .sums = {.bytes = bytes}};
}

TEST(KeyReportReplies, AReplyOfAnotherShapeIsRefused) {
  for (const char* bytes :
       {"-ERR unknown subcommand\r\n", "+OK\r\n", "*1\r\n:1\r\n", "*1\r\n*2\r\n+group\r\n+a\r\n"}) {
    EXPECT_FALSE(ParseGroupsReply(*ParseReply(bytes)).has_value()) << bytes;
    EXPECT_FALSE(ParsePrefixesReply(*ParseReply(bytes)).has_value()) << bytes;
  }
  EXPECT_TRUE(ParseGroupsReply(*ParseReply("*0\r\n")).has_value());
}

TEST(KeyReportReplies, GroupsAddUpByNameAndHaveACapOnlyIfEachNodeHasOne) {
  std::vector<GroupReport> sum = {SampleGroup("a*", GroupPolicy::kEvict, 10, 1),
                                  SampleGroup("b*", GroupPolicy::kEvict, 10, 2)};
  AddGroupReports(std::vector{SampleGroup("b*", GroupPolicy::kEvict, 0, 4),
                              SampleGroup("c*", GroupPolicy::kEvict, 0, 8),
                              SampleGroup("a*", GroupPolicy::kEvict, 5, 16)},
                  sum);
  ASSERT_EQ(sum.size(), 3U);
  EXPECT_EQ(sum[0].group.cap_bytes, 15U);
  EXPECT_EQ(sum[0].sums.bytes, 17U);
  EXPECT_EQ(sum[0].counters.hits, 4U);
  EXPECT_EQ(sum[0].full, 2U);
  EXPECT_EQ(sum[1].group.cap_bytes, 0U);
  EXPECT_EQ(sum[2].sums.bytes, 8U);
}

TEST(KeyReportReplies, APrefixThatLeadsOnNoNodeCanLeadTheSum) {
  std::vector<PrefixReport> reports(2);
  reports[0].rows = {SampleRow(0, "a:", 5), SampleRow(0, "c:", 4)};
  reports[1].rows = {SampleRow(1, "a:", 6), SampleRow(0, "c:", 3)};
  EXPECT_THAT(SumPrefixReports(reports).rows,
              ElementsAre(SampleRow(0, "c:", 7), SampleRow(1, "a:", 6), SampleRow(0, "a:", 5)));
}

TEST(KeyReportReplies, TheDefaultPolicyEvictsOnlyIfTheNodeDoes) {
  const std::vector groups = {SampleGroup("a*", GroupPolicy::kEvict, 0, 1),
                              SampleGroup("b*", GroupPolicy::kNoEviction, 0, 2),
                              SampleGroup("*", GroupPolicy::kDefault, 0, 4)};
  EXPECT_EQ(EvictableGroupBytes(groups, /*node_evicts=*/false), 1U);
  EXPECT_EQ(EvictableGroupBytes(groups, /*node_evicts=*/true), 5U);
}

}  // namespace
}  // namespace norn::net
