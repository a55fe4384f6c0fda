#include "net/endpoint/whole/key_tally.h"

#include <algorithm>
#include <iterator>
#include <vector>

namespace norn::net::endpoint {

void KeyTally::Add(const SlotRequest& request, const whole::PartReport& report) {
  const SlotSet& finished = report.coverage.finished;
  AddCounts(report.counts);
  for (const auto& [slot, keys] : report.open) {
    if (finished.Contains(slot)) AddCounts(keys.counts);
  }
  std::erase_if(at_source_, [&](const auto& source) {
    const SlotId slot = source.first;
    if (!finished.Contains(slot)) return report.coverage.targets.contains(slot);
    if (!request.invited.Contains(slot)) return true;
    AddCounts(source.second.counts);
    const auto target = report.open.find(slot);
    if (target != report.open.end()) SubtractCommon(source.second, target->second);
    return true;
  });
  for (const auto& [slot, keys] : report.open) {
    if (report.coverage.targets.contains(slot)) at_source_[slot] = keys;
  }
}

void KeyTally::AddCounts(const whole::KeyCounts& counts) {
  for (const auto& [db, count] : counts) counts_[db] += count;
}

void KeyTally::SubtractCommon(const whole::OpenSlotKeys& source,
                              const whole::OpenSlotKeys& target) {
  for (const auto& [db, marks] : source.marks) {
    const auto others = target.marks.find(db);
    if (others == target.marks.end()) continue;
    std::vector<uint64_t> common;
    std::ranges::set_intersection(marks, others->second, std::back_inserter(common),
                                  [](uint64_t a, uint64_t b) { return a >> 1 < b >> 1; });
    counts_[db].keys -= common.size();
    for (const uint64_t mark : common) counts_[db].deadlines -= mark & 1;
  }
}

}  // namespace norn::net::endpoint
