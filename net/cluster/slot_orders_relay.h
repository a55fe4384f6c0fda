#pragma once
// SlotOrdersRelay: runs CLUSTER SETSLOT so that a primary's replicas get it first, and repeats the open slots to replicas that link later
// (net/migration/told_slots.h).
//
// Executor 0.

#include <cstdint>
#include <set>

#include "engine/cluster/commands/cluster_commands.h"
#include "net/cluster/cluster_context.h"
#include "net/migration/told_slots.h"

namespace norn::net {

class SlotOrdersRelay {
 public:
  SlotOrdersRelay(const ClusterContext& context, ToldSlots& told_slots)
      : context_(context), told_slots_(told_slots) {}

  // Exactly one reply. Requires that the caller holds no token. Parks.
  void RunSetSlot(const cluster::ClusterCall& call);
  // Never parks.
  void TellOpenSlots();
  // Returns the offset from which every linked replica knows the open slots; INT64_MAX: one has yet to be told.
  StreamOffset KnownAt() const;
  // This node follows another primary.
  void OnFollow() { open_slots_told_at_ = -1; }

 private:
  const ClusterContext& context_;
  ToldSlots& told_slots_;
  std::set<uint64_t> told_replicas_;   // those that were linked when open slots were last told
  cluster::SlotSet open_at_replicas_;  // perhaps; no order in the stream has closed them
  int slot_orders_ = 0;                // SETSLOTs that replicas hear of before they are done here
  StreamOffset open_slots_told_at_ = -1;  // the end of the orders to told_replicas_
};

}  // namespace norn::net
