#include "scenarios/testbed/checkers/cluster/observer.h"

#include <utility>

#include <algorithm>

namespace norn::scenarios {
namespace {

constexpr int64_t kDataEveryNs = 10'000'000;
// News over slower links may come too late for an election.
constexpr Duration kPromptLink = Duration::Millis(10);

}  // namespace

Observer::Observer(sim::World& world, std::vector<ServerHost*> hosts, std::vector<SlotId> watched,
                   const ServiceBounds& bounds, CheckTallies& tallies)
    : seen_(world, std::move(hosts), disruptions_),
      tallies_(tallies),
      epochs_never_fall_(seen_, tallies),
      vote_once_(seen_, tallies),
      forgotten_stays_(seen_, tallies),
      one_claimant_(seen_, tallies),
      copied_promotions_(seen_, copies_, tallies),
      best_promotions_(seen_, data_, disruptions_, tallies),
      backed_promotions_(seen_, vote_once_, tallies),
      one_writer_(seen_, disruptions_, tallies),
      ties_go_to_data_(seen_, tallies),
      outages_(bounds, disruptions_, tallies),
      availability_(seen_, std::move(watched), disruptions_, outages_) {}

WriteChecker& Observer::CheckWrites(const WriteChecker::Settings& settings,
                                    const ClusterHistory& history) {
  takeovers_.emplace(seen_, disruptions_,
                     writes_.emplace(settings, history, disruptions_, tallies_));
  return *writes_;
}

std::vector<WriteId> Observer::HeldWrites(NodeNumber node) const {
  const ClusterHistory& history = writes_->history();
  std::vector<WriteId> held;
  for (const ListKey& key : history.keys) {
    for (const WriteId id : takeovers_->Peek(node, key)) {
      if (id != 0 && id <= history.writes.size() && history.Write(id).outcome == Outcome::kAcked)
        held.push_back(id);
    }
  }
  std::ranges::sort(held);
  return held;
}

Disruption& Observer::Begin(size_t node, Costs costs) {
  const NodeView* const view = seen_.view(static_cast<NodeNumber>(node));
  Disruption& disruption =
      disruptions_.emplace_back(Disruption{.node = node,
                                           .costs = costs,
                                           .began = Instant{seen_.now_ns()},
                                           .led = view == nullptr || view->self().owns_slots(),
                                           .shard = seen_[static_cast<NodeNumber>(node)].shard});
  if (takeovers_) takeovers_->BeforeDisruption();
  return disruption;
}

void Observer::MayTakeOver(NodeNumber node) {
  commands_.Sent(node, {"CLUSTER", "FAILOVER", "TAKEOVER"});
  MayLackWrites(node);
  disruptions_.back().costs |= cost::kWarned;
}

void Observer::MayLackWrites(NodeNumber node) {
  // sync-unclean-recovery may act in a node whose start still waits for its disk.
  bool has_copy = seen_.view(node) != nullptr && seen_.view(node)->self().history.has_data;
  // A former primary that waits for its full copy has data, but not that of its successor.
  for (NodeNumber i = 0; i < seen_.size() && has_copy; ++i) {
    const bool leads =
        seen_.Runs(i) && seen_[i].primary_with_slots && seen_[i].shard == seen_[node].shard;
    has_copy = !leads || seen_.host(i).data().history == seen_.host(node).data().history;
  }
  Begin(node, has_copy ? cost::kNoWait : cost::kOverrules).ended = Instant{seen_.now_ns()};
}

void Observer::NoticeDeaths() {
  for (NodeNumber node = 0; node < seen_.size(); ++node) {
    if (seen_[node].view == nullptr || seen_.view(node) != nullptr) continue;
    // The costs of a step say whether it may cost the node its data id.
    const bool by_step =
        HappenedAt(disruptions_, node, cost::kDeath | cost::kStop, Instant{seen_.now_ns()});
    Died(node, by_step && outages_.bounds().synchronous ? FilesKeep::kAll : FilesKeep::kSome);
  }
}

void Observer::Look() {
  bool changed = false;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    const std::optional<Sighting> sighting = seen_.Refresh(i);
    if (!sighting) continue;
    See(*sighting);
    changed = true;
  }
  if (changed) {
    ++changes_;
    commands_.SettleSlots();
    rivals_ = FindRivals(seen_, commands_.AssignedSlots());
    ties_go_to_data_.See(returned_.ForTies(rivals_));
  }
  seen_.NoteStreams();
  returned_.Look();
  if (!rivals_.empty()) one_writer_.Judge(returned_.ForOneWriter(rivals_));
  if (takeovers_) takeovers_->Look();
  if (writes_) writes_->CheckNewReads();
  if (polls_ && seen_.now_ns() >= data_at_ns_) SeeData();
  availability_.Look();
}

void Observer::Hear(NodeNumber node, std::string_view line) {
  if (line.starts_with("Starting a full synchronization")) ++full_copies_;
  if (line.starts_with("Node configuration loaded")) availability_.Returned(node);
  if (line.ends_with("(sync-unclean-recovery).")) {
    commands_.Sent(node, {"CLUSTER", "FAILOVER", "FORCE"});
    MayLackWrites(node);
    disruptions_.back().costs |= cost::kWarned;
    disruptions_.back().is_recovery = true;
  }
  // A starting node can reply, which ends the allowance, before its view is first seen.
  if (line.starts_with("Leading without a quorum") && seen_[node].view == nullptr &&
      commands_.AllowsTakeover(node))
    one_claimant_.TookOverWithoutVotes(node);
  // A replica goes on applying writes during its final snapshot, which need hold only the earlier ones (F1 of stored_writes.h).
  // Valkey keeps no more: its replica reads nothing meanwhile.
  if (line.starts_with("Saving the final RDB snapshot") && seen_.view(node) != nullptr &&
      !seen_.view(node)->self().is_primary() && seen_.host(node).Option("appendonly") != "yes") {
    const auto stop = std::find_if(
        disruptions_.rbegin(), disruptions_.rend(),
        [&](const auto& one) { return one.node == node && one.Has(cost::kStop | cost::kAway); });
    if (stop != disruptions_.rend()) stop->costs |= cost::kOlderCopy;
  }
  copies_.Hear(node, line);
  if (takeovers_ && node < seen_.size()) takeovers_->Hear(node, line);
  vote_once_.Hear(node, line);
}

void Observer::Died(NodeNumber node, FilesKeep files) {
  constexpr Duration kSaveTime = Duration::Millis(20);
  const auto may_be_pause = [&](const Disruption& one) {
    const Instant lately = Instant{seen_.now_ns()} - kSaveTime;
    return one.node == node && one.costs == cost::kAbsence &&
           one.Overlaps(cost::kAway, lately, lately);
  };
  seen_.Died(node, std::ranges::any_of(disruptions_, may_be_pause));
  reigns_.Ends(node, seen_.now_ns());
  forgotten_stays_.Died(node);
  ties_go_to_data_.Died(node);
  availability_.Died(node, files);
  copies_.Died(node);
  data_.Died(node);
  commands_.Died(node);
  rivals_ = FindRivals(seen_, commands_.AssignedSlots());
}

void Observer::See(const Sighting& sighting) {
  epochs_never_fall_.See(sighting);
  vote_once_.See(sighting);
  for (const cluster::NodeId& id : commands_.NodesToMeet(sighting.node)) MayMeet(sighting.node, id);
  forgotten_stays_.See(sighting);
  // A forgotten node that is apart cannot know the epochs of the survivors.
  if (sighting.new_claim &&
      (commands_.AllowsTakeover(sighting.node) || returned_.IsApart(sighting.node)))
    one_claimant_.TookOverWithoutVotes(sighting.node);
  one_claimant_.See(sighting, commands_.AssignedSlots());
  if (takeovers_) takeovers_->See(sighting);
  if (sighting.promoted) SeePromotion(sighting);
  const SeenNode& node = seen_[sighting.node];
  if (node.primary_with_slots) {
    reigns_.Rules(sighting.node, node.config_epoch, node.slots, seen_.now_ns(), sighting.promoted);
  } else {
    reigns_.Ends(sighting.node, seen_.now_ns());
  }
  const cluster::ClusterNode& self = sighting.view->self();
  copies_.See(sighting.node, self.shard, self.is_primary(),
              self.is_primary() ? std::string_view() : self.primary.view());
  // A replica that has just come from another shard cannot be elected here, and an election may end before the next poll.
  if (polls_ && copies_.HasOthersData(sighting.node, self.shard)) {
    data_.See(sighting.node, seen_.host(sighting.node).data(),
              {.reign = self.history.reign, .able = false, .copies = true}, seen_.now_ns());
  }
}

void Observer::SeePromotion(const Sighting& winner) {
  ++promotions_;
  if (!commands_.AllowsTakeover(winner.node)) {
    if (!commands_.AllowsLessData(winner.node)) {
      copied_promotions_.Judge(winner.node);
      best_promotions_.Judge(winner.node);
    }
    backed_promotions_.Judge(winner);
  }
  commands_.Promoted(winner.node);
}

void Observer::SeeData() {
  const int64_t now_ns = seen_.now_ns();
  data_at_ns_ = now_ns + kDataEveryNs;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    for (NodeNumber other = 0; other < i; ++other) {
      if (!seen_.Reaches(other, i, kPromptLink)) data_.Apart(other, i, now_ns);
    }
    const NodeView* const view = seen_.view(i);
    if (view == nullptr) continue;
    const cluster::ClusterNode& self = view->self();
    // One that started again writes only by a new term.
    const bool leads = seen_[i].primary_with_slots && !view->needs_term();
    if (leads) data_.Leads(seen_.host(i).data(), self.config_epoch);
    best_promotions_.See(i);
    const bool able = seen_.Runs(i) && !self.is_primary() && self.history.has_data &&
                      self.hears_quorum && !seen_.Declines(i) &&
                      !copies_.HasOthersData(i, self.shard);
    data_.See(i, seen_.host(i).data(), {self.history.reign, able, !self.is_primary()}, now_ns);
  }
}

}  // namespace norn::scenarios
