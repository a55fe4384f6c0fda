#pragma once
// TargetMemory: holds a restore to the maxmemory of its target. It refuses data that cannot fit, and lets an elastic cluster grow before
// its shards are full, where they would evict keys or refuse them.
//
// One fiber; calls that return a status park.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "net/backup/tool/primaries.h"
#include "net/backup/tool/shard_file.h"

namespace norn::net::backup {

class TargetMemory {
 public:
  // The arguments must outlive this object.
  TargetMemory(env::Env& env, Primaries& primaries, const Tell& tell)
      : env_(env), primaries_(primaries), tell_(tell) {}

  // FailedPrecondition: the keys need more than the target has, or can get. Data that passes may still not fit, since `bytes_by_slot`
  // is a minimum. Requires that `primaries` has been refreshed. `will_compress`: the restore switches value-compression on.
  absl::Status CheckFit(const std::vector<NeededMemory>& bytes_by_slot, bool will_compress);
  // Tells whether CheckFit has passed keys that fit only if they are compressed.
  bool needs_compression() const { return needs_compression_; }

  // Returns the sum of the primaries' counters, or 0 if one does not answer.
  uint64_t AskEvictedKeys();

  // Counts bytes that are sent, and tells whether AwaitRoom should follow.
  bool IsDueAfter(size_t bytes);
  // Waits while a shard is nearly full and the cluster can still make room.
  absl::Status AwaitRoom();

 private:
  struct Usage {
    uint64_t used_bytes = 0;
    uint64_t max_bytes = 0;  // 0: no limit
    bool compresses = false;
  };
  struct Growth {
    uint64_t shards_max = 0;  // 0: the cluster has no controller
    bool can_make_room = false;
  };

  absl::StatusOr<std::vector<Usage>> AskUsage();
  absl::StatusOr<Growth> AskGrowth();
  // Returns the minimum for a target that has `max_bytes`, and warns once if the fit depends on compression.
  uint64_t BytesAtTarget(const NeededMemory& needed, uint64_t max_bytes, bool compresses);
  // ResourceExhausted: there is no room now.
  absl::Status CheckRoom();

  env::Env& env_;
  Primaries& primaries_;
  const Tell& tell_;
  uint64_t step_bytes_ = UINT64_MAX;
  uint64_t unchecked_bytes_ = 0;
  bool needs_compression_ = false;
};

}  // namespace norn::net::backup
