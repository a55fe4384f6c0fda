#include "scenarios/checks/availability.h"

#include <algorithm>
#include <optional>

namespace norn::scenarios {
namespace {

// A slower link counts as cut.
constexpr Duration kLatencyMax = Duration::Seconds(1);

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
}

void Availability::NoteDataId(NodeNumber node) {
  if (seen_.view(node) != nullptr) in_sync_.See(node, seen_.host(node).data().id);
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
  if (seen_.Runs(*owner) && ReachesQuorum(*owner, Voters::kThatAdmitIt)) {
    service.wait =
        HasOldData(*owner) ? SlotService::Wait::kLaterData : SlotService::Wait::kComeback;
    service.able = ReachesPrimaries(*owner);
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
    const bool old = HasOldData(i);
    if (service.able && old) continue;
    service.able = true;
    service.wait = old ? SlotService::Wait::kLaterData : SlotService::Wait::kNothing;
    service.node = i;
    if (!old) break;
  }
  return service;
}

bool Availability::Reaches(NodeNumber one, NodeNumber other) const {
  return seen_.Reaches(one, other, kLatencyMax);
}

// Counts voters that started long enough ago to vote: what they promised in an earlier life is over.
bool Availability::ReachesQuorum(NodeNumber from, Voters voters) const {
  const NodeView& view = *seen_.view(from);
  const int64_t born_by_ns = seen_.now_ns() - view.node_timeout().ns;
  // A replica of 0.1.0 or 0.2.0 does not ask a primary that is back but still marked failed.
  const std::string& release = seen_.host(from).release();
  const bool skips_failed = !view.self().is_primary() && (release == "0.1.0" || release == "0.2.0");
  uint32_t votes = 0;
  for (const auto& [id, node] : view.nodes()) {
    const std::optional<NodeNumber> number = seen_.NumberOf(id);
    if (!number || seen_[*number].born_ns > born_by_ns) continue;
    if (skips_failed && node.health == cluster::Health::kFailed) continue;
    if (!Reaches(from, *number)) continue;
    if (voters == Voters::kAll || Admits(*number, from)) votes += view.VotesOf(node);
  }
  return votes >= view.electorate().quorum();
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
  return votes >= view.electorate().quorum();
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

}  // namespace norn::scenarios
