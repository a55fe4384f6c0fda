#include "scenarios/testbed/checkers/cluster/data_book.h"

namespace norn::scenarios {

void DataBook::See(NodeNumber node, const DataPlace& data, const Standing& standing,
                   int64_t now_ns) {
  Node& seen = nodes_[node];
  const auto began = began_by_epoch_.find(standing.reign);
  Place place{began == began_by_epoch_.end() ? standing.reign : began->second, data.offset,
              std::string(data.history)};
  if (const auto reign = reigns_.find(data.history); reign != reigns_.end()) {
    place.reign = reign->second.epoch;
    place.vague = data.offset <= reign->second.offset;
  } else if (standing.copies) {
    place.vague = standing.reign == 0;
  } else if (!seen.lately.empty() && data.offset < seen.lately.back().place.offset) {
    place.vague = true;  // it has just copied a primary that started again, and counts anew
  } else if (!seen.lately.empty()) {
    // A new primary renames its history before it is seen to lead: the data is the same.
    place.reign = seen.lately.back().place.reign;
    place.history = seen.lately.back().place.history;
    place.vague = seen.lately.back().place.vague;
  }
  if (seen.lately.empty() || seen.lately.back().place != place) {
    seen.lately.push_back({place, now_ns});
  }
  while (seen.lately.size() > 1 && seen.lately[1].since_ns <= now_ns - kToldAfterNs) {
    seen.lately.pop_front();
  }
  seen.able_since_ns = standing.able ? std::min(seen.able_since_ns, now_ns) : INT64_MAX;
}

DataBook::Place DataBook::PlaceOf(NodeNumber node) const {
  const auto seen = nodes_.find(node);
  return seen == nodes_.end() ? Place() : seen->second.lately.back().place;
}

bool DataBook::WasKnown(NodeNumber node, NodeNumber winner, int64_t now_ns) const {
  const auto seen = nodes_.find(node);
  const int64_t since_ns = now_ns - kToldAfterNs;
  if (seen == nodes_.end() || seen->second.able_since_ns > since_ns) return false;
  return LastApartNs(node, winner) < since_ns;
}

int64_t DataBook::LastApartNs(NodeNumber one, NodeNumber other) const {
  const auto apart = apart_ns_.find(std::minmax(one, other));
  return apart == apart_ns_.end() ? -1 : apart->second;
}

DataBook::Place DataBook::KnownPlaceOf(NodeNumber node, int64_t now_ns) const {
  Place known;
  for (const Seen& seen : nodes_.at(node).lately) {
    if (seen.since_ns <= now_ns - kToldAfterNs) known = seen.place;
  }
  return known;
}

}  // namespace norn::scenarios
