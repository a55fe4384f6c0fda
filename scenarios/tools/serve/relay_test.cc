// A served cluster in stepped time: traps, and what the book of writes says afterwards.

#include "scenarios/tools/serve/relay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <numeric>
#include <string>

#include "engine/base/words.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/tools/serve/orders.h"
#include "scenarios/tools/serve/served_cluster.h"

namespace norn::scenarios {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class SteppedRoom {
 public:
  // One shard with two replicas; a single server has no log.
  explicit SteppedRoom(Offer offer = Offer::kCluster,
                       const std::vector<OptionChoice>& options = {}) {
    const ServedForm form{.offer = offer, .stepped = true};
    const int64_t replicas = offer == Offer::kSingle ? 0 : 2;
    scenario_.cluster.shards = {1, 1};
    scenario_.cluster.replicas = {replicas, replicas};
    if (offer == Offer::kSingle) scenario_.node.options.clear();
    for (const OptionChoice& option : options) scenario_.node.options.push_back(option);
    std::vector<uint16_t> ports(form.PortCount(static_cast<size_t>(1 + replicas)));
    std::iota(ports.begin(), ports.end(), 7000);
    cluster_.emplace(scenario_, 1, ports, NornServerFactory(), form);
    EXPECT_EQ(cluster_->Form(std::nullopt).message(), "");
    orders_.emplace(*cluster_);
  }

  // What comes back on the door's connection, with "<closed>" if it has ended; the next call then makes a new one.
  std::string Ask(size_t door, const std::string& bytes) {
    std::shared_ptr<Line>& line = lines_[door];
    if (line == nullptr) line = cluster_->Connect(door, ++tags_);
    cluster_->relay().Send(*line, bytes);
    while (cluster_->Step(false)) {
    }
    const std::string text(line->received());
    cluster_->relay().Take(*line, text.size());
    if (line->far() == Tunnel::Far::kOpen) return text;
    cluster_->relay().Close(*std::exchange(line, nullptr));
    return text + "<closed>";
  }
  std::string AskPrimary(const std::string& bytes) { return Ask(primary(), bytes); }

  std::string Order(const std::string& text) {
    OrderWords words;
    SplitWords(text, &words);
    const OrderPending pending = orders_->Give(words);
    while (!pending()) cluster_->Step(true);
    return pending()->text;
  }

  size_t primary() const { return cluster_->OwnerOf(SlotId{0}).value(); }
  ServedCluster& cluster() { return *cluster_; }

 private:
  Scenario scenario_ = ServedByDefault();
  std::optional<ServedCluster> cluster_;
  std::optional<Orders> orders_;
  std::map<size_t, std::shared_ptr<Line>> lines_;
  uint64_t tags_ = 0;
};

constexpr const char* kNothingWrong = R"("unknown":0,"lost":[],"twice":[]})";

TEST(Stepped, TheSameCommandsGiveTheSameRunInAnyPieces) {
  std::vector<uint64_t> hashes;
  const std::string commands = "SET a 1\r\nINCR a\r\n*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
  for (const size_t piece : {commands.size(), size_t{1}, size_t{11}}) {
    SteppedRoom room;
    std::string replies;
    for (size_t at = 0; at < commands.size(); at += piece)
      replies += room.Ask(0, commands.substr(at, piece));
    EXPECT_EQ(replies, "+OK\r\n:2\r\n$1\r\n2\r\n");
    EXPECT_FALSE(room.cluster().Step(false));
    room.Order("kill 7000");
    EXPECT_EQ(room.Order("wait settled"), "OK");
    hashes.push_back(room.cluster().world().trace().hash());
  }
  EXPECT_THAT(hashes, testing::Each(hashes[0]));
}

TEST(Stepped, TimeMovesWhileAClientWaitsOrIsTurnedAway) {
  SteppedRoom room(Offer::kSingle);
  EXPECT_EQ(room.Ask(0, "BLPOP q 2\r\n"), "*-1\r\n");
  EXPECT_NEAR(room.cluster().age().seconds(), 2, 0.2);
  room.Order("kill 7000");
  const Instant killed = room.cluster().now();
  EXPECT_EQ(room.Ask(0, "PING\r\n"), "<closed>");
  EXPECT_GE(room.cluster().now() - killed, Relay::kRefusalCosts);
}

TEST(CheckOrder, PassesOnlyIfSomethingWasTestedAndNothingIsWrong) {
  SteppedRoom room(Offer::kSingle);
  EXPECT_EQ(room.Ask(0, "DEL a\r\n"), ":0\r\n");
  EXPECT_THAT(room.Order("check"), HasSubstr("nothing was tested"));
  EXPECT_EQ(room.Ask(0, "INCR a\r\n"), ":1\r\n");
  EXPECT_EQ(room.Order("check"), "OK");
  EXPECT_THAT(room.Order("check all"), StartsWith("write: check"));
  room.Order("on incr drop-reply");
  EXPECT_EQ(room.Order("check"), "no command fired `on incr drop-reply`");
  EXPECT_EQ(room.Ask(0, "INCR a\r\n"), "<closed>");
  EXPECT_EQ(room.Ask(0, "INCR a\r\n"), ":3\r\n");
  EXPECT_EQ(room.Order("check"), "ran 2 times: INCR a");
  room.Order("kill 7000");
  EXPECT_THAT(room.Order("check"), StartsWith("acknowledged, and lost: INCR a"));
}

TEST(CheckOrder, ARepetitionThatChangesNothingAcknowledgesTheWrite) {
  SteppedRoom room(Offer::kSingle);
  room.Order("on set drop-reply");
  EXPECT_EQ(room.Ask(0, "SET a 1\r\n"), "<closed>");
  EXPECT_THAT(room.Order("check"), HasSubstr("nothing was tested"));
  EXPECT_EQ(room.Ask(0, "SET a 1\r\n"), "+OK\r\n");
  EXPECT_EQ(room.Order("check"), "OK");
  room.Order("kill 7000");
  EXPECT_EQ(room.Order("check"), "acknowledged, and lost: SET a 1");
}

TEST(Stepped, ForABlockedClientTimePassesOnlyAsFarAsAllowed) {
  SteppedRoom room(Offer::kSingle);
  ServedCluster& cluster = room.cluster();
  const Instant allowed = cluster.now() + Duration::Millis(300);
  const std::shared_ptr<Line> waiter = cluster.Connect(0, 99);
  cluster.relay().Send(*waiter, "BLPOP q 5\r\n");
  while (cluster.Step(false, allowed)) {
  }
  EXPECT_EQ(cluster.now(), allowed);
  EXPECT_EQ(room.Ask(0, "RPUSH q job\r\n"), ":1\r\n");
  EXPECT_THAT(std::string(waiter->received()), HasSubstr("job"));
}

TEST(CheckOrder, AScriptIsOneWriteByItsTextAndByItsHash) {
  SteppedRoom room(Offer::kSingle);
  const std::string script = "\"return redis.call('INCR', KEYS[1])\"";
  const std::string hash = room.Ask(0, "SCRIPT LOAD " + script + "\r\n").substr(5, 40);
  room.Order("on write drop-reply");
  EXPECT_EQ(room.Ask(0, "EVALSHA " + hash + " 1 a\r\n"), "<closed>");
  EXPECT_EQ(room.Ask(0, "eval " + script + " 1 a\r\n"), ":2\r\n");
  EXPECT_THAT(room.Order("check"), StartsWith("ran 2 times: EVALSHA"));
}

TEST(CheckOrder, StrictFailsUnlessARepetitionGotTheSameReply) {
  SteppedRoom room(Offer::kSingle);
  room.Ask(0, "RPUSH q job\r\n");
  room.Order("on set drop-reply");
  EXPECT_EQ(room.Ask(0, "SET a 1\r\n"), "<closed>");
  EXPECT_EQ(room.Order("check strict"), "took effect without a reply: SET a 1");
  EXPECT_EQ(room.Ask(0, "SET a 1\r\n"), "+OK\r\n");
  EXPECT_EQ(room.Order("check strict"), "OK");
  room.Order("on lpop drop-reply");
  EXPECT_EQ(room.Ask(0, "LPOP q\r\n"), "<closed>");
  EXPECT_EQ(room.Ask(0, "LPOP q\r\n"), "$-1\r\n");
  EXPECT_EQ(room.Order("check"), "OK");
  EXPECT_EQ(room.Order("check strict unknown 1"), "took effect without a reply: LPOP q");
}

TEST(Sweep, CommandsAreNumberedWithoutThoseThatSetUp) {
  SteppedRoom room(Offer::kSingle);
  room.Ask(0, "PING\r\nGET a\r\nMULTI\r\nINCR a\r\nINCR b\r\nEXEC\r\nCLIENT ID\r\nDEL a\r\n");
  EXPECT_EQ(room.Order("commands"), R"(["GET a","EXEC of INCR a; INCR b","DEL a"])");
  for (const char* wrong : {"fault", "fault 0:drop-reply", "fault 3", "fault 3:explode"})
    EXPECT_THAT(room.Order(wrong), StartsWith("a fault is the number"));
}

TEST(Sweep, EachFaultStrikesItsCommand) {
  for (const auto& [fault, runs] : {std::pair("drop-reply", true),
                                    {"drop-request", false},
                                    {"kill-before", false},
                                    {"kill-after", true}}) {
    SteppedRoom room;
    room.Order(std::string("fault 2:") + fault);
    EXPECT_EQ(room.Ask(0, "INCR a\r\n"), ":1\r\n");
    EXPECT_EQ(room.Ask(0, "INCR a\r\n"), "<closed>") << fault;
    EXPECT_EQ(room.primary() != 0, fault[0] == 'k') << fault;
    EXPECT_EQ(room.AskPrimary("INCR a\r\n"), runs ? ":3\r\n" : ":2\r\n") << fault;
    EXPECT_EQ(room.Order("traps"), R"({"waiting":[],"failed":[]})");
  }
}

constexpr size_t kPrimaryDoor = 3;  // of Offer::kShard

// The counter after three acknowledged increments, of which the second has the fault.
std::string CountAfter(const std::string& fault, Offer offer,
                       const std::vector<OptionChoice>& options) {
  SteppedRoom room(offer, options);
  const size_t door = offer == Offer::kShard ? kPrimaryDoor : 0;
  room.Order("fault 2:" + fault);
  EXPECT_EQ(room.Ask(door, "INCR a\r\n"), ":1\r\n");
  EXPECT_THAT(room.Ask(door, "INCR a\r\n"), StartsWith(":2\r\n"));
  EXPECT_THAT(room.Ask(door, "INCR a\r\n"), StartsWith(":"));
  EXPECT_EQ(room.cluster().host(0).deaths(), 1u);
  return room.Ask(door, "INCRBY a 0\r\n");
}

TEST(Sweep, AnAcknowledgedWriteIsLostOnlyWhereTheGuaranteesAllowIt) {
  const OptionChoice log{"appendonly", {"yes"}};
  for (const auto& [fault, left] : {std::pair("lose-write", ":2\r\n"), {"lose-later", ":1\r\n"}}) {
    SCOPED_TRACE(fault);
    EXPECT_EQ(CountAfter(fault, Offer::kShard, {}), left);
    EXPECT_EQ(CountAfter(fault, Offer::kShard, {{"target-sync-replicas", {"1"}}}), ":3\r\n");
    EXPECT_EQ(CountAfter(fault, Offer::kSingle, {log}), left);
    EXPECT_EQ(CountAfter(fault, Offer::kSingle, {log, {"appendfsync", {"always"}}}), ":3\r\n");
  }
}

TEST(Sweep, AnIdleConnectionOutlivesALostWriteWithItsState) {
  for (const auto& [offer, door] : {std::pair(Offer::kShard, kPrimaryDoor), {Offer::kSingle, 0}}) {
    SteppedRoom room(offer, {{"appendonly", {"yes"}}});
    room.Order("fault 2:lose-write");
    room.Ask(door, "HELLO 3\r\nSELECT 2\r\nSET old 1\r\n");
    EXPECT_EQ(room.Ask(door, "SET new 1\r\n"), "+OK\r\n");
    EXPECT_EQ(room.Ask(door, "MGET old new\r\n"), "*2\r\n$1\r\n1\r\n_\r\n");
  }
}

TEST(Sweep, ALostWriteClosesAConnectionThatDependsOnItsNode) {
  for (const char* commands : {"WATCH b\r\nSET a 1\r\n", "GET b\r\nSET a 1\r\nSET b 1\r\n",
                               "CLIENT TRACKING ON\r\nGET b\r\nSET a 1\r\n"}) {
    SteppedRoom room(Offer::kShard);
    room.Order("fault 2:lose-write");
    EXPECT_THAT(room.Ask(kPrimaryDoor, commands), testing::EndsWith("+OK\r\n<closed>")) << commands;
  }
  SteppedRoom room(Offer::kShard);
  room.Order("fault 1:lose-write");
  EXPECT_EQ(room.Ask(kPrimaryDoor, "SET a 1\r\n"), "+OK\r\n");
  EXPECT_EQ(room.Ask(kPrimaryDoor, "WAIT 1 100\r\n"), "<closed>");
}

TEST(Sweep, AnOutageRefusesAttemptsForItsTimeAndLosesNothing) {
  SteppedRoom room(Offer::kShard);
  room.Order("fault 2:outage");
  EXPECT_EQ(room.Ask(kPrimaryDoor, "INCR a\r\n"), ":1\r\n");
  for (int i = 0; i < 15; ++i) EXPECT_EQ(room.Ask(kPrimaryDoor, "INCR a\r\n"), "<closed>") << i;
  EXPECT_EQ(room.Ask(kPrimaryDoor, "INCR a\r\n"), ":2\r\n");
  EXPECT_NE(room.primary(), 0u);
}

TEST(Sweep, ALateReplyArrivesAfterItsTimeUnlessTheClientGivesUp) {
  SteppedRoom room(Offer::kSingle);
  ServedCluster& cluster = room.cluster();
  room.Order("fault 1:late-reply");
  EXPECT_EQ(room.Ask(0, "INCR a\r\n"), ":1\r\n");
  EXPECT_NEAR(cluster.age().seconds(), 1.5, 0.01);
  room.Order("fault 2:late-reply");
  const std::shared_ptr<Line> impatient = cluster.Connect(0, 99);
  cluster.relay().Send(*impatient, "INCR b\r\n");
  for (const Instant timeout = cluster.now() + Duration::Millis(200);
       cluster.Step(false, timeout);) {
  }
  EXPECT_EQ(impatient->received(), "");
  cluster.relay().Close(*impatient);
  EXPECT_EQ(room.Ask(0, "INCR b\r\n"), ":2\r\n");
  EXPECT_EQ(room.Order("check"), "ran 2 times: INCR b");
}

TEST(Sweep, AReplicaShowsOldDataForTheFaultsTime) {
  SteppedRoom room(Offer::kShard);
  room.Order("fault 1:stale-read");
  EXPECT_EQ(room.Ask(kPrimaryDoor, "SET a 1\r\n"), "+OK\r\n");
  room.cluster().PassIdle(Duration::Seconds(1));
  EXPECT_EQ(room.Ask(1, "EXISTS a\r\n"), ":0\r\n");
  room.cluster().PassIdle(Duration::Seconds(1));
  EXPECT_EQ(room.Ask(1, "EXISTS a\r\n"), ":1\r\n");
  EXPECT_TRUE(room.cluster().relay().commands().back().reads_replica);
}

TEST(Stepped, AFollowedDateMovesWithItsClockAndNotWithAFailover) {
  SteppedRoom room(Offer::kShard);
  WallTime date{2'000'000'000'000'000};
  room.cluster().FollowDate([&date] { return date; });
  room.Order("fault 1:kill-after");
  EXPECT_EQ(room.Ask(kPrimaryDoor, "SET a 1 PXAT 2000000000100\r\n"), "<closed>");
  date.us += 90'000;
  EXPECT_EQ(room.Ask(kPrimaryDoor, "EXISTS a\r\n"), ":1\r\n");
  date.us += 20'000;
  EXPECT_EQ(room.Ask(kPrimaryDoor, "EXISTS a\r\n"), ":0\r\n");
}

TEST(Traps, ARepeatedWriteWhoseReplyWasDroppedRanTwice) {
  SteppedRoom room;
  EXPECT_EQ(
      room.Order("on write bal* drop-reply then wait settled then kill this then wait settled"),
      "OK");
  EXPECT_EQ(room.Ask(0, "INCR other\r\nINCR other\r\nGET balance\r\n"), ":1\r\n:2\r\n$-1\r\n");
  EXPECT_THAT(room.Ask(1, "DECRBY balance 3\r\n"), StartsWith("-MOVED"));
  EXPECT_THAT(room.Order("traps"), HasSubstr("on write bal*"));
  EXPECT_EQ(room.Ask(0, "DECRBY balance 3\r\n"), "<closed>");
  EXPECT_NE(room.primary(), 0u);
  EXPECT_THAT(room.Order("writes"), HasSubstr(kNothingWrong));
  EXPECT_EQ(room.AskPrimary("DECRBY balance 3\r\nDECRBY balance 3\r\n"), ":-6\r\n:-9\r\n");
  EXPECT_THAT(
      room.Order("writes"),
      testing::ContainsRegex(R"("twice":.."command":"DECRBY balance 3",[^}]*"times":2}]})"));
  EXPECT_EQ(room.Order("traps"), R"({"waiting":[],"failed":[]})");
}

TEST(Traps, ARepetitionThatChangesNothingIsNone) {
  SteppedRoom room(Offer::kSingle);
  room.Order("on set drop-reply");
  EXPECT_EQ(room.Ask(0, "SET a 1 EX 9\r\n"), "<closed>");
  EXPECT_EQ(room.Ask(0, "SET a 1 EX 9\r\n"), "+OK\r\n");
  EXPECT_THAT(room.Order("writes"), HasSubstr(kNothingWrong));
}

TEST(Traps, AFailoverBetweenMultiAndExecRunsNothing) {
  SteppedRoom room;
  room.Order("on exec cart before failover this");
  EXPECT_EQ(room.Ask(0, "MULTI\r\nINCR cart\r\n"), "+OK\r\n+QUEUED\r\n");
  EXPECT_EQ(room.primary(), 0u);
  EXPECT_THAT(room.Ask(0, "EXEC\r\n"), StartsWith("-"));
  EXPECT_NE(room.primary(), 0u);
  EXPECT_EQ(room.AskPrimary("GET cart\r\n"), "$-1\r\n");
}

TEST(Traps, CutAfterSoManyBytes) {
  SteppedRoom room(Offer::kSingle);
  room.Order("on set cut-request 999");
  EXPECT_EQ(room.Ask(0, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n"), "<closed>");
  room.Order("on get cut-reply 6");
  EXPECT_EQ(room.Ask(0, "EXISTS a\r\nSET a hello\r\nGET a\r\nDEL a\r\n"),
            ":0\r\n+OK\r\n$5\r\nhe<closed>");
  room.Order("on incr drop-reply");
  EXPECT_EQ(room.Ask(0, "MULTI\r\nINCR n\r\nEXEC\r\n"), "+OK\r\n+QUEUED\r\n<closed>");
  EXPECT_EQ(room.Ask(0, "MGET a n\r\n"), "*2\r\n$5\r\nhello\r\n$1\r\n1\r\n");
}

TEST(Traps, ErrorsSayWhatToWrite) {
  SteppedRoom room(Offer::kSingle);
  EXPECT_THAT(room.Order("on"), StartsWith("on takes a command"));
  EXPECT_THAT(room.Order("on sett drop-reply"), StartsWith("no such command: sett"));
  EXPECT_THAT(room.Order("on set before"), StartsWith("what is to happen?"));
  EXPECT_THAT(room.Order("on set cut-reply"), StartsWith("after how many bytes?"));
  EXPECT_THAT(room.Order("on set after explode"), StartsWith("no such order: explode"));
  room.Order("on set after failover this");
  EXPECT_EQ(room.Ask(0, "SET a 1\r\n"), "+OK\r\n");
  EXPECT_THAT(room.Order("traps"), HasSubstr("it has no replica"));
}

TEST(Writes, ThoseOfACutOffPrimaryAreLost) {
  SteppedRoom room;
  room.Ask(0, "RPUSH q kept\r\nSET gone 1\r\nSET short 1 PX 50\r\n");
  room.Order("partition 7000");
  EXPECT_EQ(room.Ask(0, "RPUSH q lost\r\nDEL gone\r\nDEL nothing\r\n"), ":2\r\n:1\r\n:0\r\n");
  room.Order("wait settled");
  EXPECT_EQ(room.AskPrimary("RPUSH q later\r\n"), ":2\r\n");
  const WriteBook::Fates fates = room.cluster().writes().Judge();
  ASSERT_EQ(fates.lost.size(), 2u);
  EXPECT_EQ(fates.lost[0].command, "RPUSH q lost");
  EXPECT_EQ(fates.lost[1].command, "DEL gone");
  EXPECT_EQ(fates.acknowledged, 6u);
  EXPECT_EQ(fates.unknown, 0u);
}

TEST(Writes, ARestartLosesWhatWasNotSavedButNotWhatWasFlushed) {
  SteppedRoom room(Offer::kSingle);
  room.Ask(0, "SET flushed 1\r\nFLUSHALL\r\nSELECT 3\r\nSET a 1\r\nSAVE\r\nSET a 2\r\n");
  room.Order("kill 7000");
  EXPECT_EQ(room.cluster().writes().Judge().unknown, 3u);
  room.Order("restart 7000");
  room.Order("wait settled");
  EXPECT_THAT(room.Order("writes"),
              testing::ContainsRegex(R"("unknown":0,"lost":.."command":"SET a 2"[^}]*}],)"));
}

TEST(Offers, AnEndpointAndASentinelGoOnAfterAKill) {
  SteppedRoom endpoint(Offer::kEndpoint);
  EXPECT_EQ(endpoint.Ask(4, "SET a 1\r\n"), "+OK\r\n");
  endpoint.Order("kill key:a");
  EXPECT_EQ(endpoint.Ask(4, "GET a\r\n"), "$1\r\n1\r\n");
  endpoint.Order("wait settled");  // a new primary serves reads before it takes writes
  EXPECT_THAT(endpoint.Order("writes"), HasSubstr(kNothingWrong));

  SteppedRoom sentinel(Offer::kSentinel);
  const std::string where = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster\r\n";
  EXPECT_EQ(sentinel.Ask(4, where), "*2\r\n$9\r\n127.0.0.1\r\n$4\r\n7000\r\n");
  sentinel.Order("kill zone:a");
  sentinel.Order("wait settled");
  EXPECT_THAT(sentinel.Ask(4, where), HasSubstr(std::to_string(7000 + sentinel.primary())));
  EXPECT_NE(sentinel.primary(), 0u);
}

}  // namespace
}  // namespace norn::scenarios
