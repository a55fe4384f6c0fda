#include "scenarios/testbed/checkers/cluster/availability.h"

#include <algorithm>
#include <optional>

#include "scenarios/testbed/checkers/cluster/cache_shard.h"
#include "scenarios/testbed/checkers/cluster/findable.h"
#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/nodes/durability_options.h"

namespace norn::scenarios {
namespace {

// A slower link counts as cut.
constexpr Duration kLatencyMax = Duration::Seconds(1);

// An empty primary waits for a silent member, which may have the only copy (Y2 of shard_recovery.h).
bool IsEmptyBesideSilentMember(const SeenCluster& seen, NodeNumber node) {
  if (seen.view(node)->self().history.has_data) return false;
  for (NodeNumber i = 0; i < seen.size(); ++i) {
    if (i != node && seen[i].shard == seen[node].shard && !seen.Reaches(node, i, kLatencyMax))
      return true;
  }
  return false;
}

// A restarted primary waits for a member that loads (Y2 of shard_recovery.h).
bool HasSlowlyLoadingMember(const SeenCluster& seen, NodeNumber node) {
  for (NodeNumber i = 0; i < seen.size(); ++i) {
    if (seen[i].shard == seen[node].shard && seen.host(i).delays().loads()) return true;
  }
  return false;
}

}  // namespace

void Availability::Look() {
  if (!begun_) return returned_.clear();
  if (returned_.empty() && seen_.now_ns() < watch_.next_ns()) return;
  for (NodeNumber i = 0; i < seen_.size(); ++i) NoteDataId(i);
  std::vector<SlotService> services;
  bool all_able = true;
  bool some_old = false;
  for (const SlotId slot : watched_) {
    const SlotService& service = services.emplace_back(ServiceOf(slot));
    all_able &= service.served || service.able || service.wait == SlotService::Wait::kReplicas;
    some_old |= service.able && service.wait == SlotService::Wait::kLaterData;
  }
  // No node takes writes before all slots are covered: a primary that runs waits for the others' slots.
  for (SlotService& service : services) {
    if (service.served || service.wait != SlotService::Wait::kComeback) continue;
    service.able &= all_able;
    if (some_old) service.wait = SlotService::Wait::kLaterData;
  }
  watch_.Look(services, seen_.now_ns());
  returned_.clear();
}

void Availability::Died(NodeNumber node, FilesKeep files) {
  NoteDataId(node);
  in_sync_.Died(node, files);
  records_[node].replicated_at = Instant::Past();
  records_[node].down_since = std::min(records_[node].down_since, Instant{seen_.now_ns()});
}

// A restarted replica outside an in-sync set may decline to replace a silent primary (election.h).
bool Availability::AwaitsPrimary(NodeNumber node) const {
  const NodeView& view = *seen_.view(node);
  return seen_[node].followed_at == Instant::Past() && seen_.Declines(node) &&
         view.SyncSetOf(view.self().shard) == nullptr;
}

void Availability::NoteDataId(NodeNumber node) {
  if (seen_.view(node) == nullptr) return;
  // Further faults may have struck the node while it was down or loading.
  const Instant down_since = std::exchange(records_[node].down_since, Instant::Never());
  const auto costs_id = [&](const Disruption& one) {
    return one.node == node &&
           one.AppliesSince(cost::kDataId | cost::kFiles | cost::kRuin | cost::kVote, down_since);
  };
  if (down_since != Instant::Never() && std::ranges::any_of(disruptions_, costs_id))
    in_sync_.Died(node, FilesKeep::kSome);
  in_sync_.See(node, seen_.host(node).data().id);
}

void Availability::Refused(NodeNumber by, const std::string& error) {
  const int64_t now_ns = seen_.now_ns();
  const bool starts = by < seen_.size() && (seen_.view(by) == nullptr ||
                                            now_ns - seen_[by].born_ns < SeenCluster::kToldAfterNs);
  if (starts && error.starts_with("LOADING")) return;
  watch_.Refused(by, error, now_ns);
}

SlotService Availability::ServiceOf(SlotId slot) const {
  SlotService service;
  for (NodeNumber i = 0; i < seen_.size() && !service.served; ++i) {
    if (!seen_[i].primary_with_slots || !seen_[i].slots.Contains(slot) || !seen_.Runs(i)) continue;
    service.by_hand |= seen_.view(i)->paused();
    service.served = seen_.MayWrite(i);
    if (service.served && seen_.view(i)->lacks_replicas()) return Shortage(i);
  }
  if (service.served) return service;
  const std::optional<NodeNumber> owner = seen_.OwnerOf(slot);
  // Voters that hear the owner again wait for it another node timeout, even if it stops before its start has ended.
  if (!owner || (returned_.contains(*owner) && IsHeard(*owner))) return service;
  if (seen_.IsBusy(*owner)) return service;
  if (seen_.Runs(*owner) && ReachesQuorum(*owner, Voters::kThatAdmitIt)) {
    service.wait = HasOldData(*owner) || IsEmptyBesideSilentMember(seen_, *owner)
                       ? SlotService::Wait::kLaterData
                       : SlotService::Wait::kComeback;
    service.able = ReachesPrimaries(*owner) && !HasSlowlyLoadingMember(seen_, *owner);
    service.node = *owner;
    return service;
  }
  SlotService succession = Succession(*owner);
  succession.by_hand = service.by_hand;
  return succession;
}

SlotService Availability::Shortage(NodeNumber primary) const {
  int64_t replicas = 0;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (seen_.host(i).delays().syncs()) continue;
    if (i != primary && seen_[i].shard == seen_[primary].shard && Reaches(primary, i)) ++replicas;
  }
  const bool enough = replicas >= seen_.view(primary)->min_sync_replicas();
  return {.able = enough && ReachesQuorum(primary, Voters::kAll),
          .wait = SlotService::Wait::kReplicas,
          .node = primary};
}

SlotService Availability::Succession(NodeNumber owner) const {
  // It would lead if the in-sync set let it.
  const bool unfit = seen_.Runs(owner) && ReachesQuorum(owner, Voters::kAll);
  SlotService service;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    const bool sibling = !seen_[i].primary_with_slots && seen_[i].shard == seen_[owner].shard;
    if (!sibling || !seen_.Runs(i)) continue;
    const cluster::ClusterNode& self = seen_.view(i)->self();
    if (!self.history.has_data || !self.hears_quorum) continue;
    if (!ReachesQuorum(i, Voters::kThatAdmitIt)) continue;
    if (unfit) return {.able = true, .wait = SlotService::Wait::kUnfit, .node = i};
    if (seen_.Runs(owner) && !Outvotes(i, owner)) continue;
    if (AwaitsPrimary(i)) continue;
    const bool old = HasOldData(i);
    if (service.able && old) continue;
    service.able = true;
    service.wait = old ? SlotService::Wait::kLaterData : SlotService::Wait::kNothing;
    service.node = i;
    if (!old) break;
  }
  return service;
}

// A node whose disk hangs can neither vote nor lead.
bool Availability::Reaches(NodeNumber one, NodeNumber other) const {
  return seen_.Reaches(one, other, kLatencyMax) && !seen_.host(one).disk().hung() &&
         !seen_.host(other).disk().hung();
}

// Counts voters that started long enough ago to vote: what they promised in an earlier life is over.
bool Availability::ReachesQuorum(NodeNumber from, Voters voters) const {
  const NodeView& view = *seen_.view(from);
  const int64_t born_by_ns = seen_.now_ns() - view.node_timeout().ns;
  uint32_t votes = 0;
  for (const auto& [id, node] : view.nodes()) {
    const std::optional<NodeNumber> number = seen_.NumberOf(id);
    if (!number || seen_[*number].born_ns > born_by_ns) continue;
    if (!Reaches(from, *number) || !CanFindEachOther(seen_, from, *number)) continue;
    if (voters == Voters::kAll || Admits(*number, from)) votes += view.VotesOf(node);
  }
  return IsQuorum(votes, from);
}

// The votes are as the node counts them. But a controller owes the cluster a quorum after the first fault of one node (elastic.md).
bool Availability::IsQuorum(uint32_t votes, NodeNumber of) const {
  if (votes >= seen_.view(of)->electorate().quorum()) return true;
  const auto is_fault = [](const Disruption& disruption) { return disruption.Has(cost::kFault); };
  return was_fault_tolerant_ && votes > 0 && std::ranges::count_if(disruptions_, is_fault) == 1 &&
         std::ranges::find_if(disruptions_, is_fault)->node != of;
}

// A voter goes by the later of its own in-sync set and the candidate's (V7 of voter.h).
bool Availability::Admits(NodeNumber voter, NodeNumber candidate) const {
  const SeenNode& node = seen_[candidate];
  const cluster::SyncSet* set = seen_.view(voter)->SyncSetOf(node.shard);
  const cluster::SyncSet* const own = seen_.view(candidate)->SyncSetOf(node.shard);
  if (set == nullptr || (own != nullptr && own->IsAfter(*set))) set = own;
  return set == nullptr || in_sync_.IsMember(candidate, node.id, *set);
}

// To a node that cannot hear of another primary the slots of that one are not covered, and it takes no writes.
bool Availability::ReachesPrimaries(NodeNumber from) const {
  return std::ranges::all_of(watched_, [&](SlotId slot) {
    const std::optional<NodeNumber> owner = seen_.OwnerOf(slot);
    return !owner || !seen_.Runs(*owner) || Reaches(from, *owner);
  });
}

// Voters that hear the owner do not replace it: a candidate needs a quorum of the others within its own reach.
bool Availability::Outvotes(NodeNumber candidate, NodeNumber owner) const {
  const NodeView& view = *seen_.view(candidate);
  uint32_t votes = 0;
  for (const auto& [id, node] : view.nodes()) {
    const std::optional<NodeNumber> voter = seen_.NumberOf(id);
    if (!voter || Reaches(owner, *voter)) continue;
    if (Reaches(candidate, *voter) && Admits(*voter, candidate)) votes += view.VotesOf(node);
  }
  return IsQuorum(votes, candidate);
}

bool Availability::IsHeard(NodeNumber node) const {
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (i != node && seen_.Runs(i) && seen_.Passes(node, i, kLatencyMax)) return true;
  }
  return false;
}

// Tells whether some voter that runs has granted a lease to a later term of the node's shard. A member of an in-sync set does not wait
// for that term's data (V7 of voter.h).
bool Availability::HasOldData(NodeNumber node) const {
  const NodeView& view = *seen_.view(node);
  const cluster::ClusterNode& self = view.self();
  if (!view.electorate().norn_rules || view.SyncSetOf(self.shard) != nullptr) return false;
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (!seen_.Runs(i)) continue;
    const auto& reigns = seen_.view(i)->reigns();
    const auto latest = reigns.find(self.shard);
    if (latest != reigns.end() && latest->second > self.history.reign) return true;
  }
  return false;
}

// ---- for clients ----

void Availability::LookForClients() {
  bool has_voter = false;
  bool spares_any = true;
  for (NodeNumber node = 0; node < seen_.size(); ++node) {
    if (!seen_.Runs(node)) continue;
    Record(node);
    const NodeView& view = *seen_.view(node);
    const uint32_t votes = view.VotesOf(view.self());
    has_voter |= votes > 0;
    spares_any &= votes == 0 || votes + view.electorate().quorum() <= view.electorate().size;
  }
  was_fault_tolerant_ |= watch_.bounds().keeps_quorum && has_voter && spares_any &&
                         !AnyAppliesSince(disruptions_, cost::kFault, Instant::Past());
  const std::set<cluster::ClusterShardId> shards = ShardsThatNeedAPrimary();
  std::set<cluster::ClusterShardId> able;
  std::set<cluster::ClusterShardId> prompt;
  for (NodeNumber node = 0; node < seen_.size(); ++node) {
    if (!seen_.Runs(node) || !shards.contains(seen_[node].shard) || !MayLead(node)) continue;
    able.insert(seen_[node].shard);
    if (!MayAwaitMember(node)) prompt.insert(seen_[node].shard);
  }
  const Instant now{seen_.now_ns()};
  watch_.NoteAble(!shards.empty() && !MayBeRefusing() && able == shards, now);
  if (prompt != shards) watch_.NoteLongWait(now);
}

void Availability::Record(NodeNumber node) {
  NodeRecord& record = records_[node];
  const Instant now{seen_.now_ns()};
  NoteDataId(node);
  if (seen_.view(node)->self().is_primary() && ReachesQuorum(node, Voters::kAll))
    record.led_at = now;
  const int64_t offset = seen_.host(node).data().offset;
  const bool advanced = std::exchange(record.offset, offset) < offset;
  const std::optional<NodeNumber> primary = seen_.ReplicatedPrimaryOf(node);
  if (!primary || !Reaches(node, *primary)) return;
  if (advanced || offset == seen_.host(*primary).data().offset) record.replicated_at = now;
}

// The true state shows the faults of one node and of links. All else that may stop writes counts while it lasts.
bool Availability::MayBeRefusing() const {
  const Instant recently = Instant{seen_.now_ns()} - watch_.bounds().recovery;
  if (AnyAppliesSince(disruptions_, cost::kRuin | cost::kVote | cost::kPromise, recently))
    return true;
  if (AnyAppliesSince(disruptions_, cost::kMending, recently) && !KnowEachOther()) return true;
  return std::ranges::any_of(disruptions_, [this](const Disruption& disruption) {
    return disruption.Overlaps(cost::kOutage, Instant{seen_.now_ns()}) &&
           !disruption.Has(cost::kFault | cost::kHung);
  });
}

bool Availability::KnowEachOther() const {
  for (NodeNumber node = 0; node < seen_.size(); ++node) {
    for (NodeNumber other = 0; seen_.Runs(node) && other < seen_.size(); ++other) {
      if (other == node || seen_[other].id == cluster::NodeId()) continue;
      const cluster::ClusterNode* const known = seen_.view(node)->Find(seen_[other].id);
      if (known == nullptr || known->endpoint.ip != seen_.host(other).node()->ip()) return false;
    }
  }
  return true;
}

std::set<cluster::ClusterShardId> Availability::ShardsThatNeedAPrimary() const {
  std::set<cluster::ClusterShardId> shards;
  for (NodeNumber node = 0; node < seen_.size(); ++node) {
    if (!seen_.Runs(node) || !ReachesQuorum(node, Voters::kAll)) continue;
    const NodeView& view = *seen_.view(node);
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

bool Availability::MayLead(NodeNumber node) const {
  const auto is_primary = [this](NodeNumber one) { return seen_.view(one)->self().is_primary(); };
  int64_t reached = 0;
  for (NodeNumber member = 0; member < seen_.size(); ++member) {
    if (!seen_.Runs(member) || seen_[member].shard != seen_[node].shard) continue;
    reached += Reaches(node, member) ? 1 : 0;
    // A primary that the voters hear is replaced only if it gives way, because it may not lead.
    if (is_primary(node) || !is_primary(member)) continue;
    if (seen_.host(member).disk().hung() && !seen_.view(node)->electorate().norn_rules)
      return false;
    if (Outvotes(node, member)) continue;
    if (IsEligible(member) || !Reaches(node, member) || !ReachesQuorum(member, Voters::kAll))
      return false;
  }
  return IsEligible(node) && HearsOtherShards(node) &&
         reached > seen_.view(node)->min_sync_replicas();
}

// Tells whether the node may have to wait 10 s for a member with later data (Y1, Y2 and Y8 of shard_recovery.h, E2 of election.h).
bool Availability::MayAwaitMember(NodeNumber node) const {
  const NodeView& view = *seen_.view(node);
  if (!view.self().history.has_data || HasOldData(node) || !view.electorate().norn_rules ||
      !ReachesQuorum(node, Voters::kThatAdmitIt))
    return true;
  const bool is_current =
      view.self().is_primary() ? !view.needs_term() : seen_[node].followed_at != Instant::Past();
  for (NodeNumber member = 0; member < seen_.size(); ++member) {
    if (member == node || seen_[member].shard != seen_[node].shard) continue;
    const bool loads = seen_.view(member) == nullptr && seen_.host(member).server() != nullptr;
    if (loads || !(is_current || (Reaches(node, member) && ReachesQuorum(member, Voters::kAll))))
      return true;
  }
  return false;
}

// A primary without a quorum is about to be replaced, so it need not be heard.
bool Availability::HearsOtherShards(NodeNumber node) const {
  for (NodeNumber other = 0; other < seen_.size(); ++other) {
    if (!seen_[other].primary_with_slots || seen_[other].shard == seen_[node].shard) continue;
    if (seen_.Runs(other) && !Reaches(node, other) && ReachesQuorum(other, Voters::kAll))
      return false;
  }
  return true;
}

// Y8 of shard_recovery.h. Tells whether the shard must elect a node although no member of its in-sync set can prove its data.
bool Availability::MustRecoverUncleanly(NodeNumber node) const {
  const cluster::ClusterShardId& shard = seen_[node].shard;
  const auto is_in_a_set = [&](NodeNumber member) {
    for (NodeNumber voter = 0; voter < seen_.size(); ++voter) {
      const cluster::SyncSet* set =
          seen_.Runs(voter) ? seen_.view(voter)->SyncSetOf(shard) : nullptr;
      if (set != nullptr && set->HasNode(seen_[member].id)) return true;
    }
    return false;
  };
  for (NodeNumber member = 0; member < seen_.size(); ++member) {
    if (seen_[member].shard != shard || !(seen_.Runs(member) || is_in_a_set(member))) continue;
    const ServerHost& host = seen_.host(member);
    if (!Reaches(node, member) || !ReachesQuorum(member, Voters::kAll) || seen_.IsBarred(member) ||
        host.release() != kThisRelease || !RecoversUncleanly(host.options()))
      return false;
  }
  return seen_.view(node)->SyncSetOf(shard) != nullptr;
}

bool Availability::IsEligible(NodeNumber node) const {
  const NodeView& view = *seen_.view(node);
  const cluster::ClusterNode& self = view.self();
  if (!ReachesQuorum(node, Voters::kThatAdmitIt)) return MustRecoverUncleanly(node);
  // A controller adds replicas at any time, and a new one may not have heard the other members.
  if (!self.history.has_data)
    return !watch_.bounds().keeps_quorum && MustLeadEmpty(seen_, disruptions_, node);
  if (self.is_primary()) return true;
  const std::optional<NodeNumber> primary = seen_.LastNumberOf(self.primary);
  if (!primary || records_[*primary].led_at == Instant::Past()) return false;
  // A member of the in-sync set has every acknowledged write, also after a restart.
  const cluster::SyncSet* const set = view.SyncSetOf(self.shard);
  if (set != nullptr && in_sync_.IsMember(node, self.id, *set))
    return !self.told.no_failover || !seen_.IsBarred(node);
  // Outside an in-sync set, a replica whose data is too old is not elected (cluster-replica-validity-factor).
  const Instant left = seen_[*primary].id == self.primary ? records_[*primary].led_at
                                                          : Instant{seen_[*primary].died_ns};
  // With norn's voters, data ages only while its primary could take writes (Y4 of shard_recovery.h).
  const bool stops_aging = view.electorate().norn_rules;
  if (seen_.Declines(node, stops_aging ? left : Instant::Never())) return false;
  return set != nullptr || records_[node].replicated_at >= left - view.node_timeout();
}

}  // namespace norn::scenarios
