// AtomicFile keeps its contract on the simulated disk.

#include "engine/persist/atomic_file_contract.h"

#include "sim/world.h"

namespace norn::scenarios {
namespace {

class SimDiskWorld : public persist::DiskWorld {
 public:
  void Run(std::function<void(env::Disk&)> claim) override {
    world_.Start(node_, [&](env::Env& env) {
      claim(env.disk());
      env.Exit(0);
    });
    world_.RunUntil([this] { return node_->state() == sim::NodeState::kDown; },
                    Instant{0} + Duration::Seconds(60));
    EXPECT_EQ(node_->exit_code(), 0);
  }
  std::string WorkingDirectory() override { return ""; }
  void SetRoom(std::optional<uint64_t> bytes) override {
    sim::SimDisk& disk = node_->sim_disk();
    disk.SetCapacity(bytes ? disk.UsedBytes() + *bytes : sim::SimDisk::kUnlimited);
  }

 private:
  sim::World world_{{.seed = 1}};
  sim::Node* const node_ = world_.AddNode({});
};

std::unique_ptr<persist::DiskWorld> MakeSimDiskWorld() { return std::make_unique<SimDiskWorld>(); }

}  // namespace
}  // namespace norn::scenarios

namespace norn::persist {

INSTANTIATE_TEST_SUITE_P(Sim, AtomicFileContract, ::testing::Values(&scenarios::MakeSimDiskWorld));

}  // namespace norn::persist
