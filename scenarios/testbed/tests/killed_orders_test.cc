// Orders about slots, answered by a node whose process is killed in the same moment. Its machine lives, so each of them must hold
// in the next life.

#include <gtest/gtest.h>

#include <fmt/format.h>

#include <memory>
#include <string>

#include "engine/cluster/names/slot_set.h"
#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "sim/world.h"

namespace norn::scenarios {
namespace {

constexpr Duration kTimeout = Duration::Seconds(5);
constexpr Duration kPatience = Duration::Seconds(60);
constexpr int kLives = 20;
constexpr uint64_t kSlots = 8;

class KilledOrders : public ::testing::TestWithParam<uint64_t> {
 protected:
  KilledOrders() : world_({.seed = GetParam()}), factory_(NornServerFactory()) {
    host_ = std::make_unique<ServerHost>(world_, world_.AddNode({.name = "node"}), factory_,
                                         ServerOptions{{"cluster-enabled", "yes"}});
  }
  ~KilledOrders() override {
    for (const auto& node : world_.nodes()) {
      if (node->state() != sim::NodeState::kDown) world_.Stop(node.get());
    }
  }

  // Adds and deletes slots, up to the last order of each life.
  void StartOperator() {
    const std::string address = fmt::format("{}:{}", host_->node()->ip(), kServerPort);
    world_.Start(world_.AddNode({.name = "operator"}), [=, this](env::Env& env) {
      Prng prng = world_.PrngOf("orders");
      Wire wire(address);
      for (;;) {
        if (answered_ == last_ || (!wire.connected() && !wire.Connect(env, kTimeout))) {
          env.executor().Park(env.clock().Now() + Duration::Millis(10));
          continue;
        }
        const SlotId slot{static_cast<uint16_t>(prng.Below(kSlots))};
        const bool had = slots_.Contains(slot);
        const auto replies = wire.Call(
            env, {{"CLUSTER", had ? "DELSLOTS" : "ADDSLOTS", fmt::format("{}", slot.value)}},
            kTimeout);
        if (!replies) continue;
        EXPECT_EQ((*replies)[0].text, "OK");
        if (had) {
          slots_.Clear(slot);
        } else {
          slots_.Set(slot);
        }
        ++answered_;
        // As the saver's delays and syncs are, so that the end comes at any point of them.
        if (prng.Below(2) == 0) {
          env.executor().Park(env.clock().Now() + Duration::Micros(prng.Below(6000)));
        }
      }
    });
  }

  sim::World world_;
  const ServerFactory factory_;
  std::unique_ptr<ServerHost> host_;
  cluster::SlotSet slots_;
  uint64_t answered_ = 0;
  uint64_t last_ = 0;  // of this life
};

TEST_P(KilledOrders, HoldInTheNextLife) {
  Prng prng = world_.PrngOf("ends");
  for (int life = 0; life < kLives; ++life) {
    host_->Start();
    ASSERT_TRUE(world_.RunUntil([this] { return host_->serving(); }, world_.now() + kPatience))
        << host_->LastWords();
    const cluster::ClusterNode& self = host_->view()->self();
    ASSERT_EQ(cluster::ToSet(self.slots), slots_) << "life " << life;
    if (life == 0) StartOperator();
    last_ = answered_ + 1 + prng.Below(30);
    ASSERT_TRUE(world_.RunUntil([this] { return answered_ == last_; }, world_.now() + kPatience));
    host_->Crash({.unsynced = sim::UnsyncedFate::kAll});
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, KilledOrders, ::testing::Range<uint64_t>(1, 21));

}  // namespace
}  // namespace norn::scenarios
