#pragma once
// Replicas that go to another shard: a primary without a working one gets a spare one, from the primary that has most, and of its
// replicas the one with the smallest id, so that all come to the same choice. A replica that may not take over neither counts nor
// moves. Valkey: it does both.
//
// Pure; executor 0.

#include "engine/base/time.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/names/node_id.h"

namespace norn::cluster {

class SpareReplicas {
 public:
  explicit SpareReplicas(const MemberContext& context) : context_(context) {}

  // The primary that this replica is to follow from now on; empty: none but its own.
  NodeId Step(Instant now);

 private:
  friend struct StateFields;
  // Empty: none, or another replica is the one to go.
  NodeId OrphanToAdopt() const;

  const MemberContext& context_;
  Instant look_at_ = Instant::Past();
  Instant orphan_since_ = Instant::Never();
};

}  // namespace norn::cluster
