// Clients do not wait until a server has started: health checks and monitoring ask from the first connection on.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "sim/world.h"

namespace norn::scenarios {
namespace {

constexpr Duration kTimeout = Duration::Seconds(1);

class Starting : public ::testing::TestWithParam<const char*> {
 protected:
  ~Starting() override {
    for (const auto& node : world_.nodes()) {
      if (node->state() != sim::NodeState::kDown) world_.Stop(node.get());
    }
  }

  sim::World world_{{.seed = 1}};
  const ServerFactory factory_ = NornServerFactory();
  std::unique_ptr<ServerHost> host_;
  std::vector<std::string> answers_;
};

TEST_P(Starting, InfoIsAnsweredFromTheFirstConnectionOn) {
  const ServerOptions options = {{"cluster-enabled", GetParam()}};
  host_ =
      std::make_unique<ServerHost>(world_, world_.AddNode({.name = "server"}), factory_, options);
  // Each operation takes long enough to be asked in between.
  host_->disk().SlowDown(Duration::Millis(2));
  host_->Start();
  const std::string address = fmt::format("{}:{}", host_->node()->ip(), kServerPort);
  world_.Start(world_.AddNode({.name = "monitoring"}), [this, address](env::Env& env) {
    Wire wire(address);
    while (answers_.size() < 3) {
      if (wire.Connect(env, kTimeout)) {
        const auto replies = wire.Call(env, {{"INFO"}}, kTimeout);
        if (replies) answers_.push_back((*replies)[0].text);
      }
      env.executor().Park(env.clock().Now() + Duration::Micros(100));
    }
  });
  ASSERT_TRUE(
      world_.RunUntil([&] { return answers_.size() == 3; }, Instant{0} + Duration::Seconds(10)));
  for (const std::string& answer : answers_) {
    EXPECT_THAT(answer, ::testing::HasSubstr("aof_enabled:0"));
  }
}

INSTANTIATE_TEST_SUITE_P(ClusterEnabled, Starting, ::testing::Values("no", "yes"));

}  // namespace
}  // namespace norn::scenarios
