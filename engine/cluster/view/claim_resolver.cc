#include "engine/cluster/view/claim_resolver.h"

// The order in ApplyClaim matters: a claim is judged as a whole (T4) before any part
// of it is believed, roles come before shards, so that "were we of one shard?" is asked of the past, and slots come last, when
// the claimant is known to be a primary.

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {
namespace {

void ApplyReport(ClusterNode& node, const History& history, const DataState& data,
                 bool hears_quorum, Instant now) {
  node.starts.OnReport(node.data, data, now);
  node.offset_at = now;
  if (!data.loading) node.history = history;
  node.data = data;
  node.hears_quorum = hears_quorum;
}

}  // namespace

TopologyEffects ClaimResolver::ApplyClaim(const Claim& claim, Instant now) {
  TopologyEffects effects;
  ClusterNode* const sender = view_.Mutable(claim.sender);
  if (sender == nullptr || sender == view_.self_) return effects;
  view_.ObserveEpoch(std::max(claim.current_epoch, claim.config_epoch));
  const bool claims_primary = claim.replica_of.empty();
  if (IsStaleRole(*sender, claim)) {
    // Valkey: notices it and goes on with the message (B28).
    NORN_COVER("claim_stale_role");
    if (claims_primary) CorrectStaleOwner(*sender, claim, effects);
    if (!NORN_PLANTED("B28")) return effects;
  }
  const bool was_primary = sender->is_primary();
  const uint64_t slots_epoch_before = sender->slots_epoch;
  if (claims_primary) sender->slots_epoch = claim.config_epoch;
  ApplyFacts(*sender, claim, now, effects);
  ApplyRole(*sender, claim, effects);
  ApplyShard(*sender, claim, effects);
  if (const auto imported = imported_.find(sender->id); imported != imported_.end()) {
    if (claims_primary) KeepImported(sender->id, claim.config_epoch, effects);
    imported->second &= claim.slots;
    if (!claims_primary || imported->second.empty()) imported_.erase(imported);
  }
  if (!claims_primary && !NORN_PLANTED("B27")) return effects;
  if (Outranks(*sender, claim.config_epoch, claim.slots)) {
    NORN_COVER("claim_outranked");
    ClaimAgain(effects);
    return effects;
  }
  const bool confirms = view_.promised_.Intersects(claim.slots);
  if (!was_primary || confirms || claim.slots.Ranges() != sender->slots) {
    ApplySlots(*sender, {slots_epoch_before, claim.config_epoch}, claim.slots, effects);
    CorrectStaleOwner(*sender, claim, effects);
  } else if (!view_.self_->owns_slots() && view_.SameShard(*sender, *view_.self_)) {
    AfterLosingSlots(*sender, claim.config_epoch, false, effects);
  }
  // T6 where neither has slots: the predecessor follows the greater epoch.
  const bool both_empty = !view_.self_->owns_slots() && claim.slots.empty();
  if (both_empty && claim.config_epoch >= view_.self_->config_epoch &&
      view_.IsPredecessor(*sender)) {
    ClaimAgain(effects);
  }
  ResolveCollision(*sender, claim.config_epoch, effects);
  return effects;
}

// T4. A demoted primary's new primary has a greater epoch than it had itself; a replica that becomes a primary has a greater one
// than whoever owns the slots that it claims. What says otherwise was overtaken on its way.
bool ClaimResolver::IsStaleRole(const ClusterNode& sender, const Claim& claim) const {
  if (!claim.replica_of.empty()) {
    const ClusterNode* const target = view_.Find(claim.replica_of);
    if (!sender.is_primary() || target == nullptr || !view_.SameShard(sender, *target))
      return false;
    // An epoch without slots is no evidence of a takeover: a replica keeps its own through a reset.
    const bool target_leads = target->is_primary() && target->owns_slots() && !sender.owns_slots();
    return !target_leads && claim.config_epoch < sender.config_epoch;
  }
  // Its own words, over another connection. A node of Valkey may come back with an epoch of old: it does not wait for its disk.
  if (sender.is_primary()) {
    return claim.config_epoch < sender.config_epoch && sender.told.norn_level > 0;
  }
  if (claim.slots.empty()) return false;
  for (const SlotId slot : claim.slots) {
    const ClusterNode* const owner = view_.owners_[slot.value];
    if (owner == nullptr || owner == &sender || owner->config_epoch <= claim.config_epoch) {
      return false;
    }
  }
  return true;
}

// T6. Equal epochs are ResolveCollision's.
bool ClaimResolver::Outranks(const ClusterNode& claimant, uint64_t epoch,
                             const SlotSet& slots) const {
  const History& mine = view_.self_->history;
  // Two that took the shard over with one epoch: the one with less data may have moved on for a collision with a third.
  const bool loses_tie = mine.reign != 0 && claimant.history.reign == mine.reign &&
                         claimant.history < mine && !NORN_PLANTED("B03");
  return view_.voters().electorate().norn_rules && view_.self_->owns_slots() &&
         view_.SameShard(claimant, *view_.self_) && epoch > view_.self_->config_epoch &&
         mine.has_data &&
         (claimant.term() < view_.self_->term() || (loses_tie && claimant.term() == mine.reign)) &&
         slots.Intersects(ToSet(view_.self_->slots));
}

void ClaimResolver::ClaimAgain(TopologyEffects& effects) {
  view_.RaiseEpoch(view_.UnaskedEpoch());
  effects.changed = effects.must_sync = effects.tell_everyone = true;
}

// T8. Also where the source claims them no more: others compare with the epoch of its last claim (T7).
void ClaimResolver::KeepImported(const NodeId& source, uint64_t epoch, TopologyEffects& effects) {
  const auto imported = imported_.find(source);
  if (imported == imported_.end() || epoch < view_.self_->config_epoch) return;
  // A primary that hears no quorum may have been replaced.
  if (!view_.voters().electorate().norn_rules || !view_.self_->hears_quorum) return;
  if (imported->second.Intersects(ToSet(view_.self_->slots))) ClaimAgain(effects);
}

void ClaimResolver::ApplyFacts(ClusterNode& sender, const Claim& claim, Instant now,
                               TopologyEffects& effects) {
  if (claim.replica_of.empty() && claim.config_epoch > sender.config_epoch) {
    sender.config_epoch = claim.config_epoch;
    effects.changed = effects.must_sync = true;
    effects.overtaken_by = claim.config_epoch;
  }
  if (sender.told != claim.description) {
    if (sender.told.norn_level != claim.description.norn_level) view_.voters().Invalidate();
    sender.told = claim.description;
    effects.changed = true;
  }
  sender.offset = claim.offset;
  ApplyReport(sender, claim.history, claim.data, claim.hears_quorum, now);
}

bool ClaimResolver::BelieveReplica(const NodeId& id) {
  ClusterNode* const node = view_.Mutable(id);
  if (node == nullptr || !node->is_primary() || node->owns_slots()) return false;
  if (node->health != Health::kFailed) return false;
  const ClusterNode* const leader = view_.PrimaryOfShard(node->shard);
  if (leader == nullptr) return false;
  TopologyEffects effects;
  view_.MakeReplica(*node, *view_.Mutable(leader->id), effects);
  return true;
}

void ClaimResolver::ApplyRole(ClusterNode& sender, const Claim& claim, TopologyEffects& effects) {
  if (claim.replica_of.empty()) {
    if (!sender.is_primary()) effects.changed = true;
    view_.MakePrimary(sender);
    return;
  }
  if (sender.primary == claim.replica_of) return;
  ClusterNode* const target = view_.Mutable(claim.replica_of);
  if (sender.is_primary()) {
    if (target != nullptr && view_.SameShard(sender, *target)) {
      // A failover that we had not heard of. Its winner's own claim will bring the slots.
      target->config_epoch = std::max(target->config_epoch, claim.config_epoch);
      if (target != view_.self_) view_.MakePrimary(*target);
    } else {
      view_.Bind(ToSet(sender.slots), nullptr);  // it went to another shard
    }
  } else if (target != nullptr && target != view_.self_ && target->primary == sender.id) {
    view_.MakePrimary(
        *target);  // two replicas of each other: the one that is followed is none any more
  }
  effects.changed = true;
  if (target == nullptr) {  // not met yet; the id is enough to know that the sender is a replica
    sender.primary = claim.replica_of;
    view_.voters().Invalidate();
    return;
  }
  view_.MakeReplica(sender, *target, effects);
  if (target == view_.self_ && view_.self_->primary == sender.id) {
    LeaveLoop(sender, effects);
  } else {
    FollowMyPrimarysPrimary(effects);
  }
}

// This node follows the sender, which says that it follows this node. One of the two has to be the primary, and both must
// choose the same: the one with the smaller id. What the sender owned it gave up by following.
void ClaimResolver::LeaveLoop(ClusterNode& sender, TopologyEffects& effects) {
  if (sender.id < view_.self_->id) return;
  NORN_COVER("replicas_of_each_other");
  view_.MakePrimary(*view_.self_);
  if (sender.owns_slots()) {
    view_.Bind(ToSet(sender.slots), view_.self_);
    view_.BumpEpoch();
  }
  effects.changed = effects.must_sync = effects.tell_everyone = true;
  effects.became_primary = true;
}

// A chain of replicas is cut short: whoever this node follows became a replica itself.
void ClaimResolver::FollowMyPrimarysPrimary(TopologyEffects& effects) {
  ClusterNode* const mine = view_.Mutable(view_.self_->primary);
  if (mine == nullptr || mine->is_primary() || mine->primary == view_.self_->id) return;
  ClusterNode* const top = view_.Mutable(mine->primary);
  if (top == nullptr || top == view_.self_) return;
  NORN_COVER("chain_cut");
  effects.follow = TopologyEffects::Follow{top->id, view_.SameShard(*top, *view_.self_)};
  effects.changed = effects.must_sync = true;
  view_.MakeReplica(*view_.self_, *top, effects);
  view_.SetShard(*view_.self_, top->shard);
}

void ClaimResolver::ApplyShard(ClusterNode& sender, const Claim& claim, TopologyEffects& effects) {
  ClusterShardId shard = sender.shard;
  if (claim.shard) {
    shard = *claim.shard;
  } else if (const ClusterNode* primary = view_.Find(sender.primary)) {
    // A node that has told no shard has its own id for one (Topology::Add). A norn sender tells its shard later.
    const bool is_untold = primary->shard.view() == primary->id.view();
    if (!is_untold || claim.description.norn_level == 0) shard = primary->shard;
  }
  if (shard.empty() || shard == sender.shard) return;
  view_.SetShard(sender, shard);
  if (view_.self_->primary == sender.id) view_.SetShard(*view_.self_, shard);
  effects.changed = true;
  view_.voters().Invalidate();
}

bool ClaimResolver::WasReplaced(const ClusterNode& node) const {
  return std::ranges::any_of(view_.MembersOf(node.shard), [&node](const ClusterNode* other) {
    return other->is_primary() && other->owns_slots() && other->term() > node.term();
  });
}

void ClaimResolver::ApplySlots(ClusterNode& claimant, ClaimEpochs epochs, const SlotSet& slots,
                               TopologyEffects& effects) {
  CHECK(claimant.is_primary() || NORN_PLANTED("B27"));  // T1
  const NodeId mine = view_.self_->is_primary() ? view_.self_->id : view_.self_->primary;
  SlotSet taken;
  SlotSet heard = slots;
  SlotSet from_self;
  bool lost_mine = false;
  SlotSet kept = ToSet(claimant.slots);
  SlotSet confirmed = slots;
  confirmed &= kept;
  view_.promised_ -= confirmed;
  SlotSet others = slots;
  others -= kept;
  for (const SlotId slot : others) {
    const ClusterNode* const owner = view_.owners_[slot.value];
    // Whom this node was told to hold for the owner (SETSLOT), and who does not say so himself, has no claim to compare with.
    const bool claimed = owner != nullptr && !view_.unclaimed_by_owner_.Contains(slot);
    if (claimed && owner->config_epoch >= epochs.now) continue;
    // T7 at a replica: its primary tells it first that the slot is given away, and claims it a moment longer.
    if (claimant.id == view_.self_->primary && view_.promised_.Contains(slot) &&
        PredatesGrant(/*has_new_epoch=*/epochs.now != epochs.claimed_before)) {
      heard.Clear(slot);
      continue;
    }
    const auto last = view_.last_claims_.find(slot);
    if (last != view_.last_claims_.end() && last->second >= epochs.now &&
        (view_.voters().electorate().norn_rules || WasReplaced(claimant))) {
      NORN_COVER("claim_of_slot_on_its_way");  // T7
      heard.Clear(slot);
      continue;
    }
    taken.Set(slot);
    if (view_.SameShard(claimant, *view_.self_) &&
        (owner == nullptr || !view_.SameShard(*owner, *view_.self_))) {
      effects.gained_slots.Set(slot);
    }
    if (owner == nullptr) continue;
    if (owner == view_.self_) from_self.Set(slot);
    // A replica is told of its primary's new slot first, while the source still claims it. That is no loss.
    lost_mine |= owner->id == mine && !view_.promised_.Contains(slot);
  }
  view_.NoteClaimed(heard);
  kept -= slots;
  for (const SlotId slot : kept) {
    if (!view_.promised_.Contains(slot))
      view_.last_claims_.try_emplace(slot, epochs.claimed_before);
  }
  view_.unclaimed_by_owner_ |= kept;
  if (!taken.empty()) {
    view_.Bind(taken, &claimant);
    effects.changed = effects.must_sync = true;
  }
  effects.lost_slots = from_self;
  AfterLosingSlots(claimant, epochs.now, lost_mine, effects);
}

void ClaimResolver::AfterLosingSlots(ClusterNode& claimant, uint64_t epoch, bool lost_mine,
                                     TopologyEffects& effects) {
  const ClusterNode* const mine =
      view_.self_->is_primary() ? view_.self_ : view_.Find(view_.self_->primary);
  if (mine == nullptr) return;
  const bool same_shard = view_.SameShard(claimant, *view_.self_);
  // A primary without slots does not stay one beside a later one in its shard, nor beside one that has slots: its own epoch may
  // be of slots that it took back and lost to another shard (views_converge). Valkey: only beside a later one, and if that has none either.
  // It does not follow a predecessor, whose slots come to this node instead (G3 and G6 of slot_migration.h): as its replica, this
  // node would be elected again for its later term, without their keys.
  const bool leads_us = same_shard && view_.self_->primary != claimant.id && !mine->owns_slots() &&
                        (mine->config_epoch < epoch || claimant.owns_slots()) &&
                        !view_.IsPredecessor(claimant);
  if (!lost_mine && !leads_us) return;
  if (mine->owns_slots()) return;
  // G6 of slot_migration.h: the successor has yet to take the slots that this node gave it. A replica would drop their only copy.
  if (same_shard && view_.self_->is_primary() &&
      view_.promised_.Intersects(ToSet(claimant.slots))) {
    return;
  }
  if (!same_shard) {
    // The shard has not lost its last slot if a successor holds others.
    for (const ClusterNode* member : view_.MembersOf(view_.self_->shard)) {
      if (member == view_.self_ || !member->is_primary() || !member->owns_slots()) continue;
      return AfterLosingSlots(*view_.Mutable(member->id), member->config_epoch, true, effects);
    }
    if (!view_.options_.allow_replica_migration || view_.hands_over_) return;  // T10
  }
  NORN_COVER("slots_lost_to_shard");
  if (!same_shard) NORN_COVER("last_slot_moved");
  effects.follow = TopologyEffects::Follow{claimant.id, same_shard};
  effects.changed = effects.must_sync = effects.tell_everyone = true;
  effects.lost_slots.ClearAll();  // a copy of the whole comes instead
  view_.MakeReplica(*view_.self_, claimant, effects);
  if (!NORN_PLANTED("last-slot")) view_.SetShard(*view_.self_, claimant.shard);
}

// Every later owner of what the sender claims. Valkey: only the first one found.
void ClaimResolver::CorrectStaleOwner(const ClusterNode& sender, const Claim& claim,
                                      TopologyEffects& effects) {
  const ClusterNode* last = &sender;  // of whom no further slot can tell anything
  for (const SlotId slot : claim.slots) {
    const ClusterNode* const owner = view_.owners_[slot.value];
    if (owner == last || owner == nullptr) continue;
    if (owner == &sender || owner->config_epoch <= claim.config_epoch) {
      last = owner;
      continue;
    }
    if (view_.unclaimed_by_owner_.Contains(slot) || view_.promised_.Contains(slot)) continue;
    last = owner;
    NORN_COVER("claim_stale_owner");
    const bool listed = std::ranges::any_of(
        effects.updates, [owner](const auto& update) { return update.about == owner->id; });
    if (!listed) effects.updates.push_back({.to = sender.id, .about = owner->id});
  }
}

void ClaimResolver::ResolveCollision(const ClusterNode& sender, uint64_t epoch,
                                     TopologyEffects& effects) {
  if (!view_.self_->is_primary() || !sender.is_primary() || epoch != view_.self_->config_epoch)
    return;
  // Valkey: the smaller id moves on, always. Where both lead one shard the winner takes the slots, and so the data decides
  // first, if the sender tells what it has (B03).
  bool moves = view_.self_->id < sender.id;
  const bool data_decides = view_.SameShard(sender, *view_.self_) && sender.told.norn_level > 0;
  const bool sender_loads = sender.data.loading && !sender.loads_in_vain();
  if (data_decides && (sender_loads || view_.self_->data.loading)) return;
  if (data_decides && sender.history != view_.self_->history && !NORN_PLANTED("B03")) {
    NORN_COVER("collision_by_data");
    moves = view_.self_->history > sender.history;
  }
  // A primary that hears no quorum may have been replaced: raising its epoch could undo that.
  if (!moves || (view_.voters().electorate().norn_rules && !view_.self_->hears_quorum)) return;
  NORN_COVER("collision_moves");
  // Of one shard: both may move at once, and are then to be equal again, until the data has decided.
  view_.RaiseEpoch(view_.SameShard(sender, *view_.self_) ? view_.GreatestEpoch() + 1
                                                         : view_.UnaskedEpoch());
  effects.changed = effects.must_sync = true;
}

bool ClaimResolver::IsOutdated(const ClusterNode& primary, const History& data) const {
  return view_.voters().electorate().norn_rules && primary.health == Health::kUp &&
         primary.history.has_data && data.has_data && primary.term() < data.reign;
}

bool ClaimResolver::PredatesGrant(bool has_new_epoch) const {
  return !has_new_epoch && view_.voters().UsesTables();
}

void ClaimResolver::NoteImported(SlotId slot, const NodeId& source) {
  if (view_.Find(source) != nullptr) imported_[source].Set(slot);
}

void ClaimResolver::ApplyNews(const ClusterNode& sender, const History& history,
                              const DataState& data, bool hears_quorum, Instant now) {
  ClusterNode& node = const_cast<ClusterNode&>(sender);  // one of nodes_, without looking it up
  node.offset = history.offset;
  ApplyReport(node, history, data, hears_quorum, now);
}

TopologyEffects ClaimResolver::ApplyUpdate(const NodeId& owner, uint64_t config_epoch,
                                           const SlotSet& slots, bool has_lease) {
  TopologyEffects effects;
  ClusterNode* const node = view_.Mutable(owner);
  if (node == nullptr || node == view_.self_ || node->config_epoch > config_epoch) return effects;
  // A node that is known only by gossip has not named its shard. It may be a forgotten predecessor, for which T6 holds.
  const bool is_unheard = node->offset_at == Instant::Past() && node->told.norn_level == 0 &&
                          !node->owns_slots() && !view_.SameShard(*node, *view_.self_);
  const ClusterNode* const leader = view_.PrimaryOfShard(view_.self_->shard);
  if (is_unheard && view_.voters().electorate().norn_rules &&
      (has_lease || node->health != Health::kFailed) && leader != nullptr && leader->term() > 0 &&
      slots.Intersects(ToSet(leader->slots))) {
    return effects;
  }
  // A replica tells its primary's epoch, but not its slots. So a known epoch is still news to the primary that it deposes.
  const bool deposes = view_.SameShard(*node, *view_.self_) &&
                       view_.self_->config_epoch < config_epoch &&
                       slots.Intersects(ToSet(view_.self_->slots));
  if (node->config_epoch == config_epoch && !deposes) return effects;
  // T6: a node whose replica has later data than this one has replaced it.
  const auto shows_later_term = [&](const ClusterNode* member) {
    return member->primary == owner && member->history.has_data &&
           member->history.reign > view_.self_->term();
  };
  const bool replaced = view_.self_->owns_slots() &&
                        std::ranges::any_of(view_.MembersOf(view_.self_->shard), shows_later_term);
  // Who is a replica as far as is known here took over since, and with later data than it is known to have.
  if (!replaced && node->is_primary() && Outranks(*node, config_epoch, slots)) {
    // Others came to believe an old primary that had raised its epoch unheard; its own word may be long in coming.
    view_.ObserveEpoch(config_epoch);
    // An UPDATE names no reign, so it may be about a later election. Only the lease rules that out.
    if (has_lease) {
      NORN_COVER("update_outranked");
      ClaimAgain(effects);
    }
    // A failed owner says nothing, and voters deny an older configuration (V5). As its replica this node can be elected.
    if (has_lease || node->health != Health::kFailed) return effects;
  }
  if (!node->is_primary() && view_.SameShard(*node, *view_.self_) && !view_.self_->owns_slots()) {
    // Its last known term is that of its time as a replica, which does not make it a predecessor.
    node->history.reign = std::max(node->history.reign, view_.self_->term());
  }
  view_.MakePrimary(*node);
  node->config_epoch = config_epoch;
  const uint64_t slots_epoch_before = std::exchange(node->slots_epoch, config_epoch);
  view_.ObserveEpoch(config_epoch);
  effects.changed = effects.must_sync = true;
  effects.overtaken_by = config_epoch;
  KeepImported(owner, config_epoch, effects);
  ApplySlots(*node, {slots_epoch_before, config_epoch}, slots, effects);
  return effects;
}

std::vector<LaterClaim> ClaimResolver::LaterClaims(const Claim& of_replica) const {
  const ClusterNode* const replica = view_.Find(of_replica.sender);
  const ClusterNode* const primary = view_.Find(of_replica.replica_of);
  if (replica == nullptr || primary == nullptr || !view_.voters().electorate().norn_rules)
    return {};
  if (of_replica.slots.Ranges() == primary->slots) return {};
  SlotSet strange = of_replica.slots;
  strange -= ToSet(primary->slots);
  std::map<std::pair<NodeId, uint64_t>, SlotSet> by_claim;
  for (const SlotId slot : strange) {
    const ClusterNode* const owner = view_.owners_[slot.value];
    if (owner == nullptr || view_.SameShard(*owner, *replica)) continue;
    const uint64_t epoch = view_.ClaimedWith(slot).value_or(0);
    if (epoch != 0) by_claim[{owner->id, epoch}].Set(slot);
  }
  std::vector<LaterClaim> claims;
  claims.reserve(by_claim.size());
  for (const auto& [claim, slots] : by_claim) {
    claims.push_back({.owner = claim.first, .epoch = claim.second, .slots = slots.Ranges()});
  }
  return claims;
}

// It is second-hand: this node does not pass it on, and any claim that it hears itself overrules it.
TopologyEffects ClaimResolver::ApplyLaterClaim(const LaterClaim& later) {
  TopologyEffects effects;
  ClusterNode* const claimant = view_.Mutable(later.owner);
  if (view_.self_->is_primary() || claimant == nullptr || !claimant->is_primary()) return effects;
  if (view_.SameShard(*claimant, *view_.self_)) return effects;
  SlotSet gone;
  for (const SlotId slot : ToSet(later.slots)) {
    const ClusterNode* const owner = view_.owners_[slot.value];
    if (owner == nullptr || !view_.SameShard(*owner, *view_.self_)) continue;
    if (view_.ClaimedWith(slot).value_or(UINT64_MAX) < later.epoch) gone.Set(slot);
  }
  if (gone.empty()) return effects;
  view_.Bind(gone, claimant);
  view_.promised_ |= gone;
  view_.unclaimed_by_owner_ |= gone;
  view_.ObserveEpoch(later.epoch);
  effects.changed = effects.must_sync = true;
  AfterLosingSlots(*claimant, later.epoch, true, effects);
  return effects;
}

}  // namespace norn::cluster
