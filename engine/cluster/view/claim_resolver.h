#pragma once
// ClaimResolver: applies to a Topology what other nodes claim about roles, epochs and slots, by the rules T1 to T10 of topology.h.

#include <cstdint>
#include <map>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/history.h"
#include "engine/cluster/view/cluster_node.h"
#include "engine/cluster/view/topology_effects.h"

namespace norn::cluster {

class Topology;

class ClaimResolver {
 public:
  explicit ClaimResolver(Topology& view) : view_(view) {}

  // From a known sender whose handshake is over; others are ignored, and so is what claims to come from this node.
  TopologyEffects ApplyClaim(const Claim& claim, Instant now);
  // T6 as a voter and a replica see it: an old primary came back, and others believed its epoch. It gets no lease, for they have
  // data of a later reign, and so cannot lead the shard, however alive it is.
  bool IsOutdated(const ClusterNode& primary, const History& data) const;
  // UPDATE: somebody says that `owner` claims `slots` with `config_epoch`. `has_lease`: this node may take writes now.
  TopologyEffects ApplyUpdate(const NodeId& owner, uint64_t config_epoch, const SlotSet& slots,
                              bool has_lease);
  // T9: what other shards are known to have claimed of the slots in a replica's heartbeat, and what the replica makes of it.
  std::vector<LaterClaim> LaterClaims(const Claim& of_replica) const;
  TopologyEffects ApplyLaterClaim(const LaterClaim& later);
  // A member heard from `id` that it is a replica; this node did not. Believed of a failed one without slots only: it leads nobody,
  // and may never say so again. True: the view changed.
  bool BelieveReplica(const NodeId& id);
  // Of a node in nodes(), between its claims.
  void ApplyNews(const ClusterNode& sender, const History& history, const DataState& data,
                 bool hears_quorum, Instant now);

  // Tells whether a claim by this node's shard, of a slot that the shard has given up, was sent before that grant and so leaves it
  // in force (G2 of slot_migration.h). A primary that takes such a slot back does so with a new epoch.
  bool PredatesGrant(bool has_new_epoch) const;
  // T8: this node takes the slot from `source`, whose keys it has.
  void NoteImported(SlotId slot, const NodeId& source);
  void OnForgotten(const NodeId& id) { imported_.erase(id); }

 private:
  friend struct StateFields;
  bool IsStaleRole(const ClusterNode& sender, const Claim& claim) const;
  bool Outranks(const ClusterNode& claimant, uint64_t epoch, const SlotSet& slots) const;
  void ClaimAgain(TopologyEffects& effects);
  void KeepImported(const NodeId& source, uint64_t epoch, TopologyEffects& effects);
  void ApplyFacts(ClusterNode& sender, const Claim& claim, Instant now, TopologyEffects& effects);
  void ApplyRole(ClusterNode& sender, const Claim& claim, TopologyEffects& effects);
  void ApplyShard(ClusterNode& sender, const Claim& claim, TopologyEffects& effects);
  void LeaveLoop(ClusterNode& sender, TopologyEffects& effects);
  void FollowMyPrimarysPrimary(TopologyEffects& effects);
  // Somebody of its shard leads it with a later reign.
  bool WasReplaced(const ClusterNode& node) const;
  // `claimed_before`: the claimant's epoch until now.
  struct ClaimEpochs {
    uint64_t claimed_before;
    uint64_t now;
  };
  void ApplySlots(ClusterNode& claimant, ClaimEpochs epochs, const SlotSet& slots,
                  TopologyEffects& effects);
  void AfterLosingSlots(ClusterNode& claimant, uint64_t epoch, bool lost_mine,
                        TopologyEffects& effects);
  void CorrectStaleOwner(const ClusterNode& sender, const Claim& claim, TopologyEffects& effects);
  void ResolveCollision(const ClusterNode& sender, uint64_t epoch, TopologyEffects& effects);

  Topology& view_;
  std::map<NodeId, SlotSet> imported_;  // by their source, which may still claim them (T8)
};

}  // namespace norn::cluster
