// A stream keeps the contract of engine/env over TLS too.

#include "engine/env/env_contract_stream.h"

#include "scenarios/testbed/nodes/tls_room.h"
#include "sim/world.h"

namespace norn::scenarios {
namespace {

class TlsContractWorld : public env::ContractWorld {
 public:
  explicit TlsContractWorld(uint64_t seed) : world_({.seed = seed}) {}

  int Run(size_t executors, std::function<void(env::Env&)> start) override {
    options_.executors.executors = executors;
    options_.executors.stack_bytes = 512 * 1024;
    sim::Node* node = world_.AddNode(options_);
    world_.Start(node, InTls(true, std::move(start)));
    world_.RunUntil([&] { return node->state() == sim::NodeState::kDown; },
                    Instant{0} + Duration::Seconds(3600));
    return node->exit_code().value_or(-1);
  }
  std::string Directory() override { return "."; }
  std::string ListenAddress() override { return "127.0.0.1:0"; }

 private:
  sim::World world_;
  sim::NodeOptions options_;
};

template <uint64_t kSeed>
std::unique_ptr<env::ContractWorld> Make() {
  return std::make_unique<TlsContractWorld>(kSeed);
}

}  // namespace
}  // namespace norn::scenarios

namespace norn::env {

INSTANTIATE_TEST_SUITE_P(Tls, EnvContract,
                         ::testing::Values(&scenarios::Make<1>, &scenarios::Make<2>,
                                           &scenarios::Make<3>));

}  // namespace norn::env
