#pragma once
// FaultTracker: counts faults, and ends those that last for a time. It leaves calls in the world, so it must live while the world runs.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "faults/plan.h"
#include "sim/world.h"

namespace norn::faults {

struct FaultCount {
  uint64_t armed = 0;
  uint64_t fired = 0;
  uint64_t effect = 0;
};
using FaultCounts = std::array<FaultCount, kFaultKinds>;

class FaultTracker {
 public:
  FaultTracker(sim::World& world, const KindSet& armed);

  void CountFired(FaultKind kind) { ++counts_[static_cast<size_t>(kind)].fired; }
  void CountEffect(FaultKind kind) { ++counts_[static_cast<size_t>(kind)].effect; }
  const FaultCounts& counts() const { return counts_; }

  // Calls `end` once: after `lasts`, or in EndAll. Just before that, counts an effect if `noticed` returns true.
  void Track(FaultKind kind, Duration lasts, std::function<bool()> noticed,
             std::function<void()> end);
  // Ends the tracked faults in the order in which they began.
  void EndAll();
  bool empty() const { return lasting_.empty(); }

  // EndAll does not affect this call.
  void After(Duration delay, std::function<void()> call) { world_.After(delay, std::move(call)); }

 private:
  struct Lasting {
    FaultKind kind{};
    std::function<bool()> noticed;
    std::function<void()> end;
  };

  void Finish(uint64_t lasting);

  sim::World& world_;
  FaultCounts counts_{};
  std::map<uint64_t, Lasting> lasting_;
  uint64_t next_lasting_ = 0;
};

}  // namespace norn::faults
