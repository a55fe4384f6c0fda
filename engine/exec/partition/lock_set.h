#pragma once
// The tokens of several shards, collected by one fiber and given back together. Between, the fiber's executor may touch all those
// keyspaces.
//
// The problem. A fiber that wants every token takes some of them at once and then meets a script that keeps the next one for
// seconds. Those it holds meanwhile are of no use to it, and commands on their shards would wait for the script, too.
//
// The design. Tokens are taken in ascending order, so that two collectors never wait for each other. A fiber that parks with tokens
// makes their users park too. So a collector that has to wait gives the others back, and waits for that one alone. Once it has it, it
// takes the others if they are free; else it begins again. After a few such attempts it keeps its tokens while it waits, for as long as its
// patience, which doubles with each attempt: where one long command follows another, it comes to its turn all the same.
//
// A set that holds the script lock may grow afterwards (script_lock.h). A collector gives its tokens back at once to a script that
// waits. If that keeps happening, it queues for the script lock, so that a stream of scripts cannot starve it.
//
//   T1  A collector waits for a token longer than its patience only while it holds no other.
//   T2  No thread serves a hot copy of a shard that a set holds, unless its owner has called KeepCopies.

#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "engine/env/executor.h"
#include "engine/exec/partition/partition.h"

namespace norn {

class LockSet {
 public:
  // What commands on other shards may lose by a collector that waits.
  static constexpr Duration kPatience = Duration::Millis(1);
  static constexpr int kAttemptsWithoutPatience = 4;

  // `partitions` are those of the node, by ShardId.
  LockSet(env::Executor& executor, Partition* const* partitions)
      : executor_(executor), partitions_(partitions) {}
  LockSet(const LockSet&) = delete;
  LockSet& operator=(const LockSet&) = delete;
  // When the node ends nothing is given back: whoever waits for a token may be gone already.
  ~LockSet() {
    if (std::uncaught_exceptions() == unwinding_) Release();
  }

  // Parks until every token of `wanted` (ascending, distinct) is held. Requires: holds none.
  void Collect(const std::vector<uint32_t>& wanted) { Take(wanted, /*refusable=*/false); }
  // As Collect. But if `refusable` and a busy script has one of the locks, takes none and returns what that script is.
  [[nodiscard]] BusyWith TryCollect(const std::vector<uint32_t>& wanted, bool refusable = true) {
    return Take(wanted, refusable);
  }
  // Takes this one as well if it is free. Never parks.
  [[nodiscard]] bool TryTake(uint32_t wanted);
  // The same with PartitionLock::TakeSpinning.
  [[nodiscard]] bool TakeSpinning(uint32_t wanted);

  // For one command on keys, which shows nothing to others before its last write (C3 of copies/hot_copies.h).
  void KeepCopies() { keeps_copies_ = true; }

  // Makes later collections take the script lock too. `now` is no later than the time at which the script will run.
  void AllowGrowth(WallTime now) { script_time_ = now; }
  bool may_grow() const { return script_lock_ != nullptr && script_time_.has_value(); }
  // Adds the token of `partition`, which is not held. Parks, and calls `while_waiting` periodically. If `refusable`, returns what a busy
  // holder is busy with instead, and keeps the other tokens. Requires may_grow().
  [[nodiscard]] BusyWith Grow(uint32_t partition, bool refusable,
                              absl::FunctionRef<void()> while_waiting);

  // As those of Token, for all that is held. Tokens that Grow adds later are marked too.
  void MarkBusy(BusyWith with);
  void ServeVisits();

  // Gives all back. Never parks. Idempotent.
  void Release();

 private:
  BusyWith Take(const std::vector<uint32_t>& wanted, bool refusable);
  // Returns the script lock if this collection has to hold it, else null.
  ScriptLock* ScriptLockFor(const std::vector<uint32_t>& wanted) const;
  // Takes `lock`, unless it is null, and the tokens of `wanted`, without waiting. False: one of them is not free.
  bool TryTakeAll(ScriptLock* script_lock, std::span<const uint32_t> wanted);
  void Add(uint32_t partition);
  void ReleaseScriptLock();

  env::Executor& executor_;
  Partition* const* partitions_;
  absl::InlinedVector<uint32_t, 12> held_;
  ScriptLock* script_lock_ = nullptr;  // while it is held
  std::optional<WallTime> script_time_;
  uint32_t marked_ = 0;  // so many of held_ are marked as waiting
  BusyWith busy_ = BusyWith::kNothing;
  bool keeps_copies_ = false;
  const int unwinding_ = std::uncaught_exceptions();
};

}  // namespace norn
