#pragma once
// Compares a node's search indexes with its keys, from outside and between two steps: an index at rest has exactly the documents that
// its keys give, with their values and deadlines. It changes nothing, so a run is the same with and without it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace norn {
struct ExecutorState;
}

namespace norn::scenarios {

// Tells whether no partition of the node is locked. Call it between two steps.
bool AreAllPartitionsFree(const ExecutorState& first);

class IndexAudit {
 public:
  // `first` is the state of the node's executor 0. Returns what differs, or ""; nullopt if nothing was compared, because nothing has
  // changed or a change is under way.
  std::optional<std::string> Look(const ExecutorState& first);

 private:
  uint64_t audited_ = 0;  // the sum of the node's counters at that time
  size_t steps_to_skip_ = 0;
};

}  // namespace norn::scenarios
