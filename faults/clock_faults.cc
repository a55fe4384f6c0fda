#include "faults/clock_faults.h"

namespace norn::faults {
namespace {

// After that whoever looks at clocks has looked.
constexpr Duration kClockNotice = Duration::Seconds(1);

bool FireDate(const PlannedFault& fault, MachineState& state, FaultTracker& tracker) {
  if (fault.amount <= 0) return false;
  sim::SimClock& clock = state.machine->node->sim_clock();
  const Duration by = Duration::Millis(fault.other ? -fault.amount : fault.amount);
  clock.StepWall(by);
  const auto noticed = [&clock, before = clock.wall_readings()] {
    return clock.wall_readings() > before;
  };
  bool& active = state.active(fault.kind);
  if (fault.kind == FaultKind::kClockStep) {
    tracker.Track(fault.kind, kClockNotice, noticed, [] {});
    return true;
  }
  active = true;
  tracker.Track(fault.kind, fault.lasts, noticed, [&clock, &active, by] {
    clock.StepWall(by * -1);
    active = false;
  });
  return true;
}

bool FireRate(const PlannedFault& fault, MachineState& state, FaultTracker& tracker) {
  sim::SimClock& clock = state.machine->node->sim_clock();
  const bool freeze = fault.kind == FaultKind::kClockFreeze;
  if (fault.amount <= 0 && !freeze) return false;
  const int64_t drift_ppm = clock.drift_ppm();
  if (freeze) clock.Freeze();
  if (fault.kind == FaultKind::kClockJump) clock.JumpForward(Duration::Millis(fault.amount));
  if (fault.kind == FaultKind::kClockDrift) {
    clock.SetDrift(drift_ppm + (fault.other ? -fault.amount : fault.amount));
  }
  const auto noticed = [&clock, now = clock.now_readings(), wall = clock.wall_readings()] {
    return clock.now_readings() > now || clock.wall_readings() > wall;
  };
  if (fault.kind == FaultKind::kClockJump) {
    tracker.Track(fault.kind, kClockNotice, noticed, [] {});
    return true;
  }
  bool& active = state.active(fault.kind);
  active = true;
  tracker.Track(fault.kind, fault.lasts, noticed, [&clock, &active, freeze, drift_ppm] {
    freeze ? clock.Thaw() : clock.SetDrift(drift_ppm);
    active = false;
  });
  return true;
}

}  // namespace

bool FireClockFault(const PlannedFault& fault, MachineState& state, FaultTracker& tracker) {
  if (state.active(fault.kind)) return false;
  const bool date = fault.kind == FaultKind::kClockOffset || fault.kind == FaultKind::kClockStep;
  return date ? FireDate(fault, state, tracker) : FireRate(fault, state, tracker);
}

}  // namespace norn::faults
