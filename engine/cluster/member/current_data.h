#pragma once
// When a primary's data is known to be current. The owner of a Member counts DataFacts::data_age from the last such moment.

#include "engine/base/time.h"
#include "engine/cluster/member/member.h"

namespace norn::cluster {

// A lease proves that no other node writes, even while the cluster's state refuses clients.
inline bool LeaseProvesDataCurrent(const Member& member, Instant now) {
  const Instant until = member.Fence().until;
  return member.view().self().owns_slots() && now < until && until != Instant::Never();
}

}  // namespace norn::cluster
