#pragma once
// Tells a checker whether a fault or an order excuses what it has seen. An allowance covers one shard and one span of time: the shard of
// the node that was hit, from the disruption's start until the nodes have recovered from its end (Disruption::AppliesSince).
//
// `since` is when the operation began that the checker is looking at.

#include <algorithm>
#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/cluster/takeover.h"

namespace norn::scenarios {

class Allowances {
 public:
  // The references outlive this.
  Allowances(const Disruptions& disruptions, const SlotMembers& members, Duration recovery)
      : disruptions_(disruptions), members_(members), recovery_(recovery) {}

  // Returns the start of the first such allowance; Never(): there is none.
  Instant StartForSlot(Costs any, SlotId slot, Instant since) const {
    for (const Disruption& disruption : disruptions_) {
      if (disruption.AppliesSince(any, since - recovery_) &&
          members_.Was(static_cast<NodeNumber>(disruption.node), slot, disruption.began))
        return disruption.began;
    }
    return Instant::Never();
  }

  bool ForSlot(Costs any, SlotId slot, Instant since) const {
    return StartForSlot(any, slot, since) != Instant::Never();
  }

  bool ForNode(Costs any, size_t node, Instant since) const {
    return std::ranges::any_of(disruptions_, [&](const Disruption& disruption) {
      return disruption.node == node && disruption.AppliesSince(any, since - recovery_);
    });
  }

  // Only for what needs every shard or the voters, such as a backup or the shared configuration.
  bool ForAnyShard(Costs any, Instant since) const {
    return AnyAppliesSince(disruptions_, any, since - recovery_);
  }

 private:
  const Disruptions& disruptions_;
  const SlotMembers& members_;
  const Duration recovery_;
};

}  // namespace norn::scenarios
