#include "engine/exec/partition/locks/partition_lock.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/locks/contention.h"
#include "engine/exec/partition/locks/turn_queue.h"
#include "engine/fiber/fiber_set.h"
#include "engine/fiber/spawn.h"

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

struct LockTest : ::testing::Test {
  // A fiber that notes when it has the lock, and gives it back at once.
  void Want(size_t executor, int name) {
    executors.Go(executor, [this, name] {
      EXPECT_EQ(lock.Take(executors, false), BusyWith::kNothing);
      order.push_back(name);
      lock.Release(executors);
    });
  }

  TurnExecutors executors{2};
  PartitionLock lock;
  std::vector<int> order;
};

TEST_F(LockTest, AFreeLockIsHadAtOnceByWhoeverAsks) {
  Want(1, 1);
  Want(0, 2);
  EXPECT_THAT(order, ElementsAre(1, 2));
  EXPECT_FALSE(lock.IsHeld(executors));
  EXPECT_EQ(lock.waits().count, 0u);
}

TEST_F(LockTest, ThoseWhoWaitHaveItInTheirOrderWhereverTheyAre) {
  ASSERT_TRUE(lock.TryTake(executors));
  EXPECT_FALSE(lock.TryTake(executors));
  for (int i = 0; i < 6; ++i) Want(static_cast<size_t>(i * 7 % 3 % 2), i);
  EXPECT_THAT(order, IsEmpty());
  lock.Release(executors);
  EXPECT_TRUE(lock.IsHeld(executors)) << "nobody gets in between";
  EXPECT_FALSE(lock.TryTake(executors));
  executors.RunAll();
  EXPECT_THAT(order, ElementsAre(0, 1, 2, 3, 4, 5));
  EXPECT_FALSE(lock.IsHeld(executors));
  EXPECT_EQ(lock.waits().count, 6u);
}

TEST_F(LockTest, WhoComesWhileOthersWaitIsBehindThem) {
  ASSERT_TRUE(lock.TryTake(executors));
  Want(1, 1);
  executors.Go(0, [this] {
    lock.Take(executors, false);
    order.push_back(2);
    for (const int name : {4, 5}) {
      SpawnFiber(executors, [this, name] {
        lock.Take(executors, false);
        order.push_back(name);
        lock.Release(executors);
      });
    }
    executors.Yield();
    lock.Release(executors);
  });
  Want(1, 3);
  lock.Release(executors);
  executors.RunAll();
  EXPECT_THAT(order, ElementsAre(1, 2, 3, 4, 5));
}

TEST_F(LockTest, ABusyHolderKeepsOnlyThoseWaitingWhoHaveTo) {
  std::vector<BusyWith> answers;
  const auto client = [&] {
    answers.push_back(lock.Take(executors, true));
    if (answers.back() == BusyWith::kNothing) lock.Release(executors);
  };
  ASSERT_TRUE(lock.TryTake(executors));
  executors.Go(1, client);
  Want(0, 1);
  executors.Go(0, client);
  Want(1, 2);
  EXPECT_THAT(answers, IsEmpty());
  lock.MarkBusy(executors, BusyWith::kScript);
  executors.RunAll();
  EXPECT_THAT(answers, ElementsAre(BusyWith::kScript, BusyWith::kScript));
  executors.Go(1, client);
  EXPECT_THAT(answers, ElementsAre(BusyWith::kScript, BusyWith::kScript, BusyWith::kScript));
  Want(0, 3);
  EXPECT_THAT(order, IsEmpty());
  lock.Release(executors);
  executors.RunAll();
  EXPECT_THAT(order, ElementsAre(1, 2, 3));
  executors.Go(1, client);
  EXPECT_EQ(answers.back(), BusyWith::kNothing) << "the next holder is not busy";
}

TEST_F(LockTest, VisitsTakePlaceWhenTheHolderPausesAndDoNotGetInBetween) {
  std::vector<int> seen;
  int data = 0;
  const auto visit = [&] { lock.Visit(executors, [&] { seen.push_back(data); }); };
  executors.Go(1, visit);
  EXPECT_THAT(seen, ElementsAre(0)) << "it is free";
  EXPECT_FALSE(lock.IsHeld(executors));
  ASSERT_TRUE(lock.TryTake(executors));
  executors.Go(1, visit);
  executors.Go(0, visit);
  Want(1, 1);
  data = 1;
  EXPECT_EQ(seen.size(), 1u);
  lock.ServeVisits(executors);
  executors.RunAll();
  EXPECT_THAT(seen, ElementsAre(0, 1, 1));
  EXPECT_THAT(order, IsEmpty()) << "who wants to have it waits on";
  lock.MarkBusy(executors, BusyWith::kScript);
  executors.Go(1, visit);
  lock.ServeVisits(executors);
  executors.RunAll();
  EXPECT_EQ(seen.size(), 4u);
  executors.Go(1, [&] { EXPECT_EQ(lock.Take(executors, true), BusyWith::kScript); });
  executors.Go(0, visit);
  lock.Release(executors);
  executors.RunAll();
  EXPECT_EQ(seen.size(), 5u) << "the holder ended without another pause";
  EXPECT_THAT(order, ElementsAre(1));
  EXPECT_FALSE(lock.IsHeld(executors));
}

// Three partitions of two executors.
struct LockSetTest : ::testing::Test, private env::Clock {
  LockSetTest() {
    for (uint32_t i = 0; i < 3; ++i) {
      const KeyspaceOptions options{.hash_seed = 1, .shard_index = i, .shard_count = 3};
      partitions.push_back(
          std::make_unique<Partition>(ShardId{i}, std::make_unique<Keyspace>(options)));
      partitions.back()->SetClock(*this);
      pointers.push_back(partitions.back().get());
    }
  }
  Instant Now() override { return executors.now; }
  WallTime Wall() override { return {}; }
  std::vector<int> Held() {
    std::vector<int> held;
    for (const auto& partition : partitions)
      held.push_back(partition->lock().IsHeld(executors) ? 1 : 0);
    return held;
  }
  // Wants all of them, and keeps them until `done`.
  void CollectAll(size_t executor) {
    executors.Go(executor, [this] {
      LockSet locks(executors, pointers.data());
      locks.Collect({0, 1, 2});
      ++collected;
      while (!done) executors.Park(Instant::Never());
    });
  }

  // A collector waits for partition 2, which the test holds. When it gets that, partition 0 is held, and then partition 2 again.
  void FoilAttempt() {
    for (const size_t partition : {0, 2}) {
      ASSERT_TRUE(partitions[partition]->lock().TryTake(executors));
      partitions[2 - partition]->lock().Release(executors);
      executors.RunAll();
    }
  }

  TurnExecutors executors{2};
  std::vector<std::unique_ptr<Partition>> partitions;
  std::vector<Partition*> pointers;
  int collected = 0;
  bool done = false;
};

struct LockPoolTest : LockSetTest {
  LockPoolTest() {
    whole.UsePool();
    whole.Collect({0, 1, 2});
    whole.Release();
  }
  const std::vector<uint32_t>& Outside() { return partitions[0]->lock_pool()->outside; }

  LockSet whole{executors, pointers.data()};
};

TEST_F(LockPoolTest, OnlyLocksThatWereUsedAreOutside) {
  EXPECT_THAT(Outside(), ElementsAre());
  EXPECT_THAT(Held(), ElementsAre(0, 0, 0));
  ASSERT_TRUE(partitions[1]->lock().TryTake(executors));
  EXPECT_THAT(Held(), ElementsAre(0, 1, 0));
  partitions[1]->lock().Release(executors);
  EXPECT_THAT(Outside(), ElementsAre(1));
  whole.Collect({0, 1, 2});
  EXPECT_THAT(Held(), ElementsAre(1, 1, 1));
  for (const auto& partition : partitions) EXPECT_FALSE(partition->lock().TryTake(executors));
  whole.Release();
  EXPECT_THAT(Outside(), ElementsAre());
}

TEST_F(LockPoolTest, WaitersForPooledLocksRunWhenTheSetEnds) {
  whole.Collect({0, 1, 2});
  for (const size_t executor : {0, 1}) {
    executors.Go(executor, [this] {
      partitions[2]->lock().Take(executors, /*refusable=*/false);
      ++collected;
      partitions[2]->lock().Release(executors);
    });
  }
  EXPECT_EQ(collected, 0);
  whole.Release();
  executors.RunAll();
  EXPECT_EQ(collected, 2);
  EXPECT_THAT(Held(), ElementsAre(0, 0, 0));
}

TEST_F(LockPoolTest, ASetWaitsForALockOutsideWithoutThePool) {
  ASSERT_TRUE(partitions[1]->lock().TryTake(executors));
  executors.Go(1, [this] {
    LockSet other(executors, pointers.data());
    other.UsePool();
    other.Collect({0, 1, 2});
    ++collected;
  });
  EXPECT_THAT(Held(), ElementsAre(0, 1, 0));
  partitions[1]->lock().Release(executors);
  executors.RunAll();
  EXPECT_EQ(collected, 1);
  EXPECT_THAT(Outside(), ElementsAre());
}

TEST_F(LockPoolTest, TheSetServesAVisitOfAPooledLock) {
  whole.Collect({0, 1, 2});
  executors.Go(1, [this] { partitions[2]->lock().Visit(executors, [this] { ++collected; }); });
  EXPECT_EQ(collected, 0);
  whole.ServeVisits();
  EXPECT_EQ(collected, 1);
  whole.Release();
  executors.RunAll();
  EXPECT_THAT(Held(), ElementsAre(0, 0, 0));
}

struct OvertakingTest : LockSetTest {
  void Want(size_t executor) {
    executors.Go(executor, [this] {
      lock.Take(executors, false);
      ++collected;
      lock.Release(executors);
    });
  }
  // Releases the lock and takes it again before a waiter runs. Returns false if it was handed over.
  bool Overtake() {
    lock.Release(executors);
    const bool taken = lock.TryTake(executors);
    executors.RunAll();
    return taken;
  }

  PartitionLock& lock = partitions[1]->lock();
};

TEST_F(OvertakingTest, ANewcomerOvertakesAWaiterUntilThatStarves) {
  ASSERT_TRUE(lock.TryTake(executors));
  Want(1);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Overtake());
  executors.Pass(PartitionLock::kStarving);
  EXPECT_FALSE(Overtake());
  EXPECT_EQ(collected, 1);
}

TEST_F(OvertakingTest, HandOffsAreSpacedButLossesAreBounded) {
  ASSERT_TRUE(lock.TryTake(executors));
  executors.Go(1, [this] { lock.Take(executors, false); });  // the test releases it
  Want(1);
  ASSERT_TRUE(Overtake());
  executors.Pass(PartitionLock::kStarving);
  ASSERT_FALSE(Overtake());
  for (uint32_t i = 0; i < PartitionLock::kLateLossesMax; ++i) ASSERT_TRUE(Overtake());
  EXPECT_FALSE(Overtake());
  EXPECT_EQ(collected, 1);
}

TEST_F(OvertakingTest, OneReleaseReachesTheWaitersOfAllExecutors) {
  ASSERT_TRUE(lock.TryTake(executors));
  for (size_t i = 0; i < 300; ++i) Want(i % 3 % 2);
  ASSERT_TRUE(Overtake());
  lock.Release(executors);
  executors.RunAll();
  EXPECT_EQ(collected, 300);
}

TEST_F(OvertakingTest, AWokenWaiterThatIsRefusedStrandsNoOther) {
  ASSERT_TRUE(lock.TryTake(executors));
  executors.Go(1, [this] { EXPECT_EQ(lock.Take(executors, true), BusyWith::kScript); });
  Want(0);
  lock.Release(executors);
  ASSERT_TRUE(lock.TryTake(executors));
  lock.MarkBusy(executors, BusyWith::kScript);
  executors.RunAll();
  lock.Release(executors);
  executors.RunAll();
  EXPECT_EQ(collected, 1);
}

TEST_F(LockSetTest, WhoWaitsLongForOneLockKeepsNoOtherFromAnybody) {
  ASSERT_TRUE(partitions[1]->lock().TryTake(executors));
  CollectAll(0);
  EXPECT_THAT(Held(), ElementsAre(0, 1, 0));
  executors.Pass(Duration::Seconds(100));
  EXPECT_THAT(Held(), ElementsAre(0, 1, 0));
  partitions[1]->lock().Release(executors);
  executors.RunAll();
  EXPECT_EQ(collected, 1);
  EXPECT_THAT(Held(), ElementsAre(1, 1, 1));
}

TEST_F(LockSetTest, OneLongCommandAfterAnotherKeepsACollectorOnlyUntilItsPatienceIsLonger) {
  ASSERT_TRUE(partitions[2]->lock().TryTake(executors));
  CollectAll(0);
  for (int i = 0; i < LockSet::kAttemptsWithoutPatience; ++i) FoilAttempt();
  EXPECT_THAT(Held(), ElementsAre(1, 1, 1));
  executors.Pass(LockSet::kPatience);
  EXPECT_THAT(Held(), ElementsAre(0, 0, 1));
  FoilAttempt();
  executors.Pass(LockSet::kPatience);
  EXPECT_THAT(Held(), ElementsAre(1, 1, 1)) << "twice as patient as before";
  partitions[2]->lock().Release(executors);
  EXPECT_FALSE(partitions[2]->lock().TryTake(executors)) << "it is handed over";
  executors.RunAll();
  EXPECT_EQ(collected, 1);
}

// No time passes in these tests unless they say so: nothing depends on a collector's patience.
struct ScriptLockTest : LockSetTest {
  // A script that takes further partitions when the test tells it to.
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
      LockSet locks(executors, pointers.data());
      locks.AllowGrowth(WallTime{5000});
      locks.Collect(declared);
      script.began = true;
      for (; !script.ends; executors.Park(Instant::Never())) {
        for (const uint32_t partition : script.next) {
          EXPECT_EQ(locks.Grow(partition, false, [&] { ++script.ticks; }), BusyWith::kNothing);
        }
        script.next.clear();
      }
    });
  }
  void Grow(Script& script, uint32_t partition) {
    script.next = {partition};
    executors.Go(script.executor, [&] { executors.Wake(script.fiber); });
  }
  void End(Script& script) {
    script.ends = true;
    executors.Go(script.executor, [&] { executors.Wake(script.fiber); });
  }
  void RunCommand(std::vector<uint32_t> wanted) {
    executors.Go(1, [this, wanted] {
      LockSet locks(executors, pointers.data());
      locks.Collect(wanted);
      ++collected;
    });
  }
};

TEST_F(ScriptLockTest, ScriptsRunOneAtATimeAndCommandsOnOtherPartitionsGoOn) {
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
  ASSERT_TRUE(partitions[2]->lock().TryTake(executors));
  RunCommand({0, 2});
  for (int i = 1; i < LockSet::kAttemptsWithoutPatience; ++i) FoilAttempt();
  ASSERT_TRUE(partitions[0]->lock().TryTake(executors));
  partitions[2]->lock().Release(executors);
  executors.RunAll();
  Start(script, 0, {2});
  partitions[0]->lock().Release(executors);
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

TEST_F(ScriptLockTest, EveryLockExcludesAScriptThatHoldsNoneYet) {
  Script script;
  Start(script, 0, {});
  RunCommand({0, 1, 2});
  EXPECT_EQ(collected, 0);
  EXPECT_THAT(Held(), ElementsAre(0, 0, 0));
  End(script);
  EXPECT_EQ(collected, 1);
}

TEST_F(ScriptLockTest, AStreamOfScriptsDoesNotStarveACollector) {
  // Each script holds the partition that the collector waits for, and then takes the one that it has.
  std::deque<Script> scripts(1);
  Start(scripts.back(), 0, {2});
  RunCommand({0, 2});
  while (collected == 0 && scripts.size() < 20) {
    Script& running = scripts.back();
    Grow(running, 0);
    executors.Pass(PartitionLock::kStarving);
    Script& next = scripts.emplace_back();
    Start(next, 0, {2});
    // A command holds partition 0 when the collector gets partition 2, so it has to begin again.
    bool command_ends = false;
    env::FiberId command;
    executors.Go(0, [&] {
      command = executors.Self();
      LockSet locks(executors, pointers.data());
      locks.Collect({0});
      while (!command_ends) executors.Park(Instant::Never());
    });
    End(running);
    command_ends = true;
    executors.Go(0, [&] { executors.Wake(command); });
  }
  EXPECT_EQ(collected, 1);
  End(scripts.back());
}

TEST_F(ScriptLockTest, AScriptThatWaitsKeepsItsLocksAndIsCalledBack) {
  ASSERT_TRUE(partitions[0]->lock().TryTake(executors));
  Script script;
  Start(script, 0, {2});
  Grow(script, 0);
  executors.Pass(Duration::Seconds(1));
  executors.Pass(Duration::Seconds(1));
  EXPECT_EQ(script.ticks, 2);
  EXPECT_THAT(Held(), ElementsAre(1, 0, 1));
  partitions[0]->lock().Release(executors);
  executors.RunAll();
  EXPECT_THAT(script.next, IsEmpty());
  End(script);
}

TEST_F(ScriptLockTest, ActiveExpiryStopsAtTheTimeOfTheScript) {
  ScriptLock& lock = *partitions[0]->script_lock();
  Script script;
  Start(script, 0, {});
  EXPECT_EQ(lock.ExpiryTime(executors, 100), 5);
  End(script);
  EXPECT_EQ(lock.ExpiryTime(executors, 100), 100);
}

TEST(HotPartitionsTest, FindsAFrequentPartitionAndForgetsIt) {
  HotPartitions hot(16, 1024);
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
