#include "scenarios/testbed/workloads/concurrent/earlier_writes.h"

#include <algorithm>

namespace norn::scenarios::workloads {

bool MustShowEarlierWrite(Stage& stage, size_t tag, Instant acknowledged, Instant asked) {
  const ClusterHistory& history = stage.writes.history();
  const auto later = std::ranges::find_if(history.writes, [&](const auto& write) {
    return write.key == tag && write.outcome == Outcome::kAcked &&
           Instant{write.invoke_ns} >= acknowledged;
  });
  if (later == history.writes.end() || Instant{later->complete_ns} >= asked) return false;
  // A disruption between the two writes may have begun another history, and a move key by key divides the slot.
  const auto is_between = [&](const Disruption& disruption) {
    return disruption.Overlaps(~cost::kNothing, acknowledged - stage.recovery - kWaitOfSeveral,
                               Instant{later->complete_ns});
  };
  if (std::ranges::any_of(stage.disruptions, is_between) ||
      !stage.writes.members().StayedInOneShard(history.keys[tag].slot, acknowledged))
    return false;
  const ListRead read{.key = later->key,
                      .node = kUnknownNode,
                      .invoke_ns = asked.ns,
                      .complete_ns = stage.site.Now().ns};
  const auto id = static_cast<WriteId>(later - history.writes.begin() + 1);
  return !stage.writes.MayBeCorrupt(read.key) && stage.writes.WhyMissing(id, read).empty();
}

}  // namespace norn::scenarios::workloads
