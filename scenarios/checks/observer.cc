#include "scenarios/checks/observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::scenarios {
namespace {

constexpr int64_t kSuspicionsEveryNs = 1'000'000;
constexpr int64_t kDataEveryNs = 10'000'000;
// A failover by order ends by then, one way or the other (cluster-manual-failover-timeout).
constexpr int64_t kOrderNs = 6'000'000'000;
// Voters wait longer than this for later data to come back (V6 of voter.h).
constexpr int64_t kOutlivedNs = 5'000'000'000;
// News over slower links may come too late for an election.
constexpr Duration kPromptLink = Duration::Millis(10);
// Within that many node timeouts a voter must have suspected who is declared failed: the window of reports, and what clocks and
// messages add. Words may come late, out of a cut link or the nodes.conf of a node that was down, and count when they come
// (Valkey: likewise): a cut of a story lasts no longer than kLateNs.
constexpr int64_t kSuspicionTimeouts = 3;
constexpr int64_t kLateNs = 10'000'000'000;
// A node tells what it promised when that is on disk, which may take that long unless a fault slows the disk.
constexpr int64_t kToldAfterNs = 300'000'000;

// A verdict comes to everybody within this: a message, and a step of a busy node.
constexpr int64_t kTellingNs = 50'000'000;
// A link may be broken since two nodes were apart, and its ends not know it for so long.
constexpr int64_t kNewLinkNs = 2'000'000'000;

}  // namespace

Observer::Observer(sim::World& world, std::vector<ServerHost*> hosts, std::vector<SlotId> watched,
                   const ServiceBounds& bounds, CheckTallies& tallies)
    : world_(world),
      hosts_(std::move(hosts)),
      tallies_(tallies),
      seen_(hosts_.size()),
      watched_(std::move(watched)),
      service_(bounds, tallies) {}

void Observer::Fail(CheckId check, NodeNumber node, const std::string& what) {
  Tally(check).Fail(fmt::format("node {} ({}) at {:.6f} s: {}", node, seen_[node].id.short_name(),
                                static_cast<double>(world_.now().ns) / 1e9, what));
}

void Observer::Look() {
  bool changed = false;
  for (NodeNumber i = 0; i < hosts_.size(); ++i) {
    Seen& seen = seen_[i];
    const NodeView* const view = hosts_[i]->view();
    if (view == nullptr) continue;
    while (!seen.unsaved.empty() && seen.unsaved.front().first <= view->saved_version()) {
      seen.unsaved.erase(seen.unsaved.begin());
    }
    const bool same = seen.view == view && seen.file_version == view->file_version() &&
                      seen.routes_version == view->routes_version();
    if (same) continue;
    if (seen.view != view) {
      seen.was_replica = false;
      seen.born_ns = world_.now().ns;
    }
    if (seen.file_version != view->file_version() && view->file_version() > view->saved_version()) {
      seen.unsaved.emplace_back(view->file_version(), world_.now().ns);
    }
    seen.view = view;
    seen.file_version = view->file_version();
    seen.routes_version = view->routes_version();
    LookAt(i, *view);
    seen.first_look = false;
    changed = true;
  }
  if (changed) FindRivals();
  if (!rivals_.empty()) CheckRivals();
  if (changed && (!rivals_.empty() || !ties_.empty())) NoteTies();
  if (world_.now().ns >= data_at_ns_) NoteData();
  if (serves_ && world_.now().ns >= service_.next_ns()) WatchService();
  if (world_.now().ns < suspicions_at_ns_ && verdicts_.empty()) return;
  suspicions_at_ns_ = world_.now().ns + kSuspicionsEveryNs;
  for (NodeNumber by = 0; by < hosts_.size(); ++by) NoteSuspicions(by);
  for (const auto& [by, of] : std::exchange(verdicts_, {})) CheckVerdict(by, of);
}

void Observer::Died(NodeNumber node) {
  NoteSuspicions(node);  // what it came to since the last look it may have told
  Seen& seen = seen_[node];
  seen.view = nullptr;
  seen.died_ns = world_.now().ns;
  if (!std::exchange(seen.first_look, true)) {
    seen.heard_until_ns = seen.died_ns;
    const bool late = !seen.unsaved.empty() && hosts_[node]->disk().counters().slowed > 0;
    seen.unsaved_since_ns = late ? seen.unsaved.front().second : INT64_MAX;
  }
  seen.unsaved.clear();
  reigns_.Ends(node, world_.now().ns);
  forgotten_.Died(node);
  copies_.Died(node);
  seen.died_in_reign = data_.PlaceOf(node).reign;
  data_.Died(node);
  first_verdicts_.erase(seen.id);  // another death, another verdict
  std::erase_if(ties_, [node](const auto& tie) {
    return tie.first.first == node || tie.first.second == node;
  });
  FindRivals();
}

void Observer::Refused(NodeNumber by, const std::string& error) {
  const int64_t now_ns = world_.now().ns;
  const bool starts = by < hosts_.size() &&
                      (hosts_[by]->view() == nullptr || now_ns - seen_[by].born_ns < kToldAfterNs);
  if (starts && error.starts_with("LOADING")) return;
  service_.Refused(by, error, now_ns);
}

void Observer::LookAt(NodeNumber node, const NodeView& view) {
  Seen& seen = seen_[node];
  const cluster::ClusterNode& self = view.self();
  seen.id = self.id;
  seen.shard = self.shard;
  numbers_[self.id] = node;
  CheckEpochs(node, view);
  CheckVotes(node, view);
  CheckMembership(node, view);
  CheckOwners(node, view);
  const bool rules = self.is_primary() && self.owns_slots();
  if (rules) {
    cluster::SlotSet slots;
    for (const cluster::SlotRange& range : self.slots) slots.SetRange(range);
    const bool begins = !seen.primary_with_slots;
    const bool claims_anew =
        begins || seen.config_epoch != self.config_epoch || !(seen.slots == slots);
    seen.slots = slots;
    seen.leaving.ClearAll();
    for (const auto& [slot, to] : view.migrating()) seen.leaving.Set(slot);
    seen.leaving |= view.held();
    seen.config_epoch = self.config_epoch;
    reigns_.Rules(node, self.config_epoch, slots, world_.now().ns);
    if (claims_anew) CheckClaim(node);
    if (begins && seen.was_replica) CheckPromotion(node, view);
  } else {
    reigns_.Ends(node, world_.now().ns);
  }
  // After CheckPromotion.
  copies_.See(node, self.shard, self.is_primary(),
              self.is_primary() ? std::string_view() : self.primary.view());
  seen.primary_with_slots = rules;
  if (!self.is_primary()) seen.was_replica = true;
}

bool Observer::MayForget(NodeNumber node, int64_t since_ns) const {
  const Seen& seen = seen_[node];
  return seen.first_look &&
         (seen.heard_until_ns - since_ns < kToldAfterNs || since_ns >= seen.unsaved_since_ns);
}

void Observer::CheckEpochs(NodeNumber node, const NodeView& view) {
  Memory& memory = memory_[view.self().id];
  ++Tally(CheckId::kEpochsNeverFall).examined;
  // Only those of the last moment may be forgotten, not the earlier ones below them.
  const auto check = [&](std::string_view name, uint64_t now, Memory::Epochs& had) {
    const auto above = had.upper_bound(now);
    if (above != had.end() && !MayForget(node, above->second)) {
      Fail(CheckId::kEpochsNeverFall, node,
           fmt::format("{} epoch {} after {}", name, now, above->first));
    }
    had.erase(above, had.end());
    had.try_emplace(now, world_.now().ns);
  };
  check("current", view.current_epoch(), memory.current_epochs);
  // A replica shows its primary's.
  if (!view.self().is_primary()) return;
  check("config", view.self().config_epoch, memory.config_epochs);
}

void Observer::CheckVotes(NodeNumber node, const NodeView& view) {
  const cluster::NodeId voter = view.self().id;
  Memory& memory = memory_[voter];
  const auto& promises = view.promises();
  for (const auto& [shard, before] : memory.promises) {
    const auto now = promises.find(shard);
    const uint64_t ballot = now == promises.end() ? 0 : now->second.ballot;
    if (ballot >= before.ballot) continue;
    if (MayForget(node, memory.promised_ns[shard])) {
      votes_[{shard, before.ballot}][before.candidate].erase(voter);
      continue;
    }
    Fail(CheckId::kVoteOnce, node,
         fmt::format("promised ballot {} of a shard, and now only {}", before.ballot, ballot));
  }
  for (const auto& [shard, promise] : promises) {
    ++Tally(CheckId::kVoteOnce).examined;
    auto& candidates = votes_[{shard, promise.ballot}];
    for (const auto& [candidate, voters] : candidates) {
      if (candidate == promise.candidate || !voters.contains(voter)) continue;
      Fail(CheckId::kVoteOnce, node,
           fmt::format("two candidates have its promise of ballot {}", promise.ballot));
    }
    candidates[promise.candidate].insert(voter);
    const auto before = memory.promises.find(shard);
    if (before != memory.promises.end() && before->second == promise) continue;
    memory.promised_ns[shard] = world_.now().ns;
  }
  memory.promises = promises;
}

// SETSLOT takes an epoch without asking, and the source may have taken the same unheard (T8 of topology.h).
bool Observer::SharesOnlyByKeyMove(NodeNumber node, const cluster::NodeId& other,
                                   cluster::SlotSet slots) const {
  const std::optional<NodeNumber> source = NumberOf(other);
  if (!source || seen_[*source].shard == seen_[node].shard) return false;
  slots &= seen_[node].slots;
  for (const SlotId slot : slots) {
    if (!reigns_.WasMovedByKey(slot)) return false;
  }
  return true;
}

void Observer::CheckClaim(NodeNumber node) {
  const Seen& seen = seen_[node];
  CheckTally& tally = Tally(CheckId::kOneClaimant);
  ++tally.examined;
  auto& claimants = claims_[seen.config_epoch];
  for (const auto& [id, slots] : claimants) {
    if (id == seen.id || !slots.Intersects(seen.slots)) continue;
    if (SharesOnlyByKeyMove(node, id, slots)) continue;
    Fail(CheckId::kOneClaimant, node,
         fmt::format("claims slots with epoch {}, with which {} claimed them", seen.config_epoch,
                     id.short_name()));
  }
  claimants[seen.id] |= seen.slots;
}

// A replica may have slots that it had as a primary, until its successor's claim comes; never more than these (T1 of topology.h).
// Its claim and the word that it follows another may both come in one read, as after a pause: the claim left its epoch.
void Observer::CheckOwners(NodeNumber node, const NodeView& view) {
  Seen& seen = seen_[node];
  for (const auto& [id, other] : view.nodes()) {
    const Seen::Owned now{other.slot_count, other.config_epoch, other.is_primary()};
    const Seen::Owned before = std::exchange(seen.owned[id], now);
    if (now.slots <= before.slots || now.was_primary) continue;
    const bool claimed_since = before.was_primary || now.epoch > before.epoch;
    if (!seen.first_look && claimed_since) continue;
    // At the first look it may be from the file; not if whom it follows is no primary either.
    const cluster::ClusterNode* const followed = view.Find(other.primary);
    const bool chained = followed != nullptr && !followed->is_primary() && other.primary != seen.id;
    if (seen.first_look && !chained) continue;
    Fail(CheckId::kOneClaimant, node, fmt::format("gives slots to {}, a replica", id.short_name()));
  }
}

void Observer::CheckPromotion(NodeNumber node, const NodeView& view) {
  ++promotions_;
  if (unasked_.contains(node)) return;
  ++Tally(CheckId::kCopiedPromotions).examined;
  if (copies_.HasOthersData(node, view.self().shard)) {
    Fail(CheckId::kCopiedPromotions, node, "took over a shard of which it had copied nothing yet");
  }
  CheckData(node);
  const cluster::Electorate& electorate = view.electorate();
  if (!electorate.norn_rules) return;
  ++Tally(CheckId::kBackedPromotions).examined;
  const Seen& seen = seen_[node];
  const auto ballot = votes_.find({seen.shard, seen.config_epoch});
  uint32_t promises = 0;
  if (ballot != votes_.end()) {
    const auto voters = ballot->second.find(seen.id);
    if (voters != ballot->second.end()) promises = view.VotesOf(voters->second);
  }
  if (promises >= electorate.quorum()) return;
  Fail(CheckId::kBackedPromotions, node,
       fmt::format("took its shard over with epoch {} and {} of {} votes", seen.config_epoch,
                   promises, electorate.size));
}

// ---- who had the most data ----

void Observer::NoteData() {
  const int64_t now_ns = world_.now().ns;
  data_at_ns_ = now_ns + kDataEveryNs;
  for (NodeNumber i = 0; i < hosts_.size(); ++i) {
    for (NodeNumber other = 0; other < i; ++other) {
      if (!Reaches(other, i, kPromptLink)) data_.Apart(other, i, now_ns);
    }
    const NodeView* const view = hosts_[i]->view();
    if (view == nullptr) continue;
    const cluster::ClusterNode& self = view->self();
    // One that started again writes only by a new term.
    const bool leads = seen_[i].primary_with_slots && !view->needs_term();
    if (leads) data_.Leads(hosts_[i]->data(), self.config_epoch);
    const bool able = Runs(i) && !self.is_primary() && self.history.has_data && self.hears_quorum &&
                      !self.told.no_failover && !copies_.HasOthersData(i, self.shard);
    data_.See(i, hosts_[i]->data(), {self.history.reign, able, !self.is_primary()}, now_ns);
  }
}

// There and back.
bool Observer::Reaches(NodeNumber one, NodeNumber other, Duration latency_max) const {
  if (!Runs(one) || !Runs(other)) return false;
  const auto passes = [&](NodeNumber from, NodeNumber to) {
    const sim::LinkOptions& link =
        world_.fabric().GetLink(hosts_[from]->node()->index(), hosts_[to]->node()->index());
    return !link.blocked && link.latency <= latency_max;
  };
  return one == other || (passes(one, other) && passes(other, one));
}

void Observer::MayLackWrites(NodeNumber node) {
  forced_ns_[node].push_back(world_.now().ns);
  bool has_copy = hosts_[node]->view()->self().history.has_data;
  // A former primary that waits for its full copy has data, but not that of its successor.
  for (NodeNumber i = 0; i < hosts_.size() && has_copy; ++i) {
    const bool leads =
        Runs(i) && seen_[i].primary_with_slots && seen_[i].shard == seen_[node].shard;
    has_copy = !leads || hosts_[i]->data().history == hosts_[node]->data().history;
  }
  if (!has_copy) emptied_ns_[node].push_back(world_.now().ns);
}

bool Observer::WasForced(int64_t at_ns) const {
  return HasOrder(forced_ns_, at_ns - kOrderNs + 1, at_ns);
}

bool Observer::WasEmptied(int64_t at_ns) const {
  return HasOrder(emptied_ns_, at_ns - kOrderNs + 1, at_ns);
}

bool Observer::OldDataLed(int64_t from_ns, int64_t to_ns) const {
  return HasOrder(emptied_ns_, from_ns, to_ns) || HasOrder(outlived_ns_, from_ns, to_ns);
}

bool Observer::HasOrder(const std::map<NodeNumber, std::vector<int64_t>>& orders_ns,
                        int64_t from_ns, int64_t to_ns) {
  const auto within = [&](int64_t order_ns) { return from_ns <= order_ns && order_ns <= to_ns; };
  return std::ranges::any_of(
      orders_ns, [&](const auto& orders) { return std::ranges::any_of(orders.second, within); });
}

// What siblings had a moment ago all knew. A primary that holds its writes back has nothing that is still on its way.
void Observer::CheckData(NodeNumber winner) {
  const int64_t now_ns = world_.now().ns;
  const auto forced = forced_ns_.find(winner);
  if (forced != forced_ns_.end() && now_ns - forced->second.back() < kOrderNs) return;
  data_.See(winner, hosts_[winner]->data(), {}, now_ns);
  const DataBook::Place won = data_.PlaceOf(winner);
  for (NodeNumber i = 0; i < hosts_.size(); ++i) {
    if (i == winner || !(seen_[i].shard == seen_[winner].shard)) continue;
    // The votes may have been given before a node came back.
    if (!Runs(i) || seen_[i].born_ns > now_ns - DataBook::kToldAfterNs) {
      const bool later = seen_[i].died_in_reign > won.reign;
      if (later && seen_[i].died_ns + kOutlivedNs < now_ns) outlived_ns_[winner].push_back(now_ns);
      continue;
    }
    // Not for another one, at its own side of a partition.
    const bool near = data_.LastApartNs(i, winner) < now_ns - DataBook::kToldAfterNs;
    const bool paused = near && seen_[i].primary_with_slots && hosts_[i]->view()->paused();
    if (paused) data_.See(i, hosts_[i]->data(), {}, now_ns);
    if (!paused && !data_.WasKnown(i, winner, now_ns)) continue;
    ++Tally(CheckId::kBestPromotions).examined;
    const DataBook::Place had = paused ? data_.PlaceOf(i) : data_.KnownPlaceOf(i, now_ns);
    // Both may have copied a primary since that started again with less.
    if (!had.IsMoreThan(won) || data_.PlaceOf(i) == won) continue;
    Fail(CheckId::kBestPromotions, winner,
         fmt::format(
             "took its shard over with offset {} of history {:.8} of reign {}; node {}{} had "
             "{} of {:.8} of {}",
             won.offset, won.history, won.reign, i, paused ? ", which waited for it," : "",
             had.offset, had.history, had.reign));
  }
}

// ---- who may take writes ----

void Observer::FindRivals() {
  rivals_.clear();
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (seen_[i].view == nullptr || !seen_[i].primary_with_slots) continue;
    for (NodeNumber j = i + 1; j < seen_.size(); ++j) {
      if (seen_[j].view == nullptr || !seen_[j].primary_with_slots) continue;
      cluster::SlotSet both = seen_[i].slots;
      both &= seen_[j].slots;
      // Who moves a slot away takes no new keys of it, and its keys have gone when another claims it.
      both -= seen_[i].leaving;
      both -= seen_[j].leaving;
      if (!both.empty()) rivals_.emplace_back(i, j);
    }
  }
}

bool Observer::MayWrite(NodeNumber node) const {
  const NodeView* const view = hosts_[node]->view();
  if (view == nullptr || !view->ok()) return false;
  return hosts_[node]->node()->sim_clock().Now() < view->writable_until();
}

void Observer::CheckRivals() {
  for (const auto& [one, two] : rivals_) {
    ++Tally(CheckId::kOneWriter).examined;
    if (!MayWrite(one) || !MayWrite(two)) continue;
    Fail(CheckId::kOneWriter, one,
         fmt::format("may take writes (epoch {}), and so may node {} (epoch {}) for the same slot",
                     seen_[one].config_epoch, two, seen_[two].config_epoch));
  }
}

// ---- ties ----

// Once one of the two yields, it is clear who keeps the slots: not who had less from the beginning to the end. That one of them
// shows a greater epoch tells nothing yet: claims cross, both may move on for what the other had a moment ago, and be equal again.
void Observer::NoteTies() {
  const auto history = [this](NodeNumber node) {
    const NodeView* const view = hosts_[node]->view();
    return view == nullptr ? cluster::History() : view->self().history;
  };
  for (const auto& [one, two] : rivals_) {
    const bool equals = seen_[one].config_epoch == seen_[two].config_epoch;
    if (!equals || !(seen_[one].shard == seen_[two].shard)) continue;
    ties_.try_emplace({one, two}, Tie{history(one), history(two)});
  }
  for (auto at = ties_.begin(); at != ties_.end();) {
    const auto& [one, two] = at->first;
    if (seen_[one].primary_with_slots && seen_[two].primary_with_slots) {
      ++at;
      continue;
    }
    const bool one_stays = seen_[one].primary_with_slots;
    const Tie& tie = at->second;
    if (one_stays) {
      JudgeTie({one, tie.one}, {two, tie.two});
    } else {
      JudgeTie({two, tie.two}, {one, tie.one});
    }
    at = ties_.erase(at);
  }
}

// Whoever won votes meanwhile, or follows a third, is no part of it any more.
void Observer::JudgeTie(const Equal& winner, const Equal& loser) {
  if (!Runs(winner.node) || !Runs(loser.node)) return;
  const cluster::ClusterNode& stays = hosts_[winner.node]->view()->self();
  const cluster::ClusterNode& yields = hosts_[loser.node]->view()->self();
  if (!stays.is_primary() || stays.history.reign != winner.had.reign) return;
  if (!yields.is_primary() && yields.primary != stays.id) return;
  ++Tally(CheckId::kTiesGoToData).examined;
  if (stays.history.reign > loser.had.reign || stays.history.offset >= loser.had.offset) return;
  Fail(CheckId::kTiesGoToData, winner.node,
       fmt::format("stays with offset {}; node {} of the same epoch had {}", stays.history.offset,
                   loser.node, loser.had.offset));
}

void Observer::CheckMembership(NodeNumber node, const NodeView& view) {
  Seen& seen = seen_[node];
  if (!seen.first_look && seen.membership_version == view.membership_version()) return;
  seen.membership_version = view.membership_version();
  ForgottenBook::Ids known;
  for (const auto& [id, other] : view.nodes()) known.insert(id);
  const std::string wrong = forgotten_.Note(node, known, view.forget_ttl().ns, world_.now().ns);
  Tally(CheckId::kForgottenStays).examined = forgotten_.examined();
  if (!wrong.empty()) Fail(CheckId::kForgottenStays, node, wrong);
}

// ---- who can be written to ----

bool Observer::Runs(NodeNumber node) const {
  return hosts_[node]->view() != nullptr &&
         hosts_[node]->node()->state() == sim::NodeState::kRunning;
}

// Of voters that started long enough ago to vote: what they promised in an earlier life is over.
uint32_t Observer::VotesInReach(NodeNumber from) const {
  const NodeView& view = *hosts_[from]->view();
  const int64_t born_by_ns = world_.now().ns - view.node_timeout().ns;
  // A replica of 0.1.0 or 0.2.0 does not ask a primary that is back but still marked failed.
  const std::string& release = hosts_[from]->release();
  const bool skips_failed = !view.self().is_primary() && (release == "0.1.0" || release == "0.2.0");
  uint32_t votes = 0;
  for (const auto& [id, node] : view.nodes()) {
    const std::optional<NodeNumber> number = NumberOf(id);
    if (!number || seen_[*number].born_ns > born_by_ns) continue;
    if (skips_failed && node.health == cluster::Health::kFailed) continue;
    if (Reaches(from, *number, Duration::Seconds(1))) votes += view.VotesOf(node);
  }
  return votes;
}

bool Observer::ReachesQuorum(NodeNumber from) const {
  return VotesInReach(from) >= hosts_[from]->view()->electorate().quorum();
}

// Some voter that runs has granted a lease to a later reign of its shard.
bool Observer::IsOldData(const NodeView& view) const {
  const cluster::ClusterNode& self = view.self();
  if (!view.electorate().norn_rules) return false;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (!Runs(i)) continue;
    const auto& reigns = hosts_[i]->view()->reigns();
    const auto latest = reigns.find(self.shard);
    if (latest != reigns.end() && latest->second > self.history.reign) return true;
  }
  return false;
}

// To a node that cannot hear of another primary the slots of that one are not covered, and it takes no writes.
bool Observer::ReachesPrimaries(NodeNumber from) const {
  return std::ranges::all_of(watched_, [&](SlotId slot) {
    const std::optional<NodeNumber> owner = OwnerOf(slot);
    return !owner || !Runs(*owner) || Reaches(from, *owner, Duration::Seconds(1));
  });
}

SlotService Observer::ServiceOf(SlotId slot) const {
  SlotService service;
  const std::optional<NodeNumber> owner = OwnerOf(slot);
  for (NodeNumber i = 0; i < seen_.size() && !service.served; ++i) {
    if (!seen_[i].primary_with_slots || !seen_[i].slots.Contains(slot) || !Runs(i)) continue;
    service.by_hand |= hosts_[i]->view()->paused();
    service.served = MayWrite(i);
  }
  if (service.served || !owner) return service;
  if (Runs(*owner) && ReachesQuorum(*owner)) {
    const bool old = IsOldData(*hosts_[*owner]->view());
    service.wait = old ? SlotService::Wait::kLaterData : SlotService::Wait::kComeback;
    service.able = ReachesPrimaries(*owner);
    service.node = *owner;
    return service;
  }
  // Voters that hear the owner do not replace it: a candidate needs a quorum of the others within its own reach.
  const auto outvotes_owner = [&](NodeNumber candidate) {
    const NodeView& view = *hosts_[candidate]->view();
    uint32_t votes = 0;
    for (const auto& [id, node] : view.nodes()) {
      const std::optional<NodeNumber> voter = NumberOf(id);
      if (!voter || Reaches(*owner, *voter, Duration::Seconds(1))) continue;
      if (Reaches(candidate, *voter, Duration::Seconds(1))) votes += view.VotesOf(node);
    }
    return votes >= view.electorate().quorum();
  };
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (!Runs(i) || seen_[i].primary_with_slots || !(seen_[i].shard == seen_[*owner].shard)) {
      continue;
    }
    const cluster::ClusterNode& self = hosts_[i]->view()->self();
    if (!self.history.has_data || !self.hears_quorum || !ReachesQuorum(i)) continue;
    if (Runs(*owner) && !outvotes_owner(i)) continue;
    const bool old = IsOldData(*hosts_[i]->view());
    if (service.able && old) continue;
    service.able = true;
    service.wait = old ? SlotService::Wait::kLaterData : SlotService::Wait::kNothing;
    service.node = i;
    if (!old) break;
  }
  return service;
}

void Observer::WatchService() {
  std::vector<SlotService> services;
  bool all_able = true;
  bool some_old = false;
  for (const SlotId slot : watched_) {
    const SlotService& service = services.emplace_back(ServiceOf(slot));
    all_able &= service.served || service.able;
    some_old |= service.able && service.wait == SlotService::Wait::kLaterData;
  }
  // Nobody takes writes before all slots are covered: a primary that runs waits for the others' slots.
  for (SlotService& service : services) {
    if (service.served || service.wait != SlotService::Wait::kComeback) continue;
    service.able &= all_able;
    if (some_old) service.wait = SlotService::Wait::kLaterData;
  }
  service_.Look(services, world_.now().ns);
}

// ---- whose word is whose ----

std::optional<NodeNumber> Observer::OwnerOf(SlotId slot) const {
  std::optional<NodeNumber> owner;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (!Rules(i) || !seen_[i].slots.Contains(slot)) continue;
    if (!owner || seen_[i].config_epoch > seen_[*owner].config_epoch) owner = i;
  }
  return owner;
}

std::optional<NodeNumber> Observer::LeaderOf(NodeNumber node) const {
  std::optional<NodeNumber> leader;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (!Rules(i) || seen_[i].shard != seen_[node].shard) continue;
    if (!leader || seen_[i].config_epoch > seen_[*leader].config_epoch) leader = i;
  }
  return leader;
}

std::optional<NodeNumber> Observer::NumberOf(const cluster::NodeId& id) const {
  const auto number = numbers_.find(id);
  if (number == numbers_.end() || seen_[number->second].id != id) return std::nullopt;
  return number->second;
}

uint64_t Observer::MembersOf(SlotId slot) const {
  const std::optional<NodeNumber> owner = OwnerOf(slot);
  if (!owner || seen_.size() > 64) return 0;
  uint64_t members = 0;
  for (size_t i = 0; i < seen_.size(); ++i) {
    if (seen_[i].shard == seen_[*owner].shard) members |= uint64_t{1} << i;
  }
  return members;
}

// ---- who is failed ----

// Those who obey another's word say so with other words.
void Observer::Hear(NodeNumber node, std::string_view line) {
  if (line.starts_with("Starting a full synchronization")) ++full_copies_;
  copies_.Hear(node, line);
  constexpr std::string_view kMarks = "Marking node ";
  constexpr std::string_view kClears = "Clear FAIL state for node ";
  const bool clears = line.starts_with(kClears);
  const bool marks = line.starts_with(kMarks) && line.find("quorum reached") != line.npos;
  if (!clears && !marks) return;
  const size_t begin = clears ? kClears.size() : kMarks.size();
  const auto id = cluster::NodeId::Parse(line.substr(begin, cluster::kNodeIdChars));
  if (!id) return;
  if (clears) {
    first_verdicts_.erase(*id);
    // When a partition heals, a suspicion may begin, be told and end between two looks.
    suspicions_.Suspects(node, *id, world_.now().ns);
    return;
  }
  verdicts_.emplace_back(node, *id);
  CheckTold(node, *id);
}

// Among nodes that were there all the time, if the first had a link to the other that was not half-open.
void Observer::CheckTold(NodeNumber by, const cluster::NodeId& of) {
  ++Tally(CheckId::kVerdictsTold).examined;
  const int64_t now_ns = world_.now().ns;
  const auto [at, is_first] = first_verdicts_.try_emplace(of, FirstVerdict{by, now_ns, {}});
  FirstVerdict& first = at->second;
  const NodeView* const view = hosts_[by]->view();
  if (is_first && view != nullptr) {
    for (const cluster::NodeId& id : view->LinkedTo()) {
      const std::optional<NodeNumber> other = NumberOf(id);
      const bool is_lost =
          other && Runs(*other) &&
          world_.fabric().HasHalfOpen(hosts_[by]->node()->index(), hosts_[*other]->node()->index());
      if (!is_lost) first.told.insert(id);
    }
  }
  if (is_first || now_ns - first.at_ns <= kTellingNs) return;
  const auto died_since = [&](NodeNumber node) {
    return seen_[node].died_ns >= first.at_ns || !Runs(node);
  };
  if (died_since(by) || died_since(first.by) || !first.told.contains(seen_[by].id)) return;
  // The line about a verdict waits behind saves of nodes.conf, so on a slow disk it does not tell when the verdict fell.
  if (hosts_[by]->disk().counters().slowed > 0) return;
  if (data_.LastApartNs(by, first.by) >= first.at_ns - kNewLinkNs) return;
  Fail(CheckId::kVerdictsTold, by,
       fmt::format("finds {} failed {:.0f} ms after node {} did", of.short_name(),
                   static_cast<double>(now_ns - first.at_ns) / 1e6, first.by));
}

void Observer::NoteSuspicions(NodeNumber by) {
  const NodeView* const view = hosts_[by]->view();
  if (view == nullptr) return;
  for (const auto& [id, node] : view->nodes()) {
    if (node.health != cluster::Health::kUp) suspicions_.Suspects(by, id, world_.now().ns);
  }
  // A node that was reset has lost the verdicts with the members.
  for (auto& [of, first] : first_verdicts_) {
    if (view->Find(of) == nullptr) first.told.erase(view->self().id);
  }
  if (!suspicions_.HasTable(by, view->electorate().table)) NoteVoters(by, *view);
}

void Observer::NoteVoters(NodeNumber by, const NodeView& view) {
  SuspicionBook::Voters voters{.electorate = view.electorate(), .votes = {}};
  for (const auto& [id, node] : view.nodes()) {
    const auto number = numbers_.find(id);
    if (number != numbers_.end()) voters.votes[number->second] += view.VotesOf(node);
  }
  suspicions_.NoteVoters(by, std::move(voters), world_.now().ns);
}

// Of those who count, enough suspected it lately.
void Observer::CheckVerdict(NodeNumber by, const cluster::NodeId& of) {
  const NodeView* const view = hosts_[by]->view();
  if (view == nullptr) return;
  ++Tally(CheckId::kFailByQuorum).examined;
  const int64_t since_ns = world_.now().ns - kLateNs - kSuspicionTimeouts * view->node_timeout().ns;
  NoteVoters(by, *view);  // without a table they change with the view
  const std::string wrong = suspicions_.Judge(by, of, since_ns, world_.now().ns);
  if (!wrong.empty()) Fail(CheckId::kFailByQuorum, by, wrong);
}

}  // namespace norn::scenarios
