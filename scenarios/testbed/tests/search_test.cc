// Search indexes while clients write, keys expire, indexes come and go, a replica copies, and the primary crashes. Each writer has keys
// of its own, so after every write a map says exactly what a query for them must find; readers check what any reply must hold.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/words.h"
#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "sim/world.h"

namespace norn::scenarios {
namespace {

class SearchInANode : public ::testing::TestWithParam<uint64_t> {
 protected:
  static constexpr int kWriters = 3;
  static constexpr int kKeysEach = 12;
  // More than FT.CREATE reads itself, so that backfills run beside the writers.
  static constexpr int kRestingKeys = 1200;
  static constexpr Duration kLimit = Duration::Seconds(120);
  static constexpr std::string_view kSchema =
      "PREFIX 1 d: SCHEMA owner TAG n NUMERIC v VECTOR HNSW 10 TYPE UINT8 DIM 1 DISTANCE_METRIC L2 "
      "M 4 EF_CONSTRUCTION 8";

  using Numbers = std::map<std::string, int>;  // by key

  struct Client {
    // Sends the commands as one pipeline and returns the last reply.
    net::Reply Ask(const std::vector<std::string>& lines) {
      std::vector<Words> commands(lines.size());
      for (size_t i = 0; i < lines.size(); ++i) CHECK(SplitWords(lines[i], &commands[i]));
      auto replies = wire.Call(env, commands, kLimit);
      CHECK(replies);
      for (const net::Reply& reply : *replies)
        EXPECT_FALSE(reply.IsError()) << lines[0] << reply.text;
      return std::move(replies->back());
    }
    void Sleep(Duration span) {
      const Instant until = env.clock().Now() + span;
      while (env.clock().Now() < until) env.executor().Park(until);
    }

    env::Env& env;
    Wire wire;
    Prng prng;
  };

  SearchInANode()
      : world_({.seed = GetParam(), .fabric = {}, .log_sink = {}}), factory_(NornServerFactory()) {
    for (auto* host : {&primary_, &replica_}) {
      sim::NodeOptions node;
      node.name = host == &primary_ ? "primary" : "replica";
      node.executors.executors = 1 + (GetParam() + (host == &replica_ ? 1 : 0)) % 3;
      *host = std::make_unique<ServerHost>(world_, world_.AddNode(node), factory_, ServerOptions{});
      (*host)->SetOption("repl-diskless-sync-delay", "0");
    }
    primary_->SetOption("appendonly", "yes");
    primary_->SetOption("appendfsync", "always");
    primary_->SetOption("aof-use-rdb-preamble", GetParam() % 2 == 0 ? "yes" : "no");
  }
  ~SearchInANode() override {
    for (const auto& node : world_.nodes()) {
      if (node->state() != sim::NodeState::kDown) world_.Stop(node.get());
    }
  }

  void Serve(ServerHost& host) {
    host.Start();
    CHECK(world_.RunUntil([&] { return host.serving(); }, world_.now() + kLimit));
  }
  void Spawn(ServerHost& host, std::function<void(Client&)> body) {
    sim::NodeOptions options;
    options.name = fmt::format("client{}", world_.nodes().size());
    const std::string address = fmt::format("{}:{}", host.node()->ip(), kServerPort);
    const Prng prng = world_.PrngOf(options.name);
    ++running_;
    world_.Start(world_.AddNode(options),
                 [this, address, prng, body = std::move(body)](env::Env& env) {
                   Client client{env, Wire(address), prng};
                   CHECK(client.wire.Connect(env, kLimit));
                   body(client);
                   --running_;
                 });
  }
  void AwaitClients() {
    CHECK(world_.RunUntil([this] { return running_ == 0; }, world_.now() + kLimit));
  }

  // The vector is the number, too.
  static std::string Set(const std::string& key, int owner, int n) {
    return fmt::format("HSET {} owner w{} n {} v \"\\x{:02x}\"", key, owner, n, n);
  }
  // Requires rows whose first field is a number. A key that comes twice is a failure.
  static Numbers NumbersOf(const net::Reply& reply) {
    Numbers numbers;
    for (size_t at = 1; at + 1 < reply.elements.size(); at += 2) {
      const int n = std::stoi(reply.elements[at + 1].elements.at(1).text);
      EXPECT_TRUE(numbers.emplace(reply.elements[at].text, n).second) << reply.elements[at].text;
    }
    return numbers;
  }

  // Queries behind `before`, in one pipeline or transaction with it.
  void ExpectModel(Client& client, int me, std::vector<std::string> before = {}) {
    const int low = static_cast<int>(client.prng.Below(60));
    const bool knn = client.prng.OneIn(2);
    Numbers expected;
    for (const auto& [key, n] : models_[me]) {
      if (n >= low) expected[key] = knn ? n * n : n;
    }
    const bool transaction = client.prng.OneIn(4);
    if (transaction) before.insert(before.begin(), "MULTI");
    before.push_back(fmt::format(
        "FT.SEARCH idx '@owner:{{w{}}} @n:[{} inf]{} LIMIT 0 100", me, low,
        knn ? "=>[KNN 100 @v $q AS d]' PARAMS 2 q \"\\x00\" RETURN 1 d" : "' RETURN 1 n"));
    if (transaction) before.emplace_back("EXEC");
    const net::Reply last = client.Ask(before);
    const net::Reply& reply = transaction ? last.elements.back() : last;
    EXPECT_EQ(NumbersOf(reply), expected);
    EXPECT_EQ(reply.elements.at(0).text, std::to_string(expected.size()));
  }

  // Changes the model, and returns the commands that do the same.
  std::vector<std::string> Change(Client& client, int me) {
    Numbers& model = models_[me];
    const std::string key = fmt::format("d:{}:{}", me, client.prng.Below(kKeysEach));
    const std::string other = fmt::format("d:{}:{}", me, client.prng.Below(kKeysEach));
    const int n = static_cast<int>(client.prng.Below(100));
    const uint64_t choice = model.contains(key) ? client.prng.Below(9) : 8;
    if (choice < 5) {
      const int before = model.extract(key).mapped();
      if (choice == 0) return {"DEL " + key};
      if (choice == 1) return {fmt::format("HSET {} n text", key)};
      if (choice == 2)
        return {fmt::format("SET {}-s x", key), fmt::format("RENAME {}-s {}", key, key),
                "UNLINK " + key};
      if (choice == 3) {
        model[other] = before;
        return {fmt::format("RENAME {} {}", key, other)};
      }
      client.Ask({fmt::format("PEXPIRE {} 1", key)});
      client.Sleep(Duration::Millis(3));
      return {};
    }
    model[key] = n;
    return {Set(key, me, n)};
  }

  void Write(Client& client, int me) {
    for (int i = 0; i < 60 && !HasFailure(); ++i) {
      std::vector<std::string> commands = Change(client, me);
      if (!commands.empty() && client.prng.OneIn(2)) client.Ask(std::exchange(commands, {}));
      ExpectModel(client, me, commands);
    }
    --writing_;
  }

  // One writer moves keys in and out of the range as fast as it can, so that some change between the index and the reply.
  void Churn(Client& client) {
    while (writing_ > 0) {
      std::vector<std::string> commands;
      for (int i = 0; i < 4; ++i) {
        const std::string key = fmt::format("d:hot:{}", client.prng.Below(8));
        commands.push_back(Set(key, 8, static_cast<int>(client.prng.Below(100))));
      }
      client.Ask(commands);
    }
  }

  void Read(Client& client) {
    while (writing_ > 0 && !HasFailure()) {
      const net::Reply reply =
          client.Ask({"FT.SEARCH idx '@n:[30 70]' SORTBY n RETURN 1 n LIMIT 0 100"});
      const Numbers numbers = NumbersOf(reply);
      int before = 30;
      for (size_t at = 1; at < reply.elements.size(); at += 2) {
        const int n = numbers.at(reply.elements[at].text);
        EXPECT_TRUE(n >= before && n <= 70) << reply.elements[at].text << " has " << n;
        before = n;
      }
    }
  }

  // Builds a second index beside the writers, and lets it take the first one's place.
  void Reindex(Client& client) {
    client.Ask({fmt::format("FT.CREATE second {}", kSchema), "BGREWRITEAOF"});
    for (bool indexing = true; indexing;) {
      const std::vector<net::Reply> info = client.Ask({"FT.INFO second"}).elements;
      const auto named = [](const net::Reply& part) { return part.text == "indexing"; };
      indexing = (std::find_if(info.begin(), info.end(), named) + 1)->text == "1";
    }
    client.Ask({"FT.ALIASUPDATE idx second", "FT.ALTER second SCHEMA ADD more TAG"});
  }

  void ExpectAll(ServerHost& host) {
    Spawn(host, [this](Client& client) {
      for (int i = 0; i < 4 * kWriters; ++i) ExpectModel(client, i % kWriters);
      EXPECT_EQ(client.Ask({"FT.SEARCH idx @owner:{w9} LIMIT 0 0"}).elements.at(0).text,
                std::to_string(kRestingKeys));
      EXPECT_EQ(client.Ask({"FT.SEARCH idx @more:{x}"}).elements.at(0).text, "0");
      EXPECT_EQ(client.Ask({"FT._LIST"}).elements.size(), 1u);
    });
    AwaitClients();
  }

  sim::World world_;
  ServerFactory factory_;
  std::unique_ptr<ServerHost> primary_, replica_;
  Numbers models_[kWriters];
  int running_ = 0;
  int writing_ = kWriters;
};

TEST_P(SearchInANode, QueriesFindWhatWasWritten) {
  Serve(*primary_);
  Serve(*replica_);
  Spawn(*primary_, [](Client& client) {
    std::vector<std::string> commands = {fmt::format("FT.CREATE first {}", kSchema),
                                         "FT.ALIASADD idx first"};
    for (int i = 0; i < kRestingKeys; ++i)
      commands.push_back(Set(fmt::format("d:rest:{}", i), 9, 100 + i % 150));
    client.Ask(commands);
  });
  AwaitClients();
  for (int me = 0; me < kWriters; ++me)
    Spawn(*primary_, [this, me](Client& client) { Write(client, me); });
  Spawn(*primary_, [this](Client& client) { Churn(client); });
  for (int i = 0; i < 2; ++i) Spawn(*primary_, [this](Client& client) { Read(client); });
  Spawn(*primary_, [this](Client& client) { Reindex(client); });
  Spawn(*replica_, [this](Client& client) {
    client.Ask({fmt::format("REPLICAOF {} {}", primary_->node()->ip(), kServerPort)});
  });
  AwaitClients();
  Spawn(*primary_, [](Client& client) {
    EXPECT_EQ(client.Ask({"FT.DROPINDEX first", "WAIT 1 60000"}).text, "1");
  });
  AwaitClients();
  ExpectAll(*primary_);

  primary_->Crash({});
  Spawn(*replica_, [](Client& client) { client.Ask({"REPLICAOF NO ONE"}); });
  AwaitClients();
  ExpectAll(*replica_);
  Serve(*primary_);
  ExpectAll(*primary_);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SearchInANode, ::testing::Range<uint64_t>(0, 6));

}  // namespace
}  // namespace norn::scenarios
