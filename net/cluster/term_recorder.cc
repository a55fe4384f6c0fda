#include "net/cluster/term_recorder.h"

#include <fmt/format.h>
#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/cluster/names/epoch_numbers.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node_slot_keys.h"

namespace norn::net {
namespace {

// Tells whether a voter or an owner of slots answers this node as a stranger. It reads the heartbeats, not the result of the member's
// last step: a full sync may end before the next step.
bool IsStrangerToCluster(const cluster::Member& member) {
  const cluster::Topology& view = member.view();
  return std::ranges::any_of(member.forgotten().unaware(), [&view](const cluster::NodeId& id) {
    const cluster::ClusterNode* const node = view.Find(id);
    return node != nullptr &&
           (view.voters().VotesOf(*node) > 0 || !cluster::ToSet(node->slots).empty());
  });
}

}  // namespace

absl::Status TermRecorder::Load(std::optional<cluster::NodesFile> file) {
  const auto text = origin_file_.Read();
  if (!text.ok()) return text.status();
  // An origin that cannot be read costs one snapshot too many at worst.
  const std::string line = text->value_or("");
  saved_origin_ = ParseUint64(line.substr(0, line.find_first_of("\r\n"))).value_or(0);
  auto of_files = [this, file = std::move(file)](const LoadedFiles& files) mutable {
    return cluster::ShardRecovery::HistoryOfFiles(files, std::exchange(file, std::nullopt),
                                                  saved_origin_);
  };
  context_.node.replication_host().SetTermHooks(
      {.of_files = std::move(of_files),
       .of_copy = std::bind_front(&TermRecorder::HistoryOfCopy, this),
       .before_swap = std::bind_front(&TermRecorder::BeforeSwap, this)});
  return absl::OkStatus();
}

const cluster::ClusterNode* TermRecorder::Source() const {
  const std::optional<cluster::NodeId> id =
      cluster::NodeId::Parse(context_.replication.link().expected_id());
  return id && stream().following() && context_.member != nullptr
             ? context_.member->view().Find(*id)
             : nullptr;
}

void TermRecorder::Update() {
  if (!context_.loaded) return;
  // The shard that was given this node's slots never had their keys. The node may rejoin before its full sync ends.
  const std::string_view shard = stream().terms().shard();
  follows_as_forgotten_ = !shard.empty() && shard != context_.member->view().self().shard.view() &&
                          (follows_as_forgotten_ || IsStrangerToCluster(*context_.member));
  const cluster::ShardRecovery& recovery = context_.member->recovery();
  if (const auto& term = recovery.term(); term && !recovery.IsRecorded(stream().terms()))
    return BeginOwnTerm(*term);
  const ReplicaLink& link = context_.replication.link();
  const bool streams = link.status().state == LinkState::kConnected;
  const cluster::ClusterNode* const source =
      streams && link.primary_has_terms() ? nullptr : Source();
  if (source == nullptr) return;
  // It has refused the link until it had won.
  if (std::exchange(source_term_, source->history.reign) < source->history.reign)
    context_.replication.RetryLinkSoon();
  // Only a full sync makes data whole that has missed a write.
  if (!streams || !context_.replication.Position().synced) return;
  TermHistory history = stream().terms();
  if (cluster::ShardRecovery::FollowHeartbeats(*source, history))
    stream().SetTerms(std::move(history));
}

void TermRecorder::BeginOwnTerm(const cluster::ShardRecovery::Term& term) {
  const bool follows_member =
      stream().following() && !context_.replication.link().expected_id().empty();
  if (follows_member || context_.node.replication_host().data_dropped()) return;
  losses_.OnTermBegins(term);
  context_.replication.BeginTerm(term.shard.view(), term.entry);
  kept_at_stream_.reset();
  // Without a backlog or a log, writes do not move the offset. The term must count as one that has some.
  const bool counts_writes = stream().active() || context_.options().appendonly;
  if (!counts_writes && term.entry.unclean &&
      context_.member->view().MembersOf(term.shard).size() > 1)
    stream().AppendPing();
}

bool TermRecorder::MayGiveSync() const {
  if (!context_.loaded) return false;
  if (NORN_PLANTED("sync-unfit-copy")) return true;
  if (Source() != nullptr) return true;
  // A replaced primary that has raised its epoch unheard may make its successor follow it (T6 of topology.h). That one is elected
  // again for its later term, unless a sync erases it first.
  const cluster::Topology& view = context_.member->view();
  const auto is_successor = [&view](const cluster::ClusterNode* member) {
    return member->data.eligible && member->history.reign > view.self().term();
  };
  const bool has_lease = context_.Now() < context_.member->election().WritableUntil();
  if (!has_lease && std::ranges::any_of(view.MembersOf(view.self().shard), is_successor))
    return false;
  return context_.member->recovery().IsRecorded(stream().terms());
}

TermHistory TermRecorder::HistoryOfCopy(const persist::RdbInfo& copy) const {
  if (context_.replication.link().expected_id().empty()) {
    // The data of a server outside the cluster becomes the shard's, at any offset.
    TermHistory history;
    const TermHistory& own = stream().terms();
    if (context_.member != nullptr)
      history.Append(context_.member->view().self().shard.view(), {.term = own.TermAt(INT64_MAX)});
    return history;
  }
  if (std::optional<TermHistory> told = TermHistory::Parse(copy.terms)) return *std::move(told);
  const cluster::ClusterNode* const source = Source();
  return source == nullptr
             ? TermHistory()
             : cluster::ShardRecovery::HistoryOfHeartbeats(*source, copy.shard_origin);
}

absl::Status TermRecorder::BeforeSwap(const persist::RdbInfo& copy) {
  // The outside server has all that the shard had. A full sync that broke off has kept the data already.
  const uint64_t streams = context_.replication.streams_followed();
  if (context_.upstream.is_set() || kept_at_stream_ == streams) return absl::OkStatus();
  const TermHistory theirs = HistoryOfCopy(copy);
  losses_.OnFullSync(theirs);
  const StreamOffset their_offset = copy.replication_offset.value_or(0);
  // Redis and Valkey keep no history. One that this node has followed comes with another id after a restart.
  const bool has_restarted = Source() != nullptr && Source()->told.norn_level == 0 &&
                             context_.replication.Position().synced &&
                             copy.replication_id != stream().lineage().id();
  if (!has_restarted && !follows_as_forgotten_ &&
      !stream().terms().WouldLoseWrites(stream().offset(), theirs, their_offset))
    return absl::OkStatus();
  const cluster::DataPosition own =
      cluster::ShardRecovery::PositionOf(stream().terms(), stream().offset());
  const absl::StatusOr<std::string> path = SetAside();
  if (!path.ok()) {
    return absl::UnavailableError(fmt::format(
        "the shard started again without this node's keys, and they cannot be saved aside: {}",
        MessageOf(path.status())));
  }
  kept_at_stream_ = streams;
  if (path->empty()) return absl::OkStatus();

  context_.state().log.Warning(
      "The shard started again without this node's keys. They are saved in {}, which norn never "
      "reads or deletes. This node was at {}, and now takes the primary's data of term {}, offset "
      "{}.",
      *path,
      own.known ? fmt::format("term {}, offset {}", own.term, own.offset) : "an unknown position",
      theirs.TermAt(their_offset), their_offset);
  return absl::OkStatus();
}

absl::StatusOr<std::string> TermRecorder::SetAside() {
  const TermHistory& terms = stream().terms();
  const uint64_t entry = terms.entries().empty() ? 0 : terms.entries().back().id;
  return aside_.Keep(
      entry == 0 ? "" : fmt::format("-{:x}-{}", entry, terms.OffsetAt(stream().offset())));
}

cluster::SlotSet TermRecorder::TakenWithoutKeys(const cluster::SlotSet& slots) const {
  const cluster::ClusterNode& self = context_.member->view().self();
  cluster::SlotSet taken;
  for (const auto& [id, owner] : context_.member->view().nodes()) {
    const bool was_forced =
        self.is_primary() && owner.term() >= self.config_epoch + cluster::kForcedSkip / 2;
    if (was_forced || context_.member->forgotten().unaware().contains(id))
      taken |= cluster::ToSet(owner.slots);
  }
  taken &= slots;
  return taken;
}

bool TermRecorder::HasKeysIn(const cluster::SlotSet& slots) {
  if (slots.empty() || context_.state().single_server) return false;
  LockSet tokens(context_.node.env().executor(), context_.state().partitions);
  tokens.Collect(EveryPartition(context_.state().shard_count));
  NodeSlotKeys keys(context_.node);
  for (const SlotId slot : slots) {
    if (keys.KeysInSlot(slot, std::nullopt) > 0) return true;
  }
  return false;
}

bool TermRecorder::SetAsideIfTaken(const cluster::SlotSet& slots) {
  if (!HasKeysIn(TakenWithoutKeys(slots))) return true;
  const absl::StatusOr<std::string> path = SetAside();
  if (!path.ok()) {
    context_.state().log.Warning(
        "The cluster has given this node's slots to another shard. Their keys stay in memory, "
        "since "
        "they cannot be saved aside: {}",
        MessageOf(path.status()));
  } else if (!path->empty()) {
    context_.state().log.Warning(
        "The cluster has given this node's slots to another shard. Their keys are saved in {}, "
        "which "
        "norn never reads or deletes.",
        *path);
  }
  return path.ok();
}

void TermRecorder::Tick(Instant now) {
  aside_.Tick(now);
  losses_.Tick(now);
  const uint64_t origin = stream().terms().Origin();
  if (origin == saved_origin_ || origin == 0 || std::exchange(saves_origin_, true)) return;
  saved_origin_ = origin;
  SpawnFiber(context_.node.env().executor(), [this] {
    const absl::Status saved = origin_file_.Write(fmt::format("{}\n", saved_origin_));
    if (!saved.ok())
      context_.state().log.Warning("Could not save {}: {}", origin_file_.path(), MessageOf(saved));
    saves_origin_ = false;
  });
}

}  // namespace norn::net
