#pragma once
// The state of the memory budget (memory_budget.h): the sums that all executors of a node share, and each executor's view of them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/shard/locks/shared_sum.h"

namespace norn {

enum class BufferKind : uint8_t {
  // Freed by disconnecting their holder:
  kClients,
  kPeers,         // what replicas and the targets of slot migrations have yet to read
  kSentSnapshot,  // old values kept for a snapshot that goes to a replica or a backup
  // Freed by the disk:
  kSavedSnapshot,  // old values kept for a snapshot file or a log rewrite
  kLog,
  // Freed by their readers, or with their connections:
  kSockets,  // in the kernel, where they count against the limit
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
  // Tells its reader from the others.
  std::string reader = {};
  // Grows with every byte that the reader takes.
  uint64_t taken_bytes = 0;
  // It may keep large values alive, or their writers waiting (engine/keyspace/held_values.h).
  bool holds_values = false;
  // Set while the buffer cannot drain before a full sync has ended.
  struct FullSync {
    uint64_t queued_bytes = 0;  // with the part in the backlog
    double done = 0;            // from 0 to 1
  };
  std::optional<FullSync> full_sync = {};
  // Ends the reader. Returns its description for the log, or "" if it had ended already. Never parks.
  std::function<std::string()> release;
};

// What executor 0 has found out, for all executors.
enum class BudgetFlag : uint8_t {
  kPeerIsBehind = 1,     // a replica or a slot migration holds much, and makes progress
  kSnapshotStalled = 2,  // the reader of a snapshot makes none
  kNoReliefAtHigh = 4,   // waiting above high_bytes has freed nothing
  kNoReliefAtMax = 8,    // the same above max_bytes
};

struct BufferAccount {
  struct Sum : SharedSum {
    Sum() : SharedSum(NeverZero()) {}
  };
  SharedSum& sum(BufferKind kind) { return sums[static_cast<size_t>(kind)]; }

  std::array<Sum, kBufferKinds> sums;
  Sum reserved;         // of all executors' reserved_bytes
  Sum blocked_writers;  // commands that wait until a reader has taken a large value
  Sum running_input;    // of long requests that are admitted, and have not ended
  // When the lease of the MemoryTurn ends (admission.h), in nanoseconds.
  static constexpr uint64_t kTurnIsFree = 1;
  alignas(64) env::SharedWord turn{kTurnIsFree};

  // ---- written by executor 0 only ----
  Sum flags;           // of BudgetFlag
  Sum data_bytes_max;  // the eviction target where that is below maxmemory, or 0
  Sum kernel_bytes;    // env::Allocator::KernelMemory
  Sum spare_bytes;     // of the reserve, which no overhead takes

  // ---- executor 0's own; nothing here parks ----
  // Each adds what it holds. A `release` is valid until the caller parks.
  std::vector<std::function<void(std::vector<HeldBuffer>*)>> holders;
  // Brings the sums of executor 0's own buffers up to date. Null: there are none.
  std::function<void()> recount;
  // Begins to free memory. Null: nothing does.
  std::function<void()> on_shortage;
};

// Fibers of one executor that wait for memory. The first one polls.
using MemoryQueue = std::list<env::FiberId>;

// Which of config::ProcessThresholds the process exceeds.
enum class MemoryPressure : uint8_t { kNone, kHigh, kMax };

// What one executor saw when it last read the sums and measured the process.
struct BudgetView {
  bool on() const { return budget_bytes != 0; }
  bool is_short() const { return held_bytes > allowance_bytes; }
  // Waiting until the largest holder is found would be too slow.
  bool is_critical() const { return is_short() && pressure == MemoryPressure::kMax; }

  uint64_t budget_bytes = 0;              // 0: there is no budget
  uint64_t step_bytes = UINT64_MAX;       // a smaller change need not reach the sums
  uint64_t allowance_bytes = UINT64_MAX;  // for all buffers whose holder can be disconnected
  uint64_t held_bytes = 0;                // by those
  uint64_t reply_bytes_max = UINT64_MAX;  // unsent, of one client
  uint64_t client_bytes = 0;              // of held_bytes
  uint64_t free_bytes = UINT64_MAX;       // measured, up to high_bytes
  uint64_t spare_bytes = 0;               // as in BufferAccount
  uint64_t data_bytes_max = UINT64_MAX;   // likewise
  // Of the backlog and the overhead, beyond the budget.
  uint64_t fixed_excess_bytes = 0;
  MemoryPressure pressure = MemoryPressure::kNone;
  bool tight = false;               // config::HasTightBudget
  bool drain_is_behind = false;     // the disk or a reader: every write waits for it
  bool snapshot_is_behind = false;  // so even a deletion costs memory
  bool awaits_relief = false;       // commands that need memory wait
  bool writes_wait = false;         // drain_is_behind or awaits_relief
  bool exhausted = false;           // commands that need memory are refused

  int64_t unreported_client_bytes = 0;
  uint64_t script_writes = 0;
  // The executor's net_input_bytes when it last read the sums, and when executor 0 last had all its effects.
  uint64_t refreshed_at = 0;
  uint64_t journaled_at = 0;
  // Its ChannelRegistry::published_bytes when all its messages were last known to be delivered.
  uint64_t delivered_at = 0;
  // What BudgetAllowsGrowth has granted to the running command, which no other sum counts yet.
  uint64_t reserved_bytes = 0;
  uint64_t gathered_push_bytes = 0;  // since the last early flush
  uint64_t contended_requests = 0;   // refused only because other requests held memory
  Instant next_purge = Instant::Past();
};

struct MemoryQueues {
  MemoryQueue writes;
  MemoryQueue input;
  MemoryQueue replies;
  MemoryQueue reads;
  MemoryQueue requests;
};

}  // namespace norn
