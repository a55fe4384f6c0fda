#include "scenarios/drills/script/availability_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "scenarios/drills/script/orders.h"
#include "scenarios/drills/script/true_state.h"

namespace norn::scenarios::drills {
namespace {

// By then a replica has linked to a primary that it reaches.
constexpr Duration kLinkedWithin = Duration::Seconds(2);

// Options that may stop writes, in ways that the checker sees in the true state or in the deeds.
constexpr auto kVisibleOptions =
    std::to_array<std::string_view>({"target-sync-replicas", "min-sync-replicas",
                                     "repl-diskless-sync-delay", "cluster-replica-no-failover"});

// The engine of an earlier release does not show its in-sync sets.
bool IsCheckable(const Stage& stage) {
  const Site& site = stage.site;
  if (!site.is_cluster() || site.Option(kReleaseOption, kThisRelease) != kThisRelease) return false;
  return std::ranges::none_of(site.settings().options, [&site](const auto& option) {
    if (option.first == "maxmemory") return !site.scenario().fleet.enabled();
    return (CostOfOption(option.first) & cost::kOutage) != 0 &&
           std::ranges::count(kVisibleOptions, option.first) == 0;
  });
}

}  // namespace

AvailabilityChecker::AvailabilityChecker(Stage& stage)
    : stage_(stage), site_(stage.site), applies_(IsCheckable(stage)), records_(site_.nodes()) {
  for (size_t node = 0; node < records_.size(); ++node) {
    records_[node].life = site_.host(node).deaths();
  }
}

void AvailabilityChecker::Look() {
  if (!applies_) return;
  connected_ = ConnectedNodes(site_);
  for (size_t node = 0; node < records_.size(); ++node) Record(node);
  const std::set<cluster::ClusterShardId> shards = ShardsThatNeedAPrimary();
  const bool able = !shards.empty() && HasQuorum() && OrdersAllowWrites() &&
                    OtherPrimariesAreOut() &&
                    std::ranges::all_of(shards, [this](const auto& id) { return ShardIsAble(id); });
  std::vector<std::pair<size_t, uint32_t>> lives;
  for (const size_t node : connected_) lives.emplace_back(node, records_[node].life);
  if (!able || lives != able_lives_) able_since_ = Instant::Never();
  able_lives_ = std::move(lives);
  if (!able) return;
  stage_.able_at = site_.Now();
  able_since_ = std::min(able_since_, stage_.able_at);
}

Instant AvailabilityChecker::due() const {
  if (able_since_ == Instant::Never()) return able_since_;
  // A short order may lie between two looks, and a manual failover begins a wait of its own.
  Instant since = able_since_;
  for (const Deed& deed : stage_.deeds) {
    if (deed.costs != cost::kNothing) since = std::max(since, deed.began);
  }
  return since + stage_.recovery + kWaitOfSeveral;
}

std::string AvailabilityChecker::Describe() const {
  return fmt::format("nodes {} have had a quorum and a copy of each shard for {:.1f} s",
                     fmt::join(connected_, ", "), (site_.Now() - able_since_).seconds());
}

bool AvailabilityChecker::IsConnected(const cluster::NodeId& id) const {
  return std::ranges::any_of(connected_, [&](size_t node) { return ViewOf(node).self().id == id; });
}

void AvailabilityChecker::Record(size_t node) {
  NodeRecord& record = records_[node];
  const Instant now = site_.Now();
  const uint32_t life = site_.host(node).deaths();
  const bool restarted = std::exchange(record.life, life) != life;
  if (restarted) record.replicated_at = Instant::Past();
  if (restarted || std::ranges::count(connected_, node) == 0) {
    record.with_primary_since = Instant::Never();
    record.offset = INT64_MAX;
    return;
  }
  record.connected_at = now;
  const cluster::ClusterNode& self = ViewOf(node).self();
  const bool with_primary = !self.is_primary() && IsConnected(self.primary);
  record.with_primary_since =
      with_primary ? std::min(record.with_primary_since, now) : Instant::Never();
  const bool linked = record.with_primary_since <= now - kLinkedWithin;
  const int64_t offset = site_.host(node).data().offset;
  const bool advanced = std::exchange(record.offset, offset) < offset;
  if (with_primary && (linked || advanced)) record.replicated_at = now;
}

// The true state shows the faults of one node and of links. All else that may stop writes counts while it lasts.
bool AvailabilityChecker::OrdersAllowWrites() const {
  if (stage_.Happened(cost::kMending | cost::kRuin | cost::kVote | cost::kPromise)) return false;
  return std::ranges::none_of(stage_.deeds, [this](const Deed& deed) {
    return (deed.costs & (cost::kOutage | cost::kFault)) == cost::kOutage &&
           deed.ended >= site_.Now();
  });
}

// A voter that still hears a primary does not replace it.
bool AvailabilityChecker::OtherPrimariesAreOut() const {
  for (size_t node = 0; node < site_.nodes(); ++node) {
    const ServerHost& host = site_.host(node);
    const bool runs = host.node()->state() == sim::NodeState::kRunning;
    if (!runs || site_.is_proxy(node) || std::ranges::count(connected_, node) > 0) continue;
    if (host.view() != nullptr && !host.view()->self().is_primary()) continue;
    const bool heard = std::ranges::any_of(connected_, [&](size_t other) {
      return LinkPasses(site_, node, other) || LinkPasses(site_, other, node);
    });
    if (heard) return false;
  }
  return true;
}

// The votes are as the nodes count them. But a controller must keep a cluster with replicas able to lose any one voter (elastic.md), so
// there the first fault of one node leaves a quorum whatever they count.
bool AvailabilityChecker::HasQuorum() {
  std::set<cluster::NodeId> ids;
  for (const size_t node : connected_) ids.insert(ViewOf(node).self().id);
  bool has_voter = false;
  bool has_quorum = true;
  bool spares_any = true;
  for (const size_t node : connected_) {
    const NodeView& view = ViewOf(node);
    if (view.VotesOf(view.self()) == 0) continue;
    const cluster::Electorate& voters = view.electorate();
    has_voter = true;
    has_quorum &= view.VotesOf(ids) >= voters.quorum();
    spares_any &= view.VotesOf(view.self()) + voters.quorum() <= voters.size;
  }
  if (!has_voter) return false;
  if (stage_.fleet == nullptr || site_.settings().layout.replicas == 0) return has_quorum;
  const auto faults = std::ranges::count_if(
      stage_.deeds, [](const Deed& deed) { return (deed.costs & cost::kFault) != 0; });
  was_fault_tolerant_ |= faults == 0 && spares_any;
  return has_quorum || (faults == 1 && was_fault_tolerant_);
}

std::set<cluster::ClusterShardId> AvailabilityChecker::ShardsThatNeedAPrimary() const {
  std::set<cluster::ClusterShardId> shards;
  for (const size_t node : connected_) {
    const NodeView& view = ViewOf(node);
    if (!view.self().is_primary()) shards.insert(view.self().shard);
    for (const auto& [id, known] : view.nodes()) {
      if (known.owns_slots()) shards.insert(known.shard);
    }
    for (const auto& [slot, id] : view.migrating()) {
      if (const cluster::ClusterNode* const target = view.Find(id)) shards.insert(target->shard);
    }
  }
  return shards;
}

bool AvailabilityChecker::ShardIsAble(const cluster::ClusterShardId& shard) const {
  std::vector<size_t> members = connected_;
  std::erase_if(members, [&](size_t node) { return ViewOf(node).self().shard != shard; });
  return std::ranges::any_of(members, [&](size_t node) {
    return std::cmp_greater(members.size(), ViewOf(node).min_sync_replicas()) && MayLead(node);
  });
}

bool AvailabilityChecker::MayLead(size_t node) const {
  const NodeView& view = ViewOf(node);
  const cluster::ClusterNode& self = view.self();
  if (!self.history.has_data) return false;
  // A voter goes by the later of its own in-sync set and the candidate's.
  const cluster::SyncSet* const own = view.SyncSetOf(self.shard);
  for (const size_t voter : connected_) {
    const cluster::SyncSet* set = ViewOf(voter).SyncSetOf(self.shard);
    if (set == nullptr || (own != nullptr && own->IsAfter(*set))) set = own;
    if (set != nullptr && !set->Has({self.id, site_.host(node).data().id})) return false;
  }
  if (self.is_primary()) return true;
  const auto primary = std::ranges::find(stage_.ids, self.primary.str());
  if (self.told.no_failover || primary == stage_.ids.end()) return false;
  const Instant left = records_[static_cast<size_t>(primary - stage_.ids.begin())].connected_at;
  if (left == Instant::Past()) return false;
  // Outside an in-sync set, a replica whose data is too old is not elected (cluster-replica-validity-factor).
  return own != nullptr || records_[node].replicated_at >= left - view.node_timeout();
}

}  // namespace norn::scenarios::drills
