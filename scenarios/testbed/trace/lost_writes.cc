#include "scenarios/testbed/trace/lost_writes.h"

#include <algorithm>
#include <vector>

namespace norn::scenarios {

void MarkLostWrites(const ClusterHistory& history, Timeline& timeline) {
  std::vector<const ListRead*> last(history.keys.size());
  for (const ListRead& read : history.reads) {
    if (!read.of_replica) last[read.key] = &read;
  }
  for (WriteId id = 1; id <= history.writes.size(); ++id) {
    const ListWrite& write = history.Write(id);
    const ListRead* const read = last[write.key];
    if (write.outcome != Outcome::kAcked || write.node >= timeline.lanes().size()) continue;
    if (read == nullptr || read->invoke_ns <= write.complete_ns) continue;
    if (std::ranges::count(read->list, id) == 0) timeline.Lost(write.node, write.complete_ns);
  }
}

}  // namespace norn::scenarios
