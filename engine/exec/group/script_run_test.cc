// Scripts as a client sees them, on a node of two partitions, and what is propagated of them.

#include "engine/exec/group/script_run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/command/fake_node.h"
#include "engine/command/one_executor_env.h"
#include "engine/command/reply_value.h"
#include "engine/exec/dispatcher.h"

namespace norn {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// Both threads are this thread: what is posted runs at once.
class PostingEnv : public OneExecutorEnv, private env::Entropy {
 public:
  env::Entropy& entropy() override { return *this; }

 private:
  uint64_t Next() override { return 4; }
  WallTime Wall() override { return WallTime{1'000'000'000'000}; }
  void Post(size_t, env::Task* task) override { task->run(task); }
  env::FiberId Self() const override { return {}; }
  void Wake(env::FiberId) override {}
  void Yield() override {}
};

class DrainedSink : public ReplySink {
  bool Drain() override { return true; }
};

// Keeps commands as text, with MULTI and EXEC around those of a group.
class TextSink : public EffectSink {
 public:
  void Accept(EffectLog& effects) override {
    effects.ForEach([&](DbIndex, std::string_view bytes, bool begins, bool ends) {
      if (begins) commands.emplace_back("MULTI");
      while (!bytes.empty()) {
        std::vector<std::string> words;
        for (const ReplyValue& word : reply_value_detail::Cut(bytes).items) {
          words.push_back(word.text);
        }
        commands.push_back(fmt::format("{}", fmt::join(words, " ")));
      }
      if (ends) commands.emplace_back("EXEC");
    });
    effects.Clear();
  }
  std::vector<std::string> Take() { return std::exchange(commands, {}); }

  std::vector<std::string> commands;
};

class Scripts : public ::testing::Test {
 protected:
  Scripts() {
    session_.LogIn(nullptr);
    for (ExecutorState* state : states_) state->effect_sink = &effects_;
    while (ShardOf(here_) != 0) here_ += "x";
    while (ShardOf(there_) != 1) there_ += "x";
  }

  static std::unique_ptr<Keyspace> MakeKeyspace(uint32_t partition) {
    return std::make_unique<Keyspace>(
        KeyspaceOptions{.hash_seed = 1, .shard_index = partition, .shard_count = 2});
  }
  uint32_t ShardOf(const std::string& key) const { return kMap.ShardOf(kMap.MakeKey(key)); }

  std::string Run(std::vector<std::string> words) {
    const std::vector<std::string_view> views(words.begin(), words.end());
    const RawCommand command{views.data(), static_cast<uint32_t>(views.size()), 1};
    ByteBuffer out;
    ReplyWriter reply(out, session_.resp);
    DrainedSink sink;
    dispatcher_.Run({&command, 1}, session_, reply, sink);
    return Show(ParseReply(out.view()));
  }
  // EVAL with one key and one argument.
  std::string Eval(const std::string& script, const std::string& key, const std::string& arg) {
    return Run({"EVAL", script, "1", key, arg});
  }

  static constexpr KeyMap kMap{.hash_seed = 1, .shard_count = 2};
  PostingEnv env_;
  FakeNode node_;
  Partition first_{ShardId{0}, MakeKeyspace(0)};
  Partition second_{ShardId{1}, MakeKeyspace(1)};
  Partition* partitions_[2] = {&first_, &second_};
  Keyspace* keyspaces_[2] = {&first_.keyspace(), &second_.keyspace()};
  ExecutorState state_{env_, node_, 0, {}, partitions_, keyspaces_, kMap};
  ExecutorState other_{env_, node_, 1, {}, partitions_, keyspaces_, kMap};
  ExecutorState* states_[2] = {&state_, &other_};
  Dispatcher dispatcher_{state_};
  Session session_;
  TextSink effects_;
  std::string here_ = "a";   // a key of partition 0
  std::string there_ = "b";  // a key of partition 1
};

TEST_F(Scripts, ReplyWhatTheyReturn) {
  EXPECT_EQ(Eval("return {KEYS[1], ARGV[1]}", "k", "v"), "[$k, $v]");
  EXPECT_EQ(Run({"EVAL", "return 1", "0"}), ":1");
  EXPECT_EQ(Run({"EVAL", "return 1", "2", "k"}),
            "-ERR Number of keys can't be greater than number of args");
  EXPECT_EQ(Run({"EVAL", "return 1", "-1"}), "-ERR Number of keys can't be negative");
  EXPECT_EQ(Run({"FCALL", "nosuch", "0"}), "-ERR Function not found");
}

TEST_F(Scripts, AreKnownByTheirShaOnceTheyRanOrWereLoaded) {
  const std::string sha(View(ShaOf("return 7")));
  EXPECT_EQ(Run({"EVALSHA", sha, "0"}), "-NOSCRIPT No matching script.");
  EXPECT_EQ(Run({"SCRIPT", "LOAD", "return 7"}), "$" + sha);
  EXPECT_EQ(Run({"EVALSHA", sha, "0"}), ":7");
  EXPECT_EQ(Run({"SCRIPT", "EXISTS", sha, "nosuch"}), "[:1, :0]");
  EXPECT_EQ(Run({"SCRIPT", "FLUSH"}), "+OK");
  EXPECT_EQ(Run({"SCRIPT", "EXISTS", sha}), "[:0]");
}

TEST_F(Scripts, ArePropagatedAsOneTransactionOfTheirEffects) {
  Eval("redis.call('set', KEYS[1], ARGV[1]) redis.call('incr', KEYS[1])", here_, "1");
  EXPECT_THAT(effects_.Take(),
              ElementsAre("MULTI", "set " + here_ + " 1", "incr " + here_, "EXEC"));
  Eval("return redis.call('get', KEYS[1])", here_, "");
  EXPECT_THAT(effects_.Take(), IsEmpty());
  Eval("redis.set_repl(redis.REPL_NONE) redis.call('set', KEYS[1], ARGV[1])", here_, "1");
  EXPECT_THAT(effects_.Take(), IsEmpty());
}

// R1 and R2: what ran before the script began again has left nothing.
TEST_F(Scripts, WriteToKeysThatTheyDidNotDeclareOnce) {
  const std::string script =
      "local before = redis.call('get', KEYS[1]) redis.call('incr', KEYS[1]) "
      "redis.call('incr', ARGV[1]) return before";
  for (const auto& [declared, other] : {std::pair(here_, there_), std::pair(there_, here_)}) {
    Run({"MSET", here_, "1", there_, "1"});
    effects_.Take();
    EXPECT_EQ(Eval(script, declared, other), "$1");
    EXPECT_EQ(Run({"MGET", here_, there_}), "[$2, $2]");
    EXPECT_THAT(effects_.Take(), ElementsAre("MULTI", "incr " + declared, "incr " + other, "EXEC"));
  }
}

TEST_F(Scripts, TakeOnlyThePartitionsThatTheyTouch) {
  Run({"FUNCTION", "LOAD",
       "#!lua name=lib\n"
       "redis.register_function('add', function(_, args) return redis.call('incr', args[1]) end)"});
  ASSERT_TRUE(second_.lock().TryTake(env_.executor()));
  const std::vector<std::string> eval = {"EVAL", "return redis.call('incr', ARGV[1])", "0", here_};
  EXPECT_EQ(Run(eval), ":1");
  EXPECT_EQ(Run({"FCALL", "add", "0", here_}), ":2");
  Run({"MULTI"});
  Run(eval);
  EXPECT_EQ(Run({"EXEC"}), "[:3]");
  EXPECT_EQ(Run({"EVAL", "return redis.call('rename', ARGV[1], ARGV[1])", "0", here_}), "+OK");
  EXPECT_EQ(state_.stats.serialized_scripts, 4u);
  EXPECT_FALSE(first_.lock().IsHeld(env_.executor()));
  second_.lock().Release(env_.executor());
}

TEST_F(Scripts, SeeTheWholeKeyspaceAfterTheyHaveWritten) {
  Run({"SET", there_, "1"});
  EXPECT_EQ(Eval("redis.call('set', KEYS[1], 1) return #redis.call('scan', 0)[2]", here_, ""),
            ":2");
  EXPECT_EQ(Eval("redis.call('set', KEYS[1], 1) return #redis.call('keys', '*')", here_, ""), ":2");
}

TEST_F(Scripts, GetBusyForAPartitionOfABusyScriptIfTheyHaveNotWritten) {
  ASSERT_TRUE(second_.lock().TryTake(env_.executor()));
  second_.lock().MarkBusy(env_.executor(), BusyWith::kScript);
  EXPECT_THAT(Eval("redis.pcall('get', ARGV[1]) redis.call('set', KEYS[1], 1)", here_, there_),
              StartsWith("-BUSY"));
  EXPECT_EQ(Run({"EXISTS", here_}), ":0");
  second_.lock().Release(env_.executor());
}

TEST_F(Scripts, RunInsideOfTransactions) {
  EXPECT_EQ(Run({"MULTI"}), "+OK");
  EXPECT_EQ(Eval("redis.call('set', KEYS[1], 5) return redis.call('incr', ARGV[1])", here_, there_),
            "+QUEUED");
  EXPECT_EQ(Run({"GET", here_}), "+QUEUED");
  EXPECT_EQ(Run({"EXEC"}), "[:1, $5]");
  EXPECT_THAT(effects_.Take(),
              ElementsAre("MULTI", "set " + here_ + " 5", "incr " + there_, "EXEC"));
}

TEST_F(Scripts, MayNotDoEverything) {
  EXPECT_THAT(Eval("return redis.call('nosuch')", "k", ""),
              StartsWith("-ERR Unknown command called from script"));
  EXPECT_THAT(Eval("return redis.call('get')", "k", ""),
              StartsWith("-ERR Wrong number of args calling command from script"));
  EXPECT_THAT(Eval("return redis.call('multi')", "k", ""),
              StartsWith("-ERR This Redis command is not allowed from script"));
  EXPECT_THAT(Run({"EVAL_RO", "return redis.call('set', KEYS[1], 1)", "1", "k"}),
              StartsWith("-ERR Write commands are not allowed from read-only scripts."));
  EXPECT_EQ(Run({"EVAL_RO", "#!lua\nreturn 1", "0"}),
            "-ERR Can not execute a script with write flag using *_ro command.");
}

TEST_F(Scripts, LeaveTheSessionAsItWas) {
  EXPECT_EQ(
      Run({"EVAL", "redis.call('select', 3) redis.setresp(3) return redis.call('dbsize')", "0"}),
      ":0");
  EXPECT_EQ(session_.db, DbIndex{0});
  EXPECT_EQ(session_.resp, Resp::k2);
}

TEST_F(Scripts, OfLibrariesAreFunctions) {
  const std::string library =
      "#!lua name=lib\n"
      "redis.register_function('put', function(keys, args) return redis.call('set', keys[1], "
      "args[1]) "
      "end)\n"
      "redis.register_function{function_name='one', callback=function() return 1 end, "
      "flags={'no-writes'}}";
  EXPECT_EQ(Run({"FUNCTION", "LOAD", library}), "$lib");
  EXPECT_THAT(effects_.Take(), ElementsAre(StartsWith("FUNCTION LOAD")));
  EXPECT_THAT(Run({"FUNCTION", "LOAD", library}), HasSubstr("already exists"));
  EXPECT_EQ(Run({"FCALL", "put", "1", there_, "v"}), "+OK");
  EXPECT_EQ(Run({"GET", there_}), "$v");
  EXPECT_EQ(Run({"FCALL_RO", "one", "0"}), ":1");
  EXPECT_EQ(Run({"FCALL_RO", "put", "1", there_, "v"}),
            "-ERR Can not execute a script with write flag using *_ro command.");
  EXPECT_EQ(Run({"FUNCTION", "DELETE", "lib"}), "+OK");
  EXPECT_EQ(Run({"FCALL", "put", "1", there_, "v"}), "-ERR Function not found");
}

}  // namespace
}  // namespace norn
