#pragma once
// SlotDropper: deletes the keys of slots that this node no longer owns, in portions between which clients are served.
//
// Executor 0.

#include <cstdint>
#include <list>

#include "engine/node/node_slot_keys.h"
#include "net/cluster/cluster_context.h"

namespace norn::net {

class SlotDropper {
 public:
  SlotDropper(const ClusterContext& context, NodeSlotKeys& keys) : context_(context), keys_(keys) {}

  enum class Spare : uint8_t { kNothing, kImports };
  // Deletes their keys, here and at the replicas. Parks.
  void DropSlots(const cluster::SlotSet& slots, Spare spare);
  // Deletes all keys at once. Parks.
  void DropAllKeys();
  bool IsDropping(SlotId slot) const;

 private:
  bool MayDrop(SlotId slot) const;

  const ClusterContext& context_;
  NodeSlotKeys& keys_;
  std::list<const cluster::SlotSet*> dropping_;  // of each DropSlots that is under way
};

}  // namespace norn::net
