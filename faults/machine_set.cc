#include "faults/machine_set.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace norn::faults {

Prng PrngFor(const PlannedFault& fault) {
  return Prng(fault.target * uint64_t{2} + (fault.other ? 1 : 0));
}

MachineSet::MachineSet(const std::vector<Machine>& machines) {
  for (const Machine& machine : machines)
    states_.push_back({.machine = &machine, .number = states_.size()});
}

bool MachineSet::AllAvailable() const {
  return std::ranges::none_of(states_, &MachineState::unavailable);
}

size_t MachineSet::InRole(size_t machine, AimedRole role) const {
  if (role == AimedRole::kAny || !states_[machine].machine->follows) return machine;
  const std::optional<size_t> primary = states_[machine].machine->follows();
  if (role == AimedRole::kPrimary)
    return primary && !states_[*primary].unavailable() ? *primary : machine;
  for (size_t i = 0; !primary && i < states_.size(); ++i) {
    if (!states_[i].unavailable() && states_[i].machine->follows() == machine) return i;
  }
  return machine;
}

MachineState& MachineSet::Aim(const PlannedFault& fault) {
  const size_t machine = InRole(PickOf(fault.target, states_.size()), fault.role);
  aimed_at_ = {machine};
  return states_[machine];
}

MachineList MachineSet::Shuffled(const PlannedFault& fault) {
  MachineList shuffled;
  for (MachineState& state : states_) shuffled.push_back(&state);
  Prng prng = PrngFor(fault);
  for (size_t left = shuffled.size(); left > 1; --left) {
    std::swap(shuffled[left - 1], shuffled[static_cast<size_t>(prng.Below(left))]);
  }
  return shuffled;
}

MachineList MachineSet::Zone(const PlannedFault& fault) {
  const size_t zone = Aim(fault).machine->zone;
  MachineList members;
  for (MachineState& state : states_) {
    if (state.machine->zone == zone) members.push_back(&state);
  }
  return members;
}

MachineList MachineSet::Primaries(const PlannedFault& fault) {
  MachineList primaries = Shuffled(fault);
  std::erase_if(primaries, [](const MachineState* state) {
    const Machine& machine = *state->machine;
    const bool primary = machine.is_primary && machine.is_primary();
    return !primary || state->unavailable() || !machine.serving();
  });
  return primaries;
}

MachineList MachineSet::SomePrimaries(const PlannedFault& fault) {
  MachineList primaries = Primaries(fault);
  const auto wanted = static_cast<size_t>(std::max<int64_t>(fault.amount, 0));
  primaries.resize(std::min(primaries.size(), wanted));
  return primaries;
}

// The first primary, in an order of the fault's own, that has a replica; and its first replica likewise.
MachineList MachineSet::PrimaryAndReplica(const PlannedFault& fault) {
  const MachineList all = Shuffled(fault);
  for (MachineState* const primary : Primaries(fault)) {
    const auto number = primary->number;
    const auto replica = std::find_if(all.begin(), all.end(), [&](const MachineState* state) {
      const Machine& machine = *state->machine;
      if (!machine.follows || state->unavailable() || !machine.serving()) return false;
      return machine.follows() == std::optional<size_t>(number);
    });
    if (replica != all.end()) return {primary, *replica};
  }
  return {};
}

}  // namespace norn::faults
