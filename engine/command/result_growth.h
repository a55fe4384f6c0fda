#pragma once
// The limit of RefusesGrowth (command_budget.h), for a command that builds its result element by element. If the check has refused, the
// command replies kNoRoomInProcess and changes nothing.

#include <cstdint>

#include "engine/base/growth_check.h"
#include "engine/command/command_budget.h"
#include "engine/command/node_control.h"
#include "engine/types/value_place.h"

namespace norn {

// `c` outlives the check.
inline GrowthCheck GrowthCheckOf(const CommandContext& c) {
  if (c.session.from_primary && !c.may_await_room) return {};
  return GrowthCheck([&c](uint64_t bytes) { return AffordsGrowth(c, bytes); });
}

// The check for a command that keeps the items that it has added before a refusal. Such a command cannot run again, so the check
// refuses nothing that a primary or a log sends.
inline GrowthCheck GrowthCheckOfItems(const CommandContext& c) {
  return c.session.from_primary ? GrowthCheck() : GrowthCheckOf(c);
}

// Returns the memory of a result, at constant cost.
inline uint64_t UsedBytesOf(const LoosePlace& result) {
  return result.object() != nullptr ? result.object()->UsedBytes() : result.bytes().size();
}

}  // namespace norn
