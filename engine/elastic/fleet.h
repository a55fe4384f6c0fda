#pragma once
// How many nodes there should be. The provider ends the highest numbers first and deletes their disks, so:
//
//   F1  The size falls only past holes, and nodes that are retired as of the version that the change names. A retired node has no role
//       and no vote, and refuses to get one.
//   F2  A node is freed from retirement only after the version has changed. So a change of the size that an earlier controller has
//       sent, and that arrives late, either fails or ends retired nodes only.
//   F3  A number whose node stays away, or cannot be used, is a hole: the set gets one more node for it. If new nodes do not come
//       either, that ends when as many are outstanding as the cluster needs.
//   F4  A retired node is a hole too. If the provider refuses to grow, it is asked for a size that it allows, only to change the version.

#include <cstdint>

#include "engine/elastic/demand.h"
#include "engine/elastic/round.h"

namespace norn::elastic {

// Raises the size if nodes are missing, and sets Round::excess_from and expects_nodes. `extra`: nodes that are needed besides the
// members of shards, now and after shrinking.
struct ExtraNodes {
  uint32_t now = 0;
  uint32_t shrunk = 0;
};
void SizeFleet(Round& round, const Demand& demand, ExtraNodes extra);

// Retires the excess nodes that are idle, and then lowers the size. After all roles have been given.
void ReleaseNodes(Round& round);

// Forgets nodes that were released or stay away, unless they may hold the only copy of something.
void ForgetNodes(Round& round);

}  // namespace norn::elastic
