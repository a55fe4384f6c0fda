#pragma once
// Sets of slots belong to every rung; here they have their old names.

#include "engine/base/slot_set.h"
#include "engine/cluster/names/key_slot.h"

namespace norn::cluster {

using norn::SlotRange;
using norn::SlotSet;

}  // namespace norn::cluster
