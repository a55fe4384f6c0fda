#pragma once
// ReachablePartitions: the partitions that the current fiber can evict from without waiting. Those
// are the partitions that it has locked, and those whose lock is free.

#include <cstddef>
#include <cstdint>
#include <span>

#include "engine/exec/memory/room.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/keyspace/eviction.h"

namespace norn {

class ReachablePartitions final : public EvictionSource {
 public:
  // The allocations that one call of Reclaim frees.
  static constexpr size_t kReclaimEffort = 250;

  // `held` lists the partitions that the running command has locked. `victims` counts the keys that
  // may be evicted.
  ReachablePartitions(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
                      RoomFor purpose, VictimCounts& victims)
      : state_(state), host_(host), held_(held), purpose_(purpose), victims_(victims) {}

  uint32_t Count() const override { return state_.shard_count; }
  size_t KeysIn(uint32_t partition) override {
    return victims_.In(state_.env.executor(), partition);
  }
  Keyspace* Enter(uint32_t partition) override;
  void Leave(uint32_t partition, bool changed) override;

  // Frees some deleted values. Returns false if no partition within reach has any.
  bool Reclaim();
  // Tells whether Reclaim has skipped a locked partition.
  bool missed_some() const { return missed_some_; }

 private:
  bool TryLock(uint32_t partition);
  void PublishChanges(uint32_t partition);
  bool IsHeld(uint32_t partition) const;

  ExecutorState& state_;
  EvictionHost& host_;
  const std::span<const uint32_t> held_;
  const RoomFor purpose_;
  VictimCounts& victims_;
  bool has_taken_lock_ = false;  // by the last Enter
  uint32_t unsearched_ = 0;      // no partition before it has garbage
  bool missed_some_ = false;
};

}  // namespace norn
