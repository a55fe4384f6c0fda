#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/tools/serve/control_session.h"
#include "scenarios/tools/serve/orders.h"
#include "scenarios/tools/serve/pace.h"
#include "scenarios/tools/serve/served_cluster.h"

namespace norn::scenarios {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr WallTime kDate{1'800'000'000'000'000};
constexpr Duration kPatience = Duration::Seconds(20);
const std::vector<uint16_t> kPorts = {7000, 7001, 7002, 7003, 7004, 7005};

class Serve : public testing::Test {
 protected:
  Serve() { EXPECT_EQ(cluster_.Form(kDate).message(), ""); }

  // What a client that came to a node's port reads after it sent this.
  std::string Ask(size_t node, const std::string& bytes) {
    const std::shared_ptr<Line> tunnel = cluster_.Connect(node, ++tags_);
    cluster_.relay().Send(*tunnel, bytes);
    const Instant until = cluster_.now() + kPatience;
    while (tunnel->received().empty() && tunnel->far() == Tunnel::Far::kOpen) {
      if (cluster_.now() >= until) return "no answer";
      cluster_.AdvanceTo(cluster_.now() + Duration::Millis(1));
    }
    std::string text(tunnel->received());
    if (text.empty()) text = tunnel->far() == Tunnel::Far::kReset ? "reset" : "end";
    cluster_.relay().Close(*tunnel);
    return text;
  }

  // Of the control port.
  std::string Say(const std::string& bytes) {
    ControlSession session(orders_);
    session.Take(bytes);
    const Instant until = cluster_.now() + kPatience * 2;
    for (session.Look(); session.waits() && cluster_.now() < until; session.Look()) {
      cluster_.AdvanceTo(cluster_.now() + Duration::Millis(1));
    }
    return session.output();
  }

  uint64_t tags_ = 100;
  const Scenario scenario_ = ServedByDefault();
  ServedCluster cluster_{scenario_, 1, kPorts, NornServerFactory()};
  Orders orders_{cluster_};
};

TEST_F(Serve, ClientsAreToldTheRealPorts) {
  EXPECT_EQ(Ask(0, "SET a 1\r\n"), "-MOVED 15495 127.0.0.1:7002\r\n");
  EXPECT_EQ(Ask(2, "SET a 1\r\n"), "+OK\r\n");
  for (const char* question : {"CLUSTER SLOTS\r\n", "CLUSTER SHARDS\r\n", "CLUSTER NODES\r\n"}) {
    const std::string answer = Ask(1, question);
    EXPECT_THAT(answer, HasSubstr("127.0.0.1")) << question;
    EXPECT_THAT(answer, HasSubstr("7005")) << question;
    EXPECT_THAT(answer, testing::Not(HasSubstr("10.0.0."))) << question;
  }
}

TEST_F(Serve, DatesAreTheCallers) {
  EXPECT_THAT(Ask(0, "TIME\r\n"), HasSubstr("\r\n1800000000\r\n"));
}

TEST_F(Serve, ReplicaTakesOverFromAKilledPrimary) {
  EXPECT_EQ(Ask(2, "SET a 1\r\n"), "+OK\r\n");
  EXPECT_EQ(Say("wait settled\r\n"), "+OK\r\n");
  EXPECT_EQ(Say("kill key:a\r\n"), "+OK\r\n");
  EXPECT_TRUE(cluster_.Refuses(2));
  EXPECT_EQ(Ask(2, "GET a\r\n"), "reset");
  EXPECT_EQ(Say("wait settled\r\n"), "+OK\r\n");
  const std::optional<size_t> heir = cluster_.OwnerOf(KeySlot("a"));
  ASSERT_TRUE(heir.has_value());
  EXPECT_NE(*heir, 2u);
  EXPECT_EQ(Ask(*heir, "GET a\r\n"), "$1\r\n1\r\n");
  EXPECT_EQ(Say("heal\r\nwait settled\r\n"), "+OK\r\n+OK\r\n");
  EXPECT_EQ(cluster_.PrimaryOf(2), heir);
  EXPECT_THAT(Say("report\r\n"), HasSubstr("order: kill key:a"));
}

TEST_F(Serve, FailoverByOrderSwapsRoles) {
  EXPECT_EQ(Say("failover 7000\r\nwait settled\r\n"), "+OK\r\n+OK\r\n");
  EXPECT_FALSE(cluster_.IsPrimary(0));
}

TEST_F(Serve, SlotsMoveWithTheirKeys) {
  EXPECT_EQ(Ask(2, "SET a 1\r\n"), "+OK\r\n");
  EXPECT_EQ(Say("reshard 15495-15495 7000\r\n"), "+OK\r\n");
  EXPECT_EQ(Ask(0, "GET a\r\n"), "$1\r\n1\r\n");
}

TEST_F(Serve, SettledMeansWithoutThoseThatAreCutOff) {
  EXPECT_EQ(Say("isolate 7000 for 5s\r\nwait settled\r\n"), "+OK\r\n+OK\r\n");
  EXPECT_TRUE(cluster_.IsPrimary(5));
  EXPECT_EQ(Say("pause 7001\r\nwait settled\r\n"), "+OK\r\n+OK\r\n");
  EXPECT_TRUE(cluster_.IsPrimary(3));
}

TEST_F(Serve, ClientsOfEitherProtocolGiveOrders) {
  EXPECT_THAT(Say("HELLO 3 SETNAME x\r\n"), StartsWith("%7\r\n$6\r\nserver\r\n$8\r\nnorn-sim\r\n"));
  EXPECT_THAT(Say("hello 2\r\n"), StartsWith("*14\r\n"));
  EXPECT_THAT(Say("HELLO 4\r\n"), StartsWith("-NOPROTO"));
  EXPECT_THAT(Say("HELLO 3\r\norders\r\n"), HasSubstr("partition NODE..."));
}

// Its kernel sends again what nobody acknowledged, to a machine that knows nothing of the connection.
TEST_F(Serve, ClientsOfASilentMachineAreResetOnceItIsBack) {
  const auto waiting = cluster_.Connect(0, 1);
  cluster_.relay().Send(*waiting, "PING\r\n");
  cluster_.AdvanceTo(cluster_.now() + Duration::Seconds(1));
  EXPECT_EQ(waiting->received(), "+PONG\r\n");
  EXPECT_EQ(Say("kill 7000 silent\r\n"), "+OK\r\n");
  cluster_.relay().Send(*waiting, "PING\r\n");
  cluster_.AdvanceTo(cluster_.now() + Duration::Seconds(10));
  EXPECT_EQ(waiting->far(), Tunnel::Far::kOpen);
  EXPECT_EQ(Say("restart 7000\r\n"), "+OK\r\n");
  cluster_.AdvanceTo(cluster_.now() + Duration::Seconds(2));
  EXPECT_EQ(waiting->far(), Tunnel::Far::kReset);
}

TEST_F(Serve, JumpsExpireKeys) {
  EXPECT_EQ(Ask(2, "SET a 1 EX 60\r\n"), "+OK\r\n");
  EXPECT_EQ(Say("jump 61s\r\n"), "+OK\r\n");
  EXPECT_EQ(Ask(2, "GET a\r\n"), "$-1\r\n");
}

TEST_F(Serve, WhatLastsEndsAfterItsSpan) {
  EXPECT_EQ(Say("pause 7002 for 100ms\r\n"), "+OK\r\n");
  EXPECT_EQ(cluster_.host(2).node()->state(), sim::NodeState::kPaused);
  EXPECT_EQ(Ask(2, "PING\r\n"), "+PONG\r\n");
  EXPECT_EQ(Say("slow 50ms for 1s\r\n"), "+OK\r\n");
  const Instant begun = cluster_.now();
  EXPECT_EQ(Ask(2, "PING\r\n"), "+PONG\r\n");
  EXPECT_GE(cluster_.now() - begun, Duration::Millis(100));
}

TEST_F(Serve, ErrorsSayWhatToWrite) {
  EXPECT_THAT(Say("explode\r\n"), StartsWith("-ERR no such order: explode"));
  EXPECT_THAT(Say("kill 7009\r\n"), StartsWith("-ERR no such node: 7009; there are 7000 7001"));
  EXPECT_THAT(Say("kill\r\n"), StartsWith("-ERR which node?"));
  EXPECT_THAT(Say("pause 7000 for ever\r\n"), StartsWith("-ERR no span of time: ever"));
  EXPECT_THAT(Say("slow\r\n"), StartsWith("-ERR how slow?"));
  EXPECT_THAT(Say("slow 20ms 1\r\n"), StartsWith("-ERR no such node: 1;"));
  EXPECT_THAT(Say("jump\r\n"), StartsWith("-ERR how far?"));
  EXPECT_THAT(Say("reshard 5 7000\r\nreshard\r\n"), HasSubstr("-ERR reshard takes slots"));
  EXPECT_THAT(Say("wait\r\n"), StartsWith("-ERR what for?"));
}

TEST_F(Serve, SpeaksHttp) {
  EXPECT_THAT(Say("GET /nodes HTTP/1.1\r\nHost: x\r\n\r\n"),
              testing::AllOf(StartsWith("HTTP/1.1 200 OK\r\nContent-Type: application/json"),
                             HasSubstr(R"("port":7003,"state":"up","role":"replica","primary":)")));
  EXPECT_THAT(Say("GET /kill/7000 HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 405 "));
  EXPECT_FALSE(cluster_.Refuses(0));
  EXPECT_THAT(Say("POST /kill/node0 HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_TRUE(cluster_.Refuses(0));
  EXPECT_THAT(Say("POST / HTTP/1.1\r\nContent-Length: 12\r\n\r\nrestart 7000"),
              StartsWith("HTTP/1.1 200 OK"));
  EXPECT_FALSE(cluster_.Refuses(0));
  EXPECT_THAT(Say("POST /pause/key%3aa/for/1s HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_THAT(Say("POST /explode HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 400 "));
}

TEST(ServedScenario, FaultsComeAtTheSameTimesWhateverClientsDo) {
  const auto scenario = ParseScenario(R"(
name = "cut"
[cluster]
shards = 3
[workload]
read = 1
[faults]
crash = { every = "2s", lasts = "500ms" }
partition = { every = ["1s", "3s"], lasts = "300ms" }
)",
                                      "cut.toml");
  ASSERT_TRUE(scenario.ok()) << scenario.status().message();
  std::vector<std::string> runs;
  for (const bool busy : {false, true}) {
    ServedCluster cluster(*scenario, 5, kPorts, NornServerFactory());
    ASSERT_EQ(cluster.Form(kDate).message(), "");
    std::string text;
    if (busy) cluster.relay().Send(*cluster.Connect(0, 0), "PING\r\n");
    cluster.AdvanceTo(cluster.now() + Duration::Seconds(6));
    for (const ServedCluster::Event& event : cluster.events()) {
      if (event.text.find("(scenario)") == std::string::npos) continue;
      text += std::to_string((event.at - cluster.formed_at()).ns) + " " + event.text + "\n";
    }
    runs.push_back(text);
  }
  EXPECT_THAT(runs[0], HasSubstr("crash (scenario)"));
  EXPECT_EQ(runs[0], runs[1]);
}

TEST(Pace, FollowsAndGoesOnFromWhereTheWorldIs) {
  Pace pace(Instant{0}, Instant{1000}, 2);
  EXPECT_EQ(pace.At(Instant{500}, Instant{1000}, 2), Instant{2000});
  const Instant ahead = Instant{0} + Duration::Seconds(60);
  EXPECT_EQ(pace.At(Instant{600}, ahead, 2), ahead);
  EXPECT_EQ(pace.At(Instant{700}, ahead, 2), ahead + Duration::Nanos(200));
}

}  // namespace
}  // namespace norn::scenarios
