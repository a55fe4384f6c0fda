#pragma once
// CacheRelease: invalidates what clients of endpoints have read at this node, once the node can no longer tell them of changes in time.
//
//   G1  A primary that loses slots invalidates their tracked keys by name. An endpoint that sees the new owner waits for that, and
//       drops all caches only if it does not happen (H1 of push/feed_hub.h).
//   G2  A primary that is replaced without a handover may have writes that its successor lacks. Nothing names those keys to clients
//       that track prefixes, so all caches are dropped.
//   G3  So are those of the read port's clients when a replica's link is broken while its primary is up, and again once
//       all endpoints have stopped reading here.
//
// Executor 0. Lives as long as the node runs.

#include <cstddef>

#include "engine/base/slot_set.h"
#include "engine/cluster/member/member.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"

namespace norn::net::endpoint {

class CacheRelease {
 public:
  explicit CacheRelease(Node& node);

  // Call it after each change of the routes, and a few times a second. Never parks.
  void Update(const cluster::Member& member);

 private:
  struct Release {
    SlotSet slots;
    bool everything = false;
    bool at_replica = false;
  };

  void Start(const Release& release);
  // These two park.
  void Invalidate(const Release& release);
  bool Await(const SlotSet& slots);

  Node& node_;
  SlotSet owned_;
  SlotSet leaving_;              // of those: they are being handed over
  bool unused_replica_ = false;  // G3
  Instant drop_again_at_ = Instant::Never();
  size_t running_ = 0;
  WaitQueue finished_;
};

}  // namespace norn::net::endpoint
