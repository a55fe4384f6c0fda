#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "net/services/elastic/kubernetes/api_objects.h"
#include "net/wire/http_reply.h"

namespace norn::net::elastic {
namespace {

using ReaderResult = HttpReplyReader::Result;

// Feeds it byte by byte.
ReaderResult FeedSlowly(HttpReplyReader& reader, std::string_view bytes) {
  ReaderResult result = ReaderResult::kMore;
  for (size_t at = 0; at < bytes.size() && result == ReaderResult::kMore; ++at) {
    result = reader.Feed(bytes.substr(at, 1));
  }
  return result;
}

TEST(HttpReplyReader, ABodyEndsByItsLengthItsLastChunkOrTheConnection) {
  for (const std::string_view bytes :
       {"HTTP/1.1 200 OK\r\ncontent-LENGTH: 5\r\n\r\nhello",
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200\r\nContent-Length: 5\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nhe\r\n3\r\nllo\r\n0\r\n\r\n"}) {
    HttpReplyReader reader;
    EXPECT_EQ(FeedSlowly(reader, bytes), ReaderResult::kDone) << bytes;
    EXPECT_EQ(reader.reply(), (HttpReply{.status = 200, .body = "hello"})) << bytes;
  }
  HttpReplyReader reader;
  EXPECT_EQ(reader.Feed("HTTP/1.1 429 Slow\r\nRetry-After: 7\r\n\r\nhello"), ReaderResult::kMore);
  EXPECT_TRUE(reader.EndsAtClose());
  EXPECT_EQ(reader.reply(),
            (HttpReply{.status = 429, .retry_after_s = 7, .closes = true, .body = "hello"}));
}

TEST(HttpReplyReader, RefusesWhatIsNoResponseOrTooLong) {
  for (const std::string_view bytes :
       {"-ERR unknown command\r\n\r\n", "HTTP/1.1 20 OK\r\n\r\n", "HTTP/1.1 2000 OK\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n"}) {
    EXPECT_EQ(HttpReplyReader().Feed(bytes), ReaderResult::kMalformed) << bytes;
  }
  for (const std::string& bytes :
       {std::string(kHttpReplyHeadBytesMax, 'H'),
        std::string("HTTP/1.1 200 OK\r\nContent-Length: 99999999\r\n\r\n"),
        "HTTP/1.1 200 OK\r\n\r\n" + std::string(kHttpReplyBodyBytesMax + 1, 'x')}) {
    EXPECT_EQ(HttpReplyReader().Feed(bytes), ReaderResult::kTooLong);
  }
}

TEST(ApiObjects, AScaleWithoutReplicasHasNone) {
  const auto scale = ParseScale(R"({"kind":"Scale","metadata":{"resourceVersion":"7"},"spec":{}})");
  ASSERT_TRUE(scale);
  EXPECT_EQ(scale->replicas, 0u);
  EXPECT_EQ(scale->version, "7");
}

TEST(ApiObjects, NothingElseIsAScale) {
  for (const std::string_view text :
       {"", "[]", "<html>", R"({"kind":"Status","metadata":{"resourceVersion":"7"}})",
        R"({"kind":"Scale","spec":{"replicas":3}})",
        R"({"kind":"Scale","metadata":{"resourceVersion":"7\"}"}})",
        R"({"kind":"Scale","metadata":{"resourceVersion":"7"},"spec":{"replicas":"3"}})",
        R"({"kind":"Scale","metadata":{"resourceVersion":"7"},"spec":{"replicas":-1}})"}) {
    EXPECT_FALSE(ParseScale(text)) << text;
  }
}

TEST(ApiObjects, ZonesAreThoseOfTheSetsOwnPodsInAllSlices) {
  const auto zones = ParseZones(R"({"kind":"EndpointSliceList","items":[
      {"endpoints":[{"zone":"a","targetRef":{"name":"norn-0"}},{"targetRef":{"name":"norn-1"}},
                    {"zone":"c","targetRef":{"name":"norn-endpoint-0"}},{"zone":"c"}]},
      {"endpoints":null},
      {"endpoints":[{"zone":"b","targetRef":{"name":"norn-12"}}]}]})",
                                "norn");
  EXPECT_EQ(zones, (std::map<uint32_t, std::string>{{0, "a"}, {1, ""}, {12, "b"}}));
}

TEST(ApiObjects, AMessageIsOneShortLine) {
  EXPECT_EQ(ApiMessage(R"({"kind":"Status","message":"no\r\nright"})"), "no  right");
  EXPECT_EQ(ApiMessage("Too many requests\n"), "Too many requests");
  EXPECT_EQ(ApiMessage(std::string(1000, 'x')).size(), 300u);
}

}  // namespace
}  // namespace norn::net::elastic
