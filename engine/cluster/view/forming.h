#pragma once
// The rules by which nodes form a cluster from their seeds. net/cluster/discovery.h asks the seeds and carries them out.
//
//   F1  The first founder founds the cluster, by taking all slots, and only while every founder is empty.
//   F2  Nodes that wait for that do not meet each other. So a node that knows another has been in a cluster, and its nodes.conf
//       prevents a second founding.
//   F3  Two nodes that both know owners of slots never meet on their own: one side would lose its keys.
//   F4  A failed node without slots is forgotten once a node that is up has its name.
//
// Pure.

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/cluster/names/standing.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {

// What a seed said when it was asked.
struct SeedAnswer {
  NodeId id = {};
  Standing standing = Standing::kAlone;
};

Standing StandingOf(const Topology& view, bool has_keys);

// F2, F3. `founds`: cluster-founders is set.
bool ShouldMeet(Standing own, Standing seed, bool founds);

// F1. Returns what keeps the cluster from being founded; empty: nothing. `answers` is by seed, nullopt where none came.
// Requires: 0 < founders <= answers.size().
std::string WhyNotFound(std::span<const std::optional<SeedAnswer>> answers, size_t founders);

// F4. A node's name is its human name, or else its host name with its bus port. This node's primary is left out.
std::vector<NodeId> ReplacedNodes(const Topology& view, uint16_t own_bus_port);

// N1 of replacement.h.
std::set<NodeId> GoneByName(const Topology& view, uint16_t own_bus_port);

// Tells whether a stop of `node` would take the last copy of its shard away, or a majority that some voter's absence has made narrow.
bool IsIndispensable(const Topology& view, const ClusterNode& node);

// Returns whether this node has no role while a slot lacks an owner that is up, or a shard has fewer than `replicas` that are.
bool AwaitsRole(const Topology& view, size_t replicas);

}  // namespace norn::cluster
