#include "faults/injector.h"

#include <algorithm>
#include <utility>

#include "faults/clock_faults.h"
#include "faults/disk_faults.h"

namespace norn::faults {

Injector::Injector(Targets targets, FaultPlan plan, const KindSet& armed)
    : targets_(std::move(targets)),
      plan_(std::move(plan)),
      tracker_(*targets_.world, armed),
      machines_(targets_.machines),
      machine_faults_(targets_, machines_, tracker_),
      network_faults_(targets_, machines_, tracker_) {}

bool Injector::any_armed() const {
  return std::any_of(counts().begin(), counts().end(),
                     [](const FaultCount& count) { return count.armed > 0; });
}

void Injector::Arm() {
  begun_ = targets_.world->now();
  ScheduleNext();
}

void Injector::ScheduleNext() {
  if (next_ == plan_.size()) return;
  const Instant due = begun_ + plan_[next_].at;
  tracker_.After(std::max(due - targets_.world->now(), Duration{0}), [this] {
    const bool fired = FireNow(plan_[next_++]);
    if (targets_.told) targets_.told(next_ - 1, fired, machines_.aimed_at());
    ScheduleNext();
  });
}

bool Injector::FireNow(const PlannedFault& fault) {
  machines_.ClearAim();
  if (!Fire(fault)) return false;
  tracker_.CountFired(fault.kind);
  ++fired_;
  return true;
}

bool Injector::Fire(const PlannedFault& fault) {
  switch (fault.kind) {
    case FaultKind::kCrash:
    case FaultKind::kPause:
    case FaultKind::kKill:
    case FaultKind::kPowerLoss:
    case FaultKind::kTornWrites:
    case FaultKind::kReorderedWrites:
    case FaultKind::kMemoryPressure:
    case FaultKind::kWipe:
    case FaultKind::kDiskSwap:
    case FaultKind::kHostDead:
    case FaultKind::kZone:
    case FaultKind::kMajority:
    case FaultKind::kKPrimaries:
    case FaultKind::kPrimaryAndReplica:
    case FaultKind::kAllReplicas:
    case FaultKind::kStop:
    case FaultKind::kBlockExecutor:
      return machine_faults_.Fire(fault);
    case FaultKind::kIoError:
    case FaultKind::kFailingSync:
    case FaultKind::kLyingSync:
    case FaultKind::kDiskFull:
    case FaultKind::kBitRot:
    case FaultKind::kSlowDisk:
      return FireDiskFault(fault, machines_.Aim(fault), tracker_);
    case FaultKind::kClockOffset:
    case FaultKind::kClockStep:
    case FaultKind::kClockJump:
    case FaultKind::kClockDrift:
    case FaultKind::kClockFreeze:
      return FireClockFault(fault, machines_.Aim(fault), tracker_);
    case FaultKind::kLinkKill:
    case FaultKind::kPromote:
    case FaultKind::kRefollow:
      return FireCommand(fault);
    default:
      return network_faults_.Fire(fault);
  }
}

// Whom a command concerns is the director's to choose; it chooses by the target alone.
bool Injector::FireCommand(const PlannedFault& fault) {
  if (!targets_.command) return false;
  Prng prng = PrngFor(fault);
  return targets_.command(fault.kind, prng,
                          [this, kind = fault.kind] { tracker_.CountEffect(kind); });
}

bool Injector::quiet() const {
  return tracker_.empty() && network_faults_.quiet() && machines_.AllAvailable();
}

void Injector::Heal() {
  machine_faults_.Heal();
  network_faults_.Heal();
  tracker_.EndAll();
}

}  // namespace norn::faults
