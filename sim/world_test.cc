// One seed, one story: the promise that everything else here serves.

#include "sim/world.h"

#include <set>
#include <string>
#include <vector>

#include "sim/room_testing.h"

namespace norn::sim {
namespace {

struct Outcome {
  uint64_t hash;
  uint64_t events;
  std::vector<std::string> lines;
};

// A small story with a bit of everything: two servers of three executors, clients, files, posts,
// drift, a partition, resets, a crash and a restart.
class Story {
 public:
  Story(uint64_t seed, SchedulePolicy policy) : world({.seed = seed}) {
    NodeOptions options;
    options.executors.executors = 3;
    options.executors.policy = policy;
    for (int i = 0; i < 2; ++i) servers.push_back(world.AddNode(options));
    clients = world.AddNode({.clock = {.drift_ppm = 150}});
  }

  void Begin() {
    for (Node* server : servers) {
      world.Start(server, [](env::Env& env) { Serve(env); });
    }
    world.Start(clients, [this](env::Env& env) { Ask(env); });
    world.After(Duration::Millis(20), [this] {
      world.fabric().SetPartitioned(clients->index(), servers[0]->index(), true);
    });
    world.After(Duration::Millis(30), [this] {
      world.fabric().SetPartitioned(clients->index(), servers[0]->index(), false);
      Prng prng = world.PrngOf("reset");
      world.fabric().ResetRandom(prng);
    });
    world.After(Duration::Millis(40), [this] {
      world.Crash(servers[1], {.host_alive = false});
      world.Start(servers[1], [](env::Env& env) { Serve(env); });
    });
  }

  static void Serve(env::Env& env) {
    env::Executor& executor = env.executor();
    for (size_t i = 0; i < executor.Count(); ++i) {
      PostCall(executor, i, [&env] { SpawnFiber(env.executor(), [&env] { AcceptAll(env); }); });
    }
  }

  static void AcceptAll(env::Env& env) {
    auto listener = env.network().Listen("*:80", env::ListenOptions{});
    for (;;) {
      auto stream = (*listener)->Accept();
      if (!stream.ok()) return;
      SpawnFiber(env.executor(), [&env, held = *std::move(stream)]() mutable {
        char buf[100];
        for (int count = 0;; ++count) {
          const env::IoResult got = held->Read(std::span<char>(buf), Instant::Never());
          if (!got.ok()) return;
          if (count % 5 == 0) Remember(env, std::string_view(buf, got.bytes));
          if (Put(*held, std::string_view(buf, got.bytes)) != env::IoCode::kOk) return;
        }
      });
    }
  }

  static void Remember(env::Env& env, std::string_view data) {
    auto file = env.disk().Open("log", env::OpenMode::kCreate);
    if (!file.ok()) return;
    const auto size = (*file)->Size();
    (*file)->Write(*size, std::span<const char>(data.data(), data.size())).IgnoreError();
    (*file)->Sync().IgnoreError();
    env.Log(env::LogLevel::kNotice, "remembered");
  }

  void Ask(env::Env& env) {
    for (int i = 0; i < 6; ++i) {
      SpawnFiber(env.executor(), [this, &env, i] {
        Prng prng(env.entropy().Next());
        for (;;) {
          SleepFor(env, Duration::Micros(prng.Between(10, 2000)));
          auto stream = env.network().Connect(servers[static_cast<size_t>(i % 2)]->ip() + ":80",
                                              env.clock().Now() + Duration::Millis(5));
          if (stream.ok()) Talk(env, **stream, prng);
        }
      });
    }
  }

  void Talk(env::Env& env, env::Stream& stream, Prng& prng) {
    char buf[100];
    while (!prng.OneIn(20)) {
      if (Put(stream, "question " + std::to_string(prng.Below(100))) != env::IoCode::kOk) return;
      const Instant soon = env.clock().Now() + Duration::Millis(3);
      if (!stream.Read(std::span<char>(buf), soon).ok()) return;
      ++answers;
    }
  }

  World world;
  std::vector<Node*> servers;
  Node* clients;
  int answers = 0;
};

Outcome Play(uint64_t seed, SchedulePolicy policy = SchedulePolicy::kRandom,
             bool with_sink = false) {
  Story story(seed, policy);
  Outcome outcome{};
  if (with_sink) {
    story.world.trace().SetSink([&](std::string_view line) { outcome.lines.emplace_back(line); });
  }
  story.Begin();
  story.world.RunFor(Duration::Millis(100));
  EXPECT_GT(story.answers, 50);
  EXPECT_GT(story.world.fabric().counters().segments_held, 0u);
  EXPECT_GT(story.world.fabric().counters().resets_seen, 0u);
  outcome.hash = story.world.trace().hash();
  outcome.events = story.world.events();
  return outcome;
}

TEST(Determinism, TheSameSeedGivesTheSameEventsAgain) {
  for (const SchedulePolicy policy : {SchedulePolicy::kRandom, SchedulePolicy::kPct}) {
    for (uint64_t seed = 1; seed <= 10; ++seed) {
      const Outcome first = Play(seed, policy);
      const Outcome second = Play(seed, policy);
      EXPECT_EQ(first.hash, second.hash) << "seed " << seed;
      EXPECT_EQ(first.events, second.events) << "seed " << seed;
    }
  }
}

TEST(Determinism, DifferentSeedsDiffer) {
  std::set<uint64_t> hashes;
  for (uint64_t seed = 1; seed <= 20; ++seed) hashes.insert(Play(seed).hash);
  EXPECT_EQ(hashes.size(), 20u);
}

TEST(Determinism, WorldsSideBySideDoNotTouchEachOther) {
  const uint64_t alone = Play(3).hash;
  Story one(3, SchedulePolicy::kRandom);
  Story other(4, SchedulePolicy::kRandom);
  one.Begin();
  other.Begin();
  for (int i = 0; i < 100; ++i) {
    one.world.RunFor(Duration::Millis(1));
    other.world.RunFor(Duration::Millis(1));
  }
  EXPECT_EQ(one.world.trace().hash(), alone);
  EXPECT_NE(other.world.trace().hash(), alone);
}

TEST(Determinism, WatchingChangesNothing) {
  const Outcome watched = Play(5, SchedulePolicy::kRandom, true);
  EXPECT_EQ(watched.hash, Play(5).hash);
  EXPECT_GT(watched.lines.size(), 1000u);
  EXPECT_EQ(watched.lines, Play(5, SchedulePolicy::kRandom, true).lines);
}

TEST(Determinism, TheHashIsTheSameInEveryBuild) {
  // Recorded once; a change of the simulator's draws or records changes it, a compiler must not.
  EXPECT_EQ(Play(1).hash, 16439327459607426498ULL);
  EXPECT_EQ(Play(1, SchedulePolicy::kPct).hash, 4361184620999734306ULL);
}

// ---- the world's own calls ----

TEST(World, CallsComeAtTheirTimesFromOutsideOfAllNodes) {
  World world({.seed = 1});
  std::vector<int64_t> at;
  world.At(Instant{300}, [&] { at.push_back(world.now().ns); });
  world.After(Duration{100}, [&] {
    at.push_back(world.now().ns);
    world.After(Duration{50}, [&] { at.push_back(world.now().ns); });
  });
  world.RunFor(Duration{200});
  EXPECT_THAT(at, testing::ElementsAre(100, 150));
  EXPECT_EQ(world.now(), Instant{200});
  EXPECT_TRUE(world.Step());
  EXPECT_FALSE(world.Step());
  EXPECT_THAT(at, testing::ElementsAre(100, 150, 300));
}

TEST(World, RunUntilStopsWhenItHoldsOrTimeIsUp) {
  World world({.seed = 1});
  int count = 0;
  for (int i = 1; i <= 5; ++i) world.At(Instant{i * 100}, [&] { ++count; });
  EXPECT_TRUE(world.RunUntil([&] { return count == 2; }, Instant{1000}));
  EXPECT_EQ(world.now(), Instant{200});
  EXPECT_FALSE(world.RunUntil([&] { return count == 9; }, Instant{1000}));
  EXPECT_EQ(world.now(), Instant{1000});
  EXPECT_EQ(count, 5);
}

// A task may lie on the stack of the fiber that waits for it: a crash drops it while that stack is still there, and what
// the unwinding fiber posts as well.
TEST(World, ACrashDropsPostedTasksBeforeTheFibersThatOwnThem) {
  struct OnStack : env::Task {
    env::Executor* executor = nullptr;
    int* dropped = nullptr;
    bool post_again = true;
    ~OnStack() {
      if (!post_again) return;
      OnStack last;
      last.post_again = false;
      last.dropped = dropped;
      last.run = [](env::Task*) { FAIL() << "the node is down"; };
      last.drop = [](env::Task* task) { ++*static_cast<OnStack*>(task)->dropped; };
      executor->Post(1, &last);
    }
  };
  World world({.seed = 1});
  Node* node = world.AddNode({.executors = {.executors = 2}});
  int dropped = 0;
  world.Start(node, [&dropped](env::Env& env) {
    OnStack task;
    task.executor = &env.executor();
    task.dropped = &dropped;
    task.run = [](env::Task*) { FAIL() << "crashed before"; };
    task.drop = [](env::Task* self) { ++*static_cast<OnStack*>(self)->dropped; };
    env.executor().Post(1, &task);
    env.executor().Park(Instant::Never());
  });
  ASSERT_TRUE(
      world.RunUntil([&] { return node->executors().FiberCount() > 0 && world.events() > 0; },
                     world.now() + Duration::Seconds(1)));
  world.Crash(node);
  EXPECT_EQ(dropped, 2);
}

TEST(World, LogLinesReachTheSink) {
  std::vector<std::string> lines;
  World world({.seed = 1, .log_sink = [&](const Node& node, env::LogLevel, std::string_view line) {
                 lines.push_back(node.name() + ": " + std::string(line));
               }});
  Node* node = world.AddNode({.name = "n7"});
  world.Start(node, [](env::Env& env) { env.Log(env::LogLevel::kNotice, "Ready"); });
  world.RunFor(Duration::Millis(1));
  EXPECT_THAT(lines, testing::ElementsAre("n7: Ready"));
}

TEST(World, AnIdleNodeCostsNextToNothing) {
  World world({.seed = 1});
  Node* node = world.AddNode({});
  int ticks = 0;
  world.Start(node, [&](env::Env& env) {
    for (;; ++ticks) SleepFor(env, Duration::Millis(100));
  });
  world.RunFor(Duration::Seconds(60));
  EXPECT_GE(ticks, 599);
  EXPECT_LT(world.events(), 2000u) << "one timer and one step a tick";
}

TEST(WorldDeathTest, AFailedCheckTellsSeedNodeTimeAndEvents) {
  EXPECT_DEATH(
      {
        World world({.seed = 4711});
        Node* node = world.AddNode({.name = "unlucky"});
        world.Start(node, [](env::Env& env) {
          SleepFor(env, Duration::Millis(250));
          CHECK(false);
        });
        world.RunFor(Duration::Seconds(1));
      },
      "seed 4711, virtual time 0\\.25.*in node unlucky, executor 0.*last events");
}

TEST(World, MachinesChangeAndExchangeTheirAddresses) {
  World world({.seed = 1});
  Node* const one = world.AddNode({.ip = "10.0.0.1"});
  Node* const two = world.AddNode({.ip = "10.0.0.2"});
  world.Readdress(one, "10.0.0.9");
  world.Readdress(two, "10.0.0.9");
  EXPECT_EQ(one->ip(), "10.0.0.2");
  EXPECT_EQ(two->ip(), "10.0.0.9");
  world.Start(one, [](env::Env& env) {
    const auto listener = env.network().Listen("10.0.0.2:80", {});
    env.executor().Park(env.clock().Now() + Duration::Millis(500));
  });
  world.RunFor(Duration::Millis(1));
  std::vector<bool> reached;
  world.Start(two, [&](env::Env& env) {
    for (const char* const address : {"10.0.0.1:80", "10.0.0.2:80", "10.0.0.9:80"}) {
      reached.push_back(env.network().Connect(address, Instant::Never()).ok());
    }
  });
  world.RunFor(Duration::Seconds(1));
  EXPECT_EQ(reached, (std::vector<bool>{false, true, false}));
}

TEST(World, AConnectionOnItsWayDoesNotFollowANodeToItsNewAddress) {
  World world({.seed = 1});
  Node* const server = world.AddNode({.ip = "10.0.0.1"});
  Node* const client = world.AddNode({.ip = "10.0.0.2"});
  absl::Status connected;
  world.Start(client, [&](env::Env& env) {
    const Instant deadline = env.clock().Now() + Duration::Seconds(5);
    connected = env.network().Connect("10.0.0.1:80", deadline).status();
  });
  world.RunFor(Duration::Nanos(1));
  world.Readdress(server, "10.0.0.9");
  world.Start(server, [](env::Env& env) {
    const auto listener = env.network().Listen("0.0.0.0:80", {});
    env.executor().Park(env.clock().Now() + Duration::Seconds(10));
  });
  world.RunFor(Duration::Seconds(11));
  EXPECT_TRUE(absl::IsDeadlineExceeded(connected)) << connected;
}

}  // namespace
}  // namespace norn::sim
