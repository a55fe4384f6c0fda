// What a shard that stays down costs the clients of an endpoint that also use other shards.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "scenarios/testbed/tests/server_testing.h"

namespace norn::scenarios {
namespace {

// Three shards and a proxy. The third shard has the key "a", and the first the key "b".
class DeadShardAtEndpoint : public SeededWorldTest {
 protected:
  static constexpr size_t kDead = 2;
  static constexpr size_t kProxy = 3;
  static constexpr int kEndpointPort = 6380;
  static constexpr Duration kNodeTimeout = Duration::Seconds(1);
  static constexpr Duration kEndpointTimeout = Duration::Seconds(10);
  // Until the cluster has declared a silent node failed, and a second for its restart.
  static constexpr Duration kDetection = Duration::Seconds(4);
  static constexpr Duration kPrompt = Duration::Millis(200);

  // Runs `body` on a new machine, until it ends.
  void RunClient(const std::function<void(env::Env&)>& body) {
    bool ended = false;
    world_.Start(world_.AddNode({.name = fmt::format("client{}", clients_++)}), [&](env::Env& env) {
      body(env);
      ended = true;
    });
    CHECK(world_.RunUntil([&] { return ended; }, world_.now() + Duration::Seconds(600)));
  }

  static std::vector<net::Reply> Ask(env::Env& env, Wire& wire,
                                     const std::vector<Words>& commands) {
    CHECK(wire.Connect(env, kPatience));
    return wire.Call(env, commands, kPatience).value();
  }

  // Repeats the command until the reply's text contains `wanted`.
  void Insist(const std::string& address, const Words& command, std::string_view wanted = "OK") {
    RunClient([&](env::Env& env) {
      Wire wire(address);
      while (Ask(env, wire, {command})[0].text.find(wanted) == std::string::npos) {
        env.executor().Park(env.clock().Now() + kPrompt);
      }
    });
  }

  size_t AddMember(ServerOptions options = {}) {
    options.insert(options.end(), {{"cluster-enabled", "yes"},
                                   {"cluster-node-timeout", std::to_string(kNodeTimeout.millis())},
                                   {"cluster-require-full-coverage", "no"},
                                   {"endpoint-port", std::to_string(kEndpointPort)},
                                   {"endpoint-timeout", std::to_string(kEndpointTimeout.millis())},
                                   {"repl-diskless-sync-delay", "0"},
                                   {"appendonly", "yes"},
                                   {"appendfsync", "always"}});
    const size_t number = hosts_.size();
    ServerHost& host = AddServer(fmt::format("node{}", number), 1 + GetParam() % 3, options);
    host.Start();
    CHECK(Await([&host] { return host.serving(); }));
    if (number > 0) {
      Insist(Address(0), {"CLUSTER", "MEET", host.node()->ip(), std::to_string(kServerPort)});
    }
    return number;
  }

  std::string Endpoint(size_t server) const {
    return fmt::format("{}:{}", hosts_[server]->node()->ip(), kEndpointPort);
  }

  void SetUp() override {
    for (const int first : {0, 5462, 10924}) {
      const std::string last = std::to_string(std::min(first + 5461, 16383));
      Insist(Address(AddMember()), {"CLUSTER", "ADDSLOTSRANGE", std::to_string(first), last});
    }
    AddMember({{"endpoint-only", "yes"}});
    for (const size_t node : {size_t{0}, size_t{1}, kProxy}) {
      Insist(Endpoint(node), {"SET", "a", "third"});
      Insist(Endpoint(node), {"SET", "b", "first"});
    }
  }

  // Adds a replica of the third shard that could take over, but does not.
  void AddIdleReplica() {
    const size_t replica = AddMember({{"cluster-replica-no-failover", "yes"}});
    std::string id;
    RunClient([&](env::Env& env) {
      Wire wire(Address(kDead));
      id = Ask(env, wire, {{"CLUSTER", "MYID"}})[0].text;
    });
    Insist(Address(replica), {"CLUSTER", "REPLICATE", id});
    Insist(Address(replica), {"INFO", "replication"}, "master_link_status:up");
  }

  // Crashes the third shard's primary. Clients of the proxy and of the first shard's endpoint then read both keys in one pipeline,
  // on old and new connections. Returns the time from the crash to the end of the last pipeline that was delayed.
  Duration CrashAndMeasureStall() {
    world_.RunFor(kDetection);  // the voters know each other
    hosts_[kDead]->Crash({.host_alive = GetParam() % 2 == 0});
    Duration stall;
    RunClient([&](env::Env& env) {
      const Instant crashed = env.clock().Now();
      std::vector<Wire> wires;
      for (const size_t node : {kProxy, size_t{0}}) wires.emplace_back(Endpoint(node));
      for (size_t round = 0; env.clock().Now() - crashed < kPatience; ++round) {
        Wire& wire = wires[round % wires.size()];
        if (round % 3 == 0) wire.Close();
        const Instant sent = env.clock().Now();
        const std::vector<net::Reply> replies = Ask(env, wire, {{"GET", "a"}, {"GET", "b"}});
        if (env.clock().Now() - sent > kPrompt) stall = env.clock().Now() - crashed;
        EXPECT_TRUE(replies[0].text.starts_with("CLUSTERDOWN")) << replies[0].text;
        EXPECT_EQ(replies[1].text, "first");
        env.executor().Park(env.clock().Now() + kPrompt);
      }
    });
    return stall;
  }

  void ExpectServiceAfterRestart() {
    hosts_[kDead]->Start();
    for (const size_t node : {kProxy, size_t{0}}) Insist(Endpoint(node), {"GET", "a"}, "third");
  }

 private:
  int clients_ = 0;
};

TEST_P(DeadShardAtEndpoint, WithoutAReplicaIsNotWaitedFor) {
  EXPECT_LT(CrashAndMeasureStall().millis(), kDetection.millis());
  ExpectServiceAfterRestart();
}

TEST_P(DeadShardAtEndpoint, WithAReplicaIsWaitedForOnce) {
  AddIdleReplica();
  const Duration stall = CrashAndMeasureStall();
  EXPECT_GE(stall.millis(), kEndpointTimeout.millis());
  EXPECT_LT(stall.millis(), (kEndpointTimeout + kDetection).millis());
  ExpectServiceAfterRestart();
}

INSTANTIATE_TEST_SUITE_P(Seeds, DeadShardAtEndpoint, ::testing::Values(1, 2));

}  // namespace
}  // namespace norn::scenarios
