#pragma once
// KeyPrefetcher: overlaps the cache misses of commands that several clients have sent, as a wave
// (wave.h) does for the commands of one pipeline. It changes nothing, and never parks.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/run/wave_locks.h"

namespace norn {

class KeyPrefetcher {
 public:
  static constexpr size_t kKeysMax = WaveLocks::kMax;

  // `state` is the current thread's, and outlives this object.
  explicit KeyPrefetcher(ExecutorState& state) : state_(state) {}

  // Adds the first argument of a command, which is usually a key, and prefetches its partition.
  // Keeps no reference to `args`. Ignores the command if kKeysMax keys have been added.
  void Add(std::span<const std::string_view> args, DbIndex db);
  // Prefetches the table lines and entries of the added keys, and forgets the keys. Skips a key
  // whose lock is held. Requires that the caller holds no lock.
  void Prefetch(Instant now);
  bool empty() const { return count_ == 0; }

 private:
  struct Target {
    Key key;  // without its bytes
    uint32_t partition = 0;
    DbIndex db_index;
    const Db* db = nullptr;  // null unless the partition's lock is held
  };

  ExecutorState& state_;
  std::array<Target, kKeysMax> targets_;
  size_t count_ = 0;
};

}  // namespace norn
