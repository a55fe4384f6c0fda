#pragma once
// Keeps the node within maxmemory. A partition that grows draws on the node's account
// (memory_account.h). When the account is used up, keys are evicted from whichever partitions have
// the policy's best candidates. The cap of a key group is kept in the same way (group_caps.h).

#include <cstdint>
#include <span>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/script_lock.h"

namespace norn {

// What eviction needs from the layers above this one. Runner implements it.
class EvictionHost {
 public:
  // Records the deletions of expired and evicted keys as effects, and publishes their
  // notifications. Requires the locks.
  virtual void RecordDeletions(std::span<const uint32_t> partitions) = 0;
  // As RecordDeletions, for a partition that the command does not use. Also tells tracking clients.
  // Afterwards the lock may be released, unless IsLockedByWave.
  virtual void PassOnDeletions(uint32_t partition) = 0;
  // Sends the deletions of a locked partition to the journal now, ahead of the effects of the
  // running transaction or script. Requires that its commands have not used the deleted keys.
  virtual void JournalDeletions(uint32_t partition) = 0;
  // Yields the thread with the locks held, unless the command must not.
  virtual void GiveWayIfAllowed() = 0;
  // Waits with the locks held until unused values have made room for `bytes`, unless the command
  // must not. Returns whether there is room. Requires tier-dir. See TierAccount::AwaitRoomLending.
  virtual bool AwaitTierIfAllowed(uint64_t bytes, std::span<const uint32_t> held,
                                  const SparedKeys* spared) = 0;
  // Tells whether this fiber holds the partition's lock for a command of its wave (wave.h).
  virtual bool IsLockedByWave(uint32_t partition) const = 0;
  // Queues the changed keys of these locked partitions for the search indexes.
  virtual void PublishToIndexes(std::span<const uint32_t> partitions) = 0;
  // Lets the search indexes apply their queues, unless the command must not wait.
  virtual void CatchUpIndexes() = 0;
  // Returns the memory that the search indexes will free when they have applied their queues.
  virtual uint64_t IndexBytesToBeFreed() = 0;
  virtual WallTime wall() const = 0;

 protected:
  ~EvictionHost() = default;
};

inline constexpr Duration kUntilItFits{INT64_MAX};

// Returns how long a command may evict, for a value of maxmemory-eviction-tenacity.
Duration EvictionLimit(int64_t tenacity);

// Returns the policy by which keys are evicted, unless import-mode prevents that. With key groups it
// may differ from maxmemory-policy.
inline config::MaxmemoryPolicy ConfiguredPolicyOf(const ExecutorState& state) {
  return state.groups == nullptr ? state.options().maxmemory_policy : state.groups->policy();
}
// Returns the policy that is in force now.
EvictionPolicy PolicyOf(const ExecutorState& state);
// Returns the key groups from which a full node evicts.
inline GroupSet EvictableGroupsOf(const ExecutorState& state) {
  return state.groups == nullptr ? kAllGroups : state.groups->evictable();
}
// Returns a request for one step of eviction at maxmemory that skips locked partitions.
EvictionRequest EvictionRequestOf(const ExecutorState& state, const EvictionHost& host);

enum class RoomFor : uint8_t {
  kGrowth,       // a command that may need more memory
  kLargeGrowth,  // growth.h
  kOther,        // any other command
  kUpkeep,
};

struct Room {
  enum Outcome : uint8_t {
    kFits,    // or the keys to evict may be in a locked partition
    kBehind,  // more keys can be evicted, but time ran out, or upkeep awaits a locked partition
    kFull,    // no key can be evicted
  };
  Outcome outcome = kFits;
  uint64_t units = 0;        // of work (engine/base/work.h)
  GroupSet full_groups = 0;  // of MakeRoomInGroups: those that are at their cap, and evict nothing
};

// Evicts until the partitions of `held` may grow, for at most `limit`. Once a command has run out
// of time, the backlog is left to upkeep.h, and commands evict only as much as the node grows.
// Requires the locks of `held`, and that maxmemory is set.
Room MakeRoom(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
              Duration limit, RoomFor purpose);

// As MakeRoom, for the cap of each of `groups` that has one. The outcome is kBehind if it is for one
// of them, and otherwise kFits. Requires state.has_caps, and that `held` is not empty.
Room MakeRoomInGroups(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
                      GroupSet groups, Duration limit, RoomFor purpose);

// Tells whether the node is below its limits, so that nothing has to be evicted before a command
// that does not grow. Requires no lock, and reads no partition.
bool HasRoomToSpare(ExecutorState& state);

// Updates the partition's share of the account: returns what it no longer needs, and adds what it
// took unasked. Requires its lock.
void ReturnRoom(ExecutorState& state, uint32_t partition);
// As above, after a write of a script that holds the script lock (L5 of script_lock.h).
void ReturnRoom(ExecutorState& state, uint32_t partition, ScriptLock& lock);

// Sets the partition's share to its present size, so that it must draw on the account before it
// grows. Requires its lock.
void TakeBackRoom(ExecutorState& state, uint32_t partition);

// TakeBackRoom for every partition, after maxmemory has changed or the data was replaced. Requires
// every lock.
void CountAnew(ExecutorState& state);

}  // namespace norn
