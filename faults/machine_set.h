#pragma once
// MachineSet: which faults each machine has now, and which machines a planned fault selects.

#include <array>
#include <cstdint>
#include <vector>

#include "engine/base/prng.h"
#include "faults/plan.h"
#include "faults/targets.h"

namespace norn::faults {

// A crash at a disk operation that is yet to come.
struct PendingCrash {
  bool pending = false;
  bool reached = false;  // the operation
  FaultKind kind{};
  Duration lasts;
  uint64_t number = 0;
};

struct MachineState {
  sim::NodeIndex index() const { return machine->node->index(); }
  bool unavailable() const { return crashed || ending || paused || crash.pending; }
  // Whether it has a lasting fault of that kind, of which it can have only one at a time.
  bool& active(FaultKind kind) { return active_kinds[static_cast<size_t>(kind)]; }

  const Machine* machine = nullptr;
  size_t number = 0;  // in Targets::machines
  bool paused = false;
  bool crashed = false;
  bool ending = false;  // it was told to stop, and still runs
  PendingCrash crash = {};
  std::array<bool, kFaultKinds> active_kinds = {};
};
using MachineList = std::vector<MachineState*>;

// Draws what a fault chooses beyond its target. The same fault always gets the same numbers.
Prng PrngFor(const PlannedFault& fault);

class MachineSet {
 public:
  // `machines` outlives this. The states keep their addresses.
  explicit MachineSet(const std::vector<Machine>& machines);

  size_t size() const { return states_.size(); }
  const MachineState& operator[](size_t number) const { return states_[number]; }
  auto begin() { return states_.begin(); }
  auto end() { return states_.end(); }
  bool AllAvailable() const;

  // Returns the machine that the fault's target and role name, and records it in aimed_at().
  MachineState& Aim(const PlannedFault& fault);
  const std::vector<size_t>& aimed_at() const { return aimed_at_; }
  void ClearAim() { aimed_at_.clear(); }
  // Returns all machines in the zone of Aim(fault).
  MachineList Zone(const PlannedFault& fault);

  // These are in an order that depends only on the fault.
  MachineList Shuffled(const PlannedFault& fault);
  MachineList Primaries(const PlannedFault& fault);          // that are available and serve
  MachineList SomePrimaries(const PlannedFault& fault);      // at most fault.amount of those
  MachineList PrimaryAndReplica(const PlannedFault& fault);  // two machines, or none

 private:
  // Returns the available machine that has the role in the shard of `machine`; where there is none, `machine`.
  size_t InRole(size_t machine, AimedRole role) const;

  std::vector<MachineState> states_;
  std::vector<size_t> aimed_at_;
};

}  // namespace norn::faults
