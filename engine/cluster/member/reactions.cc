#include "engine/cluster/member/reactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <variant>
#include <vector>

#include "engine/base/plant.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/structs/prefetch.h"

namespace norn::cluster {

using member_action::Log;

namespace {

// So many pings before one is sent, its memory is asked for.
constexpr size_t kAhead = 4;

// Tells whether the owner of some slots is up but serves nothing, since it lacks data or loads.
bool HasUnfitOwner(const Topology& view) {
  return view.voters().electorate().norn_rules &&
         std::ranges::any_of(view.in_order(), [](const ClusterNode* node) {
           return node->owns_slots() && node->health != Health::kFailed && ShowsUnfit(*node);
         });
}

bool IsAnswer(const ElectionMessage& message) {
  return std::holds_alternative<LeaseGrant>(message) ||
         std::holds_alternative<BallotVote>(message) ||
         std::holds_alternative<BallotDenial>(message) ||
         std::holds_alternative<TableAnswer>(message);
}

// Moves the last action, a log line, before the durable saves. It then tells the right time even if the disk hangs.
void MoveLineBeforeSaves(std::vector<MemberAction>& actions) {
  const auto line = actions.end() - 1;
  const auto is_durable_save = [](const MemberAction& action) {
    const auto* const save = std::get_if<member_action::Save>(&action);
    return save != nullptr && save->durable;
  };
  std::rotate(std::find_if(actions.begin(), line, is_durable_save), line, actions.end());
}

// Of a replica, whose primary has claimed the slots. Returns true if there were any.
bool EndClaimedImports(const Topology& view, OpenSlots& open) {
  const size_t before = open.importing().size();
  const ClusterNode* const primary = before == 0 ? nullptr : view.Find(view.self().primary);
  if (primary == nullptr) return false;
  const SlotSet claimed = view.SlotsToTell(*primary);
  open.EndImportingIf([&](SlotId slot, const NodeId&) { return claimed.Contains(slot); });
  return open.importing().size() != before;
}

// This shard claims slots that it had given up. A primary takes them back with a new epoch; its order may never arrive, and once elected
// this node would answer ASK for good.
// The claim of a primary that this node has replaced decides nothing: this node has the keys, and asks for the outcome itself.
void ResolveGivenUp(const TopologyEffects& effects, Topology& view, OpenSlots& open) {
  const bool taken_back = !view.claims().PredatesGrant(/*has_new_epoch=*/effects.overtaken_by != 0);
  std::map<NodeId, SlotSet> still_given;
  for (const SlotId slot : effects.gained_slots) {
    if (taken_back && !view.IsPredecessor(*view.OwnerOf(slot))) open.EndMigrating(slot);
    const auto mark = open.migrating().find(slot);
    if (mark != open.migrating().end()) still_given[mark->second].Set(slot);
  }
  for (const auto& [to, slots] : still_given) {
    const ClusterNode* const target = view.Find(to);
    const bool known = target != nullptr && target->is_primary();
    view.SetOwner(slots, known ? to : NodeId());
    if (known) view.Promise(slots);
  }
}

// A primary may complete an import at the moment that it is replaced. Its successor has inherited the import with the keys, and clients
// have written them since. So the successor claims those slots, and the predecessor's copy does not count. Returns true if there were any.
bool ClaimImportsOfPredecessor(Topology& view, OpenSlots& open) {
  if (!view.self().hears_quorum) return false;  // it may have been replaced too
  SlotSet slots;
  for (const auto& [slot, source] : open.importing()) {
    const ClusterNode* const owner = view.OwnerOf(slot);
    if (owner == nullptr || !view.IsPredecessor(*owner)) continue;
    slots.Set(slot);
    view.claims().NoteImported(slot, source);
  }
  if (slots.empty()) return false;
  open.EndImportingIf([&](SlotId slot, const NodeId&) { return slots.Contains(slot); });
  view.SetOwner(slots, view.self().id);
  view.RaiseEpoch(view.UnaskedEpoch());
  return true;
}

}  // namespace

void Reactions::JudgeState(Instant now) {
  const ClusterState before = context_.view->health().state();
  const ClusterNode& self = context_.self();
  const bool leads = self.is_primary() && context_.view->HoldsSlots(self) &&
                     context_.view->voters().electorate().norn_rules &&
                     now < context_.election->Fence().until;
  const bool holds_back = self.is_primary() && context_.election->holds_back();
  const ClusterState after = context_.view->health().UpdateState(now, leads, holds_back);
  if (before != after) ++context_.routes_version;
  if (before.ok == after.ok && !is_ok_unlogged_) return;
  // The log calls the cluster ok only once the owners of its slots can serve them.
  const bool was_logged_ok = before.ok && !is_ok_unlogged_;
  is_ok_unlogged_ = after.ok && HasUnfitOwner(*context_.view);
  if (was_logged_ok == (after.ok && !is_ok_unlogged_)) return;
  context_.Note(Log::Level::kNotice,
                fmt::format("Cluster state changed: {}", after.ok ? "ok" : "fail"));
}

void Reactions::Apply(const TopologyEffects& effects, Instant now) {
  if (effects.changed) context_.Changed(effects.must_sync);
  if (effects.overtaken_by != 0) context_.election->OnOvertaken(effects.overtaken_by);
  if (!effects.lost_slots.empty()) {
    for (const SlotId slot : effects.lost_slots) open_slots_.EndMigrating(slot);
    context_.Do(member_action::DropSlots{effects.lost_slots.Ranges()});
  }
  if (!effects.gained_slots.empty()) ResolveGivenUp(effects, *context_.view, open_slots_);
  for (const TopologyEffects::Update& update : effects.updates) {
    speaker_.SendUpdate(update.to, update.about);
  }
  if (effects.became_primary) context_.Do(member_action::BecomePrimary{.elected = false});
  if (effects.follow) {
    if (speaker_.told().primary.empty()) speaker_.NameSuccessor(effects.follow->primary);
    context_.election->OnFollow();
    Follow(effects.follow->same_shard);
  }
  if (effects.changed) NameLeadersOfOpenSlots();
  // With its first replica a primary without slots needs a lease.
  const ClusterNode& self = context_.self();
  hurries_ |= effects.changed && self.is_primary() && !self.owns_slots() &&
              context_.view->MembersOf(self.shard).size() > 1;
  if (EndClaimedImports(*context_.view, open_slots_)) context_.Changed(false);
  const bool claims = ClaimImportsOfPredecessor(*context_.view, open_slots_);
  if (claims) {
    context_.Note(Log::Level::kNotice,
                  "Claimed the slots whose import the former primary of this shard had completed.");
    context_.Changed(true);
    Apply(context_.election->OnSlotsGiven(now), now);
  }
  if (effects.tell_everyone || claims) speaker_.TellEveryone(now);
}

// A replaced node may be forgotten or join another shard; the keys stay in its old one.
void Reactions::NameLeadersOfOpenSlots() {
  const Topology& view = *context_.view;
  const auto is_kept = [&](SlotId slot) { return view.OwnShardHas(slot); };
  const auto leader = [&](const NodeId& other) { return view.LeaderOfShardOf(other); };
  if (open_slots_.Rename(is_kept, leader)) context_.Changed(false);
}

// Tells when the outage began, for a node that was cut off or stood still.
std::string Reactions::SilenceText(const NodeId& id, Instant now) const {
  const FailureDetector::Facts* const facts = context_.detector->Find(id, now);
  if (facts == nullptr || !facts->heard_at) return "";
  return fmt::format(" Last heard {} milliseconds ago.", (now - *facts->heard_at).millis());
}

void Reactions::Apply(const DetectorActions& detected, Instant now) {
  // Without a quorum no node is marked as failing, so no other line would tell of the outage.
  const bool is_unconfirmed = !detected.suspected.empty() && !context_.view->voters().HasQuorumUp();
  for (const NodeId& id : detected.suspected) {
    context_.Note(is_unconfirmed ? Log::Level::kNotice : Log::Level::kVerbose,
                  fmt::format("NODE {} possibly failing.", id.view()));
    news_.OnSuspected(id);
  }
  for (const NodeId& id : detected.declared) {
    hurries_ |= id == context_.self().primary;
    context_.Note(Log::Level::kNotice, fmt::format("Marking node {} as failing (quorum reached).{}",
                                                   id.view(), SilenceText(id, now)));
    MoveLineBeforeSaves(context_.actions);
  }
  const bool tells = context_.self().is_primary() || !NORN_PLANTED("B12");
  if (!detected.declared.empty() && tells) news_.TellVerdicts(detected.declared);
  for (const NodeId& id : detected.obeyed) {
    hurries_ |= id == context_.self().primary;
    context_.Note(Log::Level::kNotice, fmt::format("FAIL message received about {}", id.view()));
  }
  for (const NodeId& id : detected.cleared) {
    news_.OnCleared(id);
    context_.election->OnPeerBack(now);
    context_.Note(Log::Level::kNotice,
                  fmt::format("Clear FAIL state for node {}: is reachable again.", id.view()));
  }
  for (const NodeId& id : detected.reconnect) peers_.DropSilent(id, now);
  PingAll(detected.ping, now);
  if (!detected.changed()) return;
  context_.Changed(false);
  JudgeState(now);
}

void Reactions::Apply(const ElectionActions& asked, Instant now, const Link* asked_on) {
  bool persists = false;
  for (const ElectionAction& action : asked) {
    if (std::holds_alternative<election_action::Persist>(action)) {
      context_.Changed(true);
      persists = true;
    } else if (const auto* send = std::get_if<election_action::Send>(&action)) {
      if (persists) NoteVote(*send);  // else it repeats one
      SendElection(send->to, send->message, asked_on);
    } else if (const auto* all = std::get_if<election_action::SendAll>(&action)) {
      SendElectionToAll(all->message, now);
    } else if (const auto* quorum = std::get_if<election_action::SendQuorum>(&action)) {
      speaker_.AskForLease(std::get<LeaseRequest>(quorum->message), /*spares_voters=*/true, now);
    } else if (const auto* promoted = std::get_if<election_action::Promoted>(&action)) {
      OnPromoted(*promoted, now);
    } else if (const auto* pause = std::get_if<election_action::PauseWrites>(&action)) {
      context_.writes_held = false;
      context_.Do(member_action::PauseWrites{pause->until});
    } else if (std::holds_alternative<election_action::ResumeWrites>(action)) {
      context_.writes_held = false;
      context_.Do(member_action::ResumeWrites{});
    } else if (const auto* offset = std::get_if<election_action::TellOffset>(&action)) {
      TellOffset(offset->to, now);
    } else if (const auto* config = std::get_if<election_action::TellConfig>(&action)) {
      speaker_.SendUpdate(config->to, config->about);
    } else if (const auto* tell = std::get_if<election_action::Tell>(&action)) {
      context_.Note(tell->warning ? Log::Level::kWarning : Log::Level::kNotice, tell->line);
    }
  }
}

void Reactions::Follow(bool same_shard) {
  // What the shard gave up may not have been taken: whoever leads it next has to ask (slot_migration.h, G3), and that may be this node.
  open_slots_.EndMigratingIf([&](SlotId slot, const NodeId& to) {
    const ClusterNode* const owner = context_.view->OwnerOf(slot);
    const bool given_up = owner == nullptr || owner->id == to;
    return !same_shard || !(given_up || context_.view->OwnShardHas(slot));
  });
  // Open slots are the shard's: elected without them, this node would delete imported keys, and deny that moved ones exist.
  if (!same_shard) open_slots_.EndAllImporting();
  context_.recovery.NoteRole();
  context_.data.synced_since = false;  // until replication says so of this primary
  ConnectToPrimary(same_shard);
}

void Reactions::ConnectToPrimary(bool same_shard) {
  const ClusterNode* primary = context_.view->Find(context_.self().primary);
  if (primary == nullptr || primary->endpoint.ip.empty()) return;  // until it is known
  context_.Do(member_action::Follow{.ip = primary->endpoint.ip,
                                    .port = primary->endpoint.port,
                                    .tls_port = primary->endpoint.tls_port,
                                    .same_shard = same_shard});
}

void Reactions::PingAll(const std::vector<const ClusterNode*>& nodes, Instant now) {
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (i + kAhead < nodes.size()) Prefetch(peers_.Find(*nodes[i + kAhead]));
    speaker_.SendBeat(*nodes[i], Heartbeat::Kind::kPing, now);
  }
}

void Reactions::NoteVote(const election_action::Send& send) {
  uint64_t epoch = 0;
  if (const auto* vote = std::get_if<BallotVote>(&send.message)) epoch = vote->ballot;
  if (const auto* vote = std::get_if<LegacyVote>(&send.message)) epoch = vote->current_epoch;
  if (epoch == 0) return;
  context_.Note(Log::Level::kNotice,
                fmt::format("Failover auth granted to {} for epoch {}", send.to.view(), epoch));
}

void Reactions::SendElection(const NodeId& to, const ElectionMessage& message,
                             const Link* asked_on) {
  if (const auto* request = std::get_if<LegacyVoteRequest>(&message)) {
    return speaker_.SendTo(to, VoteRequest{}, request->force ? message_flag::kForceVote : 0);
  }
  if (std::holds_alternative<LegacyVote>(message)) return speaker_.SendTo(to, Vote{});
  if (std::holds_alternative<ManualStart>(message)) {
    return speaker_.SendTo(to, ManualFailoverStart{});
  }
  const Peer* peer = peers_.Find(to);
  if (peer == nullptr || peer->node->told.norn_level == 0) return;  // M2 of member.h
  if (asked_on != nullptr && asked_on->node == to && IsAnswer(message))
    return speaker_.AnswerNorn(*asked_on, *peer, EncodeElectionMessage(message));
  speaker_.SendNorn(*peer, EncodeElectionMessage(message));
}

void Reactions::SendElectionToAll(const ElectionMessage& message, Instant now) {
  if (const auto* request = std::get_if<LeaseRequest>(&message))
    return speaker_.AskForLease(*request, /*spares_voters=*/false, now);
  if (!std::holds_alternative<LegacyVoteRequest>(message)) {
    return speaker_.SendNornToAll(EncodeElectionMessage(message));  // M2 of member.h
  }
  for (const auto& [id, node] : context_.view->nodes()) {
    if (&node != &context_.self()) SendElection(id, message);
  }
}

void Reactions::OnPromoted(const election_action::Promoted& promoted, Instant now) {
  context_.Note(Log::Level::kNotice,
                fmt::format("{}, epoch {}",
                            promoted.led_before ? "Confirmed as primary" : "Failover election won",
                            promoted.epoch));
  // What the old primary was told about open slots this node was told too.
  open_slots_.EndImportingIf(
      [this](SlotId slot, const NodeId&) { return context_.OwnsSlot(slot); });
  // Its own slots do not migrate to its own shard: clients would be sent there for good.
  open_slots_.EndMigratingIf([this](SlotId slot, const NodeId& to) {
    const ClusterNode* const target = context_.view->Find(to);
    return context_.OwnsSlot(slot) && target != nullptr && target->shard == context_.self().shard;
  });
  context_.DescribeSelf(now);
  context_.Do(member_action::BecomePrimary{.elected = true});
  DropForeignSlots();
  context_.Changed(true);
  speaker_.TellEveryone(now);
  JudgeState(now);
}

void Reactions::DropForeignSlots() {
  SlotSet foreign;
  for (const auto& [id, node] : context_.view->nodes()) {
    if (&node != &context_.self() && node.owns_slots()) foreign |= ToSet(node.slots);
  }
  for (const auto& [slot, from] : open_slots_.importing()) foreign.Clear(slot);
  // Given up, and perhaps not taken.
  for (const auto& [slot, to] : open_slots_.migrating()) foreign.Clear(slot);
  if (!foreign.empty()) context_.Do(member_action::DropSlots{foreign.Ranges()});
}

void Reactions::OnWritesHeld(Instant now) {
  context_.writes_held = true;
  context_.DescribeSelf(now);
  TellOffset(tell_when_held_, now);
}

void Reactions::TellOffset(const NodeId& to, Instant now) {
  if (context_.election->paused() && !context_.writes_held) {
    tell_when_held_ = to;
    return;
  }
  speaker_.NoteClaim();
  if (!to.empty()) return speaker_.SendBeat(to, Heartbeat::Kind::kPong, now);
  for (const ClusterNode* sibling : context_.view->ReplicasOf(context_.self().primary)) {
    if (sibling != &context_.self()) speaker_.SendBeat(sibling->id, Heartbeat::Kind::kPong, now);
  }
}

}  // namespace norn::cluster
