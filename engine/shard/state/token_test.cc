#include "engine/shard/locks/token.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "engine/fiber/fiber_set.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/locks/contention.h"
#include "engine/shard/locks/turn_queue.h"
#include "engine/shard/state/token_set.h"

namespace norn {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Executors that run, by hand and in turn, what is runnable.
class TurnExecutors : public env::Executor {
 public:
  explicit TurnExecutors(size_t count) {
    for (size_t i = 0; i < count; ++i) fibers_.push_back(std::make_unique<FiberSet>(64 * 1024));
  }

  size_t Count() const override { return fibers_.size(); }
  size_t Current() const override { return current_; }
  void Post(size_t to, env::Task* task) override { posts_.push_back({to, task}); }
  void Spawn(void (*body)(void*), void (*drop)(void*), void* argument) override {
    Here().Spawn(body, drop, argument);
  }
  env::FiberId Self() const override { return fibers_[current_]->Self(); }
  env::ParkResult Park(Instant deadline) override { return Here().Park(deadline); }
  void Wake(env::FiberId fiber) override { Here().Wake(fiber); }
  void Yield() override { Here().Yield(); }
  uint64_t CompareAndSwap(env::SharedWord* word, uint64_t expected, uint64_t desired) override {
    return word->Exchange(expected, desired);
  }

  // Time passes, and those who waited for it go on.
  void Pass(Duration span) {
    now = now + span;
    for (const auto& fibers : fibers_) fibers->FireDeadlines(now);
    RunAll();
  }
  Instant now = Instant() + Duration::Seconds(1);

  // Starts a fiber there and runs all that can run.
  void Go(size_t executor, std::function<void()> body) {
    current_ = executor;
    SpawnFiber(*this, std::move(body));
    RunAll();
  }
  void RunAll() {
    for (bool any = true; any;) {
      any = false;
      for (current_ = 0; current_ < Count(); ++current_) {
        for (; Here().HasReady(); any = true) Here().RunOne();
      }
      if (posts_.empty()) continue;
      const auto [to, task] = posts_.front();
      posts_.pop_front();
      current_ = to;
      task->run(task);
      any = true;
    }
  }

 private:
  FiberSet& Here() { return *fibers_[current_]; }

  std::vector<std::unique_ptr<FiberSet>> fibers_;
  std::deque<std::pair<size_t, env::Task*>> posts_;
  size_t current_ = 0;
};

struct TokenTest : ::testing::Test {
  // A fiber that notes when it has the token, and gives it back at once.
  void Want(size_t executor, int name) {
    executors.Go(executor, [this, name] {
      EXPECT_EQ(token.Take(executors, false), BusyWith::kNothing);
      order.push_back(name);
      token.Release(executors);
    });
  }

  TurnExecutors executors{2};
  Token token;
  std::vector<int> order;
};

TEST_F(TokenTest, AFreeTokenIsHadAtOnceByWhoeverAsks) {
  Want(1, 1);
  Want(0, 2);
  EXPECT_THAT(order, ElementsAre(1, 2));
  EXPECT_FALSE(token.IsHeld(executors));
  EXPECT_EQ(token.waits().count, 0u);
}

TEST_F(TokenTest, ThoseWhoWaitHaveItInTheirOrderWhereverTheyAre) {
  ASSERT_TRUE(token.TryTake(executors));
  EXPECT_FALSE(token.TryTake(executors));
  for (int i = 0; i < 6; ++i) Want(static_cast<size_t>(i * 7 % 3 % 2), i);
  EXPECT_THAT(order, IsEmpty());
  token.Release(executors);
  EXPECT_TRUE(token.IsHeld(executors)) << "nobody gets in between";
  EXPECT_FALSE(token.TryTake(executors));
  executors.RunAll();
  EXPECT_THAT(order, ElementsAre(0, 1, 2, 3, 4, 5));
  EXPECT_FALSE(token.IsHeld(executors));
  EXPECT_EQ(token.waits().count, 6u);
}

TEST_F(TokenTest, WhoComesWhileOthersWaitIsBehindThem) {
  ASSERT_TRUE(token.TryTake(executors));
  Want(1, 1);
  executors.Go(0, [this] {
    token.Take(executors, false);
    order.push_back(2);
    for (const int name : {4, 5}) {
      SpawnFiber(executors, [this, name] {
        token.Take(executors, false);
        order.push_back(name);
        token.Release(executors);
      });
    }
    executors.Yield();
    token.Release(executors);
  });
  Want(1, 3);
  token.Release(executors);
  executors.RunAll();
  EXPECT_THAT(order, ElementsAre(1, 2, 3, 4, 5));
}

TEST_F(TokenTest, ABusyHolderKeepsOnlyThoseWaitingWhoHaveTo) {
  std::vector<BusyWith> answers;
  const auto client = [&] {
    answers.push_back(token.Take(executors, true));
    if (answers.back() == BusyWith::kNothing) token.Release(executors);
  };
  ASSERT_TRUE(token.TryTake(executors));
  executors.Go(1, client);
  Want(0, 1);
  executors.Go(0, client);
  Want(1, 2);
  EXPECT_THAT(answers, IsEmpty());
  token.MarkBusy(executors, BusyWith::kScript);
  executors.RunAll();
  EXPECT_THAT(answers, ElementsAre(BusyWith::kScript, BusyWith::kScript));
  executors.Go(1, client);
  EXPECT_THAT(answers, ElementsAre(BusyWith::kScript, BusyWith::kScript, BusyWith::kScript));
  Want(0, 3);
  EXPECT_THAT(order, IsEmpty());
  token.Release(executors);
  executors.RunAll();
  EXPECT_THAT(order, ElementsAre(1, 2, 3));
  executors.Go(1, client);
  EXPECT_EQ(answers.back(), BusyWith::kNothing) << "the next holder is not busy";
}

TEST_F(TokenTest, VisitsTakePlaceWhenTheHolderPausesAndDoNotGetInBetween) {
  std::vector<int> seen;
  int data = 0;
  const auto visit = [&] { token.Visit(executors, [&] { seen.push_back(data); }); };
  executors.Go(1, visit);
  EXPECT_THAT(seen, ElementsAre(0)) << "it is free";
  EXPECT_FALSE(token.IsHeld(executors));
  ASSERT_TRUE(token.TryTake(executors));
  executors.Go(1, visit);
  executors.Go(0, visit);
  Want(1, 1);
  data = 1;
  EXPECT_EQ(seen.size(), 1u);
  token.ServeVisits(executors);
  executors.RunAll();
  EXPECT_THAT(seen, ElementsAre(0, 1, 1));
  EXPECT_THAT(order, IsEmpty()) << "who wants to have it waits on";
  token.MarkBusy(executors, BusyWith::kScript);
  executors.Go(1, visit);
  token.ServeVisits(executors);
  executors.RunAll();
  EXPECT_EQ(seen.size(), 4u);
  executors.Go(1, [&] { EXPECT_EQ(token.Take(executors, true), BusyWith::kScript); });
  executors.Go(0, visit);
  token.Release(executors);
  executors.RunAll();
  EXPECT_EQ(seen.size(), 5u) << "the holder ended without another pause";
  EXPECT_THAT(order, ElementsAre(1));
  EXPECT_FALSE(token.IsHeld(executors));
}

// Three shards of two executors.
struct TokenSetTest : ::testing::Test, private env::Clock {
  TokenSetTest() {
    for (uint32_t i = 0; i < 3; ++i) {
      const KeyspaceOptions options{.hash_seed = 1, .shard_index = i, .shard_count = 3};
      shards.push_back(std::make_unique<Shard>(ShardId{i}, std::make_unique<Keyspace>(options)));
      shards.back()->SetClock(*this);
      pointers.push_back(shards.back().get());
    }
  }
  Instant Now() override { return executors.now; }
  WallTime Wall() override { return {}; }
  std::vector<int> Held() {
    std::vector<int> held;
    for (const auto& shard : shards) held.push_back(shard->token().IsHeld(executors) ? 1 : 0);
    return held;
  }
  // Wants all of them, and keeps them until `done`.
  void CollectAll(size_t executor) {
    executors.Go(executor, [this] {
      TokenSet tokens(executors, pointers.data());
      tokens.Collect({0, 1, 2});
      ++collected;
      while (!done) executors.Park(Instant::Never());
    });
  }

  // A collector waits for shard 2, which the test holds. When it gets that, shard 0 is held, and then shard 2 again.
  void FoilAttempt() {
    for (const size_t shard : {0, 2}) {
      ASSERT_TRUE(shards[shard]->token().TryTake(executors));
      shards[2 - shard]->token().Release(executors);
      executors.RunAll();
    }
  }

  TurnExecutors executors{2};
  std::vector<std::unique_ptr<Shard>> shards;
  std::vector<Shard*> pointers;
  int collected = 0;
  bool done = false;
};

struct OvertakingTest : TokenSetTest {
  void Want(size_t executor) {
    executors.Go(executor, [this] {
      token.Take(executors, false);
      ++collected;
      token.Release(executors);
    });
  }
  // Releases the token and takes it again before a waiter runs. Returns false if it was handed over.
  bool Overtake() {
    token.Release(executors);
    const bool taken = token.TryTake(executors);
    executors.RunAll();
    return taken;
  }

  Token& token = shards[1]->token();
};

TEST_F(OvertakingTest, ANewcomerOvertakesAWaiterUntilThatStarves) {
  ASSERT_TRUE(token.TryTake(executors));
  Want(1);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Overtake());
  executors.Pass(Token::kStarving);
  EXPECT_FALSE(Overtake());
  EXPECT_EQ(collected, 1);
}

TEST_F(OvertakingTest, HandOffsAreSpacedButLossesAreBounded) {
  ASSERT_TRUE(token.TryTake(executors));
  executors.Go(1, [this] { token.Take(executors, false); });  // the test releases it
  Want(1);
  ASSERT_TRUE(Overtake());
  executors.Pass(Token::kStarving);
  ASSERT_FALSE(Overtake());
  for (uint32_t i = 0; i < Token::kLateLossesMax; ++i) ASSERT_TRUE(Overtake());
  EXPECT_FALSE(Overtake());
  EXPECT_EQ(collected, 1);
}

TEST_F(OvertakingTest, OneReleaseReachesTheWaitersOfAllExecutors) {
  ASSERT_TRUE(token.TryTake(executors));
  for (size_t i = 0; i < 300; ++i) Want(i % 3 % 2);
  ASSERT_TRUE(Overtake());
  token.Release(executors);
  executors.RunAll();
  EXPECT_EQ(collected, 300);
}

TEST_F(OvertakingTest, AWokenWaiterThatIsRefusedStrandsNoOther) {
  ASSERT_TRUE(token.TryTake(executors));
  executors.Go(1, [this] { EXPECT_EQ(token.Take(executors, true), BusyWith::kScript); });
  Want(0);
  token.Release(executors);
  ASSERT_TRUE(token.TryTake(executors));
  token.MarkBusy(executors, BusyWith::kScript);
  executors.RunAll();
  token.Release(executors);
  executors.RunAll();
  EXPECT_EQ(collected, 1);
}

TEST_F(TokenSetTest, WhoWaitsLongForOneTokenKeepsNoOtherFromAnybody) {
  ASSERT_TRUE(shards[1]->token().TryTake(executors));
  CollectAll(0);
  EXPECT_THAT(Held(), ElementsAre(0, 1, 0));
  executors.Pass(Duration::Seconds(100));
  EXPECT_THAT(Held(), ElementsAre(0, 1, 0));
  shards[1]->token().Release(executors);
  executors.RunAll();
  EXPECT_EQ(collected, 1);
  EXPECT_THAT(Held(), ElementsAre(1, 1, 1));
}

TEST_F(TokenSetTest, OneLongCommandAfterAnotherKeepsACollectorOnlyUntilItsPatienceIsLonger) {
  ASSERT_TRUE(shards[2]->token().TryTake(executors));
  CollectAll(0);
  for (int i = 0; i < TokenSet::kAttemptsWithoutPatience; ++i) FoilAttempt();
  EXPECT_THAT(Held(), ElementsAre(1, 1, 1));
  executors.Pass(TokenSet::kPatience);
  EXPECT_THAT(Held(), ElementsAre(0, 0, 1));
  FoilAttempt();
  executors.Pass(TokenSet::kPatience);
  EXPECT_THAT(Held(), ElementsAre(1, 1, 1)) << "twice as patient as before";
  shards[2]->token().Release(executors);
  EXPECT_FALSE(shards[2]->token().TryTake(executors)) << "it is handed over";
  executors.RunAll();
  EXPECT_EQ(collected, 1);
}

// No time passes in these tests unless they say so: nothing depends on a collector's patience.
struct ScriptLockTest : TokenSetTest {
  // A script that takes further shards when the test tells it to.
  struct Script {
    std::vector<uint32_t> next;
    env::FiberId fiber;
    size_t executor = 0;
    bool began = false;
    bool ends = false;
    int ticks = 0;
  };

  void Start(Script& script, size_t executor, std::vector<uint32_t> declared) {
    script.executor = executor;
    executors.Go(executor, [this, &script, declared] {
      script.fiber = executors.Self();
      TokenSet tokens(executors, pointers.data());
      tokens.AllowGrowth(WallTime{5000});
      tokens.Collect(declared);
      script.began = true;
      for (; !script.ends; executors.Park(Instant::Never())) {
        for (const uint32_t shard : script.next) {
          EXPECT_EQ(tokens.Grow(shard, false, [&] { ++script.ticks; }), BusyWith::kNothing);
        }
        script.next.clear();
      }
    });
  }
  void Grow(Script& script, uint32_t shard) {
    script.next = {shard};
    executors.Go(script.executor, [&] { executors.Wake(script.fiber); });
  }
  void End(Script& script) {
    script.ends = true;
    executors.Go(script.executor, [&] { executors.Wake(script.fiber); });
  }
  void RunCommand(std::vector<uint32_t> wanted) {
    executors.Go(1, [this, wanted] {
      TokenSet tokens(executors, pointers.data());
      tokens.Collect(wanted);
      ++collected;
    });
  }
};

TEST_F(ScriptLockTest, ScriptsRunOneAtATimeAndCommandsOnOtherShardsGoOn) {
  Script first;
  Script second;
  Start(first, 0, {2});
  Start(second, 1, {1});
  EXPECT_FALSE(second.began);
  RunCommand({0, 1});
  EXPECT_EQ(collected, 1);
  Grow(first, 1);
  EXPECT_THAT(Held(), ElementsAre(0, 1, 1));
  End(first);
  EXPECT_TRUE(second.began);
  End(second);
  EXPECT_THAT(Held(), ElementsAre(0, 0, 0));
}

TEST_F(ScriptLockTest, ACollectorGivesWayToAScriptThatWaitsForIt) {
  Script script;
  ASSERT_TRUE(shards[2]->token().TryTake(executors));
  RunCommand({0, 2});
  for (int i = 1; i < TokenSet::kAttemptsWithoutPatience; ++i) FoilAttempt();
  ASSERT_TRUE(shards[0]->token().TryTake(executors));
  shards[2]->token().Release(executors);
  executors.RunAll();
  Start(script, 0, {2});
  shards[0]->token().Release(executors);
  executors.RunAll();
  EXPECT_THAT(Held(), ElementsAre(1, 0, 1));
  Grow(script, 0);
  EXPECT_THAT(script.next, IsEmpty());
  RunCommand({1, 2});
  EXPECT_THAT(Held(), ElementsAre(1, 0, 1)) << "so does one that comes later";
  EXPECT_EQ(collected, 0);
  End(script);
  EXPECT_EQ(collected, 2);
}

TEST_F(ScriptLockTest, EveryTokenExcludesAScriptThatHoldsNoneYet) {
  Script script;
  Start(script, 0, {});
  RunCommand({0, 1, 2});
  EXPECT_EQ(collected, 0);
  EXPECT_THAT(Held(), ElementsAre(0, 0, 0));
  End(script);
  EXPECT_EQ(collected, 1);
}

TEST_F(ScriptLockTest, AStreamOfScriptsDoesNotStarveACollector) {
  // Each script holds the shard that the collector waits for, and then takes the one that it has.
  std::deque<Script> scripts(1);
  Start(scripts.back(), 0, {2});
  RunCommand({0, 2});
  while (collected == 0 && scripts.size() < 20) {
    Script& running = scripts.back();
    Grow(running, 0);
    executors.Pass(Token::kStarving);
    Script& next = scripts.emplace_back();
    Start(next, 0, {2});
    // A command holds shard 0 when the collector gets shard 2, so it has to begin again.
    bool command_ends = false;
    env::FiberId command;
    executors.Go(0, [&] {
      command = executors.Self();
      TokenSet tokens(executors, pointers.data());
      tokens.Collect({0});
      while (!command_ends) executors.Park(Instant::Never());
    });
    End(running);
    command_ends = true;
    executors.Go(0, [&] { executors.Wake(command); });
  }
  EXPECT_EQ(collected, 1);
  End(scripts.back());
}

TEST_F(ScriptLockTest, AScriptThatWaitsKeepsItsTokensAndIsCalledBack) {
  ASSERT_TRUE(shards[0]->token().TryTake(executors));
  Script script;
  Start(script, 0, {2});
  Grow(script, 0);
  executors.Pass(Duration::Seconds(1));
  executors.Pass(Duration::Seconds(1));
  EXPECT_EQ(script.ticks, 2);
  EXPECT_THAT(Held(), ElementsAre(1, 0, 1));
  shards[0]->token().Release(executors);
  executors.RunAll();
  EXPECT_THAT(script.next, IsEmpty());
  End(script);
}

TEST_F(ScriptLockTest, ActiveExpiryStopsAtTheTimeOfTheScript) {
  ScriptLock& lock = *shards[0]->script_lock();
  Script script;
  Start(script, 0, {});
  EXPECT_EQ(lock.ExpiryTime(executors, 100), 5);
  End(script);
  EXPECT_EQ(lock.ExpiryTime(executors, 100), 100);
}

TEST(HotShardsTest, FindsAFrequentShardAndForgetsIt) {
  HotShards hot(16, 1024);
  for (uint32_t i = 0; i < 5000; ++i) hot.Count(i % 20 == 0 ? 7 : i * 37 % 1024);
  EXPECT_TRUE(hot.Contains(7));
  EXPECT_FALSE(hot.Contains(8));
  for (uint32_t i = 0; i < 5000; ++i) hot.Count(i * 37 % 1024);
  EXPECT_FALSE(hot.Contains(7));
}

struct TurnQueueTest : ::testing::Test, env::Clock {
  Instant Now() override { return executors.now; }
  WallTime Wall() override { return {}; }

  // Starts a fiber that notes when its turn begins, and then works for `span`.
  void Work(int name, Duration span) {
    executors.Go(0, [this, name, span] {
      turns.Run(executors, *this, [&] {
        begun.push_back(name);
        for (const Instant end = Now() + span; Now() < end;) executors.Park(end);
      });
    });
  }

  TurnExecutors executors{1};
  TurnQueue turns;
  std::vector<int> begun;
};

TEST_F(TurnQueueTest, EachBeginsWhenTheOneBeforeItEnds) {
  const Duration span = Duration::Micros(10);
  for (const int name : {1, 2, 3}) Work(name, span);
  EXPECT_THAT(begun, ElementsAre(1));
  executors.Pass(span);
  Work(4, span);
  EXPECT_THAT(begun, ElementsAre(1, 2));
  executors.Pass(span);
  executors.Pass(span);
  EXPECT_THAT(begun, ElementsAre(1, 2, 3, 4));
}

TEST_F(TurnQueueTest, LongWorkLosesItsTurnAndDoesNotEndTheNext) {
  const Duration more = Duration::Micros(10);
  for (const int name : {1, 2, 3}) Work(name, TurnQueue::kTurnMax + more);
  executors.Pass(TurnQueue::kTurnMax);
  EXPECT_THAT(begun, ElementsAre(1, 2));
  executors.Pass(more);
  EXPECT_THAT(begun, ElementsAre(1, 2));
  executors.Pass(TurnQueue::kTurnMax - more);
  EXPECT_THAT(begun, ElementsAre(1, 2, 3));
}

}  // namespace
}  // namespace norn
