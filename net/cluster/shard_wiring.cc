#include "net/cluster/shard_wiring.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/cluster/member/current_data.h"

namespace norn::net {
namespace {

// Tells whether a voter or an owner of slots answers this node as a stranger. It reads the heartbeats, not the result of the member's
// last step: a full sync may end before the next step.
bool IsStrangerToCluster(const cluster::Member& member) {
  const cluster::Topology& view = member.view();
  return std::ranges::any_of(member.forgotten().unaware(), [&view](const cluster::NodeId& id) {
    const cluster::ClusterNode* const node = view.Find(id);
    return node != nullptr && (view.voters().VotesOf(*node) > 0 || node->owns_slots());
  });
}

}  // namespace

ShardWiring::ShardWiring(RoleState& role) : role_(role), stream_(role.stream()) {
  role.SetHooks(*this);
}

// ---- inputs of the member ----

cluster::DataFacts ShardWiring::Data() {
  if (started_member() == nullptr) return StorageFacts();
  RecordTerms();
  cluster::DataFacts facts = StorageFacts();
  const RoleState::DataPosition data = role_.Position(Now());
  // Until an order to follow is carried out, replication speaks of the primary before: its data is not the new shard's
  // (copied_promotions).
  const bool turns = ChangesPrimary();
  facts.offset = data.offset;
  facts.data_age = data.age.value_or(cluster::kUnknownDataAge);
  facts.synced_since = data.synced && !turns;
  facts.link_up = data.link_up && !turns;
  facts.position = cluster::ShardRecovery::PositionOf(stream_.terms(), facts.offset);
  facts.replica_gaps += replica_gaps_;
  facts.resume_target = Primary().resume_target;
  return facts;
}

bool ShardWiring::HasStaleOffset(const cluster::Member& member, const cluster::DataFacts& data) {
  return !member.view().self().is_primary() && member.data().offset != data.offset;
}

void ShardWiring::OnReplicaGap() {
  ++replica_gaps_;
  StepSoon();
}

// ---- writes ----

bool ShardWiring::UpdateFence() {
  const cluster::Member* const member = started_member();
  CHECK(member != nullptr);
  RecordTerms();  // before the first write of a term
  cluster::WriteFence fence = member->Fence();
  ApplyCommitRule(fence);
  // A replica needs no fence, since its routes refuse writes.
  if (fence == fence_ || !member->view().self().is_primary()) return false;
  // A lease that was given up for a planned failover is taken back only once all writes are held: they wait, and are not refused.
  if (fence.until < fence_.until && member->about_to_hold_writes()) return false;
  fence_ = fence;
  return true;
}

void ShardWiring::NoteLeading(bool takes_writes) {
  const cluster::Member* const member = started_member();
  CHECK(member != nullptr);
  const Instant now = Now();
  if (takes_writes || cluster::LeaseProvesDataCurrent(*member, now)) role_.NoteDataIsCurrent(now);
}

// ---- the term history ----

void ShardWiring::OnPromoted() {
  const cluster::Member* const member = started_member();
  if (member == nullptr) return;
  RecordTerms();
  // After a crash this node leads with its files, which must not be older than its predecessor's.
  if (member->view().HoldsKeys(member->view().self())) RequestSave();
}

const cluster::ClusterNode* ShardWiring::Source() const {
  const cluster::Member* const member = started_member();
  if (member == nullptr || !stream_.following()) return nullptr;
  const std::optional<cluster::NodeId> id = cluster::NodeId::Parse(Primary().id);
  return id ? member->view().Find(*id) : nullptr;
}

void ShardWiring::RecordTerms() {
  const cluster::Member& member = *started_member();
  // The shard that was given this node's slots never had their keys. The node may rejoin before its full sync ends.
  const std::string_view shard = stream_.terms().shard();
  follows_as_forgotten_ = !shard.empty() && shard != member.view().self().shard.view() &&
                          (follows_as_forgotten_ || IsStrangerToCluster(member));
  const cluster::ShardRecovery& recovery = member.recovery();
  if (const auto& term = recovery.term(); term && !recovery.IsRecorded(stream_.terms()))
    return BeginOwnTerm(*term);
  const bool streams = role_.link().state == LinkState::kConnected;
  const cluster::ClusterNode* const source = streams && Primary().has_terms ? nullptr : Source();
  if (source == nullptr) return;
  // The source has refused the link until it had won.
  if (std::exchange(source_term_, source->history.reign) < source->history.reign) RetryLinkSoon();
  // Only a full sync makes data whole that has missed a write.
  if (!streams || !role_.Position(Now()).synced) return;
  TermHistory history = stream_.terms();
  if (cluster::ShardRecovery::FollowHeartbeats(*source, history))
    stream_.SetTerms(std::move(history));
}

void ShardWiring::BeginOwnTerm(const cluster::ShardRecovery::Term& term) {
  const bool follows_member = stream_.following() && !Primary().id.empty();
  if (follows_member || IsDataDropped()) return;
  BeforeTerm(term);
  stream_.BeginTerm(term.shard.view(), term.entry);
  DisconnectReplicas();  // they learn of the term in their next handshake
  // Without a backlog or a log, writes do not move the offset. The term must count as one that has some.
  const bool counts_writes = stream_.active() || KeepsLog();
  if (!counts_writes && term.entry.unclean &&
      started_member()->view().MembersOf(term.shard).size() > 1)
    stream_.AppendPing();
}

// ---- giving a sync ----

// A node that lost its disk comes back at its old address as a stranger, and its replicas must not copy its emptiness.
bool ShardWiring::LeadsShard() {
  if (started_member() == nullptr) return false;
  const cluster::Topology& view = started_member()->view();
  return view.HoldsSlots(view.self()) || !view.ReplicasOf(view.self().id).empty();
}

// A primary gives no sync before its term is in the history.
bool ShardWiring::MayGiveResume() {
  const cluster::Member* const member = started_member();
  if (member == nullptr) return false;
  if (NORN_PLANTED("sync-unfit-copy")) return true;
  if (Source() != nullptr) return true;
  // A replaced primary that has raised its epoch unheard may make its successor follow it (T6 of topology.h). That one is elected
  // again for its later term, unless a sync erases it first.
  const cluster::Topology& view = member->view();
  const auto is_successor = [&view](const cluster::ClusterNode* other) {
    return other->data.eligible && other->history.reign > view.self().term();
  };
  const bool has_lease = Now() < member->election().WritableUntil();
  if (!has_lease && std::ranges::any_of(view.MembersOf(view.self().shard), is_successor))
    return false;
  return member->recovery().IsRecorded(stream_.terms());
}

// S6 of sync_keeper.h. A full sync that is admitted still waits for the lease (FenceAllowsFullSync).
bool ShardWiring::MayGiveFullSync() {
  if (!MayGiveResume()) return false;
  if (NORN_PLANTED("sync-unfit-copy")) return true;
  const cluster::Member& member = *started_member();
  return !member.election().KeepsSet() ||
         (member.view().self().is_primary() && !member.election().unfit());
}

// ---- taking a full sync ----

TermHistory ShardWiring::HistoryOfCopy(const persist::RdbInfo& copy) {
  if (Primary().id.empty()) {
    // The data of a server outside the cluster becomes the shard's, at any offset.
    TermHistory history;
    if (const cluster::Member* const member = started_member()) {
      history.Append(member->view().self().shard.view(),
                     {.term = stream_.terms().TermAt(INT64_MAX)});
    }
    return history;
  }
  if (std::optional<TermHistory> told = TermHistory::Parse(copy.terms)) return *std::move(told);
  const cluster::ClusterNode* const source = Source();
  return source == nullptr ? TermHistory()
                           : cluster::ShardRecovery::HistoryOfHeartbeats(*source, /*origin=*/0);
}

bool ShardWiring::MustSetAside(const persist::RdbInfo& copy, const TermHistory& theirs) {
  // Redis and Valkey keep no history. One that this node has followed comes with another id after a restart.
  const cluster::ClusterNode* const source = Source();
  const bool has_restarted = source != nullptr && source->told.norn_level == 0 &&
                             role_.Position(Now()).synced &&
                             copy.replication_id != stream_.lineage().id();
  return has_restarted || follows_as_forgotten_ ||
         stream_.terms().WouldLoseWrites(stream_.offset(), theirs,
                                         copy.replication_offset.value_or(0));
}

}  // namespace norn::net
