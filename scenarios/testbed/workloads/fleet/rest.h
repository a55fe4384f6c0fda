#pragma once
// What a cluster must look like once its controller is at rest. It is judged by the nodes' own views, not by the controller's status.

#include <string>

#include "scenarios/testbed/workloads/fleet/machines.h"
#include "scenarios/testbed/workloads/fleet/slot_book.h"

namespace norn::scenarios::workloads {

// Returns the first of these that is wrong, or "":
//
//   shards     Their number lies within elastic-shards.
//   replicas   Each has elastic-replicas.
//   zones      No two copies of a shard share a zone, where the zones have enough nodes for that.
//   voters     A cluster with replicas has at least three.
//   drained    No node of elastic-drain has a copy.
//   idle       The provider runs no more nodes than these rules need, if `has_shrunk`: elastic-shrink-after has passed.
//
// Requires: every present node serves, and `book` has seen it.
std::string WhatIsAmiss(Site& site, const Machines& machines, const SlotBook& book,
                        bool has_shrunk);

// Returns what is wrong if a node of one cluster knows a node of the other, or "".
std::string KnownStranger(const Site& site);

}  // namespace norn::scenarios::workloads
