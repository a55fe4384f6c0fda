#pragma once
// The state of the memory budget (memory_budget.h): the sums that all executors of a node share, and each executor's view of them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "engine/shard/shared_sum.h"

namespace norn {

enum class BufferKind : uint8_t {
  // Freed by disconnecting their holder:
  kClients,
  kPeers,         // what replicas and the targets of slot migrations have yet to read
  kSentSnapshot,  // old values kept for a snapshot that goes to a replica or a backup
  // Freed by the disk:
  kSavedSnapshot,  // old values kept for a snapshot file or a log rewrite
  kLog,
  // Not freed on demand:
  kBacklog,
  kFullSync,  // a dataset that is being loaded
  kOverhead,  // resident memory that nothing counts, where it exceeds the reserve
};
inline constexpr size_t kBufferKinds = static_cast<size_t>(BufferKind::kOverhead) + 1;

// Memory that can be freed by giving up on one reader.
struct HeldBuffer {
  BufferKind kind = BufferKind::kPeers;
  uint64_t bytes = 0;
  // Ends the reader. Returns its description for the log, or "" if it had ended already. Never parks.
  std::function<std::string()> release;
};

struct BufferAccount {
  struct Sum : SharedSum {
    Sum() : SharedSum(NeverZero()) {}
  };
  SharedSum& sum(BufferKind kind) { return sums[static_cast<size_t>(kind)]; }

  std::array<Sum, kBufferKinds> sums;
  Sum exhausted;  // 1 while resident memory is close to the limit
  Sum reserved;   // of all executors' reserved_bytes

  // ---- executor 0's own; nothing here parks ----
  // Each adds what it holds. A `release` is valid until the caller parks.
  std::vector<std::function<void(std::vector<HeldBuffer>*)>> holders;
  // Brings the sums of executor 0's own buffers up to date. Null: there are none.
  std::function<void()> recount;
  // Begins to free memory. Null: nothing does.
  std::function<void()> on_shortage;
};

// What one executor saw when it last read the sums.
struct BudgetView {
  bool on() const { return budget_bytes != 0; }
  bool is_short() const { return held_bytes > allowance_bytes; }
  // Waiting until the largest holder is found would be too slow.
  bool is_critical() const { return is_short() && held_bytes - allowance_bytes > budget_bytes / 4; }

  uint64_t budget_bytes = 0;              // 0: there is no budget
  uint64_t step_bytes = UINT64_MAX;       // a smaller change need not reach the sums
  uint64_t allowance_bytes = UINT64_MAX;  // for all buffers whose holder can be disconnected
  uint64_t held_bytes = 0;                // by those
  uint64_t reply_bytes_max = UINT64_MAX;  // unsent, of one client
  bool tight = false;                     // config::HasTightBudget
  bool disk_is_behind = false;            // writes must wait for it
  bool exhausted = false;                 // commands that need memory are refused

  int64_t unreported_client_bytes = 0;
  uint64_t script_writes = 0;
  // The executor's net_input_bytes when it last read the sums, and when executor 0 last had all its effects.
  uint64_t refreshed_at = 0;
  uint64_t journaled_at = 0;
  // What BudgetAllowsGrowth has granted to the running command, which no other sum counts yet.
  uint64_t reserved_bytes = 0;
};

}  // namespace norn
