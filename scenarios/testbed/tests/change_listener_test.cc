// A listener to changes of keys in whole nodes of a cluster: every way to a key passes it, and none twice.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/words.h"
#include "net/node_host.h"
#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/tests/server_testing.h"
#include "sim/world.h"

namespace norn::scenarios {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

// Keys by name; "*": all keys of the database, "slot": all of a slot.
class Changes final : public ChangeListener {
 public:
  void KeyChanged(DbIndex, std::string_view key) override { names_.emplace_back(key); }
  void DbChanged(DbIndex) override { names_.emplace_back("*"); }
  void SlotCleared(DbIndex, SlotId slot) override {
    names_.push_back(fmt::format("slot {}", slot.value));
  }
  std::vector<std::string> Take() { return std::exchange(names_, {}); }

 private:
  std::vector<std::string> names_;
};

class ListenersInACluster : public ::testing::Test {
 protected:
  struct Machine {
    sim::Node* node = nullptr;
    std::unique_ptr<net::NodeHost> host = nullptr;
    std::vector<std::unique_ptr<Changes>> changes = {};  // by shard
    bool ready = false;

    std::string address() const { return node->ip() + ":6379"; }
    std::vector<std::string> Take() {
      std::vector<std::string> names;
      for (const auto& of_shard : changes) {
        for (std::string& name : of_shard->Take()) names.push_back(std::move(name));
      }
      return names;
    }
  };

  ListenersInACluster() : world_({.seed = 1, .fabric = {}, .log_sink = {}}) {
    for (Machine* machine : {&source_, &target_, &replica_}) {
      machine->node = world_.AddNode({.name = fmt::format("node{}", world_.nodes().size())});
      world_.Start(machine->node, [machine](env::Env& env) {
        config::Config config;
        config.options.protected_mode = false;
        config.options.cluster_enabled = true;
        config.options.repl_diskless_sync_delay = 0;
        machine->host = std::make_unique<net::NodeHost>(env, config);
        EXPECT_TRUE(machine->host->Start().ok());
        Node& node = machine->host->node();
        for (uint32_t shard = 0; shard < node.shard_count(); ++shard) {
          machine->changes.push_back(std::make_unique<Changes>());
          node.state(0).keyspaces[shard]->set_change_listener(machine->changes.back().get());
        }
        machine->ready = true;
      });
    }
  }
  ~ListenersInACluster() override { scenarios::StopNodes(world_); }

  // As a client's fiber, to its end.
  void Run(const std::function<void(env::Env&)>& body) {
    const auto all_ready = [this] { return source_.ready && target_.ready && replica_.ready; };
    ASSERT_TRUE(world_.RunUntil(all_ready, world_.now() + Duration::Seconds(10)));
    bool done = false;
    world_.Start(world_.AddNode({.name = "client"}), [&](env::Env& env) {
      body(env);
      done = true;
    });
    EXPECT_TRUE(world_.RunUntil([&] { return done; }, world_.now() + Duration::Seconds(300)));
  }
  static net::Reply Call(env::Env& env, Machine& at, const std::string& line) {
    Words words;
    EXPECT_TRUE(SplitWords(line, &words));
    Wire wire(at.address());
    EXPECT_TRUE(wire.Connect(env, Duration::Seconds(1)));
    auto replies = wire.Call(env, {words}, Duration::Seconds(5));
    return replies ? (*replies)[0] : net::Reply();
  }
  static void Sleep(env::Env& env, Duration span) {
    const Instant until = env.clock().Now() + span;
    while (env.clock().Now() < until) env.executor().Park(until);
  }
  static void Await(env::Env& env, Machine& at, const std::string& line, const std::string& text) {
    for (int i = 0; i < 600; ++i) {
      if (Call(env, at, line).text.find(text) != std::string::npos) return;
      Sleep(env, Duration::Millis(50));
    }
    ADD_FAILURE() << line << " never says " << text;
  }
  void MakeCluster(env::Env& env) {
    Call(env, source_, "CLUSTER ADDSLOTSRANGE 0 16383");
    for (Machine* other : {&target_, &replica_}) {
      Call(env, source_, fmt::format("CLUSTER MEET {} 6379", other->node->ip()));
    }
    for (Machine* machine : {&source_, &target_, &replica_}) {
      Await(env, *machine, "CLUSTER INFO", "cluster_known_nodes:3");
      Await(env, *machine, "CLUSTER INFO", "cluster_state:ok");
    }
  }
  std::vector<std::string> ChangesBy(env::Env& env, const std::string& line) {
    source_.Take();
    const net::Reply reply = Call(env, source_, line);
    EXPECT_FALSE(reply.IsError()) << line << ": " << reply.text;
    return source_.Take();
  }

  sim::World world_;
  Machine source_, target_, replica_;
};

TEST_F(ListenersInACluster, HearOfCommandsDeadlinesAndEviction) {
  Run([this](env::Env& env) {
    MakeCluster(env);
    EXPECT_THAT(ChangesBy(env, "SET {a}s v"), ElementsAre("{a}s"));
    EXPECT_THAT(ChangesBy(env, "GET {a}s"), IsEmpty());
    EXPECT_THAT(ChangesBy(env, "RPUSH {a}l 1"), ElementsAre("{a}l"));
    EXPECT_THAT(ChangesBy(env, "JSON.SET {a}j $ 1"), ElementsAre("{a}j"));
    EXPECT_THAT(ChangesBy(env, "BF.ADD {a}b 1"), ElementsAre("{a}b"));
    EXPECT_THAT(ChangesBy(env, "RENAME {a}l {a}m"), UnorderedElementsAre("{a}l", "{a}m"));
    EXPECT_THAT(ChangesBy(env,
                          "EVAL \"redis.call('incr', KEYS[1]) return redis.call('del', "
                          "KEYS[2])\" 2 {a}n {a}m"),
                ElementsAre("{a}n", "{a}m"));
    EXPECT_THAT(ChangesBy(env, "PEXPIRE {a}s 5"), ElementsAre("{a}s"));
    Sleep(env, Duration::Seconds(2));
    EXPECT_THAT(source_.Take(), ElementsAre("{a}s"));  // housekeeping deletes it
    Call(env, source_, "CONFIG SET maxmemory-policy allkeys-random");
    Call(env, source_, "CONFIG SET maxmemory 1");
    Sleep(env, Duration::Seconds(2));
    EXPECT_THAT(source_.Take(), UnorderedElementsAre("{a}j", "{a}b", "{a}n"));
    Call(env, source_, "CONFIG SET maxmemory 0");
    Call(env, source_, "SET {a}s v");
    EXPECT_EQ(ChangesBy(env, "FLUSHALL"), std::vector<std::string>(source_.changes.size(), "*"));
  });
}

TEST_F(ListenersInACluster, HearOfCopiesAndWhatFollowsThem) {
  Run([this](env::Env& env) {
    MakeCluster(env);
    Call(env, source_, "SET {a}s v");
    replica_.Take();
    Call(env, replica_, "CLUSTER REPLICATE " + Call(env, source_, "CLUSTER MYID").text);
    Await(env, replica_, "INFO replication", "master_link_status:up");
    EXPECT_EQ(replica_.Take(), std::vector<std::string>(replica_.changes.size(), "*"));
    Call(env, source_, "APPEND {a}s w");
    Call(env, source_, "LPUSH {a}l 1");
    Sleep(env, Duration::Seconds(1));
    EXPECT_THAT(replica_.Take(), ElementsAre("{a}s", "{a}l"));
  });
}

TEST_F(ListenersInACluster, HearOfSlotsThatMove) {
  Run([this](env::Env& env) {
    MakeCluster(env);
    Call(env, source_, "SET {a}s v");
    Call(env, source_, "RPUSH {a}l 1 2 3");
    Call(env, source_, "SET other v");
    source_.Take();
    target_.Take();
    const std::string slot = Call(env, source_, "CLUSTER KEYSLOT {a}").text;
    Call(env, source_,
         fmt::format("CLUSTER MIGRATESLOTS SLOTSRANGE {} {} NODE {}", slot, slot,
                     Call(env, target_, "CLUSTER MYID").text));
    for (int i = 0; i < 200 && Call(env, target_, "GET {a}s").text != "v"; ++i) {
      Sleep(env, Duration::Millis(50));
    }
    Sleep(env, Duration::Seconds(5));
    EXPECT_THAT(target_.Take(), UnorderedElementsAre("{a}s", "{a}l"));
    EXPECT_THAT(source_.Take(), ElementsAre("slot " + slot));
    EXPECT_EQ(Call(env, source_, "DBSIZE").text, "1");
  });
}

}  // namespace
}  // namespace norn::scenarios
