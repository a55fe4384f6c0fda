// Links of the cluster bus that no member owns.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "scenarios/testbed/tests/server_testing.h"

namespace norn::scenarios {
namespace {

class UnownedBusLinks : public SeededWorldTest {};

TEST_P(UnownedBusLinks, EndWhenTheirHostDiesBeforeItSpeaks) {
  ServerHost& host = AddServer("node", 1, {{"cluster-enabled", "yes"}});
  host.Start();
  ASSERT_TRUE(Await([&host] { return host.serving(); }));
  bool has_link = false;
  world_.Start(world_.AddNode({.name = "monitoring"}), [&](env::Env& env) {
    Wire wire(Address(0));
    CHECK(wire.Connect(env, kPatience));
    for (;;) {
      const std::string info = wire.Call(env, {{"INFO", "clients"}}, kPatience).value()[0].text;
      has_link = info.find("cluster_connections:1\r\n") != std::string::npos;
      env.executor().Park(env.clock().Now() + Duration::Seconds(1));
    }
  });
  sim::Node* const caller = world_.AddNode({.name = "caller"});
  world_.Start(caller, [&](env::Env& env) {
    const auto stream = env.network().Connect(
        fmt::format("{}:{}", host.node()->ip(), kServerPort + 10000), Instant::Never());
    CHECK(stream.ok());
    env.executor().Park(Instant::Never());
  });
  ASSERT_TRUE(Await([&] { return has_link; }));
  world_.Crash(caller, {.host_alive = false});
  EXPECT_TRUE(Await([&] { return !has_link; }));
}

INSTANTIATE_TEST_SUITE_P(Seeds, UnownedBusLinks, ::testing::Values(1));

}  // namespace
}  // namespace norn::scenarios
