#pragma once
// A cluster as one node sees it: the nodes with their places, votes and data. Pure.
//
// Its text has a line for each node, in the form of nodes.conf, with the members of LayoutNode as more `name=number` facts. Facts that a
// reader does not know are skipped.

#include <absl/status/statusor.h>
#include <span>
#include <string>
#include <vector>
#include "engine/cluster/file/node_line.h"
#include "engine/cluster/member/member.h"

namespace norn::net::status {

struct LayoutNode {
  bool is_primary() const { return line.replica_of.empty(); }
  // Returns the votes that it could cast now.
  int64_t usable_votes() const { return up && !cannot_save ? votes : 0; }

  cluster::NodeLine line = {};
  std::string host = {};  // not part of the text: the IP address of the line
  bool up = true;         // not part of the text: the line has no flag of a failure
  bool witness = false;
  bool endpoint_only = false;
  bool has_data = true;
  bool eligible = true;  // voters would elect it
  bool loading = false;
  bool disk_stalled = false;
  bool cannot_save = false;  // nodes.conf, so it casts no vote and wins no election
  bool busy = false;         // it sends signs of life in place of answers
  bool link_broken = false;
  bool in_sync_set = false;
  int64_t set_version = 0;  // of the shard's in-sync set that `in_sync_set` refers to
  int64_t votes = 0;
  int64_t term = 0;
  int64_t offset = 0;
  // Options, which a node knows only of itself. It assumes that the others have its minimums.
  bool may_join_sync_set = true;
  int64_t min_sync_replicas = 0;
  int64_t min_replicas_to_write = 0;
};

// Nodes are named by their index in Layout::nodes.
struct LayoutShard {
  size_t primary() const { return members.front(); }

  std::vector<size_t> members;
};

struct Layout {
  // Returns the shards that have slots, in the order of their first slots.
  std::vector<LayoutShard> Shards() const;
  int64_t ReachableVotes() const;
  bool HasMajority() const { return ReachableVotes() >= electorate.quorum(); }
  // Returns the node whose view this is; null if none is marked.
  const LayoutNode* Self() const;

  std::vector<LayoutNode> nodes = {};
  bool is_cluster = true;  // false: a server and its replicas, which have no elections
  cluster::Electorate electorate = {};
};

Layout LayoutOf(const cluster::Member& member, int64_t min_replicas_to_write);

std::string LayoutNodesText(std::span<const LayoutNode> nodes);
// Also reads the reply to CLUSTER NODES, whose ports are those of TLS if `tls`. Leaves out nodes in a handshake.
absl::StatusOr<std::vector<LayoutNode>> ParseLayoutNodes(const std::string& text, bool tls);

}  // namespace norn::net::status
