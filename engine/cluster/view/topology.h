#pragma once
// What this node believes of its cluster: who is in it, who owns which slot, who is up. Nobody else's belief counts here and
// there is no central truth; what follows makes the beliefs of all nodes that can talk become one.
//
// The problem. Every node tells every other, again and again, its role, its slots and a config epoch. Such claims arrive late,
// twice, in another order over two links, and from nodes that were cut off for a day. Which claim is newer must be decided
// without a common clock.
//
// The design is Valkey's, because nodes of Valkey must agree with us: a config epoch is the version of one primary's claim. A
// slot follows the greatest epoch that claimed it; whoever claims with a smaller one is told better (UPDATE). Epochs come from
// won elections, so that two primaries do not have the same one; where they do (a new cluster, reshardings), the one with the
// smaller id moves on. A node whose shard lost its last slot to a node of the same shard becomes that node's replica.
//
//   T1  owner(s) changes only to a primary that claims s with an epoch above the present owner's, or by this node's own
//       commands and promotions. Replicas claim nothing (B27).
//   T2  current_epoch() and this node's config epoch never fall; current_epoch() >= every config epoch seen (epochs_never_fall).
//   T3  while this node is a replica it owns no slot, and its primary is another node (views_converge as far as one view can tell).
//   T4  a claim that is older than what is known of its sender's shard changes neither role nor slots (B28).
//   T6  under norn rules a primary does not yield its slots to a node of its shard whose data is of an earlier reign, whatever
//       epoch that shows: it claims them again with a greater one (an old primary may have raised its epoch unheard).
//       Told so by a third node, it yields if a replica of that node has later data; else it claims with a lease, or waits without one.
//   T7  a slot that its owner stopped claiming is on its way to another node. A claim that is older than that owner's last one was
//       overtaken on its way, and does not bring it back to who had it before: a norn node that gets a slot by hand (ADDSLOTS,
//       SETSLOT) takes a greater epoch with it. Valkey: whoever claims it next has it. Among nodes of both kinds, which may claim
//       by an old epoch, only a primary that was replaced does not get it.
//   T8  a node that imported a slot key by key takes its epoch without asking, and may not have heard the source's latest. Under norn
//       rules it claims again above every epoch of the source, until it has heard the source give the slot up.
//   T9  a replica is told which of the slots that it shows for its primary another shard claimed later, so that it does not claim
//       them when it is elected. Valkey: voters refuse such a candidate; a ballot names no slots.
//   T10 a slot belongs to its shard until another shard has claimed it. Other shards see that by T7. The shard that gives a slot up
//       binds it to the target at once, so it asks HoldsSlots and HasSlots wherever votes, elections or its data depend on slots.
//   T5  this node is in nodes() always, up, and follows only what it was told to or what T1 made necessary.
//
// Three parts keep their own state: voters.h counts the votes, health_tracker.h derives the state of the whole cluster, and
// claim_resolver.h applies what other nodes claim.
//
// What can fail: two sides of a partition that both were told TAKEOVER keep both claims until they meet; then the greater
// epoch wins and the other side's writes are gone. Before the first voter table, membership that changes by two nodes or more
// faster than gossip spreads can make two disjoint quorums.
//
// Pure: time is an argument, effects are values. Not thread-safe: belongs to executor 0. Ordered by id everywhere.

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/features.h"
#include "engine/cluster/names/history.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/cluster/view/claim_resolver.h"
#include "engine/cluster/view/cluster_node.h"
#include "engine/cluster/view/health_tracker.h"
#include "engine/cluster/view/topology_effects.h"
#include "engine/cluster/view/voter_table.h"
#include "engine/cluster/view/voters.h"

namespace norn::cluster {

struct TopologyOptions {
  Duration node_timeout = Duration::Seconds(15);
  bool allow_replica_migration = true;
  bool require_full_coverage = true;
  Duration forget_ttl = Duration::Seconds(60);
  Duration ping_interval = {};  // between pings to one node; 0: what the node timeout makes it
  // Off: primaries with slots vote under norn rules too. More failures of replicas are survived; the proof of lease.h then holds
  // only while no voter is replaced within one lease of another.
  bool members_vote = true;
};

class Topology {
 public:
  using Nodes = std::map<NodeId, ClusterNode>;

  // A cluster of one, a primary without slots. Requires: neither id empty.
  Topology(NodeId self, ClusterShardId shard, TopologyOptions options);
  // Slot owners point into nodes().
  Topology(const Topology&) = delete;
  Topology& operator=(const Topology&) = delete;

  const ClusterNode& self() const { return *self_; }
  const Nodes& nodes() const { return nodes_; }
  // The same by pointers, each at its PlaceOf.
  const std::vector<const ClusterNode*>& in_order() const;
  size_t PlaceOf(const ClusterNode& node) const {
    in_order();  // which gives the places
    return node.place;
  }
  // Null: not known.
  const ClusterNode* Find(const NodeId& id) const;
  // Asks for the memory that Find needs.
  void Expect(const NodeId& id) const { index_.prefetch(id); }
  const ClusterNode* OwnerOf(SlotId slot) const { return owners_[slot.value]; }
  // With what epoch its owner last claimed it, as far as is known here; 0: nobody did. nullopt: an owner that has yet to (Promise).
  std::optional<uint64_t> ClaimedWith(SlotId slot) const;
  uint64_t current_epoch() const { return current_epoch_; }
  const TopologyOptions& options() const { return options_; }
  void SetOptions(const TopologyOptions& options) {
    options_ = options;
    voters_.Invalidate();
  }
  // By id; O(nodes).
  std::vector<const ClusterNode*> ReplicasOf(const NodeId& primary) const;
  // By id.
  const std::vector<const ClusterNode*>& MembersOf(const ClusterShardId& shard) const;
  // Those whose health is kSuspected.
  const std::set<NodeId>& suspects() const { return suspects_; }
  // Raised when a node comes or goes.
  uint64_t membership_version() const { return membership_version_; }
  // Raised when what this node claims, or its primary, may own other slots.
  uint64_t own_slots_version() const { return own_slots_version_; }
  // T10: `node` owns slots, or leads this node's shard while that hands some over.
  bool HoldsSlots(const ClusterNode& node) const {
    return node.owns_slots() || (hands_over_ && LeadsOwnShard(node));
  }
  // Likewise, or it leads this node's shard while that imports a slot key by key.
  bool HoldsKeys(const ClusterNode& node) const {
    return HoldsSlots(node) || (imports_keys_ && LeadsOwnShard(node));
  }
  // A member of the shard holds slots.
  bool HasSlots(const ClusterShardId& shard) const;
  // `node` shows itself as a primary of this primary's shard, but of an earlier term.
  bool IsPredecessor(const ClusterNode& node) const;
  // The primary that holds slots in this shard, the greatest epoch's; null: none.
  const ClusterNode* PrimaryOfShard(const ClusterShardId& shard) const;
  // Returns the node that leads the shard of `member`, also a shard without slots. Returns `member` if it is unknown or of this
  // node's shard, or if its shard has no primary.
  NodeId LeaderOfShardOf(const NodeId& member) const;
  bool OwnShardHas(SlotId slot) const;

  // What an UPDATE about it tells: without the slots that it stopped claiming itself.
  SlotSet SlotsToTell(const ClusterNode& node) const;

  const Voters& voters() const { return voters_; }
  Voters& voters() { return voters_; }
  const HealthTracker& health() const { return health_; }
  HealthTracker& health() { return health_; }
  const ClaimResolver& claims() const { return claims_; }
  ClaimResolver& claims() { return claims_; }

  // ---- membership ----
  // A node that became known by handshake, by gossip of a member, or from nodes.conf. False: it is known already, or forgotten
  // a short while ago (B36).
  bool Add(const ClusterNode& node, Instant now);
  // CLUSTER FORGET: its slots are without owner. False: not known, self, or this node's primary.
  bool Forget(const NodeId& id, Instant now);
  bool IsForgotten(const NodeId& id, Instant now) const;
  // Somebody asked for it again (MEET) before its time.
  void Pardon(const NodeId& id) { forgotten_until_.erase(id); }
  void SetEndpoint(const NodeId& id, const NodeEndpoint& endpoint);
  // The address of `id` answers with another id.
  void LoseAddress(const NodeId& id, Instant now);

  // ---- this node's own changes ----
  void ObserveEpoch(uint64_t epoch);
  // From nodes.conf, before anything else. Epochs: the greater stays (T2).
  void RestoreEpochs(uint64_t current_epoch, uint64_t own_config_epoch);
  // ADDSLOTS, DELSLOTS, SETSLOT NODE, as checked by the caller; an empty owner unbinds. Requires: a known primary.
  TopologyEffects SetOwner(const SlotSet& slots, const NodeId& owner);
  // Their owner has them by a word of this shard (SETSLOT, a slot migration) and has yet to claim them: with whatever epoch it
  // has now, nobody else is to hear that it does.
  void Promise(const SlotSet& slots) { promised_ |= slots; }
  // Whether this node's shard has given up slots that no other shard has claimed yet, and whether it imports a slot key by key.
  void SetHandsOver(bool hands_over);
  void SetImportsKeys(bool imports_keys) { imports_keys_ = imports_keys; }
  // A config epoch above all known ones, without asking (BUMPEPOCH, end of a migration). False: it has the greatest.
  bool BumpEpoch();
  // Above all known ones, and no other member of this shard ever chooses it, with or without votes (epoch_numbers.h).
  uint64_t UnaskedEpoch() const;
  // Of what is known, config epochs and the current one.
  uint64_t GreatestEpoch() const;
  // Takes this one without asking. Requires: it is above GreatestEpoch().
  void RaiseEpoch(uint64_t epoch);
  // CLUSTER SET-CONFIG-EPOCH. False: not fresh (another node known, or an epoch set).
  bool SetConfigEpoch(uint64_t epoch);
  // CLUSTER REPLICATE and orders of TopologyEffects::follow (which are done already). Requires: a known primary, not self; no own slots.
  TopologyEffects FollowPrimary(const NodeId& primary);
  // This replica becomes the primary of a new shard, without slots.
  void LeaveShard(const ClusterShardId& fresh_shard);
  // This replica won `epoch`, or takes it (TAKEOVER): it is the primary, with all slots of its shard.
  TopologyEffects TakeOver(uint64_t epoch);
  // This primary won its own shard anew.
  TopologyEffects Renew(uint64_t epoch);
  // What this node tells of itself.
  void DescribeSelf(const NodeDescription& told, const History& history, bool hears_quorum,
                    Instant now);
  void DescribeOwnData(const DataState& data) { self_->data = data; }
  Claim OwnClaim() const;

  // Entering kFailed sets failed_at.
  void SetHealth(const NodeId& id, Health health, Instant now);
  // The process that this node has last heard from is gone. Requires: a known node.
  void NoteProcessEnded(const NodeId& id);

 private:
  friend struct StateFields;
  friend class ClaimResolver;
  friend class Voters;
  ClusterNode* Mutable(const NodeId& id);
  bool SameShard(const ClusterNode& a, const ClusterNode& b) const { return a.shard == b.shard; }
  bool LeadsOwnShard(const ClusterNode& node) const {
    return node.id == (self_->is_primary() ? self_->id : self_->primary);
  }
  void MakeReplica(ClusterNode& node, ClusterNode& primary, TopologyEffects& effects);
  void MakePrimary(ClusterNode& node);
  // They are claimed by the node that they are bound to.
  void NoteClaimed(const SlotSet& slots);
  // Binds without asking; keeps the owners' lists.
  void Bind(const SlotSet& slots, ClusterNode* owner);
  void StoreSlots(ClusterNode& node, const SlotSet& slots);
  void SetShard(ClusterNode& node, const ClusterShardId& shard);

  TopologyOptions options_;
  Nodes nodes_;
  absl::flat_hash_map<NodeId, ClusterNode*> index_;  // of nodes_: every message asks
  mutable std::vector<const ClusterNode*> in_order_;
  mutable uint64_t in_order_of_ = UINT64_MAX;  // the membership_version that it is of
  ClusterNode* self_;
  std::vector<ClusterNode*> owners_;
  // Their owner stopped claiming them, or never did (Promise): nothing to tell others (UPDATE).
  SlotSet unclaimed_by_owner_;
  std::map<SlotId, uint64_t>
      last_claims_;  // of those that it stopped claiming: with what epoch it did (T7)
  SlotSet promised_;
  uint64_t current_epoch_ = 0;
  std::map<NodeId, Instant> forgotten_until_;

  std::map<ClusterShardId, std::vector<const ClusterNode*>> shards_;
  std::set<NodeId> suspects_;
  uint32_t next_seat_ = 1;  // the first is this node's own
  uint64_t membership_version_ = 0;
  uint64_t own_slots_version_ = 0;
  bool hands_over_ = false;
  bool imports_keys_ = false;
  Voters voters_{*this};
  HealthTracker health_{*this};
  ClaimResolver claims_{*this};
};

// Sets as the ranges that nodes keep them in, and back.
SlotSet ToSet(const std::vector<SlotRange>& ranges);

}  // namespace norn::cluster
