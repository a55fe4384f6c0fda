#pragma once
// Tells those who would otherwise visit every shard that this one was used. It is part of the shard's token, and only the holder may
// touch it.
//
//   U1  If the token was released since a watcher's Rearm, that watcher's flag is set. Exempt are the hold during which Rearm was
//       called, and holds that called NoteUnchanged.

#include <array>
#include <cstddef>
#include <cstdint>

#include "engine/shard/locks/shard_flags.h"

namespace norn {

enum class ShardWatcher : uint8_t { kHousekeeping, kSummary };

class UseWatch {
 public:
  // The watcher's flag for this shard; it is set. `flags` outlives every use of the token.
  void Connect(ShardWatcher watcher, ShardFlags& flags, uint32_t index) {
    targets_[static_cast<size_t>(watcher)] = {&flags, index};
  }

  // Clears the watcher's flag: it has seen the shard as it is. Requires Connect.
  void Rearm(ShardWatcher watcher);
  // The holder has changed nothing that this watcher, or any, cares about.
  void NoteUnchanged(ShardWatcher watcher) { exempt_ |= armed_ & BitOf(watcher); }
  void NoteUnchanged() { exempt_ = armed_; }

  void OnRelease() {
    if (__builtin_expect(armed_ != 0, 0)) Report();
  }

 private:
  struct Target {
    ShardFlags* flags = nullptr;
    uint32_t index = 0;
  };

  static uint8_t BitOf(ShardWatcher watcher) {
    return static_cast<uint8_t>(1U << static_cast<unsigned>(watcher));
  }
  void Report();

  uint8_t armed_ = 0;   // watchers whose flag is clear
  uint8_t exempt_ = 0;  // those of them that are not told of this hold
  std::array<Target, 2> targets_;
};

}  // namespace norn
