#include "net/endpoint/push/feed_pushes.h"

#include <gtest/gtest.h>

namespace norn::net::endpoint {
namespace {

std::optional<FeedPush> FeedPushOf(std::string_view bytes) {
  return DecodeFeedPush(ParseReply(bytes).value());
}

TEST(FeedPushes, ChangesNameTheirKeysAndReaders) {
  const auto push = FeedPushOf(
      ">4\r\n$7\r\nchanged\r\n$7\r\nreplica\r\n:9\r\n*2\r\n*3\r\n$1\r\nk\r\n:1\r\n:77\r\n*0\r\n");
  ASSERT_TRUE(push);
  const auto& batch = std::get<KeyChanges>(*push);
  EXPECT_TRUE(batch.at_replica);
  EXPECT_EQ(batch.cause.value, 9u);
  ASSERT_EQ(batch.changes.size(), 2u);
  EXPECT_EQ(batch.changes[0].key, "k");
  EXPECT_TRUE(batch.changes[0].unasked);
  EXPECT_EQ(batch.changes[0].readers.at(0).client.value, 77u);
  EXPECT_TRUE(batch.changes[1].everything);
}

TEST(FeedPushes, APushOfALaterReleaseIsSkipped) {
  EXPECT_TRUE(std::holds_alternative<UnknownPush>(FeedPushOf(">1\r\n$5\r\nlater\r\n").value()));
}

TEST(FeedPushes, AKnownPushWithoutItsPartsIsMalformed) {
  EXPECT_FALSE(FeedPushOf(">0\r\n"));
  EXPECT_FALSE(FeedPushOf(">2\r\n$5\r\nevent\r\n$1\r\nc\r\n"));
  EXPECT_FALSE(FeedPushOf(">4\r\n$7\r\nchanged\r\n$7\r\nprimary\r\n:0\r\n*1\r\n*1\r\n$1\r\nk\r\n"));
}

}  // namespace
}  // namespace norn::net::endpoint
