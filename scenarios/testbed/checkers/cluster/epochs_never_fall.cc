#include "scenarios/testbed/checkers/cluster/epochs_never_fall.h"

#include <fmt/format.h>

namespace norn::scenarios {

void EpochsNeverFall::See(const Sighting& sighting) {
  const cluster::ClusterNode& self = sighting.view->self();
  Memory& memory = memory_[self.id];
  ++tally_.examined;
  Judge(sighting, "current", sighting.view->current_epoch(), memory.current);
  // A replica shows its primary's.
  if (self.is_primary()) Judge(sighting, "config", self.config_epoch, memory.config);
  // A node may be a replica when it is first seen after a restart. A config epoch goes with the current epoch, which was judged above.
  memory.config.erase(memory.config.upper_bound(sighting.view->current_epoch()),
                      memory.config.end());
}

// Only those of the last moment may be forgotten, not the earlier ones below them. A starting node may learn such an epoch
// again before it is first seen, so its time begins anew.
void EpochsNeverFall::Judge(const Sighting& sighting, std::string_view name, uint64_t epoch,
                            Epochs& had) {
  std::erase_if(had, [&](const auto& entry) { return seen_.MayForget(sighting, entry.second); });
  const auto above = had.upper_bound(epoch);
  if (above != had.end()) {
    seen_.Fail(tally_, sighting.node,
               fmt::format("{} epoch {} after {}", name, epoch, above->first));
  }
  had.erase(above, had.end());
  had.try_emplace(epoch, seen_.now_ns());
}

}  // namespace norn::scenarios
