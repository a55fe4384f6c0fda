#pragma once
// The in-sync set of a shard: the nodes that hold every write that the shard acknowledged. The rules: vote/sync_keeper.h.
//
// Plain data.

#include "engine/cluster/names/node_id.h"
#include "engine/replication/offset.h"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <string>
#include <vector>

namespace norn::cluster {

// A node together with its data. A node that may have lost what it acknowledged takes a new data id, and so is another member.
struct SyncMember {
  NodeId node = {};
  uint64_t data_id = 0;  // 0: none

  auto operator<=>(const SyncMember&) const = default;
};

struct SyncSet {
  uint64_t term = 0;     // of the primary that proposed it (History::reign)
  uint64_t version = 0;  // counts the proposals of a shard; 0: there is no set
  // Sorted, with the primary. Empty: the shard ended synchronous replication.
  std::vector<SyncMember> members = {};

  bool live() const { return !members.empty(); }
  bool Has(const SyncMember& member) const {
    return std::find(members.begin(), members.end(), member) != members.end();
  }
  // Ignores the data id, which heartbeats do not carry. So the node may have lost the data that the set names.
  bool HasNode(const NodeId& node) const {
    return std::ranges::find(members, node, &SyncMember::node) != members.end();
  }
  // Tells whether the set lets `member` become the primary.
  bool Admits(const SyncMember& member) const { return !live() || Has(member); }

  bool operator==(const SyncSet&) const = default;
  bool IsAfter(const SyncSet& other) const {
    if (term != other.term) return term > other.term;
    if (version != other.version) return version > other.version;
    return std::lexicographical_compare(other.members.begin(), other.members.end(), members.begin(),
                                        members.end());
  }
};

// Returns the node ids, separated by commas.
inline std::string NodesText(const SyncSet& set) {
  std::string text;
  for (const SyncMember& member : set.members) {
    text.append(text.empty() ? "" : ",").append(member.node.view());
  }
  return text;
}

// A connected replica holds the primary's stream up to `offset`, as safely as its data id promises.
struct SyncAck {
  SyncMember member = {};
  StreamOffset offset = -1;
};

// Returns null if `member` is not connected.
inline const SyncAck* FindAck(const std::vector<SyncAck>& acks, const SyncMember& member) {
  for (const SyncAck& ack : acks) {
    if (ack.member == member) return &ack;
  }
  return nullptr;
}

// Whose acknowledgements commit a primary's stream.
struct CommitRule {
  bool commits = false;                  // false: nothing is committed now
  std::vector<SyncMember> counted = {};  // replicas

  // Returns how far a primary that itself holds `own` may commit; -1: not at all.
  StreamOffset CommitPoint(StreamOffset own, const std::vector<SyncAck>& acks) const {
    StreamOffset point = commits ? own : -1;
    for (const SyncMember& member : counted) {
      const SyncAck* ack = FindAck(acks, member);
      point = std::min(point, ack == nullptr ? -1 : ack->offset);
    }
    return point;
  }
};

struct SyncOptions {
  int64_t target = 0;   // target-sync-replicas; 0: off, -1: all that are eligible
  int64_t minimum = 0;  // min-sync-replicas

  bool on() const { return target != 0; }
};

// What replication tells about this node.
struct SyncFacts {
  uint64_t data_id = 0;
  bool leads = false;    // the stream is this node's own
  bool imports = false;  // it takes keys of slots that are not its own yet
  StreamOffset offset = 0;
  StreamOffset committed = -1;
  std::vector<SyncAck> acks = {};
  bool ends = false;  // it shuts down and takes no more writes, so its set stays as it is
  bool is_busy =
      false;  // one of its threads is, and that thread may be the one that feeds a replica
  std::vector<NodeId> declined = {};     // connected replicas that must not be members
  std::vector<NodeId> in_own_zone = {};  // members of the shard; the Member fills it in
};

}  // namespace norn::cluster
