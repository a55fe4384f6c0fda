#pragma once
// What the owner of a key must know of a forwarded command for client-side caching: whether its reads are remembered. The client's
// options stay at its endpoint, and invalidations get there by a feed (feeds.h).

#include <cstdint>
#include <memory>

#include "engine/session/session.h"

namespace norn {

// At the endpoint, for the client's next command. 0: nothing is remembered.
inline uint64_t TrackingWord(const Session& client) {
  return client.tracking != nullptr && client.tracking->WantsReads() ? 1 : 0;
}

// At the owner. Requires: `stand_in` has the client's id.
inline void AdoptTrackingWord(Session& stand_in, uint64_t word) {
  if (word == 0) return stand_in.tracking.reset();
  if (stand_in.tracking != nullptr) return;
  stand_in.tracking = std::make_shared<ClientTracking>();
  stand_in.tracking->stands_in = true;
}

}  // namespace norn
