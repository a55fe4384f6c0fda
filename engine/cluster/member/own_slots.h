#pragma once
// The slots of this node: orders about them, those on their way, and with which epoch they are claimed.
//
// Whether an order may be given is checked by the caller, where its words are understood.
//
// Pure; executor 0.

#include <cstdint>
#include <map>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/member/open_slots.h"
#include "engine/cluster/member/reactions.h"
#include "engine/cluster/view/slot_orders.h"

namespace norn::cluster {

class OwnSlots {
 public:
  OwnSlots(MemberContext& context, Peers& peers, Speaker& speaker, Reactions& reactions,
           OpenSlots& open_slots)
      : context_(context),
        peers_(peers),
        speaker_(speaker),
        reactions_(reactions),
        open_slots_(open_slots) {}

  // ADDSLOTS, DELSLOTS (empty owner), SETSLOT NODE.
  void SetOwner(const SlotSet& slots, const NodeId& owner, Instant now);
  const OpenSlots::Others& migrating() const { return open_slots_.migrating(); }
  const OpenSlots::Others& importing() const { return open_slots_.importing(); }
  std::vector<OpenSlot> OpenLines() const { return open_slots_.Lines(); }
  void SetMigrating(SlotId slot, const NodeId& to, AnswerWhen answer = AnswerWhen::kSaved);
  void SetImporting(SlotId slot, const NodeId& from, AnswerWhen answer = AnswerWhen::kSaved);
  void SetStable(SlotId slot, AnswerWhen answer = AnswerWhen::kSaved);

  // ---- orders that were answered before they are on disk ----
  // O1 of slot_orders.h: clients of these slots wait until the file has what was changed so far.
  void HoldUntilSaved(const SlotSet& slots);
  void OnSaved(uint64_t version);
  bool holds_until_saved() const { return orders_.holds(); }
  // O2 of slot_orders.h: this shard's slot went to another by SETSLOT, which has yet to claim it.
  void AwaitClaim(SlotId slot, Instant now) {
    orders_.OnGivenAway(slot, context_.options.topology.node_timeout, now);
  }
  // Whether a slot that it gives to this node will be claimed here even if a crash loses the order.
  bool AwaitsClaims(const NodeId& source) const;
  void OnGivenTo(const NodeId& from, const GivenSlots& given, Instant now);
  // A replica learns of open slots from its primary's stream. One without data may be promoted before that (Y3 of shard_recovery.h, or
  // FORCE), and would then hide the keys that have moved. So each member of the target's shard tells it, at each step and heartbeat.
  void TellImports();
  void OnImportedBy(const NodeId& from, const ImportedSlots& imported);
  void Step(Instant now);
  // Tells the view whether this shard hands slots over (T10 of topology.h) or imports keys.
  void NoteOpenMoves();

  // ---- slots handed over in one piece (slot_migration.h) ----
  // This primary's clients of them wait; no others do any more.
  void Hold(const SlotSet& slots);
  const SlotSet& held() const { return held_; }
  // All whose clients wait, for whatever reason.
  SlotSet AllHeld() const;
  // They are `to`'s in this view, which claims them when it is ready; this node, or its primary, claims them no more. Told to
  // a replica by its primary too.
  void GiveUp(const SlotSet& slots, const NodeId& to, Instant now);
  // Of what was given up, whatever nobody has taken so far as this node knows; by who was to take it.
  std::map<NodeId, SlotSet> GivenUp() const;
  // This node's again, with an epoch above every claim that could still appear; as a replica, its primary's.
  void TakeBack(const SlotSet& slots, uint64_t above_epoch, Instant now);
  // Another has them: what was given up is gone.
  void LetGo(const SlotSet& slots);

  // ---- epochs ----
  // Above all others without asking. False: it has the greatest already.
  bool BumpEpoch();
  bool SetConfigEpoch(uint64_t epoch);
  // Slots came by a command: this claim is later than their last owner's (T7), and soon told.
  void ClaimByHand();
  // Likewise above `epoch`, and above what an election that is under way may choose: for slots that come from another shard.
  void ClaimAbove(uint64_t epoch);

  void Clear();

 private:
  friend struct StateFields;
  void ChangedOpenSlot(SlotId slot, AnswerWhen answer);

  MemberContext& context_;
  Peers& peers_;
  Speaker& speaker_;
  Reactions& reactions_;
  OpenSlots& open_slots_;
  SlotSet held_;
  SlotOrders orders_;
};

}  // namespace norn::cluster
