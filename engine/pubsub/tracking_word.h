#pragma once
// What the owner of a key must know of a forwarded command for client-side caching: whose it is, and whether its reads are
// remembered. The client's options stay at its endpoint, and invalidations get there by a feed (feeds.h).

#include <cstdint>
#include <memory>

#include "engine/session/session.h"

namespace norn {

// At the endpoint, for the client's next command. 0: the client does not track.
inline uint64_t TrackingWord(const Session& client) {
  if (client.tracking == nullptr) return 0;
  return client.id.value << 1 | (client.tracking->WantsReads() ? 1 : 0);
}

// At the owner.
inline void AdoptTrackingWord(Session& stand_in, uint64_t word) {
  if (word >> 1 == 0) return stand_in.tracking.reset();
  if (stand_in.tracking == nullptr) stand_in.tracking = std::make_shared<ClientTracking>();
  stand_in.tracking->stands_for = ClientId{word >> 1};
  stand_in.tracking->opt_in = (word & 1) == 0;
}

// Returns the id by which readers of keys and causes of changes go.
inline ClientId TrackedId(const Session& session) {
  const bool stands_in = session.tracking != nullptr && session.tracking->stands_in();
  return stands_in ? session.tracking->stands_for : session.id;
}

}  // namespace norn
