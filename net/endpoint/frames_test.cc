#include "net/endpoint/frames.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/command/errors.h"
#include "net/client/command_keys.h"
#include "net/endpoint/cluster_map.h"
#include "net/endpoint/likely_keys.h"
#include "net/endpoint/reply_scanner.h"

namespace norn::net::endpoint {
namespace {

NodeId IdOfLetter(char letter) { return *NodeId::Parse(std::string(40, letter)); }

// Returns the replies in `bytes`, which arrive in portions of that size.
std::vector<std::string> ScannedReplies(std::string_view bytes, size_t portion) {
  ReplyScanner scanner;
  std::vector<std::string> replies;
  for (size_t begin = 0, at = 0; at < bytes.size();) {
    size_t taken = 0;
    const ReplyScanner::Result result = scanner.Scan(bytes.substr(at, portion), &taken);
    if (result == ReplyScanner::Result::kMalformed) return {"malformed"};
    at += taken;
    if (result == ReplyScanner::Result::kMore) continue;
    replies.emplace_back(bytes.substr(begin, at - begin));
    begin = at;
  }
  return replies;
}

TEST(EndpointReplyScanner, FindsTheEndOfEveryKindOfReply) {
  std::string deep;
  for (int i = 0; i < 2000; ++i) deep += "*1\r\n";
  const std::vector<std::string> replies = {"+OK\r\n",
                                            "-ERR x\r\n",
                                            ":-1\r\n",
                                            "$-1\r\n",
                                            "*-1\r\n",
                                            "*0\r\n",
                                            "$0\r\n\r\n",
                                            "$4\r\n\r\n@1\r\n",
                                            "_\r\n",
                                            "#t\r\n",
                                            "=5\r\ntxt:a\r\n",
                                            "%1\r\n+a\r\n~2\r\n,1.5\r\n(12\r\n",
                                            "|1\r\n+a\r\n:1\r\n*1\r\n:2\r\n",
                                            deep + ":1\r\n",
                                            Returned{}.Encode()};
  std::string bytes;
  for (const std::string& reply : replies) bytes += reply;
  for (const size_t portion : {size_t{1}, size_t{7}, bytes.size()}) {
    EXPECT_EQ(ScannedReplies(bytes, portion), replies) << portion;
  }
}

TEST(EndpointReplyScanner, RefusesWhatIsNoReply) {
  for (const char* bytes : {"PING\r\n", "$x\r\n", "*99999999999999999999\r\n"}) {
    EXPECT_EQ(ScannedReplies(bytes, 100), std::vector<std::string>{"malformed"}) << bytes;
  }
}

TEST(EndpointFrames, AFrameIsTakenOnlyWhenItIsWhole) {
  std::string bytes(kFrameHeaderBytes, '\0');
  WriteFrameHeader(FrameType::kData, 0x80000001, 3, bytes.data());
  bytes += "abc";
  Frame frame;
  for (size_t size = 0; size < bytes.size(); ++size) {
    std::string_view part(bytes.data(), size);
    EXPECT_EQ(TakeFrame(&part, &frame), FrameResult::kMore);
    EXPECT_EQ(part.size(), size);
  }
  std::string_view input = bytes;
  ASSERT_EQ(TakeFrame(&input, &frame), FrameResult::kFrame);
  EXPECT_EQ(frame.stream, 0x80000001);
  EXPECT_EQ(frame.payload, "abc");
  EXPECT_TRUE(input.empty());
}

TEST(EndpointFrames, ALongFrameAndACommandAreMalformed) {
  std::string header(kFrameHeaderBytes, '\0');
  WriteFrameHeader(FrameType::kData, 1, kFramePayloadBytesMax + 1, header.data());
  for (std::string_view input : {std::string_view(header), std::string_view("*1\r\n$4\r\nPING")}) {
    Frame frame;
    EXPECT_EQ(TakeFrame(&input, &frame), FrameResult::kMalformed);
  }
}

TEST(EndpointFrames, MessagesAreReadAsTheyWereWritten) {
  const Returned returned{Returned::Why::kAsk, IdOfLetter('a'), "ASK 1 x:1", {"XREAD", "\r\n"}};
  EXPECT_EQ(Returned::Decode(returned.Encode()), returned);
  const OwnerStatus status{UINT64_MAX - 1, IdOfLetter('b'), "zone"};
  EXPECT_EQ(OwnerStatus::Decode(status.Encode()), status);
  const Context context{"user", 3, Context::kResp3 | Context::kSync, uint64_t{1} << 53, "name"};
  const std::vector<std::string> args = context.Encode();
  EXPECT_EQ(Context::Decode(std::vector<std::string_view>(args.begin(), args.end())), context);
}

TEST(EndpointFrames, OnlyErrorsThatPassAreReturned) {
  using Why = Returned::Why;
  EXPECT_EQ(Returned::WhyOf("MOVED 1 x:1"), Why::kMoved);
  EXPECT_EQ(Returned::WhyOf("ASK 1 x:1"), Why::kAsk);
  EXPECT_EQ(Returned::WhyOf("EXECABORT Transaction discarded because of: LOADING x"), Why::kLater);
  EXPECT_EQ(Returned::WhyOf(kUnblockedByRole), Why::kLater);
  for (const std::string_view error :
       {kUnblockedByClient, kWrongType, {"UNCOMMITTED x"}, {"ASKED"}}) {
    EXPECT_EQ(Returned::WhyOf(error), std::nullopt) << error;
  }
}

TEST(EndpointFrames, TheLikelyKeyIsAWholeSecondArg) {
  const std::string_view get = "*2\r\n$3\r\nGET\r\n$3\r\nkey";
  EXPECT_EQ(SecondArgOf(get), "key");
  for (size_t size = 0; size < get.size(); ++size) EXPECT_EQ(SecondArgOf(get.substr(0, size)), "");
  EXPECT_EQ(SecondArgOf("*2\r\n$0\r\n\r\n$6\r\nresume\r\n"), "");
}

TEST(EndpointTimeouts, ARepeatedCommandWaitsForTheRestAndNeverForEver) {
  const Duration waited = Duration::Millis(1450);
  EXPECT_EQ(RestOfTimeout("2.5", true, waited), "1.050");
  EXPECT_EQ(RestOfTimeout("1", true, waited), "0.001");
  EXPECT_EQ(RestOfTimeout("2000", false, waited), "550");
  for (const char* kept : {"0", "-1", "x", "1.5"})
    EXPECT_EQ(RestOfTimeout(kept, false, waited), kept);
}

TEST(EndpointMap, TellsOwnersShardsAndReplicas) {
  const NodeId a = IdOfLetter('a');
  const NodeId b = IdOfLetter('b');
  const ClusterMap map(a, {{.id = a, .slots = {{SlotId{10}, SlotId{16383}}}},
                           {.id = b, .slots = {{SlotId{0}, SlotId{8}}}},
                           {.id = IdOfLetter('c'), .primary = b}});
  EXPECT_EQ(map.OwnerOf(SlotId{8})->id, b);
  EXPECT_EQ(map.OwnerOf(SlotId{9}), nullptr);
  EXPECT_EQ(map.OwnerOf(SlotId{16383})->id, a);
  EXPECT_FALSE(map.covers_all_slots());
  EXPECT_EQ(map.shards(), (std::vector{map.Find(b), map.Find(a)}));
  EXPECT_EQ(map.ReplicasOf(*map.Find(b)), std::vector{map.Find(IdOfLetter('c'))});
}

}  // namespace
}  // namespace norn::net::endpoint
