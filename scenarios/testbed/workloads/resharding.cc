// The workload `resharding`: moves the slots that clients have just used, key by key or in one piece.

#include <algorithm>
#include <memory>
#include <vector>
#include "scenarios/testbed/operations/resharder.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios {
namespace {

// A move that faults interrupted is done that long after the last of them.
constexpr Duration kMoveMax = Duration::Seconds(40);
constexpr size_t kRecentKeys = 40;

class ReshardingWorkload final : public Workload {
 public:
  explicit ReshardingWorkload(Run& run)
      : run_(run),
        resharder_(run.scenario(), run.world(), run.hosts(), run.observer(),
                   [this](Prng& prng) { return DrawSlot(prng); }) {}

  void Start() override {
    run_.StartClient("resharder", [this](env::Env& env) { resharder_.Run(env); });
  }
  void Stop() override { resharder_.EndBusyTime(); }

  void Drain() override {
    if (run_.heals() &&
        !run_.RunUntil([this] { return resharder_.resting(); }, run_.healed_at() + kMoveMax))
      run_.Fail("finish", "a slot cannot be moved");
    run_.lists().moved = resharder_.moved();
  }

  void OnNodeLost(size_t node) override { resharder_.GiveUp(static_cast<NodeNumber>(node)); }
  uint64_t orders() const override { return resharder_.orders(); }

 private:
  SlotId DrawSlot(Prng& prng) const {
    const std::vector<ListKey>& keys = run_.lists().history.keys;
    return keys[keys.size() - 1 - prng.Below(std::min(keys.size(), kRecentKeys))].slot;
  }

  Run& run_;
  Resharder resharder_;
};

}  // namespace

std::unique_ptr<Workload> MakeReshardingWorkload(Run& run) {
  return std::make_unique<ReshardingWorkload>(run);
}

}  // namespace norn::scenarios
