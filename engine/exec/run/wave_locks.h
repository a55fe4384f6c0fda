#pragma once
// WaveLocks: the locks of a wave's next few commands. They are taken together if they are free, so
// that the cache misses of these commands overlap. A wave never waits while it holds a lock, so it
// may take locks in any order.
//
// Under contention a wave takes fewer locks, and it takes the lock of a hot partition alone. The
// holders of that lock limit the whole node, so they should not wait for the cache misses of other
// keys.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include <algorithm>
#include "engine/base/check.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/contention.h"

namespace norn {

class WaveLocks {
 public:
  static constexpr size_t kMax = 16;
  static constexpr size_t kContendedMax = 4;

  explicit WaveLocks(ExecutorState& state)
      : state_(state), executor_(state.env.executor()), contention_(*state.contention) {}

  // Takes the lock unless it is held already. Returns false if another fiber has it, or if the wave
  // may hold no more.
  bool Take(uint32_t partition) {
    if ((filter_ & BitOf(partition)) != 0 && std::ranges::count(Held(), partition) != 0)
      return true;
    if (!HasRoomFor(partition) || !state_.partitions[partition]->lock().TryTake(executor_))
      return false;
    Add(partition);
    return true;
  }

  // Spins for a lock that Take has found held. Requires that the wave holds no lock.
  bool TakeContended(uint32_t partition) {
    CHECK(count_ == 0);
    contention_.NoteMiss();
    if (!state_.partitions[partition]->lock().TakeSpinning(executor_)) return false;
    Add(partition);
    return true;
  }

  // Releases all locks. Never parks. No destructor does this, because a fiber is killed only when
  // its node ends.
  void Release() {
    filter_ = 0;
    while (count_ > 0) state_.partitions[held_[--count_]]->lock().Release(executor_);
  }

  // Releases the other locks, before a long read yields.
  void KeepOnly(uint32_t partition) {
    size_t kept = 0;
    for (size_t i = 0; i < count_; ++i) {
      if (held_[i] == partition) {
        held_[kept++] = partition;
      } else {
        state_.partitions[held_[i]]->lock().Release(executor_);
      }
    }
    count_ = kept;
  }

  std::span<const uint32_t> Held() const { return {held_.data(), count_}; }

 private:
  static uint64_t BitOf(uint32_t partition) { return uint64_t{1} << partition % 64; }

  bool HasRoomFor(uint32_t partition) const {
    if (count_ == 0 || !contention_.is_high()) return count_ < kMax;
    return count_ < kContendedMax && !contention_.IsHot(partition) && !contention_.IsHot(held_[0]);
  }
  void Add(uint32_t partition) {
    contention_.NoteTake(partition);
    filter_ |= BitOf(partition);
    held_[count_++] = partition;
  }

  ExecutorState& state_;
  env::Executor& executor_;
  Contention& contention_;
  std::array<uint32_t, kMax> held_;
  size_t count_ = 0;
  uint64_t filter_ = 0;  // has the bit of each held partition
};

}  // namespace norn
