#pragma once
// CLUSTER FORGET: who was removed by an order is told to others for a while, so that none of them brings it back.
//
// Pure; executor 0.

#include <map>

#include "engine/base/time.h"
#include "engine/cluster/bus/ping_extensions.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/member/open_slots.h"
#include "engine/cluster/member/peers.h"

namespace norn::cluster {

class Forgetting {
 public:
  Forgetting(MemberContext& context, Peers& peers, OpenSlots& open_slots)
      : context_(context), peers_(peers), open_slots_(open_slots) {}

  // Removes it here. False: it is none, or this node.
  bool Remove(const NodeId& id, Instant now);
  // ... by an order given to this node, which others hear of.
  void RemoveByOrder(const NodeId& id, Instant now);
  // An order to meet it overrules a FORGET of before; until then the word of those who have not heard of it does not count.
  void Pardon(const NodeId& id, Instant now);
  // A later FORGET does count: the time that is left of it tells its age.
  bool IsPardoned(const ForgottenNode& told, Instant now) const;

  bool tells() const { return !to_tell_.empty(); }
  // Whom to tell of, and until when.
  const std::map<NodeId, Instant>& ToTell(Instant now);
  void Clear() { to_tell_.clear(); }

 private:
  friend struct StateFields;
  MemberContext& context_;
  Peers& peers_;
  OpenSlots& open_slots_;
  std::map<NodeId, Instant> to_tell_;
  std::map<NodeId, Instant> pardoned_;  // a FORGET that runs out by then predates the MEET
};

}  // namespace norn::cluster
