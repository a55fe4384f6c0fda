#pragma once
// The tokens that a wave holds: those of its next few commands, taken together where they are free, so that the cache misses of these
// commands overlap. It never waits while it holds one, so the order in which it takes them is of no matter.
//
// The token of a hot shard is held alone. Its holders limit the whole node, so they should not wait for other keys' cache misses.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "engine/shard/executor_state.h"
#include "engine/shard/hot_shards.h"
#include "engine/shard/runner.h"

namespace norn {

class WaveTokens final : public TokenSpares {
 public:
  // More would keep others waiting more often than their misses are worth.
  static constexpr size_t kMax = 4;

  explicit WaveTokens(ExecutorState& state)
      : state_(state), hot_(state.env.executor().Count(), state.shard_count) {}

  // It is held, or was free and is now. False: others have it, or there is no room for more.
  bool Take(uint32_t shard) {
    for (size_t i = 0; i < count_; ++i) {
      if (held_[i] == shard) return true;
    }
    if (count_ == kMax) return false;
    if (count_ > 0 && (hot_.Contains(shard) || hot_.Contains(held_[0]))) return false;
    if (!state_.shards[shard]->token().TryTake(state_.env.executor())) return false;
    hot_.Count(shard);
    held_[count_++] = shard;
    return true;
  }

  // Never parks. A fiber that is killed gives nothing back: the node ends.
  void Release() {
    while (count_ > 0) state_.shards[held_[--count_]]->token().Release(state_.env.executor());
  }

  void KeepOnly(uint32_t shard) override {
    size_t kept = 0;
    for (size_t i = 0; i < count_; ++i) {
      if (held_[i] == shard) {
        held_[kept++] = shard;
      } else {
        state_.shards[held_[i]]->token().Release(state_.env.executor());
      }
    }
    count_ = kept;
  }

  std::span<const uint32_t> Held() const override { return {held_.data(), count_}; }

 private:
  ExecutorState& state_;
  std::array<uint32_t, kMax> held_;
  size_t count_ = 0;
  HotShards hot_;
};

}  // namespace norn
