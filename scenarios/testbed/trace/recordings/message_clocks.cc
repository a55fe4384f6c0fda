#include "scenarios/testbed/trace/recordings/message_clocks.h"

#include <algorithm>
#include <map>
#include <vector>

#include "engine/base/hash.h"

namespace norn::scenarios {

void MessageClocks::Note(Sightings& sightings, size_t node, const Message& message, int64_t at_ns) {
  const uint64_t way = HashBytes(message.to.view(), HashBytes(message.from.view(), 0));
  const auto [known, fresh] =
      sightings.try_emplace(HashBytes(message.bytes, way), Sighting{.node = node, .at_ns = at_ns});
  known->second.repeated |= !fresh;
}

MessageTimes MessageClocks::Times() const {
  std::map<MessageTimes::key_type, std::vector<int64_t>> took_ns;
  for (const auto& [key, sent] : sent_) {
    const auto received = received_.find(key);
    if (received == received_.end() || sent.repeated || received->second.repeated) continue;
    took_ns[{.from = sent.node, .to = received->second.node}].push_back(received->second.at_ns -
                                                                        sent.at_ns);
  }
  // A power cut takes recordings with it, so a few messages are taken for later ones with the same bytes.
  constexpr int64_t kOutlierNs = 1'000'000'000;
  constexpr size_t kMessagesMin = 4;
  MessageTimes times;
  for (auto& [way, all] : took_ns) {
    if (all.size() < kMessagesMin) continue;
    std::ranges::sort(all);
    times[way] = *std::ranges::lower_bound(all, all[all.size() / 4] - kOutlierNs);
  }
  return times;
}

}  // namespace norn::scenarios
