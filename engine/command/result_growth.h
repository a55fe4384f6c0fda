#pragma once
// The limit of RefusesGrowth (command_budget.h), for a command that builds its result element by element. If the check has refused, the
// command replies kNoRoomInProcess and changes nothing.

#include <cstdint>

#include "engine/base/growth_check.h"
#include "engine/command/command_budget.h"
#include "engine/command/node_control.h"
#include "engine/types/value_place.h"

namespace norn {

// `c` outlives the check. What a primary or a log sends is never refused.
inline GrowthCheck GrowthCheckOf(const CommandContext& c) {
  if (c.session.from_primary) return {};
  return GrowthCheck([&c](uint64_t bytes) { return c.node.AllowsGrowth(bytes); });
}

// Returns the memory of a result, at constant cost.
inline uint64_t UsedBytesOf(const LoosePlace& result) {
  return result.object() != nullptr ? result.object()->UsedBytes() : result.bytes().size();
}

}  // namespace norn
