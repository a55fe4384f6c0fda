#include "engine/cluster/member/own_slots.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/cluster/names/features.h"

namespace norn::cluster {
namespace {

// An epoch that nobody voted for is chosen so far above the known ones: ballots may be under way with the next few numbers.
constexpr uint64_t kBallotsUnderWay = 16;

// A primary may fail to run a SETSLOT NODE that its replica has run. After a further order about the slot its claim counts again.
void EndPromiseAtReplica(Topology& view, SlotId slot) {
  const ClusterNode* const owner = view.OwnerOf(slot);
  if (view.self().is_primary() || view.ClaimedWith(slot) || !owner->is_primary()) return;
  view.SetOwner(SlotSet::OfRange({slot, slot}), owner->id);
}

// A primary repeats its open slots to a replica that links, which need not save those that it has.
bool IsRepeatedAtReplica(const Topology& view, const OpenSlots::Others& open, SlotId slot,
                         const NodeId& other) {
  const auto found = open.find(slot);
  return !view.self().is_primary() && found != open.end() && found->second == other;
}

}  // namespace

void OwnSlots::SetOwner(const SlotSet& slots, const NodeId& owner, Instant now) {
  for (const SlotId slot : slots) {
    // Given away: what was open in that direction is done. Taken: likewise.
    if (owner == context_.self().id) {
      const auto source = open_slots_.importing().find(slot);
      if (source != open_slots_.importing().end())
        context_.view->claims().NoteImported(slot, source->second);
      open_slots_.EndImporting(slot);
    } else {
      open_slots_.EndMigrating(slot);
    }
  }
  const TopologyEffects effects = context_.view->SetOwner(slots, owner);
  if (!owner.empty() && owner != context_.self().id) context_.view->Promise(slots);
  reactions_.Apply(effects, now);
  if (owner == context_.self().id) reactions_.Apply(context_.election->OnSlotsGiven(now), now);
  reactions_.JudgeState(now);
}

void OwnSlots::SetMigrating(SlotId slot, const NodeId& to, AnswerWhen answer) {
  EndPromiseAtReplica(*context_.view, slot);
  if (IsRepeatedAtReplica(*context_.view, migrating(), slot, to)) return;
  open_slots_.SetMigrating(slot, to);
  ChangedOpenSlot(slot, answer);
}

void OwnSlots::SetImporting(SlotId slot, const NodeId& from, AnswerWhen answer) {
  if (IsRepeatedAtReplica(*context_.view, importing(), slot, from)) return;
  open_slots_.SetImporting(slot, from);
  // The slot may have gone there from here a moment ago. Until the source hears a claim without it, it would take the one at the end
  // of this move for a stale one, and outbid it (T8 of topology.h).
  if (context_.self().is_primary() && context_.IsNorn(from)) {
    speaker_.NoteClaim();
    speaker_.SendBeat(from, Heartbeat::Kind::kPong, context_.last_step);
  }
  ChangedOpenSlot(slot, answer);
}

void OwnSlots::SetStable(SlotId slot, AnswerWhen answer) {
  EndPromiseAtReplica(*context_.view, slot);
  if (open_slots_.Close(slot)) ChangedOpenSlot(slot, answer);
}

// No heartbeat tells of open slots: the file of the next change may have this one too.
void OwnSlots::ChangedOpenSlot(SlotId slot, AnswerWhen answer) {
  context_.Changed(answer == AnswerWhen::kSaved);
  if (answer == AnswerWhen::kSaved) return;
  SlotSet slots;
  slots.Set(slot);
  HoldUntilSaved(slots);
}

void OwnSlots::HoldUntilSaved(const SlotSet& slots) {
  orders_.HoldUntilSaved(slots, context_.file.now);
  ++context_.routes_version;
}

void OwnSlots::OnSaved(uint64_t version) {
  if (orders_.OnSaved(version)) ++context_.routes_version;
}

bool OwnSlots::AwaitsClaims(const NodeId& source) const { return context_.IsNorn(source); }

void OwnSlots::Step(Instant now) {
  for (const auto& [owner, slots] : orders_.Due(*context_.view, now)) {
    const Peer* const peer =
        context_.IsNorn(owner) ? peers_.Find(owner) : nullptr;  // M2 of member.h
    if (peer != nullptr) speaker_.SendNorn(*peer, EncodeNornNews(GivenSlots{slots.Ranges()}));
  }
  TellImports();
}

void OwnSlots::TellImports() {
  std::map<ClusterShardId, SlotSet> by_source;
  for (const auto& [slot, from] : importing()) {
    if (const ClusterNode* const owner = context_.view->OwnerOf(slot))
      by_source[owner->shard].Set(slot);
  }
  by_source.erase(context_.self().shard);
  for (const auto& [shard, slots] : by_source) {
    for (const ClusterNode* member : context_.view->MembersOf(shard)) {
      const bool is_empty_replica =
          !member->is_primary() && !member->told.witness && !member->data.has_data;
      const Peer* const peer = is_empty_replica && context_.IsNorn(*member) &&
                                       member->told.norn_level >= kImportedSlotsLevel
                                   ? peers_.Find(*member)
                                   : nullptr;
      if (peer != nullptr) speaker_.SendNorn(*peer, EncodeNornNews(ImportedSlots{slots.Ranges()}));
    }
  }
}

void OwnSlots::OnImportedBy(const NodeId& from, const ImportedSlots& imported) {
  const ClusterNode& self = context_.self();
  const ClusterNode* const target = context_.view->Find(context_.view->LeaderOfShardOf(from));
  if (self.is_primary() || self.data.has_data || target == nullptr || target->shard == self.shard)
    return;
  for (const SlotId slot : ToSet(imported.slots)) {
    if (!context_.view->OwnShardHas(slot) || migrating().contains(slot)) continue;
    open_slots_.SetMigrating(slot, target->id);
    ChangedOpenSlot(slot, AnswerWhen::kSaved);
  }
}

void OwnSlots::NoteOpenMoves() {
  Topology& view = *context_.view;
  const auto untaken = [&view](const auto& open) {
    const SlotId slot = open.first;
    return view.OwnerOf(slot) == nullptr || (!view.ClaimedWith(slot) && !view.OwnShardHas(slot));
  };
  view.SetHandsOver(std::ranges::any_of(migrating(), untaken));
  view.SetImportsKeys(!importing().empty());
}

// Only where it is sure that nobody else leads this shard: a claim of one that was replaced would take them from its successor.
void OwnSlots::OnGivenTo(const NodeId& from, const GivenSlots& given, Instant now) {
  if (context_.options.endpoint_only) return;  // an older node does not refuse such an order
  const ClusterNode* const giver = context_.view->Find(from);
  if (giver == nullptr || !context_.self().is_primary() ||
      now >= context_.election->Fence().until) {
    return;
  }
  SlotSet taken;
  for (const SlotId slot : ToSet(given.slots)) {
    const ClusterNode* const owner = context_.view->OwnerOf(slot);
    if (owner == nullptr || owner->shard == giver->shard) taken.Set(slot);
  }
  taken -= ToSet(context_.self().slots);  // it followed this node since
  if (taken.empty()) return;
  context_.Note(member_action::Log::Level::kNotice,
                fmt::format("Claimed {} slots that {} had assigned to this node.", taken.count(),
                            from.view()));
  SetOwner(taken, context_.self().id, now);
  ClaimAbove(0);
  HoldUntilSaved(taken);
  speaker_.TellEveryone(now);
}

void OwnSlots::Hold(const SlotSet& slots) {
  if (held_ == slots) return;
  held_ = slots;
  ++context_.routes_version;
}

void OwnSlots::GiveUp(const SlotSet& slots, const NodeId& to, Instant now) {
  // A replica that was cut off may not have heard yet that it is a primary: then they have no owner until that claims them.
  const ClusterNode* const target = context_.view->Find(to);
  const bool known = target != nullptr && target->is_primary();
  context_.view->SetHandsOver(true);  // SetOwner counts the votes
  SlotSet moved = slots;
  // The order may be repeated after the target's successor has claimed them.
  const ClusterNode* const successor =
      known || target == nullptr ? nullptr : context_.view->Find(target->primary);
  if (successor != nullptr && successor->shard != context_.self().shard)
    moved -= ToSet(successor->slots);
  SetOwner(moved, known ? to : NodeId(), now);
  // A replica that follows the target by now is no longer of the shard that has to ask for the outcome.
  if (context_.self().primary == to) return NoteOpenMoves();
  for (const SlotId slot : slots) {
    open_slots_.SetMigrating(slot, to);
    open_slots_.EndImporting(slot);
  }
  NoteOpenMoves();
  context_.Changed(true);
}

std::map<NodeId, SlotSet> OwnSlots::GivenUp() const {
  std::map<NodeId, SlotSet> given;
  for (const auto& [slot, to] : open_slots_.migrating()) {
    if (!context_.OwnsSlot(slot)) given[to].Set(slot);
  }
  return given;
}

void OwnSlots::TakeBack(const SlotSet& slots, uint64_t above_epoch, Instant now) {
  const ClusterNode& self = context_.self();
  for (const SlotId slot : slots) open_slots_.Close(slot);
  const ClusterNode* const leader = self.is_primary() ? &self : context_.view->Find(self.primary);
  // The order of a primary that has been replaced since, as others said already.
  if (leader == nullptr || !leader->is_primary()) return context_.Changed(true);
  SetOwner(slots, leader->id, now);
  NoteOpenMoves();
  if (!self.is_primary()) return;
  ClaimAbove(above_epoch);
  speaker_.TellEveryone(now);
}

void OwnSlots::LetGo(const SlotSet& slots) {
  for (const SlotId slot : slots) open_slots_.EndMigrating(slot);
  NoteOpenMoves();
  context_.Changed(true);
}

SlotSet OwnSlots::AllHeld() const {
  SlotSet held = held_;
  for (const auto& [to, slots] : GivenUp()) held |= slots;
  held |= orders_.held();
  return held;
}

void OwnSlots::Clear() {
  open_slots_.Clear();
  orders_ = {};
  NoteOpenMoves();
}

bool OwnSlots::BumpEpoch() {
  const bool bumped = context_.view->BumpEpoch();
  if (bumped) context_.Changed(true);
  return bumped;
}

bool OwnSlots::SetConfigEpoch(uint64_t epoch) {
  const bool set = context_.view->SetConfigEpoch(epoch);
  if (set) context_.Changed(true);
  return set;
}

void OwnSlots::ClaimByHand() {
  speaker_.TellSoon();
  // A cluster that is being made gives its epochs out itself (CLUSTER SET-CONFIG-EPOCH).
  if (context_.view->nodes().size() > 1 && context_.view->voters().electorate().norn_rules)
    BumpEpoch();
}

void OwnSlots::ClaimAbove(uint64_t epoch) {
  context_.view->RaiseEpoch(std::max(epoch, context_.view->GreatestEpoch()) + kBallotsUnderWay);
  context_.Changed(true);
}

}  // namespace norn::cluster
