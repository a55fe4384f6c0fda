#pragma once
// The state of the memory budget (memory_budget.h): the counters that all executors of a node
// share, and each executor's cached view of them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/exec/partition/locks/shared_sum.h"

namespace norn {

enum class BufferKind : uint8_t {
  // Buffers that are freed by disconnecting their holder:
  kClients,
  kPeers,         // data that replicas and the targets of slot migrations have yet to read
  kSentSnapshot,  // old values kept for a snapshot that is being sent to a replica or a backup
  // Buffers that are freed as the disk takes their data:
  kSavedSnapshot,  // old values kept for a snapshot file or an AOF rewrite
  kLog,
  // Buffers that are freed when the peer reads them or the connection closes:
  kSockets,  // the kernel's socket buffers, if they count against the memory limit
  // Memory that cannot be freed on demand:
  kBacklog,
  kFullSync,  // a dataset that is being loaded
  kOverhead,  // resident memory that no counter covers, as far as it exceeds the reserve
};
inline constexpr size_t kBufferKinds = static_cast<size_t>(BufferKind::kOverhead) + 1;

// Memory that the node can free by disconnecting one reader, such as a replica or a backup.
struct HeldBuffer {
  BufferKind kind = BufferKind::kPeers;
  uint64_t bytes = 0;
  // A name that identifies the reader.
  std::string reader = {};
  // The number of bytes that the reader has consumed so far.
  uint64_t taken_bytes = 0;
  // True if the reader may keep large values allocated, or keep writes to them waiting
  // (engine/keyspace/held_values.h).
  bool holds_values = false;
  // False if the reader is disconnected when its buffer does not fit, and no write waits for it.
  bool slows_writes = true;
  // The progress of a full sync. `full_sync` is set while the buffer cannot drain until that sync
  // has ended.
  struct FullSync {
    uint64_t queued_bytes = 0;  // the bytes queued behind the sync, including those in the backlog
    double done = 0;            // the completed fraction of the sync, from 0 to 1
  };
  std::optional<FullSync> full_sync = {};
  // Disconnects the reader. Returns the reader's description for the server log, or "" if the
  // reader had already ended. Never parks.
  std::function<std::string()> release;
};

// Conditions that executor 0 detects and publishes to all executors.
enum class BudgetFlag : uint8_t {
  kPeerIsBehind = 1,     // a replica or a slot migration holds much memory, but makes progress
  kSnapshotStalled = 2,  // the reader of a snapshot makes no progress
  kNoReliefAtHigh = 4,   // waiting above high_bytes has freed no memory
  kNoReliefAtMax = 8,    // waiting above max_bytes has freed no memory
};

// The budget's counters, which all executors of a node share.
struct BufferAccount {
  struct Sum : SharedSum {
    Sum() : SharedSum(NeverZero()) {}
  };
  SharedSum& sum(BufferKind kind) { return sums[static_cast<size_t>(kind)]; }

  std::array<Sum, kBufferKinds> sums;
  // The number of commands that have waited long for a reader of a large value.
  Sum blocked_writers;
  // The counted memory and permits at CONFIG RESETSTAT, and their maximum since then, plus 1.
  Sum asked_at_reset;
  alignas(64) env::SharedWord asked_peak{1};
  // `turn` holds the time, in nanoseconds, at which the lease of the MemoryTurn (admission.h)
  // expires, or kTurnIsFree.
  static constexpr uint64_t kTurnIsFree = 1;
  alignas(64) env::SharedWord turn{kTurnIsFree};

  // ---- written only by executor 0 ----
  Sum flags;           // a bit set of BudgetFlag
  Sum data_bytes_max;  // the eviction target if it is below maxmemory, or else 0
  Sum kernel_bytes;    // the total of env::Allocator::KernelMemory
  Sum spare_bytes;     // the part of the reserve (budget_plan.h) that overhead does not use

  // ---- used only on executor 0; none of these callbacks parks ----
  // Each callback appends the buffers that its component holds. A HeldBuffer::release is valid
  // until the caller parks.
  std::vector<std::function<void(std::vector<HeldBuffer>*)>> holders;
  // Updates the counters for the buffers that executor 0 owns. Null if there are no such buffers.
  std::function<void()> recount;
  // Starts to free memory when it is short. Null if no component does so.
  std::function<void()> on_shortage;
};

// A queue of one executor's fibers that wait for memory. The first fiber polls for free memory.
using MemoryQueue = std::list<env::FiberId>;

// The highest of high_bytes and max_bytes (config::ProcessThresholds) that the process exceeds.
enum class MemoryPressure : uint8_t { kNone, kHigh, kMax };

// One executor's view of the budget, as of the last time that it read the shared counters and
// measured the process.
struct BudgetView {
  bool on() const { return budget_bytes != 0; }
  bool is_short() const { return held_bytes > allowance_bytes; }
  // Returns true if memory is so short that there is no time to search for the largest holder.
  bool is_critical() const { return is_short() && pressure == MemoryPressure::kMax; }

  uint64_t budget_bytes = 0;              // 0 if the node has no budget
  uint64_t step_bytes = UINT64_MAX;       // smaller changes need not update the shared counters
  uint64_t allowance_bytes = UINT64_MAX;  // the limit for held_bytes
  uint64_t held_bytes = 0;                // in all buffers whose holder can be disconnected
  uint64_t reply_bytes_max = UINT64_MAX;  // the limit for one client's unsent replies
  uint64_t client_bytes = 0;              // the part of held_bytes that clients hold
  uint64_t free_bytes = UINT64_MAX;       // the measured room below high_bytes
  uint64_t spare_bytes = 0;               // a copy of BufferAccount::spare_bytes
  uint64_t data_bytes_max = UINT64_MAX;   // BufferAccount::data_bytes_max, if that is set
  // The amount by which the backlog and the overhead together exceed the budget.
  uint64_t fixed_excess_bytes = 0;
  MemoryPressure pressure = MemoryPressure::kNone;
  // The result of config::HasTightBudget. Without maxmemory: the process is near its limit.
  bool tight = false;
  bool drain_is_behind = false;     // the disk or a reader lags, so every write waits
  bool snapshot_is_behind = false;  // a snapshot lags, so even a deletion costs memory
  bool awaits_relief = false;       // commands that need memory wait until some is freed
  bool writes_wait = false;         // drain_is_behind or awaits_relief
  bool exhausted = false;           // commands that need memory are refused

  int64_t unreported_client_bytes = 0;
  // A shorter request neither waits for memory nor needs a permit.
  uint64_t plain_request_bytes = UINT64_MAX;
  // The executor's env::Allocator::AllocationCounter, and its value at which to measure again.
  static constexpr uint64_t kNoAllocations = 0;
  const uint64_t* allocated_bytes = &kNoAllocations;
  uint64_t measure_at = UINT64_MAX;
  // The executor's net_input_bytes at two moments: the last RefreshBudget, and the last time that
  // executor 0 had received all of this executor's effects.
  uint64_t refreshed_at = 0;
  uint64_t journaled_at = 0;
  // The executor's ChannelRegistry::published_bytes at the last time that all its messages were
  // known to be delivered.
  uint64_t delivered_at = 0;
  uint64_t gathered_push_bytes = 0;  // push messages buffered since the last early flush
  uint64_t contended_requests = 0;   // requests refused only because other requests held memory
  Instant next_purge = Instant::Past();
};

struct MemoryQueues {
  MemoryQueue writes;
  MemoryQueue input;
  MemoryQueue permits;
  MemoryQueue replies;
  MemoryQueue reads;
  MemoryQueue requests;
  bool is_measured = false;  // a fiber in AwaitRelief measures the process for all of them
};

}  // namespace norn
