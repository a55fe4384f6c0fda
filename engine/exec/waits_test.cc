// Commands that wait, on real fibers: what their sessions show meanwhile, and what wakes them.

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/command/fake_node.h"
#include "engine/command/one_executor_env.h"
#include "engine/exec/dispatcher.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/fiber/fiber_set.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

// One thread whose fibers run when the test says so.
class FibersEnv : public OneExecutorEnv, private env::Entropy {
 public:
  env::Entropy& entropy() override { return *this; }

  // Runs fibers and posts until all fibers are parked. No time passes.
  void RunReady() {
    while (fibers_.HasReady() || !posts_.empty()) {
      while (fibers_.HasReady()) fibers_.RunOne();
      for (env::Task* task : std::exchange(posts_, {})) task->run(task);
    }
  }
  void PassMillis(int count) {
    for (int i = 0; i < count; ++i) {
      now = now + Duration::Millis(1);
      fibers_.FireDeadlines(now);
      RunReady();
    }
  }

  int parks = 0;

 private:
  uint64_t Next() override { return 4; }
  void Post(size_t /*to*/, env::Task* task) override { posts_.push_back(task); }
  void Spawn(void (*body)(void*), void (*drop)(void*), void* argument) override {
    fibers_.Spawn(body, drop, argument);
  }
  env::FiberId Self() const override { return fibers_.Self(); }
  env::ParkResult Park(Instant deadline) override {
    ++parks;
    return fibers_.Park(deadline);
  }
  void Wake(env::FiberId fiber) override { fibers_.Wake(fiber); }
  void Yield() override { fibers_.Yield(); }

  FiberSet fibers_{size_t{256} * 1024};
  std::vector<env::Task*> posts_;
};

class WaitingCommands : public ::testing::Test {
 protected:
  struct Client : ReplySink {
    explicit Client(ExecutorState& state) : dispatcher(state) { session.LogIn(nullptr); }
    bool Drain() override { return true; }
    std::string_view waits_for() const {
      return session.wait_reason != nullptr ? session.wait_reason : "";
    }

    Dispatcher dispatcher;
    Session session;
    ByteBuffer replies;
  };

  // Has a new client send the command, and runs until that has ended or is parked.
  Client& Start(std::vector<std::string> args) {
    Client& client = clients_.emplace_back(state_);
    SpawnFiber(env_.executor(), [&client, args = std::move(args)] {
      const std::vector<std::string_view> words(args.begin(), args.end());
      const RawCommand command{words.data(), static_cast<uint32_t>(words.size()), 100};
      ReplyWriter reply(client.replies, Resp::k2);
      client.dispatcher.Run({&command, 1}, client.session, reply, client);
    });
    env_.RunReady();
    return client;
  }

  FibersEnv env_;
  FakeNode node_;
  Partition partition_{ShardId{0}, std::make_unique<Keyspace>(KeyspaceOptions{.hash_seed = 1})};
  Partition* partitions_[1] = {&partition_};
  Keyspace* keyspaces_[1] = {&partition_.keyspace()};
  ExecutorState state_{
      env_, node_, 0, config::Config(), partitions_, keyspaces_, KeyMap{.hash_seed = 1}};
  std::deque<Client> clients_;
};

TEST_F(WaitingCommands, ShowEachReasonInTurnAndNoneAtTheEnd) {
  LockSet locks(env_.executor(), state_.partitions);
  ASSERT_TRUE(locks.TryTake(0));
  const Client& client = Start({"SET", "k", "v"});
  EXPECT_EQ(client.waits_for(), "lock");
  EXPECT_FALSE(client.session.paused);

  state_.pause = {PauseMode::kWrite, Instant::Never()};
  locks.Release();
  env_.RunReady();
  EXPECT_EQ(client.waits_for(), "pause");
  EXPECT_TRUE(client.session.paused);
  EXPECT_EQ(Start({"GET", "k"}).replies.view(), "$-1\r\n");

  state_.pause = {};
  state_.waits.WakeAll("pause");
  env_.RunReady();
  EXPECT_EQ(client.replies.view(), "+OK\r\n");
  EXPECT_EQ(client.waits_for(), "");
  EXPECT_FALSE(client.session.paused);
}

TEST_F(WaitingCommands, ShowOnlyTheOutermostReason) {
  Session session;
  Wait("keys", session, [&] {
    Wait("lock", session, [&] { EXPECT_STREQ(session.wait_reason, "keys"); });
    EXPECT_STREQ(session.wait_reason, "keys");
  });
  EXPECT_EQ(session.wait_reason, nullptr);
}

TEST_F(WaitingCommands, AreWokenByTheEndOfACopyThatAnotherWriterEncodes) {
  std::string value;
  value.resize(100'000, 'v');
  Start({"SET", "k", value});
  Keyspace& keyspace = partition_.keyspace();
  const auto held =
      keyspace.held().Hold(*keyspace.db(DbIndex{0}).FindAny(keyspace.MakeKey("k")),
                           [](const Entry&, ByteBuffer&, HeldValue::Step cut) { cut(); });
  WaitQueue slow_writer(env_.executor());
  SpawnFiber(env_.executor(),
             [&] { held->ReadForWriter([&] { slow_writer.Wait(Instant::Never()); }); });
  const Client& client = Start({"APPEND", "k", "v"});
  env_.PassMillis(120);
  EXPECT_EQ(client.waits_for(), "held_value");
  EXPECT_LE(env_.parks, 5);

  slow_writer.WakeAll();
  env_.RunReady();
  EXPECT_EQ(client.replies.view(), ":100001\r\n");
}

TEST_F(WaitingCommands, LetOneOfThemMeasureMemoryAndAreWokenByRelief) {
  constexpr int kWaiters = 20;
  state_.config.options.maxmemory = 100 << 20;
  state_.config.options.memory_limit = 140 << 20;
  SetBudgetFlag(state_, BudgetFlag::kPeerIsBehind, true);
  RefreshBudget(state_);
  ASSERT_TRUE(state_.budget.writes_wait);
  int ended = 0;
  for (int i = 0; i < kWaiters; ++i) {
    SpawnFiber(env_.executor(), [&, i] {
      Session session;
      // The first waiter measures, and must pass that duty on when its time is up.
      AwaitRelief("memory", state_, session,
                  i == 0 ? env_.now + Duration::Millis(10) : Instant::Never(),
                  [&] { return state_.budget.writes_wait; });
      ++ended;
    });
  }
  env_.RunReady();
  env_.PassMillis(100);
  EXPECT_EQ(ended, 1);
  EXPECT_LE(env_.parks, 100 + kWaiters + 1);

  SetBudgetFlag(state_, BudgetFlag::kPeerIsBehind, false);
  env_.PassMillis(1);
  EXPECT_EQ(ended, kWaiters);
}

}  // namespace
}  // namespace norn
