#include "faults/fault_tracker.h"

namespace norn::faults {

FaultTracker::FaultTracker(sim::World& world, const KindSet& armed) : world_(world) {
  for (size_t i = 0; i < kFaultKinds; ++i) counts_[i].armed = armed[i] ? 1 : 0;
}

void FaultTracker::Track(FaultKind kind, Duration lasts, std::function<bool()> noticed,
                         std::function<void()> end) {
  const uint64_t lasting = next_lasting_++;
  lasting_[lasting] = {kind, std::move(noticed), std::move(end)};
  After(lasts, [this, lasting] { Finish(lasting); });
}

void FaultTracker::Finish(uint64_t lasting) {
  const auto ending = lasting_.extract(lasting);
  if (ending.empty()) return;
  if (ending.mapped().noticed()) CountEffect(ending.mapped().kind);
  ending.mapped().end();
}

void FaultTracker::EndAll() {
  while (!lasting_.empty()) Finish(lasting_.begin()->first);
}

}  // namespace norn::faults
