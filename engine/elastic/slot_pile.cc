#include "engine/elastic/slot_pile.h"

#include "engine/base/check.h"

namespace norn::elastic {
namespace {

// All slots together weigh as much as a twentieth of a shard at its mark.
constexpr double kBareSlotWeight = 0.05 / kSlotCount;
// A share this close to its quota does not look for smaller slots further down.
constexpr double kNearlyQuota = 0.9;
constexpr size_t kShareRangesMax = 64;

}  // namespace

std::vector<SlotUse> UsesOfSlots(const Report& report) {
  CHECK(report.weights.has_value());
  Use sum;
  for (const SlotWeight& weight : *report.weights) {
    sum.bytes += static_cast<double>(weight.bytes);
    sum.load += static_cast<double>(weight.cost);
  }
  const double per_byte = sum.bytes > 0 ? report.used.bytes / sum.bytes : 0;
  const double per_cost = sum.load > 0 && report.load_known ? report.used.load / sum.load : 0;
  std::vector<SlotUse> uses;
  uses.reserve(report.weights->size());
  for (const SlotWeight& weight : *report.weights) {
    uses.push_back({weight.slot,
                    {.bytes = static_cast<double>(weight.bytes) * per_byte,
                     .load = static_cast<double>(weight.cost) * per_cost}});
  }
  return uses;
}

SlotPile::SlotPile(const Report& report, Use scale) : scale_(scale) {
  const std::vector<SlotUse> uses = UsesOfSlots(report);
  size_t next = 0;
  for (const SlotRange& range : report.slots) {
    for (uint32_t number = range.first.value; number <= range.last.value; ++number) {
      while (next < uses.size() && uses[next].slot.value < number) ++next;
      const bool weighs = next < uses.size() && uses[next].slot.value == number;
      slots_.push_back({SlotId{static_cast<uint16_t>(number)}, weighs ? uses[next].use : Use{}});
    }
  }
}

void SlotPile::Keep(SlotId slot) {
  keeps_ |= std::erase_if(slots_, [&](const SlotUse& one) { return one.slot == slot; }) > 0;
}

void SlotPile::KeepOne() {
  if (!keeps_ && !slots_.empty()) Keep(slots_.front().slot);
}

double SlotPile::WeightOf(const SlotUse& slot) const {
  return slot.use.bytes * scale_.bytes + slot.use.load * scale_.load + kBareSlotWeight;
}

double SlotPile::weight() const {
  double sum = 0;
  for (const SlotUse& slot : slots_) sum += WeightOf(slot);
  return sum;
}

SlotPile::Share SlotPile::Take(double quota, Use room) {
  Share share;
  double taken = 0;
  size_t ranges = 0;
  bool in_range = false;
  for (size_t i = slots_.size(); i-- > 0;) {
    const SlotUse& slot = slots_[i];
    const double weight = WeightOf(slot);
    if (taken + weight / 2 > quota || !(share.use + slot.use).FitsIn(room)) {
      if (taken >= kNearlyQuota * quota || ranges == kShareRangesMax) break;
      in_range = false;
      continue;
    }
    ranges += !in_range;
    in_range = true;
    taken += weight;
    share.use = share.use + slot.use;
    share.slots.Set(slot.slot);
  }
  std::erase_if(slots_, [&](const SlotUse& slot) { return share.slots.Contains(slot.slot); });
  return share;
}

}  // namespace norn::elastic
