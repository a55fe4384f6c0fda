#pragma once
// Voters: which nodes of a Topology vote, and with how many votes.
//
// Among Valkey nodes: primaries with slots. Where every member of a shard that owns slots is a norn
// node, the voter table says how many votes each member has (voter_table.h), replicas too. Valkey: differs. No failover changes
// who votes, which is what makes leases (lease.h) safe over many failovers at once; the table does, by a vote of its own.
// Until a first table is agreed on, and where a norn node of 0.1 is a member, each member has one vote.
//
// The votes are counted again only when they are asked for after a change.

#include <cstdint>
#include <set>

#include "engine/cluster/names/node_id.h"
#include "engine/cluster/view/cluster_node.h"
#include "engine/cluster/view/voter_table.h"

namespace norn::cluster {

class Topology;

// Who decides by majority in this view.
struct Electorate {
  bool norn_rules = false;
  uint32_t size = 0;  // all votes
  uint64_t table =
      0;  // the version of the voter table that they are from; 0: they follow from the view
  uint32_t most = 1;  // votes of one node
  uint32_t quorum() const { return size / 2 + 1; }
  // Tells whether, by the voter table, there is no majority without a node that has these votes.
  bool IsDecisive(uint32_t votes) const { return table > 0 && votes + quorum() > size; }
};

class Voters {
 public:
  explicit Voters(const Topology& view) : view_(view) {}

  const Electorate& electorate() const {
    Refresh();
    return electorate_;
  }
  uint32_t VotesOf(const ClusterNode& node) const {
    Refresh();
    return node.votes;
  }
  uint32_t VotesOf(const std::set<NodeId>& nodes) const;
  bool IsVoter(const ClusterNode& node) const { return VotesOf(node) > 0; }
  // Tells whether, by the voter table, there is no majority without this node.
  bool IsDecisive() const;
  // Tells whether the voter table has yet to add this node, which is a witness or a member of a shard with slots.
  bool AwaitsVote() const;
  // The nodes that are neither suspected nor failed are a quorum.
  bool HasQuorumUp() const;
  // Tells whether a voter table may decide who votes.
  bool UsesTables() const {
    Refresh();
    return uses_tables_;
  }
  // Tells whether most votes of `table` are those of members.
  bool Knows(const VoterTable& table) const;
  // Rises whenever the voters may have changed.
  uint64_t version() const {
    Refresh();
    return version_;
  }

  // `table` outlives this, or the next call. Call Invalidate after it has changed.
  void UseTable(const VoterTable* table) {
    table_ = table;
    Invalidate();
  }
  void Invalidate() { stale_ = true; }
  // A primary became a replica, or the reverse.
  void OnRolesChanged();
  // Tells whether ClusterNode::votes is out of date.
  bool stale() const { return stale_; }

 private:
  friend struct StateFields;
  void Refresh() const {
    if (stale_) Recount();
  }
  void Recount() const;

  const Topology& view_;
  const VoterTable* table_ = nullptr;
  mutable bool stale_ = true;
  mutable Electorate electorate_;
  mutable bool uses_tables_ = false;
  mutable uint64_t version_ = 0;
};

}  // namespace norn::cluster
