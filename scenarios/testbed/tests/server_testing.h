#pragma once
// What tests of whole servers share: a simulated world, a server in it, and machines for its clients.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"
#include "net/node_host.h"
#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "sim/world.h"

namespace norn::scenarios {

// Stops every node that is up, which ends its fibers.
inline void StopNodes(sim::World& world) {
  for (const auto& node : world.nodes()) {
    if (node->state() != sim::NodeState::kDown) world.Stop(node.get());
  }
}

// A test whose parameter is the seed of its world.
class SeededWorldTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  static constexpr Duration kPatience = Duration::Seconds(60);  // of Await

  ~SeededWorldTest() override { StopNodes(world_); }

  // Adds a machine with a server that is not started yet.
  ServerHost& AddServer(const std::string& name, size_t threads, ServerOptions options = {}) {
    sim::Node* const node = world_.AddNode({.name = name, .executors = {.executors = threads}});
    hosts_.push_back(std::make_unique<ServerHost>(world_, node, factory_, std::move(options)));
    return *hosts_.back();
  }
  std::string Address(size_t server) const {
    return fmt::format("{}:{}", hosts_[server]->node()->ip(), kServerPort);
  }
  // Runs the world until `done`; returns false if that takes longer than kPatience.
  bool Await(const std::function<bool()>& done) {
    return world_.RunUntil(done, world_.now() + kPatience);
  }

  sim::World world_{{.seed = GetParam(), .fabric = {}, .log_sink = {}}};
  const ServerFactory factory_ = NornServerFactory();
  std::vector<std::unique_ptr<ServerHost>> hosts_;
};

// The same with one server that serves. The seed decides how many threads it has.
class OneServerTest : public SeededWorldTest {
 protected:
  static constexpr Duration kTimeout = Duration::Seconds(5);  // of one command

  explicit OneServerTest(size_t threads_max = 4) {
    ServerHost& host = AddServer("node", 1 + GetParam() % threads_max);
    host.Start();
    CHECK(Await([&host] { return host.serving(); }));
  }

  // Runs `body` on a machine of its own, with a connection to the server.
  void StartClient(const std::string& name, std::function<void(env::Env&, Wire&, Prng&)> body) {
    auto prng = std::make_shared<Prng>(world_.PrngOf(name));
    world_.Start(world_.AddNode({.name = name}),
                 [prng, address = Address(0), body = std::move(body)](env::Env& env) {
                   Wire wire(address);
                   CHECK(wire.Connect(env, kTimeout));
                   body(env, wire, *prng);
                 });
  }
};

struct OneServer {
  uint64_t seed = 1;
  size_t threads = 1;
  Duration disk_delay{0};  // of each call
  std::function<void(config::Options&)> configure = {};
};

// Starts a server at 10.0.0.1:6379 and runs each client as a fiber of a second machine, until all have ended.
inline void RunClients(const OneServer& setup,
                       const std::vector<std::function<void(env::Env&)>>& clients) {
  sim::World world({.seed = setup.seed, .fabric = {}, .log_sink = {}});
  sim::Node* server = world.AddNode({.name = "server", .executors = {.executors = setup.threads}});
  sim::Node* client_host = world.AddNode({.name = "clients"});
  server->sim_disk().SlowDown(setup.disk_delay);
  std::unique_ptr<net::NodeHost> host;
  bool ready = false;
  world.Start(server, [&](env::Env& env) {
    config::Config config;
    config.options.protected_mode = false;
    if (setup.configure) setup.configure(config.options);
    host = std::make_unique<net::NodeHost>(env, config);
    const absl::Status status = host->Start();
    EXPECT_TRUE(status.ok()) << status;
    ready = true;
  });
  ASSERT_TRUE(world.RunUntil([&] { return ready; }, Instant{Duration::Seconds(5).ns}));
  size_t ended = 0;
  world.Start(client_host, [&](env::Env& env) {
    for (const auto& body : clients) {
      SpawnFiber(env.executor(), [&env, &ended, body] {
        body(env);
        ++ended;
      });
    }
  });
  EXPECT_TRUE(world.RunUntil([&] { return ended == clients.size(); },
                             world.now() + Duration::Seconds(600)));
  world.Stop(client_host);
  world.Stop(server);
}

}  // namespace norn::scenarios
