#pragma once
// What the simulator knows of a cluster and no client could: which nodes run, which links pass, and which nodes replicate.
//
// These functions send nothing and draw nothing, so they do not change a run.

#include <cstddef>
#include <optional>
#include <vector>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Returns the node's view if its process serves and is not paused; else null.
const NodeView* RunningView(const Site& site, size_t node);
// Returns the running node with that id.
std::optional<size_t> RunningNodeWithId(const Site& site, const cluster::NodeId& id);
bool LinkPasses(Site& site, size_t from, size_t to);
// Returns running data nodes and witnesses that all reach each other. Where links are cut, it drops the nodes with the most cuts, and
// among those a replica.
std::vector<size_t> ConnectedNodes(Site& site);

// A running primary, and a running replica of it that has its copy and may be elected.
struct ReplicationPair {
  size_t primary = 0;
  size_t replica = 0;
};
std::vector<ReplicationPair> ReplicationPairs(const Site& site);
// Tells whether the running primary owns or imports the slot.
bool ServesSlot(const Site& site, size_t primary, SlotId slot);

// Tells whether a primary lacks min-sync-replicas replicas that are ready, while one's full sync is slowed (node.full_sync_time).
bool AwaitsSlowSync(const Site& site);
// Returns how long after a cut of that length the nodes of a cluster have replaced the links that TCP keeps silent.
Duration DeadLinksEndWithin(const Site& site, Duration cut);
// Waits while a connection of the node could deliver again, but its sender has not retransmitted yet (network.backoff). In a cluster
// of this release it waits for DeadLinksEndWithin at most.
void AwaitRetransmissions(Site& site, size_t node);
// Waits until a node that has just been started serves or has died, if the scenario makes loads slow (node.load_time).
void AwaitSlowStart(Site& site, size_t node);

}  // namespace norn::scenarios::workloads
