// A server stops on request, also while a change of its options is still under way.

#include <gtest/gtest.h>

#include <cstdint>

#include "scenarios/testbed/tests/server_testing.h"

namespace norn::scenarios {
namespace {

class Stopping : public SeededWorldTest {};

// The seed decides how long after the change SHUTDOWN comes.
TEST_P(Stopping, ShutdownSucceedsWhileTheAofIsSwitchedOff) {
  constexpr Duration kTimeout = Duration::Seconds(5);
  ServerHost& host = AddServer("server", 1, {{"appendonly", "yes"}, {"save", "3600 1"}});
  host.Start();
  ASSERT_TRUE(Await([&host] { return host.serving(); }));
  host.disk().SlowDown(Duration::Millis(10));
  host.ExpectEnd(true);
  bool ended = false;
  world_.Start(world_.AddNode({.name = "operator"}), [&](env::Env& env) {
    Wire wire(Address(0));
    CHECK(wire.Connect(env, kTimeout));
    CHECK(wire.Call(env, {{"SET", "k", "v"}, {"CONFIG", "SET", "appendonly", "no"}}, kTimeout));
    env.executor().Park(env.clock().Now() + Duration::Millis(4 * static_cast<int64_t>(GetParam())));
    const auto replies = wire.Call(env, {{"SHUTDOWN"}}, kTimeout);
    EXPECT_FALSE(replies.has_value()) << (*replies)[0].text;
    ended = true;
  });
  EXPECT_TRUE(Await([&] { return ended && !host.serving(); }));
}

INSTANTIATE_TEST_SUITE_P(Seeds, Stopping, ::testing::Range<uint64_t>(0, 20));

}  // namespace
}  // namespace norn::scenarios
