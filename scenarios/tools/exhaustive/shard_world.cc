#include "scenarios/tools/exhaustive/shard_world.h"

#include <algorithm>

namespace norn::scenarios::exhaustive {
namespace {

// The bounded waits of a candidate and of its voters may follow each other.
constexpr Duration kServesWithin = Duration::Seconds(30);
// A shard that may stay down is watched until a bounded wait would have ended. An in-sync set has only short ones.
constexpr Duration kWatchedWhileDown = Duration::Seconds(14);
constexpr Duration kWatchedWithSet = Duration::Seconds(5);

}  // namespace

std::vector<FaultStep> ShardWorld::PossibleFaults() const {
  std::vector<FaultStep> possible;
  for (size_t kind = 0; kind < kFaultNames.size(); ++kind) {
    for (size_t node = 0; node < model_.size(); ++node) {
      const auto fault = static_cast<Fault>(kind);
      if (model_.CanHappen(fault, node)) possible.push_back({.fault = fault, .node = node});
    }
  }
  return possible;
}

bool ShardWorld::Play(const FaultStep& step) {
  if (!model_.CanHappen(step.fault, step.node)) return false;
  played_.push_back(step);
  model_.InjectAndWait(step);
  return true;
}

// Stalled disks recover last, since the shard must not depend on that.
bool ShardWorld::Finish() {
  bool serves = false;
  for (const Fault repair : {Fault::kHeal, Fault::kUnstall}) {
    bool is_due = repair == Fault::kHeal;
    for (size_t i = 0; i < model_.size() && !violation(); ++i) {
      if (!model_.CanHappen(repair, i)) continue;
      model_.Log(i, repair == Fault::kHeal ? "=== the isolation ends" : "=== the disk recovers");
      model_.Inject(repair, i);
      is_due = true;
    }
    if (is_due) serves = AwaitService();
  }
  return serves;
}

bool ShardWorld::Replay(std::span<const FaultStep> steps) {
  for (const FaultStep& step : steps) {
    if (!violation() && !Play(step)) return false;
  }
  Finish();
  return true;
}

bool ShardWorld::AwaitService() {
  ShardChecker& checker = model_.checker();
  const WriteId newest = model_.tree().newest();
  // A lease may outlast the node that has granted it.
  Duration stable_for = kTick * 4;
  for (size_t i = 0; i < model_.size(); ++i) {
    const ModelNode& host = model_.host(i);
    if (host.lost || model_.IsDiskStalled(i)) stable_for = std::max(stable_for, kNodeTimeout);
    // The shard must stay up through a start and a death of that node.
    if (host.loop) stable_for = std::max(stable_for, host.loop->load + host.loop->pause);
  }
  Instant ready_at = model_.now();
  Instant diverged_at = model_.now();
  while (!violation()) {
    for (size_t i = 0; i < model_.size(); ++i) {
      if (model_.CanHappen(Fault::kStart, i)) model_.Inject(Fault::kStart, i);
      const ModelNode& host = model_.host(i);
      if (!host.lost && host.process->phase != ModelProcess::Phase::kRunning)
        ready_at = model_.now();
    }
    model_.Advance(kTick);
    if (!checker.IsConverged()) diverged_at = model_.now();
    if (checker.acknowledged() > newest && model_.now() - diverged_at >= stable_for) return true;
    const Duration waited = model_.now() - ready_at;
    if (waited >= (config().sync ? kWatchedWithSet : kWatchedWhileDown) && !checker.MustServe())
      return false;
    if (diverged_at - ready_at >= kServesWithin || waited >= kServesWithin + stable_for)
      checker.FailRecovery();
  }
  return false;
}

}  // namespace norn::scenarios::exhaustive
