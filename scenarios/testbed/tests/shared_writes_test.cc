// Counts what executors write for each other per command. More of it would limit a node with many threads, which no test here has.

#include <gtest/gtest.h>

#include <string>

#include "scenarios/testbed/tests/server_testing.h"

namespace norn::scenarios {
namespace {

class SharedWritesTest : public SeededWorldTest {
 protected:
  struct PerCommand {
    double words;
    double posts;
  };

  // Sends the command without a pipeline, in turn to each of the node's threads.
  PerCommand Measure(const Words& command, ServerOptions options = {}) {
    constexpr int kThreads = 4;
    constexpr int kCommands = 400;
    ServerHost& host = AddServer("node", kThreads, std::move(options));
    host.Start();
    CHECK(Await([&host] { return host.serving(); }));
    const sim::ExecutorSet& executors = host.node()->executors();
    sim::ExecutorSet::SharedWrites before;
    bool done = false;
    world_.Start(world_.AddNode({.name = "client"}), [&](env::Env& env) {
      const Duration timeout = Duration::Seconds(5);
      std::vector<std::unique_ptr<Wire>> wires;
      for (int i = 0; i < kThreads; ++i) {
        wires.push_back(std::make_unique<Wire>(Address(0)));
        CHECK(wires.back()->Connect(env, timeout));
      }
      before = executors.shared_writes();
      for (int i = 0; i < kCommands; ++i)
        EXPECT_TRUE(wires[i % kThreads]->Call(env, {command}, timeout));
      done = true;
    });
    CHECK(Await([&done] { return done; }));
    const sim::ExecutorSet::SharedWrites after = executors.shared_writes();
    return {static_cast<double>(after.words - before.words) / kCommands,
            static_cast<double>(after.posts - before.posts) / kCommands};
  }
};

// The token is taken and given back. The rest is housekeeping.
TEST_P(SharedWritesTest, AWriteChangesOnlyItsToken) {
  const PerCommand set = Measure({"SET", "key", "value"}, {{"hz", "1"}, {"maxmemory", "1gb"}});
  EXPECT_NEAR(set.words, 2, 0.3);
  EXPECT_LT(set.posts, 0.1);
}

// Three threads of four post the effects, ask whether they are written, and are told.
TEST_P(SharedWritesTest, ALoggedWritePostsThreeTimes) {
  const PerCommand set = Measure({"SET", "key", "value"}, {{"hz", "1"}, {"appendonly", "yes"}});
  EXPECT_NEAR(set.words, 2, 0.3);
  EXPECT_LT(set.posts, 3.1);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SharedWritesTest, ::testing::Values(1));

}  // namespace
}  // namespace norn::scenarios
