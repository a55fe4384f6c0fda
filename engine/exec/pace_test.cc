// Long replies and long transactions give way: others have their turn at the thread, and where a
// read can bear it at its keys. (Between threads: scenarios/testbed/tests/node_test.cc,
// scenarios/testbed/tests/long_read_test.cc.)

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/command/fake_node.h"
#include "engine/command/one_executor_env.h"
#include "engine/exec/dispatcher.h"
#include "engine/persist/rdb_encoder.h"

namespace norn {
namespace {

// Each look at the clock takes time, and others' turns are the test's.
class TurnsEnv : public OneExecutorEnv, private env::Entropy {
 public:
  env::Entropy& entropy() override { return *this; }

  std::function<void()> others;
  Duration look = {};

 private:
  Instant Now() override { return now = now + look; }
  WallTime Wall() override { return WallTime{1'000'000'000 + now.ns / 1000}; }
  void Yield() override { others(); }
  uint64_t Next() override { return 4; }
};

class Pace : public ::testing::Test, private ReplySink {
 protected:
  Pace() : partition_(ShardId{0}, std::make_unique<Keyspace>(KeyspaceOptions{.hash_seed = 1})) {
    session_.LogIn(nullptr);
    env_.others = [this] {
      ++turns_;
      if (at_turn_) at_turn_();
      if (partition_.lock().IsHeld(env_.executor())) {
        ++held_turns_;
      } else if (write_) {
        write_(partition_.keyspace().db(DbIndex{0}));
      }
    };
  }

  std::string Run(const std::vector<std::vector<std::string>>& lines) {
    std::vector<std::vector<std::string_view>> words;
    std::vector<RawCommand> commands;
    for (const auto& line : lines) words.emplace_back(line.begin(), line.end());
    for (const auto& line : words) {
      commands.push_back({line.data(), static_cast<uint32_t>(line.size()), 100});
    }
    replies_.clear();
    ByteBuffer out;
    out_ = &out;
    ReplyWriter reply(out, session_.resp);
    dispatcher_.Run(commands, session_, reply, *this);
    Drain();
    EXPECT_FALSE(partition_.lock().IsHeld(env_.executor()));
    return replies_;
  }

  // Holds the value of the key, as a copy does that makes no progress by itself.
  std::shared_ptr<HeldValue> Hold(std::string_view name, DbIndex db = DbIndex{0}) {
    const auto encode = [](const Entry& entry, ByteBuffer& out, HeldValue::Step cut) {
      persist::RdbEncoder({}).AddEntry(entry, out, WorkPace(1000, cut));
    };
    Keyspace& keyspace = partition_.keyspace();
    return keyspace.held().Hold(*keyspace.db(db).FindAny(KeyOf(name)), encode);
  }
  // Runs a line of Lua for each `i` up to `count`.
  void Repeat(int count, const std::string& lua) {
    ASSERT_EQ(Run({{"EVAL", fmt::format("for i = 1, {} do {} end", count, lua), "0"}}), "$-1\r\n");
    turns_ = held_turns_ = 0;
  }
  std::string Dump(const std::string& key) {
    const std::string bulk = Run({{"DUMP", key}});
    turns_ = held_turns_ = 0;
    const size_t begin = bulk.find('\n') + 1;
    return bulk.substr(begin, bulk.size() - begin - 2);
  }

  Key KeyOf(std::string_view name) { return partition_.keyspace().MakeKey(name); }
  void Set(Db& db, const std::string& name, const std::string& value) {
    db.SetString(KeyOf(name), value, {}, Moment{});
  }

  TurnsEnv env_;
  int turns_ = 0;
  int held_turns_ = 0;  // of these: without the keys
  std::function<void(Db&)> write_;
  std::function<void()> at_turn_;

 private:
  bool Drain() override {
    replies_.append(out_->view());
    out_->Clear();
    return true;
  }

  FakeNode node_;
  Partition partition_;
  Partition* partitions_[1] = {&partition_};
  Keyspace* keyspaces_[1] = {&partition_.keyspace()};

 protected:
  ExecutorState state_{
      env_, node_, 0, config::Config(), partitions_, keyspaces_, KeyMap{.hash_seed = 1}};

 private:
  Dispatcher dispatcher_{state_};
  Session session_;
  ByteBuffer* out_ = nullptr;
  std::string replies_;
};

std::string Bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

TEST_F(Pace, ALongValueGivesWayAndKeepsItsLock) {
  std::string value;
  value.resize(20'000'000, 'v');
  EXPECT_EQ(Run({{"SET", "long", value}, {"SET", "short", "s"}}), "+OK\r\n+OK\r\n");
  EXPECT_EQ(turns_, 0);
  EXPECT_EQ(Run({{"GET", "short"}, {"GET", "long"}, {"GET", "short"}}),
            Bulk("s") + Bulk(value) + Bulk("s"));
  EXPECT_GE(turns_, 10);
  EXPECT_EQ(held_turns_, turns_);
}

// A list whose reply takes many steps.
struct LongList {
  LongList() {
    for (int i = 0; i < 100'000; ++i) {
      push.push_back("element-" + std::to_string(i));
      reply += Bulk(push.back());
    }
  }
  std::vector<std::string> push = {"RPUSH", "list"};
  std::string reply = "*100000\r\n";
};

TEST_F(Pace, AListOfManyElementsGivesItsLockBack) {
  const LongList list;
  Run({list.push, {"SET", "other", "0"}});
  write_ = [this](Db& db) { Set(db, "other", std::to_string(turns_)); };
  EXPECT_EQ(Run({{"GET", "other"}, {"LRANGE", "list", "0", "-1"}}), Bulk("0") + list.reply);
  EXPECT_GE(turns_, 10);
  EXPECT_EQ(held_turns_, 0);
  EXPECT_EQ(Run({{"GET", "other"}}), Bulk(std::to_string(turns_)));
}

TEST_F(Pace, ARangeStartsAgainWhenItsListIsWritten) {
  const LongList list;
  Run({list.push});
  write_ = [this](Db& db) {
    if (turns_ != 5) return;
    const Key key = KeyOf("list");
    db.Erase(key, Moment{});
    db.SetString(key, "no list", {}, Moment{});
  };
  EXPECT_TRUE(Run({{"LRANGE", "list", "0", "-1"}}).starts_with("-WRONGTYPE"));
  EXPECT_EQ(turns_, 5);
}

TEST_F(Pace, ARangeOfAListThatIsAlwaysWrittenKeepsItsLockInTheEnd) {
  const LongList list;
  Run({list.push});
  const Key key = KeyOf("list");
  write_ = [&](Db& db) { db.SetDeadline(key, db.FindAny(key), 1'000'000 + turns_); };
  EXPECT_EQ(Run({{"LRANGE", "list", "0", "-1"}}), list.reply);
  EXPECT_LE(turns_ - held_turns_, 3);
  EXPECT_GE(held_turns_, 10);
}

TEST_F(Pace, StringsOfManyKeysAreOfOneMoment) {
  constexpr int kKeys = 40'000;
  std::vector<std::string> set = {"MSET"}, get = {"MGET"};
  std::string all = "*" + std::to_string(kKeys) + "\r\n";
  for (int i = 0; i < kKeys; ++i) {
    get.push_back("key-" + std::to_string(i));
    set.insert(set.end(), {get.back(), "value"});
    all += Bulk("value");
  }
  Run({set, {"DEL", "key-39990"}});
  all.replace(all.size() - 10 * Bulk("value").size(), Bulk("value").size(), "$-1\r\n");
  write_ = [this](Db& db) {
    if (turns_ == 1) return;  // before it begins again by itself
    for (int i = 0; i < kKeys; i += 997) Set(db, "key-" + std::to_string(i), "new");
    db.Erase(KeyOf("key-39999"), Moment{});
    Set(db, "key-39990", "new");
  };
  EXPECT_TRUE(Run({get}) == all);  // too long for a comparison that is explained
  EXPECT_GE(turns_ - held_turns_, 3);
  write_ = {};
  EXPECT_EQ(Run({{"MGET", "key-0", "key-39999"}}), "*2\r\n" + Bulk("new") + "$-1\r\n");
}

TEST_F(Pace, ShortRepliesDoNot) {
  Run({{"SET", "key", std::string(60'000, 'v')}});
  Run(std::vector<std::vector<std::string>>(20, {"GET", "key"}));
  EXPECT_EQ(turns_, 0);
}

TEST_F(Pace, ATransactionGivesWayBetweenItsCommands) {
  env_.look = Duration::Micros(100);
  std::vector<std::vector<std::string>> lines(101, {"INCR", "number"});
  lines.front() = {"MULTI"};
  lines.push_back({"EXEC"});
  const std::string replies = Run(lines);
  EXPECT_TRUE(replies.ends_with(":99\r\n:100\r\n"));
  EXPECT_GE(turns_, 5);
}

TEST_F(Pace, WhatATransactionHasBegunIsNotRefusedHalfWay) {
  env_.look = Duration::Micros(100);
  std::vector<std::vector<std::string>> lines(101, {"INCR", "number"});
  lines.front() = {"MULTI"};
  lines.push_back({"EXEC"});
  at_turn_ = [this] { state_.condition.few_replicas = state_.condition.log_broken = true; };
  EXPECT_TRUE(Run(lines).ends_with(":99\r\n:100\r\n"));
  EXPECT_TRUE(state_.condition.few_replicas);
  EXPECT_TRUE(Run({{"INCR", "number"}}).starts_with("-MISCONF")) << "the next one is";
  const std::string eval = "for _ = 1, 300 do redis.call('incr', KEYS[1]) end return 'done'";
  state_.condition = {};
  EXPECT_EQ(Run({{"EVAL", eval, "1", "number"}, {"GET", "number"}}), Bulk("done") + Bulk("400"));
  EXPECT_TRUE(state_.condition.few_replicas);
}

TEST_F(Pace, NoKeyExpiresWithinATransaction) {
  std::vector<std::vector<std::string>> lines(200, {"INCR", "number"});
  lines[0] = {"SET", "key", "v", "PX", "5"};
  lines[1] = {"MULTI"};
  lines[2] = lines.back() = {"GET", "key"};
  Run(lines);
  env_.look = Duration::Micros(100);
  const std::string replies = Run({{"EXEC"}});
  EXPECT_TRUE(replies.ends_with(":196\r\n" + Bulk("v")));
  EXPECT_GE(turns_, 10) << "it took long enough";
  EXPECT_EQ(Run({{"GET", "key"}}), "$-1\r\n");
}

TEST_F(Pace, ALongPayloadIsDecodedWithoutItsLock) {
  for (const std::string fill :
       {"redis.call('ZADD', 'k', i, 'member:' .. i)",
        "redis.call('TS.ADD', 'k', i, i * 7919 % 1009)",
        "redis.pcall('CMS.INITBYDIM', 'k', 10000, 4) redis.call('CMS.INCRBY', 'k', i, 1)",
        "redis.call('APPEND', 'k', redis.sha1hex(i))",
        "redis.call('JSON.SET', 'k', '$', '[]', 'NX') redis.call('JSON.ARRAPPEND', 'k', '$', i)"}) {
    Run({{"DEL", "k"}});
    Repeat(50'000, fill);
    const std::string payload = Dump("k");
    EXPECT_EQ(Run({{"RESTORE", "k", "0", payload}, {"DEL", "k"}, {"RESTORE", "k", "0", payload}}),
              "-BUSYKEY Target key name already exists.\r\n:1\r\n+OK\r\n");
    EXPECT_GE(turns_, 4) << fill;
    EXPECT_EQ(held_turns_, 0) << fill;
    EXPECT_TRUE(Dump("k") == payload) << fill;
  }
}

TEST_F(Pace, RestoreJudgesItsKeyAndItsNodeAfterTheDecoding) {
  Repeat(50'000, "redis.call('SADD', 'set', 'member:' .. i)");
  std::string payload = Dump("set");
  write_ = [this](Db& db) { Set(db, "k", "first"); };
  EXPECT_TRUE(Run({{"RESTORE", "k", "0", payload}}).starts_with("-BUSYKEY"));
  at_turn_ = [this] { state_.condition.log_broken = true; };
  EXPECT_TRUE(Run({{"RESTORE", "k", "0", payload, "REPLACE"}}).starts_with("-MISCONF"));
  at_turn_ = nullptr;
  state_.condition = {};
  payload[1000] ^= 1;
  EXPECT_EQ(Run({{"RESTORE", "k", "0", payload, "REPLACE"}, {"GET", "k"}}),
            "-ERR DUMP payload version or checksum are wrong\r\n" + Bulk("first"));
}

TEST_F(Pace, ATransactionThatSelectsWaitsForACopyWithoutItsLocks) {
  Run({{"SELECT", "1"}});
  Repeat(10'000, "redis.call('RPUSH', 'list', 'element:' .. i)");
  const std::shared_ptr<HeldValue> held = Hold("list", DbIndex{1});
  EXPECT_TRUE(Run({{"SELECT", "0"}, {"MULTI"}, {"SELECT", "1"}, {"LPOP", "list"}, {"EXEC"}})
                  .ends_with(Bulk("element:1")));
  EXPECT_TRUE(held->ended());
  EXPECT_GE(turns_ - held_turns_, 10);
}

TEST_F(Pace, AScriptWaitsForACopyOnlyBeforeItsFirstWrite) {
  Repeat(10'000, "redis.call('RPUSH', 'list', 'element:' .. i)");
  std::shared_ptr<HeldValue> held = Hold("list");
  EXPECT_EQ(Run({{"EVAL", "redis.call('LLEN', 'list') return redis.call('LPOP', 'list')", "0"}}),
            Bulk("element:1"));
  EXPECT_TRUE(held->ended());
  EXPECT_GE(turns_ - held_turns_, 10);
  held = Hold("list");
  EXPECT_EQ(Run({{"EVAL", "redis.call('INCR', 'runs') return redis.call('LPOP', 'list')", "0"},
                 {"GET", "runs"}}),
            Bulk("element:2") + Bulk("1"));
  EXPECT_TRUE(held->ended());
}

TEST_F(Pace, ASampleWaitsForACopyOfItsRulesDestination) {
  Run({{"TS.CREATE", "source"},
       {"TS.CREATE", "sums", "ENCODING", "UNCOMPRESSED"},
       {"TS.CREATERULE", "source", "sums", "AGGREGATION", "sum", "1"}});
  Repeat(10'000, "redis.call('TS.ADD', 'source', i, i)");
  const std::shared_ptr<HeldValue> held = Hold("sums");
  EXPECT_EQ(Run({{"TS.ADD", "source", "20000", "1"}}), ":20000\r\n");
  EXPECT_TRUE(held->ended());
  EXPECT_GE(turns_ - held_turns_, 10);
}

}  // namespace
}  // namespace norn
