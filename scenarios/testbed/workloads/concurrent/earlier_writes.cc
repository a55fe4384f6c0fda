#include "scenarios/testbed/workloads/concurrent/earlier_writes.h"

#include <algorithm>

namespace norn::scenarios::workloads {
namespace {

// Tells whether the slot's data has had one history in that time, so that no write survives unless all earlier ones do.
bool HasOneHistory(const Stage& stage, SlotId slot, Instant from, Instant to) {
  const auto happened = [&](Costs costs, Instant since) {
    return std::ranges::any_of(stage.disruptions, [&](const Disruption& disruption) {
      return disruption.Overlaps(costs, since, to);
    });
  };
  if (!happened(~cost::kHandOver, from - stage.recovery - kWaitOfSeveral)) return true;
  const auto is_in_span = [&](const Reign& term) {
    return term.slots.Contains(slot) && term.begin_ns <= to.ns && term.end_ns >= from.ns;
  };
  return std::ranges::count_if(stage.observer.reigns().all(), is_in_span) == 1 &&
         stage.writes.members().StayedInOneShard(slot, from) &&
         !happened(cost::kBreaksTerms, from - stage.recovery);
}

}  // namespace

bool MustShowEarlierWrite(Stage& stage, size_t tag, WriteTimes earlier, Instant asked) {
  const ClusterHistory& history = stage.writes.history();
  const SlotId slot{stage.SlotOf(tag)};
  // A move copies the slot's keys in any order, so only a write after the last move is later than all of them.
  const auto later = std::ranges::find_if(history.writes, [&](const auto& write) {
    const Instant sent{write.invoke_ns};
    return write.key == tag && write.outcome == Outcome::kAcked && sent >= earlier.acknowledged &&
           stage.writes.members().StayedInOneShard(slot, sent);
  });
  if (later == history.writes.end() ||
      !HasOneHistory(stage, slot, earlier.sent, Instant{later->complete_ns}))
    return false;
  const ListRead read{.key = later->key,
                      .node = kUnknownNode,
                      .invoke_ns = asked.ns,
                      .complete_ns = stage.site.Now().ns};
  const auto id = static_cast<WriteId>(later - history.writes.begin() + 1);
  return !stage.writes.MayBeCorrupt(read.key, earlier.sent) &&
         stage.writes.WhyMissing(id, read).empty();
}

}  // namespace norn::scenarios::workloads
