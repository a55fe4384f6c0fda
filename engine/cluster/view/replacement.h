#pragma once
// cluster-replace-by-name: how a cluster without disks goes on after nodes were replaced by empty ones of the same names. The steps are
// those that server/manual/recovery.md gives an operator, and each follows from the view alone.
//
//   N1  A node is gone if it is suspected or failed, and exactly one other node, which is up, has its name. Not this node: it may be the
//       old one of the two.
//   N2  A gone node is forgotten, unless it is a primary whose replica may still take over.
//   N3  The replica with the most data replaces a gone primary that no election replaces.
//   N4  Once the nodes that are not gone have no majority of the votes, primaries go on without one. They do so only while they reach a
//       majority of the votes that are left, so that two sides of a partition do not both go on.
//   N5  The owner of the lowest slot takes the slots that have no owner. They are empty.
//
// Pure.

#include <cstdint>

#include "engine/cluster/view/topology.h"

namespace norn::cluster {

struct Recovery {
  enum class Step : uint8_t { kNone, kForget, kForceFailover, kTakeOver, kTakeSlots };

  Step step = Step::kNone;
  NodeId node = {};  // of kForget
  bool operator==(const Recovery&) const = default;
};

// Returns this node's next step. `lacks_lease`: it is a primary that the voters do not let write.
Recovery NextRecovery(const Topology& view, uint16_t own_bus_port, bool lacks_lease);

// Returns the slots that have no owner.
SlotSet UnownedSlots(const Topology& view);

}  // namespace norn::cluster
