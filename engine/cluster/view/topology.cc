#include "engine/cluster/view/topology.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/cluster/names/epoch_numbers.h"

namespace norn::cluster {

SlotSet ToSet(const std::vector<SlotRange>& ranges) {
  SlotSet slots;
  for (const SlotRange range : ranges) slots.SetRange(range);
  return slots;
}

Topology::Topology(NodeId self, ClusterShardId shard, TopologyOptions options)
    : options_(options), owners_(kSlotCount, nullptr) {
  CHECK(!self.empty() && !shard.empty());
  self_ = &nodes_[self];
  index_[self] = self_;
  self_->id = self;
  SetShard(*self_, shard);
}

const ClusterNode* Topology::Find(const NodeId& id) const {
  const auto found = index_.find(id);
  return found == index_.end() ? nullptr : found->second;
}

const std::vector<const ClusterNode*>& Topology::in_order() const {
  if (in_order_of_ == membership_version_) return in_order_;
  in_order_of_ = membership_version_;
  in_order_.clear();
  for (const auto& [id, node] : nodes_) {
    ClusterNode* const own = index_.find(id)->second;
    own->place = static_cast<uint32_t>(in_order_.size());
    in_order_.push_back(own);
  }
  return in_order_;
}

ClusterNode* Topology::Mutable(const NodeId& id) {
  const auto found = index_.find(id);
  return found == index_.end() ? nullptr : found->second;
}

std::vector<const ClusterNode*> Topology::ReplicasOf(const NodeId& primary) const {
  std::vector<const ClusterNode*> replicas;
  for (const auto& [id, node] : nodes_) {
    if (node.primary == primary && !primary.empty()) replicas.push_back(&node);
  }
  return replicas;
}

bool Topology::HasSlots(const ClusterShardId& shard) const {
  return std::ranges::any_of(MembersOf(shard),
                             [this](const ClusterNode* node) { return HoldsSlots(*node); });
}

// A node that has not spoken since this process started shows term 0.
bool Topology::IsPredecessor(const ClusterNode& node) const {
  return self_->is_primary() && node.is_primary() && SameShard(node, *self_) &&
         voters_.electorate().norn_rules && node.offset_at != Instant::Past() &&
         node.term() < self_->term();
}

const ClusterNode* Topology::PrimaryOfShard(const ClusterShardId& shard) const {
  const ClusterNode* best = nullptr;
  for (const ClusterNode* node : MembersOf(shard)) {
    if (!node->is_primary() || !HoldsSlots(*node)) continue;
    if (best == nullptr || node->config_epoch > best->config_epoch) best = node;
  }
  return best;
}

NodeId Topology::LeaderOfShardOf(const NodeId& member) const {
  const ClusterNode* const named = Find(member);
  if (named == nullptr || named->shard == self().shard) return member;
  if (const ClusterNode* owner = PrimaryOfShard(named->shard)) return owner->id;
  const ClusterNode* best = named->is_primary() ? named : nullptr;
  for (const ClusterNode* node : MembersOf(named->shard)) {
    if (!node->is_primary()) continue;
    if (best == nullptr || node->config_epoch > best->config_epoch) best = node;
  }
  return best != nullptr ? best->id : member;
}

bool Topology::OwnShardHas(SlotId slot) const {
  const ClusterNode* const owner = OwnerOf(slot);
  return owner != nullptr && (owner->shard == self().shard || owner->id == self().primary);
}

const std::vector<const ClusterNode*>& Topology::MembersOf(const ClusterShardId& shard) const {
  static const std::vector<const ClusterNode*> kNone;
  const auto found = shards_.find(shard);
  return found == shards_.end() ? kNone : found->second;
}

void Topology::SetShard(ClusterNode& node, const ClusterShardId& shard) {
  if (const auto old = shards_.find(node.shard); old != shards_.end()) {
    std::erase(old->second, &node);
    if (old->second.empty()) shards_.erase(old);
  }
  if (node.shard != shard) voters_.Invalidate();
  node.shard = shard;
  std::vector<const ClusterNode*>& members = shards_[shard];
  members.insert(std::ranges::upper_bound(members, node.id, {}, &ClusterNode::id), &node);
}

SlotSet Topology::SlotsToTell(const ClusterNode& node) const {
  SlotSet slots = ToSet(node.slots);
  slots -= unclaimed_by_owner_;
  slots -= promised_;
  return slots;
}

// ---- membership ----

bool Topology::Add(const ClusterNode& node, Instant now) {
  CHECK(!node.id.empty());
  if (nodes_.contains(node.id)) return false;
  if (IsForgotten(node.id, now) && !NORN_PLANTED("B36")) return false;
  ClusterNode& added = nodes_[node.id];
  index_[node.id] = &added;
  added = node;
  added.seat = next_seat_++;
  added.slots.clear();
  added.slot_count = 0;
  added.slots_epoch = added.config_epoch;
  added.shard = {};
  // Whoever never tells its shard (old servers) is in one named like itself, so that all observers agree.
  SetShard(added, node.shard.empty() ? *ClusterShardId::Parse(node.id.view()) : node.shard);
  if (added.health == Health::kSuspected) suspects_.insert(added.id);
  ++membership_version_;
  ObserveEpoch(added.config_epoch);
  if (!node.slots.empty()) Bind(ToSet(node.slots), &added);
  // A primary with replicas may be given spare ones, whichever of them becomes known first. Slots come only from nodes.conf, whose
  // primaries are added before their replicas.
  ClusterNode* const primary = Mutable(added.primary);
  if (primary != nullptr && primary != self_) primary->has_spare_claim = true;
  if (added.is_primary() && !added.owns_slots() && !ReplicasOf(added.id).empty()) {
    added.has_spare_claim = true;
  }
  voters_.Invalidate();
  return true;
}

bool Topology::Forget(const NodeId& id, Instant now) {
  ClusterNode* node = Mutable(id);
  if (node == nullptr || node == self_ || self_->primary == id) return false;
  Bind(ToSet(node->slots), nullptr);
  std::erase_if(forgotten_until_, [now](const auto& entry) { return entry.second < now; });
  forgotten_until_[id] = now + options_.forget_ttl;
  const auto peers = shards_.find(node->shard);
  std::erase(peers->second, node);
  if (peers->second.empty()) shards_.erase(peers);
  suspects_.erase(id);
  claims_.OnForgotten(id);
  index_.erase(id);
  nodes_.erase(id);
  ++membership_version_;
  voters_.Invalidate();
  return true;
}

bool Topology::IsForgotten(const NodeId& id, Instant now) const {
  const auto found = forgotten_until_.find(id);
  return found != forgotten_until_.end() && found->second >= now;
}

void Topology::SetEndpoint(const NodeId& id, const NodeEndpoint& endpoint) {
  ClusterNode* node = Mutable(id);
  if (node == nullptr) return;
  node->endpoint = endpoint;
  node->address_lost = false;
}

void Topology::LoseAddress(const NodeId& id, Instant now) {
  ClusterNode* node = Mutable(id);
  if (node == nullptr || node == self_) return;
  node->endpoint = NodeEndpoint{};
  node->address_lost = true;
  SetHealth(id, Health::kFailed, now);
}

// ---- slots ----

void Topology::StoreSlots(ClusterNode& node, const SlotSet& slots) {
  health_.OnSlotCountChange(node, slots.count());
  if (&node == self_ || node.id == self_->primary) ++own_slots_version_;
  node.slots = slots.Ranges();
  node.slot_count = slots.count();
  node.slots.shrink_to_fit();
}

void Topology::Bind(const SlotSet& slots, ClusterNode* owner) {
  if (slots.empty()) return;
  std::vector<ClusterNode*> losers;
  for (const SlotId slot : slots) {
    ClusterNode* const before = owners_[slot.value];
    if (before != nullptr && before != owner && std::ranges::find(losers, before) == losers.end()) {
      losers.push_back(before);
    }
    owners_[slot.value] = owner;
  }
  for (ClusterNode* loser : losers) {
    SlotSet kept = ToSet(loser->slots);
    kept -= slots;
    StoreSlots(*loser, kept);
  }
  if (owner != nullptr) {
    SlotSet all = ToSet(owner->slots);
    all |= slots;
    StoreSlots(*owner, all);
  }
  NoteClaimed(slots);
  promised_ -= slots;
  const bool within_shard =
      owner != nullptr && !losers.empty() &&
      std::ranges::all_of(losers, [&](const auto* loser) { return SameShard(*loser, *owner); });
  if (!within_shard) voters_.Invalidate();
  voters_.OnRolesChanged();
}

TopologyEffects Topology::SetOwner(const SlotSet& slots, const NodeId& owner) {
  ClusterNode* const node = owner.empty() ? nullptr : Mutable(owner);
  CHECK(owner.empty() || (node != nullptr && node->is_primary()));
  Bind(slots, node);
  return {.changed = true, .must_sync = true};
}

void Topology::SetHandsOver(bool hands_over) {
  if (std::exchange(hands_over_, hands_over) != hands_over) voters_.Invalidate();
}

std::optional<uint64_t> Topology::ClaimedWith(SlotId slot) const {
  const ClusterNode* const owner = owners_[slot.value];
  if (owner == nullptr) return 0;
  if (promised_.Contains(slot)) return std::nullopt;
  if (owner == self_) return self_->config_epoch;
  if (!unclaimed_by_owner_.Contains(slot)) return owner->slots_epoch;
  const auto last = last_claims_.find(slot);
  return last == last_claims_.end() ? 0 : last->second;
}

void Topology::NoteClaimed(const SlotSet& slots) {
  unclaimed_by_owner_ -= slots;
  std::erase_if(last_claims_, [&slots](const auto& last) { return slots.Contains(last.first); });
}

// ---- roles ----

void Topology::MakePrimary(ClusterNode& node) {
  if (node.is_primary()) return;
  if (&node != self_) node.has_spare_claim = true;
  node.primary = NodeId();
  voters_.OnRolesChanged();
}

void Topology::MakeReplica(ClusterNode& node, ClusterNode& primary, TopologyEffects& effects) {
  if (node.is_primary()) node.has_spare_claim = false;
  if (node.primary != primary.id) effects.changed = true;
  node.primary = primary.id;
  if (&primary != self_) primary.has_spare_claim = true;
  // The dead do not tell whom they follow now, and all views should come to the same.
  for (const ClusterNode* member : MembersOf(node.shard)) {
    const bool silent = member->primary == node.id && member->health == Health::kFailed;
    if (silent && SameShard(node, primary)) Mutable(member->id)->primary = primary.id;
  }
  voters_.OnRolesChanged();
}

// ---- this node's own changes ----

void Topology::ObserveEpoch(uint64_t epoch) { current_epoch_ = std::max(current_epoch_, epoch); }

void Topology::RestoreEpochs(uint64_t current_epoch, uint64_t own_config_epoch) {
  self_->config_epoch = std::max(self_->config_epoch, own_config_epoch);
  ObserveEpoch(current_epoch);
  ObserveEpoch(own_config_epoch);
}

bool Topology::BumpEpoch() {
  if (self_->config_epoch != 0 && self_->config_epoch == GreatestEpoch()) return false;
  RaiseEpoch(UnaskedEpoch());
  return true;
}

uint64_t Topology::UnaskedEpoch() const {
  if (!voters_.electorate().norn_rules) return GreatestEpoch() + 1;
  uint64_t rank = 0;
  for (const ClusterNode* member : MembersOf(self_->shard)) rank += member->id < self_->id ? 1 : 0;
  return UnaskedAfter(GreatestEpoch(), rank);
}

uint64_t Topology::GreatestEpoch() const {
  uint64_t greatest = current_epoch_;
  for (const auto& [id, node] : nodes_) greatest = std::max(greatest, node.config_epoch);
  return greatest;
}

void Topology::RaiseEpoch(uint64_t epoch) {
  CHECK(epoch > GreatestEpoch());
  self_->config_epoch = current_epoch_ = epoch;
}

bool Topology::SetConfigEpoch(uint64_t epoch) {
  if (nodes_.size() > 1 || self_->config_epoch != 0) return false;
  self_->config_epoch = epoch;
  ObserveEpoch(epoch);
  return true;
}

TopologyEffects Topology::FollowPrimary(const NodeId& primary) {
  ClusterNode* const node = Mutable(primary);
  CHECK(node != nullptr && node != self_ && node->is_primary());
  CHECK(!self_->owns_slots());  // T3
  TopologyEffects effects{.changed = true, .must_sync = true, .tell_everyone = true};
  effects.follow = TopologyEffects::Follow{primary, SameShard(*node, *self_)};
  MakeReplica(*self_, *node, effects);
  SetShard(*self_, node->shard);
  return effects;
}

void Topology::LeaveShard(const ClusterShardId& fresh_shard) {
  CHECK(!self_->is_primary());
  MakePrimary(*self_);
  SetShard(*self_, fresh_shard);
}

TopologyEffects Topology::TakeOver(uint64_t epoch) {
  CHECK(!self_->is_primary());
  SlotSet slots;
  // Not only its primary's: that may have taken over itself a moment ago, and its claim be on the way.
  for (const auto& [id, node] : nodes_) {
    if (SameShard(node, *self_)) slots |= ToSet(node.slots);
  }
  MakePrimary(*self_);
  Bind(slots, self_);
  return Renew(epoch);
}

TopologyEffects Topology::Renew(uint64_t epoch) {
  CHECK(self_->is_primary());
  self_->history.reign =
      std::max(self_->history.reign, epoch);  // or T6 would judge the next claim by the past
  self_->config_epoch = std::max(self_->config_epoch, epoch);  // T2
  ObserveEpoch(self_->config_epoch);
  health_.OnElected();
  return {.changed = true, .must_sync = true, .tell_everyone = true};
}

void Topology::DescribeSelf(const NodeDescription& told, const History& history, bool hears_quorum,
                            Instant now) {
  if (self_->told.norn_level != told.norn_level) voters_.Invalidate();
  self_->told = told;
  self_->history = history;
  self_->hears_quorum = hears_quorum;
  self_->offset = history.offset;
  self_->offset_at = now;
}

Claim Topology::OwnClaim() const {
  const ClusterNode* const speaks_for = self_->is_primary() ? self_ : Find(self_->primary);
  Claim claim{.sender = self_->id,
              .replica_of = self_->primary,
              .current_epoch = current_epoch_,
              .shard = self_->shard};
  if (speaks_for != nullptr) {
    claim.config_epoch = speaks_for->config_epoch;
    claim.slots = ToSet(speaks_for->slots);
  }
  claim.offset = self_->offset;
  claim.description = self_->told;
  claim.history = self_->history;
  claim.hears_quorum = self_->hears_quorum;
  return claim;
}

// ---- health ----

void Topology::SetHealth(const NodeId& id, Health health, Instant now) {
  ClusterNode* node = Mutable(id);
  if (node == nullptr || node == self_) return;  // T5
  if (node->health == health) return;
  if (health == Health::kFailed) node->failed_at = now;
  health_.OnHealthChange(*node, health);
  if (health == Health::kSuspected) suspects_.insert(id);
  if (node->health == Health::kSuspected) suspects_.erase(id);
  node->health = health;
}

void Topology::NoteProcessEnded(const NodeId& id) {
  ClusterNode* const node = Mutable(id);
  CHECK(node != nullptr);
  node->starts.OnProcessEnded(node->data);
}

}  // namespace norn::cluster
