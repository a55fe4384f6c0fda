#pragma once
// Deletes the keys of some slots.

#include "engine/base/slot_set.h"
#include "engine/command/command.h"

namespace norn {

struct SlotErasure {
  bool every_db = true;   // else the session's
  bool notifies = false;  // with a `del` event for each key
};

// Propagates an UNLINK for each key, so that every replica can follow. Requires all tokens.
void EraseSlots(CommandContext& c, const SlotSet& slots, SlotErasure how);

}  // namespace norn
