#include "scenarios/testbed/trace/lost_writes.h"

#include <algorithm>
#include <vector>

namespace norn::scenarios {

WritesAtEnd CompareWithLastReads(const ClusterHistory& history) {
  std::vector<const ListRead*> last(history.keys.size());
  for (const ListRead& read : history.reads) {
    if (!read.of_replica) last[read.key] = &read;
  }
  WritesAtEnd writes;
  for (WriteId id = 1; id <= history.writes.size(); ++id) {
    const ListWrite& write = history.Write(id);
    const ListRead* const read = last[write.key];
    if (write.outcome != Outcome::kAcked || !history.keys[write.key].is_list) continue;
    if (read == nullptr || read->invoke_ns <= write.complete_ns) continue;
    if (std::ranges::count(read->list, id) == 0) {
      writes.missing.push_back(write);
    } else {
      ++writes.present;
    }
  }
  return writes;
}

namespace {

// Of two primaries at one time, it is the older that loses writes.
NodeNumber OldestPrimaryAt(const Reigns& terms, SlotId slot, int64_t at_ns) {
  for (const ReignNumber term : terms.Succession(slot)) {
    if (terms.all()[term].end_ns >= at_ns) return terms.all()[term].node;
  }
  return kUnknownNode;
}

}  // namespace

void MarkLostWrites(const ClusterHistory& history, const Reigns& terms, Timeline& timeline) {
  for (const ListWrite& write : CompareWithLastReads(history).missing) {
    const NodeNumber node =
        write.node != kUnknownNode
            ? write.node
            : OldestPrimaryAt(terms, history.keys[write.key].slot, write.invoke_ns);
    if (node < timeline.lanes().size()) timeline.Lost(node, write.complete_ns);
  }
}

}  // namespace norn::scenarios
