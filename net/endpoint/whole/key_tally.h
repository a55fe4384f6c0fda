#pragma once
// KeyTally: sums what the primaries of one gather have counted.
//
// Of a slot that moves key by key, the source answers first and the target later. A key that moved in between is in both answers, and
// counts once if both have marked it. If the slot is finished by an answer of its owner instead, the source's no longer counts.

#include <map>

#include "engine/families/whole/part_codec.h"

namespace norn::net::endpoint {

class KeyTally {
 public:
  // Takes the report on one request.
  void Add(const SlotRequest& request, const whole::PartReport& report);

  // Of the finished slots.
  const whole::KeyCounts& counts() const { return counts_; }

 private:
  void AddCounts(const whole::KeyCounts& counts);
  void SubtractCommon(const whole::OpenSlotKeys& source, const whole::OpenSlotKeys& target);

  whole::KeyCounts counts_;
  std::map<SlotId, whole::OpenSlotKeys> at_source_;
};

}  // namespace norn::net::endpoint
