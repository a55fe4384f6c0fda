#include "engine/replication/redis_spans.h"

#include <gtest/gtest.h>

namespace norn {
namespace {

TEST(RedisSpans, TellTheReleaseOfEachOffset) {
  RedisSpans spans(RedisRelease::k8_2);
  EXPECT_FALSE(spans.ContinueWith(50, RedisSpans(RedisRelease::k8_2)));
  EXPECT_TRUE(spans.ContinueWith(100, RedisSpans()));
  EXPECT_EQ(spans.Text(), "0:802,100:0");
  EXPECT_EQ(spans.ReleaseAt(99), RedisRelease::k8_2);
  EXPECT_EQ(spans.EndOfSpanAt(99), 100);
  EXPECT_TRUE(spans.HasRedisFrom(99));
  EXPECT_FALSE(spans.HasRedisFrom(100));

  RedisSpans behind(RedisRelease::k7_0);
  EXPECT_TRUE(behind.ContinueWith(40, spans));
  EXPECT_EQ(behind.Text(), "0:700,40:802,100:0");
  behind.DropBefore(40);
  EXPECT_EQ(behind, spans);
}

TEST(RedisSpans, ParseOnlyTheirOwnText) {
  EXPECT_EQ(RedisSpans::Parse("0:810,7:0").value_or(RedisSpans()).Text(), "0:810,7:0");
  for (const char* text : {"", "5:802", "0:802,0:0", "0:802,9:802", "0:70000", "0", "0:1,"}) {
    EXPECT_EQ(RedisSpans::Parse(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace norn
