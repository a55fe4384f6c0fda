#pragma once
// Compares a node's counts of key groups with its keys, between two steps. The audit assigns keys to groups and sizes them by its own
// code. It also requires that no protected group has evicted a key. It changes nothing, so a run is the same with and without it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace norn {
class KeyGroups;
struct ExecutorState;
}  // namespace norn

namespace norn::scenarios {

class GroupAudit {
 public:
  // `first` is the state of the node's executor 0. Returns what is wrong, or ""; nullopt if nothing was compared.
  std::optional<std::string> Look(const ExecutorState& first);

 private:
  // The groups at the last audit, and the evictions that the protected ones had counted by then.
  std::shared_ptr<const KeyGroups> groups_;
  uint64_t protected_evictions_ = 0;
  size_t steps_to_skip_ = 0;
};

}  // namespace norn::scenarios
