#pragma once
// The slots of one shard with what each uses, from which shares are taken one after the other.
//
// Shares come from the highest slots and keep to few ranges, so the slot map stays short and the controller's slot stays where it is.

#include <optional>
#include <vector>

#include "engine/base/slot_set.h"
#include "engine/elastic/survey.h"

namespace norn::elastic {

struct SlotUse {
  SlotId slot;
  Use use;
};

// Returns the slots that have a weight, each with its part of what the node uses. Requires: the report has weights.
std::vector<SlotUse> UsesOfSlots(const Report& report);

class SlotPile {
 public:
  struct Share {
    SlotSet slots;
    Use use;
  };

  // A slot's weight is its bytes and its load, each times its factor in `scale`, and a little for the slot itself: so slots without
  // use are divided by their number. Requires: the report has weights.
  SlotPile(const Report& report, Use scale);

  // That slot is never taken.
  void Keep(SlotId slot);
  // Keeps the lowest slot, unless another one is kept.
  void KeepOne();
  // Of the slots that may still be taken.
  double weight() const;
  bool empty() const { return slots_.empty(); }

  // Takes slots that weigh about `quota` together, and whose use fits in `room`. It may find less, or none.
  Share Take(double quota, Use room);

 private:
  double WeightOf(const SlotUse& slot) const;

  const Use scale_;
  std::vector<SlotUse> slots_;  // ascending
  bool keeps_ = false;
};

}  // namespace norn::elastic
