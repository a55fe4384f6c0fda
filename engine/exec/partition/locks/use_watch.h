#pragma once
// UseWatch: sets a flag when a partition has been used, so that housekeeping and the summary (the
// watchers) can skip unused partitions. A UseWatch is part of the partition's lock, and only the
// lock's holder may access it.
//
//   U1  A watcher's flag is set if the lock has been released since the watcher's last Rearm. Two
//       kinds of release do not count: the one that ends the hold in which Rearm was called, and
//       one whose holder called NoteUnchanged.

#include <array>
#include <cstddef>
#include <cstdint>

#include "engine/exec/partition/locks/partition_flags.h"

namespace norn {

enum class PartitionWatcher : uint8_t { kHousekeeping, kSummary };

class UseWatch {
 public:
  // Registers flag `index` of `flags` as the watcher's flag for this partition. The flag must be
  // set. `flags` must outlive every use of the lock.
  void Connect(PartitionWatcher watcher, PartitionFlags& flags, uint32_t index) {
    targets_[static_cast<size_t>(watcher)] = {&flags, index};
  }

  // Clears the watcher's flag, because the watcher has seen the partition's current state. Requires
  // an earlier Connect.
  void Rearm(PartitionWatcher watcher);
  // Declares that the current holder has changed nothing that matters to `watcher`. The overload
  // without an argument applies to all watchers.
  void NoteUnchanged(PartitionWatcher watcher) { exempt_ |= armed_ & BitOf(watcher); }
  void NoteUnchanged() { exempt_ = armed_; }

  // Tells whether a release could set a flag.
  bool is_armed() const { return armed_ != 0; }
  void OnRelease() {
    if (__builtin_expect(armed_ != 0, 0)) Report();
  }

 private:
  struct Target {
    PartitionFlags* flags = nullptr;
    uint32_t index = 0;
  };

  static uint8_t BitOf(PartitionWatcher watcher) {
    return static_cast<uint8_t>(1U << static_cast<unsigned>(watcher));
  }
  void Report();

  uint8_t armed_ = 0;   // one bit for each watcher whose flag is clear
  uint8_t exempt_ = 0;  // the armed watchers whose flag the next release does not set
  std::array<Target, 2> targets_;
};

}  // namespace norn
