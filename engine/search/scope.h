#pragma once
// Scope: the documents for which one node of a cluster answers. Its index may hold others, of slots that are arriving or leaving.

#include <set>
#include <string>

#include "engine/base/key_slot.h"
#include "engine/base/slot_set.h"

namespace norn::search {

struct Scope {
  SlotSet slots;
  std::set<std::string> excluded;  // keys that another node has counted
  SlotSet listed;                  // the keys that match in these go into Page::listed

  bool Has(const std::string& key) const {
    return slots.Contains(KeySlot(key)) && !excluded.contains(key);
  }
};

}  // namespace norn::search
