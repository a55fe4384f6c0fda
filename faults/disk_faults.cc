#include "faults/disk_faults.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace norn::faults {
namespace {

// After that the engine has tried whatever it wanted to try.
constexpr Duration kDiskNotice = Duration::Millis(1500);

bool FireFailures(const PlannedFault& fault, MachineState& state, FaultTracker& tracker) {
  const uint64_t calls = static_cast<uint64_t>(fault.amount);
  sim::SimDisk& disk = state.machine->node->sim_disk();
  const bool sync = fault.kind == FaultKind::kFailingSync;
  sync ? disk.FailNextSyncs(calls) : disk.FailNext(calls);
  const auto counter = sync ? &sim::DiskCounters::failed_syncs : &sim::DiskCounters::errors;
  const uint64_t before = disk.counters().*counter;
  tracker.After(kDiskNotice, [&tracker, &disk, kind = fault.kind, counter, before] {
    if (disk.counters().*counter > before) tracker.CountEffect(kind);
  });
  return true;
}

bool FireWhile(const PlannedFault& fault, MachineState& state, FaultTracker& tracker,
               std::function<void()> begin, std::function<void()> end,
               uint64_t sim::DiskCounters::*counter) {
  bool& active = state.active(fault.kind);
  if (active) return false;
  active = true;
  begin();
  const sim::DiskCounters& counters = state.machine->node->sim_disk().counters();
  const uint64_t before = counters.*counter;
  tracker.After(fault.lasts, [&tracker, kind = fault.kind, &active, &counters, end = std::move(end),
                              counter, before] {
    if (counters.*counter > before) tracker.CountEffect(kind);
    active = false;
    end();
  });
  return true;
}

bool FireBitRot(const PlannedFault& fault, MachineState& state, FaultTracker& tracker) {
  const uint64_t tail = static_cast<uint64_t>(std::max<int64_t>(fault.amount, 1));
  if (!state.machine->node->sim_disk().RotTail(tail)) return false;
  tracker.CountEffect(FaultKind::kBitRot);
  return true;
}

}  // namespace

bool FireDiskFault(const PlannedFault& fault, MachineState& state, FaultTracker& tracker) {
  sim::SimDisk& disk = state.machine->node->sim_disk();
  switch (fault.kind) {
    case FaultKind::kIoError:
    case FaultKind::kFailingSync:
      return FireFailures(fault, state, tracker);
    case FaultKind::kBitRot:
      return FireBitRot(fault, state, tracker);
    case FaultKind::kLyingSync:
      return FireWhile(
          fault, state, tracker, [&disk] { disk.LieOnSync(true); },
          [&disk] { disk.LieOnSync(false); }, &sim::DiskCounters::lies);
    case FaultKind::kDiskFull:
      return FireWhile(
          fault, state, tracker,
          [&disk, room = static_cast<uint64_t>(fault.amount)] {
            disk.SetCapacity(disk.UsedBytes() + room);
          },
          [&disk] { disk.SetCapacity(sim::SimDisk::kUnlimited); }, &sim::DiskCounters::full);
    case FaultKind::kSlowDisk:
      return FireWhile(
          fault, state, tracker, [&disk, extra = fault.latency] { disk.SlowDown(extra); },
          [&disk] { disk.SlowDown(Duration{0}); }, &sim::DiskCounters::slowed);
    default:
      return false;
  }
}

void HealDisk(sim::SimDisk& disk) {
  disk.CrashAtOperation(UINT64_MAX, sim::CrashSide::kBefore, {});
  disk.FailNext(0);
  disk.FailNextSyncs(0);
  disk.LieOnSync(false);
  disk.SetCapacity(sim::SimDisk::kUnlimited);
  disk.SlowDown(Duration{0});
}

}  // namespace norn::faults
