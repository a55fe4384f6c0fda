// Counts what a command makes executors do for each other, with 4 and with 64 threads. ci/process/instructions_test.py counts
// instructions as well. The last tests check that the caches which spare this work never show in a reply.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/testbed/tests/server_testing.h"

namespace norn::scenarios {
namespace {

using ::testing::HasSubstr;

// A connection on a fiber of the clients' machine.
class CostClient {
 public:
  CostClient(env::Env& env, const std::string& address) : env_(env), wire_(address) {
    CHECK(wire_.Connect(env, kLimit));
  }

  // Returns the last reply.
  net::Reply Call(const std::vector<Words>& commands) {
    const auto replies = wire_.Call(env_, commands, kLimit);
    CHECK(replies.has_value());
    for (const net::Reply& reply : *replies) EXPECT_FALSE(reply.IsError()) << reply.text;
    return replies->back();
  }
  net::Reply One(const Words& command) { return Call(std::vector<Words>{command}); }
  void Sleep(Duration span) {
    const Instant until = env_.clock().Now() + span;
    while (env_.clock().Now() < until) env_.executor().Park(until);
  }

 private:
  static constexpr Duration kLimit = Duration::Seconds(20);

  env::Env& env_;
  Wire wire_;
};

class ThreadCostTest : public SeededWorldTest {
 protected:
  using Body = std::function<void(CostClient&)>;

  size_t StartServer(size_t threads, ServerOptions options) {
    ServerHost& host = AddServer(fmt::format("node{}", hosts_.size()), threads, std::move(options));
    host.Start();
    CHECK(Await([&host] { return host.serving(); }));
    return hosts_.size() - 1;
  }

  // Runs each body with a connection of its own, all at the same time.
  void Play(size_t server, const std::vector<Body>& bodies) {
    size_t ended = 0;
    for (const Body& body : bodies) {
      world_.Start(world_.AddNode({.name = fmt::format("client{}", clients_++)}),
                   [&, server](env::Env& env) {
                     CostClient client(env, Address(server));
                     body(client);
                     ++ended;
                   });
    }
    CHECK(Await([&] { return ended == bodies.size(); }));
  }

  uint64_t WorkOf(size_t server) {
    const auto& shared = hosts_[server]->node()->executors().shared_writes();
    return shared.looks + shared.posts * kLooksPerPost;
  }

  // Returns the work for one run of each row.
  std::vector<uint64_t> Measure(size_t threads, const std::vector<std::vector<Words>>& rows) {
    const size_t server = StartServer(
        threads, {{"shards-per-thread", "16"}, {"maxmemory", "1gb"}, {"appendonly", "yes"}});
    std::vector<uint64_t> work;
    Play(server, {[&](CostClient& client) {
           client.One({"MSET", "a", "1", "b", "2", "c", "3"});
           for (const std::vector<Words>& row : rows) {
             client.Call(row);
             client.Sleep(Duration::Seconds(2));  // housekeeping has seen what that changed
             uint64_t least = UINT64_MAX;         // a round of housekeeping may fall into a run
             for (int run = 0; run < 8; ++run) {
               const uint64_t before = WorkOf(server);
               client.Call(row);
               least = std::min(least, WorkOf(server) - before);
             }
             work.push_back(least);
           }
         }});
    return work;
  }

  static constexpr uint64_t kLooksPerPost = 50;
  int clients_ = 0;
};

TEST_P(ThreadCostTest, CommandsDoNotVisitEveryShardOrThread) {
  const std::vector<std::vector<Words>> rows = {
      {{"MGET", "a", "b", "c"}},
      {{"MULTI"}, {"SET", "a", "1"}, {"SET", "b", "2"}, {"EXEC"}},
      {{"DBSIZE"}},
      {{"SET", "new", "1"}, {"DBSIZE"}, {"DEL", "new"}},
      {{"RANDOMKEY"}},
      {{"SCAN", "0"}},
      {{"INFO"}},
      {{"INFO", "all"}},
      {{"CLIENT", "INFO"}},
      {{"CLIENT", "TRACKING", "ON"}, {"CLIENT", "TRACKING", "OFF"}},
      {{"SUBSCRIBE", "news"}, {"UNSUBSCRIBE"}},
      {{"PUBSUB", "NUMSUB", "news"}, {"PUBSUB", "NUMPAT"}},
  };
  const std::vector<uint64_t> few = Measure(4, rows);
  const std::vector<uint64_t> many = Measure(64, rows);
  // Flags take a look for each 32 shards, and INFO takes two for each thread. To visit the 960 further shards takes 1,920.
  constexpr uint64_t kMoreMax = 1000;
  for (size_t i = 0; i < rows.size(); ++i) {
    EXPECT_LE(many[i], few[i] + kMoreMax) << ::testing::PrintToString(rows[i]);
  }
}

TEST_P(ThreadCostTest, AnIdleServerVisitsFewShards) {
  const size_t server =
      StartServer(16, {{"shards-per-thread", "64"}, {"maxmemory", "1gb"}, {"activedefrag", "no"}});
  Play(server, {[&](CostClient& client) {
         std::vector<Words> writes;
         writes.reserve(2000);
         for (int i = 0; i < 2000; ++i)
           writes.push_back({"SET", fmt::format("k{}", i), "v", "EX", "600"});
         client.Call(writes);
         client.Sleep(Duration::Seconds(4));
         const uint64_t before = WorkOf(server);
         client.Sleep(Duration::Seconds(2));
         EXPECT_LT(WorkOf(server) - before,
                   10 * 1024);  // to visit each shard in each round takes 40 * 1024
       }});
}

TEST_P(ThreadCostTest, KeysOfARestingThreadExpireInTime) {
  const size_t server = StartServer(8, {});
  Play(server, {[&](CostClient& client) {
         client.Sleep(Duration::Seconds(3));
         for (const int ttl_ms : {50, 1500}) {
           for (int i = 0; i < 40; ++i) {
             client.One({"SET", fmt::format("k{}", i), "v", "PX", std::to_string(ttl_ms)});
           }
           client.Sleep(Duration::Millis(ttl_ms + 350));
           EXPECT_EQ(client.One({"DBSIZE"}).text, "0") << ttl_ms;
         }
       }});
}

TEST_P(ThreadCostTest, ReadsAndPlainWritesLetOtherThreadsRest) {
  constexpr uint64_t kThreads = 16;
  constexpr uint64_t kRounds = 30;
  const size_t server = StartServer(kThreads, {});
  std::vector<Words> requests;
  for (int i = 0; i < 100; ++i) {
    requests.push_back({"SET", fmt::format("k{}", i), "v"});
    requests.push_back({"GET", fmt::format("k{}", i)});
  }
  Play(server, {[&](CostClient& client) {
         const auto count_posts = [&](const std::vector<Words>& of_round) {
           const auto& shared = hosts_[server]->node()->executors().shared_writes();
           const uint64_t before = shared.posts;
           for (uint64_t round = 0; round < kRounds; ++round) {
             client.Call(of_round);
             client.Sleep(Duration::Millis(100));
           }
           return shared.posts - before;
         };
         client.Call(requests);
         client.Sleep(Duration::Seconds(3));
         const uint64_t without_keys = count_posts({{"PING"}});
         // To wake the other threads takes a post for each of them in each round.
         EXPECT_LT(count_posts(requests), without_keys + kRounds * kThreads / 4);
         for (int i = 0; i < 100; ++i) client.One({"PEXPIRE", fmt::format("k{}", i), "50"});
         client.Sleep(Duration::Millis(400));
         EXPECT_EQ(client.One({"DBSIZE"}).text, "0");
       }});
}

TEST_P(ThreadCostTest, KeyCountsNeverShowHalfOfACommand) {
  const size_t server = StartServer(4, {});
  Play(server, {[](CostClient& client) { client.One({"MSET", "x0", "1", "y0", "1"}); }});
  constexpr int kRounds = 150;
  const auto renames = [](const std::string& name) -> Body {
    return [name](CostClient& client) {
      for (int i = 0; i < kRounds; ++i) {
        client.One({"RENAME", fmt::format("{}{}", name, i), fmt::format("{}{}", name, i + 1)});
      }
    };
  };
  const Body counts = [](CostClient& client) {
    for (int i = 0; i < kRounds; ++i) EXPECT_EQ(client.One({"DBSIZE"}).text, "2");
  };
  const Body reports = [](CostClient& client) {
    for (int i = 0; i < kRounds / 3; ++i) {
      EXPECT_THAT(client.One({"INFO", "keyspace"}).text, HasSubstr("db0:keys=2,"));
      EXPECT_FALSE(client.One({"RANDOMKEY"}).IsNull());
      client.One({"SCAN", "0"});
    }
  };
  Play(server, {renames("x"), renames("y"), counts, reports});
}

TEST_P(ThreadCostTest, InfoShowsWhatARestingThreadHasJustRun) {
  const size_t server = StartServer(4, {});
  Play(server, {[](CostClient& client) {
         client.One({"INFO", "all"});
         client.Sleep(Duration::Seconds(3));
       }});
  for (int gets = 1; gets <= 8; ++gets) {
    Play(server, {[](CostClient& client) { client.One({"GET", "missing"}); }});
    Play(server, {[gets](CostClient& client) {
           const std::string info = client.One({"INFO", "all"}).text;
           EXPECT_THAT(info, HasSubstr(fmt::format("keyspace_misses:{}\r\n", gets)));
           EXPECT_THAT(info, HasSubstr(fmt::format("cmdstat_get:calls={},", gets)));
         }});
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ThreadCostTest, ::testing::Values(1, 2));

}  // namespace
}  // namespace norn::scenarios
