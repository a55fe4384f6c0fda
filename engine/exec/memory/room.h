#pragma once
// Keeps the node to maxmemory: a shard that grows draws on the node's account (memory_account.h), and where that is spent, keys go,
// wherever the policy finds the best.

#include <cstdint>
#include <span>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/script_lock.h"

namespace norn {

// What eviction needs from the layers above this one. Runner implements it.
class EvictionHost {
 public:
  // Records the deletions of expired and evicted keys as effects, and publishes their notifications. Requires the locks.
  virtual void RecordDeletions(std::span<const uint32_t> partitions) = 0;
  // As RecordDeletions, but sends the deletions straight to the journal, because the partition's lock is about to be released.
  virtual void PassOnDeletions(uint32_t partition) = 0;
  // Queues the changed keys of these locked partitions for the search indexes.
  virtual void PublishToIndexes(std::span<const uint32_t> partitions) = 0;
  // Returns the memory that the search indexes will free when they have applied their queues.
  virtual uint64_t IndexBytesToBeFreed() = 0;
  virtual WallTime wall() const = 0;

 protected:
  ~EvictionHost() = default;
};

inline constexpr Duration kUntilItFits{INT64_MAX};

// How long a command may evict, by maxmemory-eviction-tenacity.
Duration EvictionLimit(int64_t tenacity);

enum class RoomFor : uint8_t {
  kGrowth,  // a command that may need more memory
  kOther,   // any other command
  kUpkeep,
};

struct Room {
  enum Outcome : uint8_t {
    kFits,    // or what has to go may lie in a shard that others hold
    kBehind,  // more has to go, and can
    kFull,    // nothing more can go
  };
  Outcome outcome = kFits;
  uint64_t units = 0;  // of work (engine/base/work.h)
};

// The shards of `held` may grow: evicts until they may, or for `limit` in all. Once a command has run out of time, the backlog is left
// to upkeep.h, and commands evict only as much as the node grows. Requires the tokens of `held`, and maxmemory.
Room MakeRoom(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
              Duration limit, RoomFor purpose);

// Tells whether the node is below its limits, so that nothing has to be evicted before a command that does not grow. Requires no
// token, and reads no shard.
bool HasRoomToSpare(ExecutorState& state);

// Gives back what `partition` no longer needs, and counts what it took without asking. Requires its token.
void ReturnRoom(ExecutorState& state, uint32_t partition);
// The same after a write of a script that holds `lock` (L5 of script_lock.h).
void ReturnRoom(ExecutorState& state, uint32_t partition, ScriptLock& lock);

// `partition` counts for what it holds now, and has to ask before it grows. Requires its token.
void TakeBackRoom(ExecutorState& state, uint32_t partition);

// Every shard counts for what it holds now, and has to ask before it grows: maxmemory has changed, or the data was replaced. Requires
// every token.
void CountAnew(ExecutorState& state);

}  // namespace norn
