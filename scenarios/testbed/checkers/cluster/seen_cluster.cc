#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/number.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::scenarios {

SeenCluster::SeenCluster(sim::World& world, std::vector<ServerHost*> hosts,
                         const Disruptions& disruptions)
    : world_(world),
      hosts_(std::move(hosts)),
      disruptions_(disruptions),
      nodes_(hosts_.size()),
      lives_(hosts_.size()) {}

std::optional<Sighting> SeenCluster::Refresh(NodeNumber node) {
  const NodeView* const view = hosts_[node]->view();
  if (view == nullptr) return std::nullopt;
  SeenNode& seen = nodes_[node];
  Life& life = lives_[node];
  const uint64_t saved = SavedVersion(node, *view);
  while (!life.unsaved.empty() && life.unsaved.front().first <= saved) {
    life.unsaved.erase(life.unsaved.begin());
  }
  const bool same = seen.view == view && life.file_version == view->file_version() &&
                    life.routes_version == view->routes_version();
  if (same) return std::nullopt;
  if (seen.view != view) {
    life.was_replica = false;
    seen.born_ns = now_ns();
    seen.born_offset = hosts_[node]->data().offset;
    seen.cluster_name = hosts_[node]->Option("cluster-name");
  }
  if (life.file_version != view->file_version() && view->file_version() > saved) {
    life.unsaved.emplace_back(view->file_version(), now_ns());
  }
  seen.view = view;
  life.file_version = view->file_version();
  life.routes_version = view->routes_version();
  return Read(node, *view);
}

Sighting SeenCluster::Read(NodeNumber node, const NodeView& view) {
  SeenNode& seen = nodes_[node];
  Life& life = lives_[node];
  const cluster::ClusterNode& self = view.self();
  Sighting sighting{.node = node, .view = &view, .first = std::exchange(life.unseen, false)};
  seen.id = self.id;
  seen.shard = self.shard;
  numbers_[self.id] = node;
  if (std::exchange(life.primary, self.primary) != self.primary || sighting.first) {
    life.offset = hosts_[node]->data().offset;
    if (!self.is_primary()) seen.followed_at = Instant::Past();
  }
  const bool was_replica = std::exchange(life.was_replica, !self.is_primary());
  seen.replica_until =
      self.is_primary() ? std::min(seen.replica_until, world_.now()) : Instant::Never();
  const bool ruled = std::exchange(seen.primary_with_slots, self.is_primary() && self.owns_slots());
  if (!seen.primary_with_slots) return sighting;
  cluster::SlotSet slots;
  for (const cluster::SlotRange& range : self.slots) slots.SetRange(range);
  sighting.new_claim = !ruled || seen.config_epoch != self.config_epoch || !(seen.slots == slots);
  sighting.promoted = was_replica;
  seen.slots = slots;
  seen.leaving = view.held();
  for (const auto& [slot, to] : view.migrating()) seen.leaving.Set(slot);
  seen.config_epoch = self.config_epoch;
  return sighting;
}

void SeenCluster::NoteStreams() {
  constexpr Duration kPeriod = Duration::Millis(20);
  if (world_.now() < streams_due_at_) return;
  streams_due_at_ = world_.now() + kPeriod;
  for (NodeNumber node = 0; node < size(); ++node) {
    if (!Runs(node) || view(node)->self().is_primary()) continue;
    const int64_t offset = hosts_[node]->data().offset;
    if (std::exchange(lives_[node].offset, offset) < offset)
      nodes_[node].followed_at = world_.now();
  }
}

void SeenCluster::Died(NodeNumber node, bool was_paused) {
  Life& life = lives_[node];
  nodes_[node].view = nullptr;
  nodes_[node].died_ns = now_ns();
  nodes_[node].followed_at = Instant::Past();
  if (!std::exchange(life.unseen, true)) {
    life.heard_until_ns = now_ns();
    const bool late =
        !life.unsaved.empty() && (was_paused || hosts_[node]->disk().counters().slowed > 0);
    life.unsaved_since_ns = late ? life.unsaved.front().second : INT64_MAX;
  }
  life.unsaved.clear();
}

std::optional<NodeNumber> SeenCluster::NumberOf(const cluster::NodeId& id) const {
  const std::optional<NodeNumber> number = LastNumberOf(id);
  return number && nodes_[*number].id == id ? number : std::nullopt;
}

std::optional<NodeNumber> SeenCluster::LastNumberOf(const cluster::NodeId& id) const {
  const auto number = numbers_.find(id);
  if (number == numbers_.end()) return std::nullopt;
  return number->second;
}

std::optional<NodeNumber> SeenCluster::OwnerOf(SlotId slot) const {
  std::optional<NodeNumber> owner;
  for (NodeNumber i = 0; i < size(); ++i) {
    if (!Rules(i) || !nodes_[i].slots.Contains(slot)) continue;
    if (!owner || nodes_[i].config_epoch > nodes_[*owner].config_epoch) owner = i;
  }
  return owner;
}

std::optional<NodeNumber> SeenCluster::LeaderOf(NodeNumber node) const {
  std::optional<NodeNumber> leader;
  for (NodeNumber i = 0; i < size(); ++i) {
    if (!Rules(i) || nodes_[i].shard != nodes_[node].shard) continue;
    if (!leader || nodes_[i].config_epoch > nodes_[*leader].config_epoch) leader = i;
  }
  return leader;
}

uint64_t SeenCluster::MembersOf(SlotId slot) const {
  const std::optional<NodeNumber> owner = OwnerOf(slot);
  if (!owner || size() > 64) return 0;
  uint64_t members = 0;
  for (size_t i = 0; i < size(); ++i) {
    if (nodes_[i].shard == nodes_[*owner].shard) members |= uint64_t{1} << i;
  }
  return members;
}

bool SeenCluster::Runs(NodeNumber node) const {
  // Executor 0 runs the member.
  return view(node) != nullptr && hosts_[node]->node()->state() == sim::NodeState::kRunning &&
         !hosts_[node]->node()->executors().blocked(0);
}

bool SeenCluster::IsBusy(NodeNumber node) const {
  if (view(node) == nullptr || Runs(node) ||
      hosts_[node]->node()->state() != sim::NodeState::kRunning)
    return false;
  const Instant now = world_.now();
  const Duration bound = cluster::BusyTimeMax(view(node)->node_timeout());
  return std::ranges::any_of(disruptions_, [&](const Disruption& disruption) {
    return disruption.node == node && disruption.ended >= now && now - disruption.began < bound;
  });
}

bool SeenCluster::Declines(NodeNumber node, Instant ages_until) const {
  constexpr int64_t kDefaultValidityFactor = 10;
  const cluster::ClusterNode& self = view(node)->self();
  if (!self.told.no_failover) return false;
  const ServerHost& host = *hosts_[node];
  const Instant followed_at = nodes_[node].followed_at;
  if (!self.history.has_data || followed_at == Instant::Past()) return true;
  const int64_t factor =
      ParseInt64(host.Option("cluster-replica-validity-factor")).value_or(kDefaultValidityFactor);
  const Duration age = std::min(ages_until, world_.now()) - followed_at;
  return (factor > 0 && age.ns / factor > view(node)->node_timeout().ns) || IsBarred(node);
}

bool SeenCluster::IsBarred(NodeNumber node) const {
  const ServerHost& host = *hosts_[node];
  if (host.Option("cluster-replica-no-failover") == "yes" || host.is_told_to_end()) return true;
  for (NodeNumber other = 0; other < size(); ++other) {
    if (view(other) != nullptr && nodes_[other].cluster_name == nodes_[node].cluster_name &&
        view(other)->Find(nodes_[node].id) == nullptr)
      return true;  // it has been forgotten
  }
  // An action that is no fault may have changed the node's options or its clock.
  return std::ranges::any_of(disruptions_, [&](const Disruption& one) {
    return one.Has(cost::kMending | cost::kRuin | cost::kApart) ||
           (one.node == node && !one.Has(cost::kFault) &&
            one.Overlaps(cost::kOutage, nodes_[node].followed_at));
  });
}

std::optional<NodeNumber> SeenCluster::ReplicatedPrimaryOf(NodeNumber node) const {
  if (!Runs(node)) return std::nullopt;
  const cluster::ClusterNode& self = view(node)->self();
  if (self.is_primary() || Declines(node)) return std::nullopt;
  const std::optional<NodeNumber> primary = NumberOf(self.primary);
  const bool has_copy = primary && Runs(*primary) && hosts_[node]->HasCopyFrom({hosts_[*primary]});
  return has_copy ? primary : std::nullopt;
}

bool SeenCluster::MayHaveReadAsReplica(NodeNumber node, Instant since) const {
  return node < size() && nodes_[node].replica_until >= since &&
         hosts_[node]->Option("cluster-single-shard") == "yes";
}

bool SeenCluster::HoldsLease(NodeNumber node) const {
  const NodeView* const of_node = view(node);
  return of_node != nullptr && !of_node->needs_term() &&
         hosts_[node]->node()->sim_clock().Now() < of_node->writable_until();
}

bool SeenCluster::MayWrite(NodeNumber node) const {
  const NodeView* const of_node = view(node);
  if (of_node == nullptr || !of_node->ok()) return false;
  return hosts_[node]->node()->sim_clock().Now() < of_node->writable_until();
}

bool SeenCluster::Reaches(NodeNumber one, NodeNumber other, Duration latency_max) const {
  return Runs(one) && Runs(other) && Passes(one, other, latency_max);
}

bool SeenCluster::Passes(NodeNumber one, NodeNumber other, Duration latency_max) const {
  if (one == other) return true;
  sim::Fabric& fabric = world_.fabric();
  const sim::NodeIndex a = hosts_[one]->node()->index();
  const sim::NodeIndex b = hosts_[other]->node()->index();
  const sim::LinkOptions& forth = fabric.GetLink(a, b);
  const sim::LinkOptions& back = fabric.GetLink(b, a);
  // Two nodes need only one connection on the bus, whichever of them has made it.
  const bool has_open_port = forth.blocked_port == 0 || back.blocked_port == 0;
  return !forth.blocked && !back.blocked && has_open_port &&
         std::max(forth.latency, back.latency) <= latency_max && !fabric.AwaitsRetransmission(a, b);
}

bool SeenCluster::LacksBandwidth(NodeNumber replica, NodeNumber primary, Duration within) const {
  const sim::LinkOptions& link =
      world_.fabric().GetLink(hosts_[primary]->node()->index(), hosts_[replica]->node()->index());
  const auto rate = static_cast<int64_t>(link.bytes_per_second);
  return rate > 0 && hosts_[primary]->data().offset - hosts_[replica]->data().offset >
                         rate * within.millis() / 1000;
}

bool SeenCluster::HasHalfOpen(NodeNumber one, NodeNumber other) const {
  return world_.fabric().HasHalfOpen(hosts_[one]->node()->index(), hosts_[other]->node()->index());
}

uint64_t SeenCluster::SavedVersion(NodeNumber node, const NodeView& view) const {
  const bool is_hidden = hosts_[node]->release() != kThisRelease;
  return is_hidden && hosts_[node]->disk().counters().slowed > 0 ? 0 : view.saved_version();
}

bool SeenCluster::MayForget(const Sighting& sighting, int64_t since_ns) const {
  const Life& life = lives_[sighting.node];
  return sighting.first &&
         (life.heard_until_ns - since_ns < kToldAfterNs || since_ns >= life.unsaved_since_ns);
}

void SeenCluster::Fail(CheckTally& tally, NodeNumber node, std::string_view what) const {
  tally.Fail(fmt::format("node {} ({}) at {:.6f} s: {}", node, nodes_[node].id.short_name(),
                         static_cast<double>(now_ns()) / 1e9, what));
}

}  // namespace norn::scenarios
