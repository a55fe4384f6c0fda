#pragma once
// What executors know of leases (lease.h).

#include "engine/base/time.h"

#include <cstdint>

namespace norn::cluster {

// Until when this node, as a primary, may take writes of its slots; each executor compares it with its own reading of the clock.
struct WriteFence {
  Instant until = Instant::Never();
  // Writes that come later wait until then, for the first lease or the next one. Past(): they are refused.
  Instant awaited_until = Instant::Past();
  // With synchronous replication (sync_keeper.h) the fence stops reads too, and may refuse for a reason of its own.
  bool reads = false;
  enum class Refusal : uint8_t {
    kNone,
    kOldNodes,     // every command: a member of the cluster cannot store in-sync sets
    kUnfit,        // every command: this primary may lack acknowledged writes
    kFewReplicas,  // writes: min-sync-replicas
    kLagging,      // writes: durability-max-lag
    kStalled,      // writes that would wait for a commit: a member is silent, and stays in the set
  };
  Refusal refusal = Refusal::kNone;

  bool StopsCommits() const {
    return refusal == Refusal::kFewReplicas || refusal == Refusal::kStalled;
  }
  bool Awaits(Instant now) const { return now >= until && now < awaited_until; }
  bool operator==(const WriteFence&) const = default;
};

}  // namespace norn::cluster
