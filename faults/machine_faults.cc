#include "faults/machine_faults.h"

#include <algorithm>
#include <utility>

#include "faults/disk_faults.h"

namespace norn::faults {
namespace {

constexpr sim::CrashOptions kProcess = {.host_alive = true, .unsynced = sim::UnsyncedFate::kAll};
constexpr sim::CrashOptions kMachine = {.host_alive = false, .unsynced = sim::UnsyncedFate::kNone};

sim::CrashOptions DeathOf(FaultKind kind) {
  switch (kind) {
    case FaultKind::kPowerLoss:
      return {.host_alive = false, .unsynced = sim::UnsyncedFate::kNone};
    case FaultKind::kTornWrites:
      return {.host_alive = false, .unsynced = sim::UnsyncedFate::kPrefix};
    case FaultKind::kReorderedWrites:
      return {.host_alive = false, .unsynced = sim::UnsyncedFate::kRandom};
    default:
      return {.host_alive = true, .unsynced = sim::UnsyncedFate::kAll};
  }
}

// What shows that a death did to the disk what its kind is for.
uint64_t Losses(FaultKind kind, const sim::DiskCounters& counters) {
  switch (kind) {
    case FaultKind::kPowerLoss:
      return counters.sectors_lost + counters.names_lost;
    case FaultKind::kTornWrites:
      return counters.writes_torn;
    case FaultKind::kReorderedWrites:
      return counters.sectors_reordered;
    default:
      return counters.crash_points;
  }
}

}  // namespace

bool MachineFaults::Fire(const PlannedFault& fault) {
  switch (fault.kind) {
    case FaultKind::kCrash:
      return FireCrash(fault);
    case FaultKind::kPause:
      return FirePause(fault);
    case FaultKind::kBlockExecutor:
      return FireBlockExecutor(fault);
    case FaultKind::kKill:
    case FaultKind::kPowerLoss:
    case FaultKind::kTornWrites:
    case FaultKind::kReorderedWrites:
      return FireDeath(fault);
    case FaultKind::kMemoryPressure:
      return FireMemoryPressure(fault);
    case FaultKind::kStop:
      return FireStop(fault);
    case FaultKind::kWipe:
      return FireWipe(fault);
    case FaultKind::kDiskSwap:
      return FireDiskSwap(fault);
    case FaultKind::kHostDead:
      return Strike(fault, {&machines_.Aim(fault)}, true);
    case FaultKind::kZone:
      return Strike(fault, machines_.Zone(fault), fault.other);
    case FaultKind::kMajority: {
      MachineList most = machines_.Shuffled(fault);
      most.resize(most.size() / 2 + 1);
      return Strike(fault, std::move(most), fault.other);
    }
    case FaultKind::kKPrimaries:
      return Strike(fault, machines_.SomePrimaries(fault), fault.other);
    case FaultKind::kAllReplicas: {
      MachineList victims = machines_.Shuffled(fault);
      std::erase_if(victims, [](const MachineState* state) {
        const Machine& machine = *state->machine;
        return !machine.follows || !machine.follows().has_value();
      });
      const MachineList primaries = machines_.SomePrimaries(fault);
      victims.insert(victims.end(), primaries.begin(), primaries.end());
      return Strike(fault, std::move(victims), fault.other);
    }
    case FaultKind::kPrimaryAndReplica:
      return Strike(fault, machines_.PrimaryAndReplica(fault), fault.other);
    default:
      return false;
  }
}

void MachineFaults::Heal() {
  for (MachineState& state : machines_) {
    EndPause(state);
    // A crash whose disk operation has been reached still takes place.
    if (state.crash.pending && state.crash.reached) Die(state, state.crash.number);
    state.crash.pending = false;
    HealDisk(state.machine->node->sim_disk());
    EndCrash(state);
  }
}

void MachineFaults::EndPauses() {
  for (MachineState& state : machines_) EndPause(state);
}

bool MachineFaults::FireCrash(const PlannedFault& fault) {
  MachineState& state = machines_.Aim(fault);
  if (state.unavailable()) return false;
  if (targets_.world->fabric().IsConnected(state.index())) tracker_.CountEffect(FaultKind::kCrash);
  state.crashed = true;
  state.machine->crash({});
  tracker_.After(fault.lasts, [this, &state] { EndCrash(state); });
  return true;
}

void MachineFaults::EndCrash(MachineState& state) {
  if (!state.crashed) return;
  state.crashed = false;
  if (!state.ending) state.machine->restart();
}

bool MachineFaults::FirePause(const PlannedFault& fault) {
  MachineState& state = machines_.Aim(fault);
  const bool up = state.machine->node->state() == sim::NodeState::kRunning;
  if (state.unavailable() || !up) return false;
  state.paused = true;
  targets_.world->Pause(state.machine->node);
  tracker_.After(fault.lasts, [this, &state] { EndPause(state); });
  return true;
}

void MachineFaults::EndPause(MachineState& state) {
  if (!state.paused) return;
  state.paused = false;
  const bool noticed = std::any_of(targets_.clients.begin(), targets_.clients.end(),
                                   [](const Bystander& client) { return client.waiting(); });
  // A workload that registers no clients notices a pause through its connections.
  const bool is_connected =
      targets_.clients.empty() && targets_.world->fabric().IsConnected(state.index());
  if (noticed || is_connected) tracker_.CountEffect(FaultKind::kPause);
  sim::Node* const node = state.machine->node;
  if (node->state() == sim::NodeState::kPaused) targets_.world->Resume(node);
}

// The fault has an effect if work waits for the executor at its end. The node stays available to other faults.
bool MachineFaults::FireBlockExecutor(const PlannedFault& fault) {
  MachineState& state = machines_.Aim(fault);
  sim::ExecutorSet& executors = state.machine->node->executors();
  bool& active = state.active(fault.kind);
  if (active || state.unavailable() || !executors.running()) return false;
  const size_t executor = static_cast<size_t>(fault.amount) % executors.Count();
  active = true;
  executors.SetBlocked(executor, true);
  tracker_.Track(
      fault.kind, fault.lasts,
      [&executors, executor] { return executors.blocked(executor) && executors.HasWork(executor); },
      [&executors, &active, executor] {
        executors.SetBlocked(executor, false);
        active = false;
      });
  return true;
}

bool MachineFaults::FireDeath(const PlannedFault& fault) {
  MachineState& state = machines_.Aim(fault);
  if (state.unavailable() || !state.machine->serving()) return false;
  const uint64_t number = state.crash.number + 1;
  state.crash = {true, false, fault.kind, fault.lasts, number};
  if (fault.amount == 0) {
    Die(state, number);
    return true;
  }
  sim::SimDisk& disk = state.machine->node->sim_disk();
  disk.CrashAtOperation(
      disk.counters().operations + static_cast<uint64_t>(fault.amount),
      fault.other ? sim::CrashSide::kBefore : sim::CrashSide::kAfter, [this, &state, number] {
        state.crash.reached = true;
        tracker_.After(Duration{0}, [this, &state, number] { Die(state, number); });
      });
  tracker_.After(kDoomPatience, [this, &state, number] { Die(state, number); });
  return true;
}

void MachineFaults::Die(MachineState& state, uint64_t number) {
  PendingCrash& crash = state.crash;
  if (!crash.pending || crash.number != number) return;
  crash.pending = false;
  state.crashed = true;
  const sim::DiskCounters& counters = state.machine->node->sim_disk().counters();
  const uint64_t before = Losses(crash.kind, counters);
  state.machine->crash(DeathOf(crash.kind));
  // Of a kill nothing shows but that its moment came; the others must have lost bytes.
  const bool kill = crash.kind == FaultKind::kKill;
  if (kill ? crash.reached : Losses(crash.kind, counters) > before)
    tracker_.CountEffect(crash.kind);
  tracker_.After(crash.lasts, [this, &state] { EndCrash(state); });
}

// Noticed if each of them was connected to another machine.
bool MachineFaults::Strike(const PlannedFault& fault, MachineList victims, bool silent) {
  std::erase_if(victims, [](const MachineState* state) { return state->unavailable(); });
  if (victims.empty()) return false;
  const sim::Fabric& fabric = targets_.world->fabric();
  const bool noticed = std::all_of(victims.begin(), victims.end(), [&](const MachineState* state) {
    return fabric.IsConnected(state->index());
  });
  if (noticed) tracker_.CountEffect(fault.kind);
  for (MachineState* const state : victims) {
    state->crashed = true;
    state->machine->crash(silent ? kMachine : kProcess);
  }
  tracker_.After(fault.lasts, [this, victims = std::move(victims)] {
    for (MachineState* const state : victims) EndCrash(*state);
  });
  return true;
}

// The process exits when it is ready to. If Heal comes first, it restarts only after that exit.
bool MachineFaults::FireStop(const PlannedFault& fault) {
  const MachineList primaries = fault.other ? machines_.Primaries(fault) : MachineList();
  MachineState& state = primaries.empty() ? machines_.Aim(fault) : *primaries.front();
  const Machine& machine = *state.machine;
  if (!machine.stop || state.unavailable() || !machine.serving()) return false;
  state.crashed = state.ending = true;
  machine.stop([this, &state, lasts = fault.lasts](bool ended) {
    state.ending = false;
    const bool healed = !state.crashed;
    if (!ended) {
      state.crashed = false;
      return;
    }
    tracker_.CountEffect(FaultKind::kStop);
    if (healed) return state.machine->restart();
    tracker_.After(lasts, [this, &state] { EndCrash(state); });
  });
  return true;
}

bool MachineFaults::FireWipe(const PlannedFault& fault) {
  MachineState& state = machines_.Aim(fault);
  if (state.unavailable()) return false;
  state.crashed = true;
  state.machine->crash(kMachine);
  sim::SimDisk& disk = state.machine->node->sim_disk();
  if (disk.UsedBytes() > 0) tracker_.CountEffect(FaultKind::kWipe);
  disk.Wipe();
  tracker_.After(fault.lasts, [this, &state] { EndCrash(state); });
  return true;
}

// Two empty disks are the same.
bool MachineFaults::FireDiskSwap(const PlannedFault& fault) {
  if (machines_.size() < 2) return false;
  MachineState& one = machines_.Aim(fault);
  const MachineList shuffled = machines_.Shuffled(fault);
  MachineState& other = shuffled[0] == &one ? *shuffled[1] : *shuffled[0];
  if (one.unavailable() || other.unavailable()) return false;
  for (MachineState* const state : {&one, &other}) {
    state->crashed = true;
    state->machine->crash(kProcess);
  }
  sim::SimDisk& disk = one.machine->node->sim_disk();
  sim::SimDisk& other_disk = other.machine->node->sim_disk();
  if (disk.UsedBytes() + other_disk.UsedBytes() > 0) tracker_.CountEffect(FaultKind::kDiskSwap);
  disk.Swap(other_disk);
  tracker_.After(fault.lasts, [this, &one, &other] {
    EndCrash(one);
    EndCrash(other);
  });
  return true;
}

bool MachineFaults::FireMemoryPressure(const PlannedFault& fault) {
  MachineState& state = machines_.Aim(fault);
  bool& active = state.active(fault.kind);
  if (active || !targets_.limit_memory || fault.amount <= 0) return false;
  const size_t machine = state.number;
  const auto effect = [this] { tracker_.CountEffect(FaultKind::kMemoryPressure); };
  if (!targets_.limit_memory(machine, fault.amount, effect)) return false;
  active = true;
  tracker_.Track(
      fault.kind, fault.lasts, [] { return false; },
      [this, &active, machine] {
        targets_.limit_memory(machine, std::nullopt, nullptr);
        active = false;
      });
  return true;
}

}  // namespace norn::faults
