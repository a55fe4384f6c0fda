// ShardWorld: roles, replication and files. Each part names the code of the server that it models.

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/base/check.h"
#include "scenarios/tools/exhaustive/shard_world.h"

namespace norn::scenarios::exhaustive {

namespace action = cluster::member_action;

namespace {

constexpr Duration kWritePeriod = Duration::Millis(200);
constexpr Duration kReconnectDelay = Duration::Millis(100);
constexpr Duration kTransferTime = Duration::Millis(300);
constexpr Duration kRewriteTime = Duration::Millis(200);
constexpr Duration kLastCommitWait = Duration::Seconds(1);
constexpr StreamOffset kBytesPerTick = 8 * kWriteBytes;

}  // namespace

// ---- Cluster, TermRecorder and ActionRunner ----

cluster::DataPosition ShardWorld::PositionOf(size_t node) const {
  const PrimaryStream& stream = process(node).stream;
  return cluster::ShardRecovery::PositionOf(stream.terms(), stream.offset());
}

std::vector<cluster::SyncAck> ShardWorld::AcksAt(size_t node) const {
  std::vector<cluster::SyncAck> acks;
  for (const auto& [replica, feed] : process(node).feeds) {
    if (feed.ack.member.data_id != 0) acks.push_back(feed.ack);
  }
  return acks;
}

cluster::DataFacts ShardWorld::DataOf(size_t node) {
  if (!IsLoaded(node)) return {.loading = true, .keeps_files = true};
  RecordTerm(node);
  ModelProcess& self = process(node);
  self.reported = self.data;
  const bool changes_primary = std::ranges::any_of(queued_actions(node), [](const auto& next) {
    return std::holds_alternative<action::Follow>(next);
  });
  cluster::DataFacts facts{.has_data = true,
                           .offset = self.stream.offset(),
                           .synced_since = self.synced && !changes_primary,
                           .link_up = self.link.up && !changes_primary,
                           .files_are_current = !self.saved_at,
                           .position = PositionOf(node),
                           .keeps_files = config_.keeps_files(),
                           .keeps_log = config_.keeps_log(),
                           .disk_stalled_for = now() - self.log_hangs_since.value_or(now()),
                           .replica_gaps = self.replica_gaps};
  if (self.primary || !self.current_at)
    facts.data_age = self.current_at ? now() - *self.current_at : cluster::kUnknownDataAge;
  if (config_.sync) {
    facts.sync = cluster::SyncFacts{.data_id = self.data_id,
                                    .leads = !self.primary,
                                    .offset = facts.offset,
                                    .committed = self.committed,
                                    .acks = AcksAt(node)};
  }
  return facts;
}

void ShardWorld::BeforeNewLink(size_t node) {
  if (process(node).primary && process(node).reported != process(node).data) Step(node);
}

void ShardWorld::RecordTerm(size_t node) {
  ModelProcess& self = process(node);
  const cluster::ShardRecovery& recovery = member(node).recovery();
  const auto& term = recovery.term();
  if (!IsLoaded(node) || self.primary || !term || recovery.IsRecorded(self.stream.terms())) return;
  if (term->shard == shard_) {
    CheckWinner(node);
    tree_.BeginTerm({.number = member(node).election().record().reign,
                     .id = term->entry.id,
                     .primary = node,
                     .base = self.data,
                     .base_term = PositionOf(node).term,
                     .newest = tree_.newest(),
                     .recovering = self.recovering});
    self.recovering = false;
    Log(node, term->entry.unclean ? "begins an unclean term" : "begins a term");
  }
  self.stream.BeginTerm(term->shard.view(), term->entry);
  DropFeeds(node);
}

void ShardWorld::Apply(size_t node, const cluster::MemberAction& next) {
  ModelProcess& self = process(node);
  if (const auto* log = std::get_if<action::Log>(&next)) {
    if (log->level >= action::Log::Level::kNotice) Log(node, log->line);
  } else if (const auto* follow = std::get_if<action::Follow>(&next)) {
    IsLoaded(node) ? Follow(node, *follow) : self.deferred.push_back(*follow);
  } else if (std::holds_alternative<action::BecomePrimary>(next)) {
    Promote(node);
  } else if (std::holds_alternative<action::PauseWrites>(next)) {
    self.holds_writes = true;
    self.reports_hold_by = config_.sync ? now() + kLastCommitWait : now();
    CountProtocolStep(node, "@ pauses writes");
  } else if (std::holds_alternative<action::ResumeWrites>(next)) {
    self.holds_writes = false;
    self.reports_hold_by.reset();
  } else if (IsDataNode(node)) {
    Fail("last_copy_kept", node, "drops the keys of its shard");
  }
}

// ---- Replication ----

void ShardWorld::Follow(size_t node, const action::Follow& follow) {
  ModelProcess& self = process(node);
  if (!follow.same_shard) {
    self.data_id = entropy_.Next() | 1;
    hosts_[node].written.data_id = hosts_[node].durable.data_id = 0;
  }
  if (self.primary == NodeAt(follow.ip)) return;
  if (!self.primary) {
    if (self.current_at) self.current_at = now();
    self.stream.Demote();
  }
  self.primary = NodeAt(follow.ip);
  self.link = {};
  self.synced = false;
  CountProtocolStep(node, "@ follows n" + std::to_string(*self.primary));
}

void ShardWorld::Promote(size_t node) {
  if (!IsLoaded(node)) return Fail("best_recovers", node, "is promoted while it loads");
  ModelProcess& self = process(node);
  if (!self.primary) return;
  CheckReplacement(node, *self.primary);
  self.primary.reset();
  self.link = {};
  self.current_at = now();
  self.committed = -1;
  self.stream.Promote();
  RecordTerm(node);
  DropFeeds(node);
  StepSoon(node);
  CountProtocolStep(node, "@ becomes a primary");
}

void ShardWorld::DropFeeds(size_t node) {
  process(node).replica_left |= !process(node).feeds.empty();
  process(node).feeds.clear();
}

// ---- ReplicaLink, and Replication::Admit at its other end ----

void ShardWorld::Replicate(size_t node, size_t source) {
  if (!Reaches(node, source)) return;
  ModelProcess& self = process(node);
  if (self.link.id == 0) return RequestSync(node, source);
  if (!IsLoaded(source) || !process(source).feeds.contains(node)) {
    if (self.link.up) self.current_at = now();
    self.link = {};
    return;
  }
  if (self.link.full_sync) return LoadFullSync(node, source);
  const WriteId next = tree_.Prefix(process(source).data, self.stream.offset() + kBytesPerTick);
  if (!tree_.Holds(next, self.data))
    return Fail("position_true", node, "follows a stream that lacks some of its writes");
  // A primary sends PINGs, and a replica only repeats its own primary.
  if (next != self.data || !process(source).primary) self.current_at = now();
  while (self.stream.offset() < tree_[next].offset) self.stream.AppendPing();
  self.data = next;
  self.recovering &= self.data < self.link.catch_up_to;
}

void ShardWorld::RequestSync(size_t node, size_t source) {
  ModelProcess& self = process(node);
  if (now() < self.link.due_at || !IsLoaded(source)) return;
  self.link.due_at = now() + kReconnectDelay;
  ModelProcess& giver = process(source);
  if (giver.primary ? !giver.link.up : !member(source).recovery().IsRecorded(giver.stream.terms()))
    return;
  const SyncRequest request{
      .psync = true, .id = self.stream.lineage().id(), .at = self.stream.offset()};
  const bool resumes = giver.stream.Answer(request, {}).kind == SyncAnswer::Kind::kContinue;
  const cluster::Election& election = member(source).election();
  if (!resumes && election.KeepsSet() && (election.unfit() || now() >= election.Fence().until))
    return;

  self.link.id = entropy_.Next() | 1;
  giver.feeds[node] = {.link_id = self.link.id};
  // The stream notes that a replica knows its id. The writes themselves are read from the tree.
  giver.stream.StartFeed(ClientId{node}, giver.stream.offset());
  giver.stream.StopFeed(ClientId{node});
  if (!resumes) {
    self.link.full_sync = giver.Image();
    self.link.due_at = now() + kTransferTime;
    return;
  }
  self.stream.SetTerms(giver.stream.terms());
  if (self.stream.AdoptContinue(giver.stream.lineage().id())) DropFeeds(node);
  CountProtocolStep(node, "@ resumes");
  BeginStream(node, source);
}

void ShardWorld::LoadFullSync(size_t node, size_t source) {
  ModelProcess& self = process(node);
  if (now() < self.link.due_at || (config_.keeps_files() && IsDiskStalled(node))) return;
  const DataImage image = *std::exchange(self.link.full_sync, std::nullopt);
  const std::optional<TermHistory> terms = TermHistory::Parse(image.terms);
  CHECK(terms.has_value());
  if (config_.keeps_files()) {
    if (self.stream.terms().WouldLoseWrites(self.stream.offset(), *terms, image.point.offset)) {
      saved_aside_.push_back(self.data);
      Log(node, "saves its data aside");
    }
    CheckErasure(node, image.data, *terms);
  }
  DropFeeds(node);
  self.data = image.data;
  self.stream.AdoptFullCopy(image.point.id, image.point.offset, image.point.db);
  self.stream.SetTerms(*terms);
  self.saved_at = config_.keeps_files() ? now() + kRewriteTime : Instant::Never();
  CountProtocolStep(node, "@ loaded a full sync");
  BeginStream(node, source);
}

void ShardWorld::BeginStream(size_t node, size_t source) {
  ModelProcess& self = process(node);
  self.link.up = self.synced = true;
  self.link.catch_up_to = process(source).reported;
  self.recovering &= self.data < self.link.catch_up_to;
  self.current_at = now();
  self.safe_offset = -1;
  Step(node);
}

// ---- Persistence, DataId and DiskWatch ----

void ShardWorld::Persist(size_t node) {
  ModelNode& host = hosts_[node];
  ModelProcess& self = process(node);
  const std::optional<DataImage>& image = host.written.image;
  if (!config_.keeps_log()) self.safe_offset = self.stream.offset();
  const bool log_is_behind =
      config_.keeps_log() && !self.saved_at &&
      (!image || image->data != self.data || image->terms != self.stream.terms().text());
  if (IsDiskStalled(node)) {
    if (log_is_behind && !self.log_hangs_since) self.log_hangs_since = now();
    return;
  }
  self.log_hangs_since.reset();
  if (self.saved_at && now() >= *self.saved_at) {
    WriteImage(node);
    host.durable.image = image;
    CountProtocolStep(node, "@ saved the full sync");
  }
  if (self.saved_at && config_.storage == Storage::kEverySec) {  // D6 of data_id.h
    host.written.data_id = host.durable.data_id = 0;
    self.safe_offset = self.stream.offset();
  }
  if (self.saved_at) return;
  if (log_is_behind) WriteImage(node);
  const bool always = config_.storage == Storage::kAlways;
  if (always ? log_is_behind : IsDue(Duration::Seconds(1))) host.durable.image = image;
  host.written.data_id = config_.keeps_log() ? self.data_id : 0;
  host.durable.data_id = always ? self.data_id : 0;
  host.restored = host.restored && !tree_.Holds(self.data, committed_);
  self.safe_offset = self.stream.offset();
}

void ShardWorld::WriteImage(size_t node) {
  const cluster::DataPosition position = PositionOf(node);
  CheckPosition(node, "stores", {position.shard == shard_, position.term, position.offset});
  hosts_[node].written.image = process(node).Image();
  process(node).saved_at.reset();
}

// ---- SyncReplication, and the client ----

void ShardWorld::ReadAcks(size_t node) {
  ModelProcess& self = process(node);
  const size_t left = std::erase_if(self.feeds, [&](const auto& entry) {
    const auto& [replica, feed] = entry;
    return Reaches(node, replica) &&
           (!IsLoaded(replica) || process(replica).link.id != feed.link_id);
  });
  self.replica_left |= left > 0;
  if (!config_.sync) return;
  if (left > 0) StepSoon(node);
  for (auto& [replica, feed] : self.feeds) {
    if (!Reaches(node, replica) || !process(replica).link.up) continue;
    feed.ack = {{IdOf(replica), process(replica).data_id}, process(replica).safe_offset};
  }
}

void ShardWorld::Commit(size_t node) {
  ModelProcess& self = process(node);
  const cluster::SyncKeeper& keeper = member(node).election().keeper();
  if (keeper.serves() && keeper.agreed().IsAfter(agreed_set_)) agreed_set_ = keeper.agreed();
  // A log that is being rewritten after a full sync delays only commits.
  StreamOffset point = self.saved_at ? self.stream.offset() : self.safe_offset;
  if (config_.sync) point = keeper.rule().CommitPoint(self.safe_offset, AcksAt(node));
  if (point > self.committed && (config_.sync || writer_ == node)) {
    self.committed = point;
    const WriteId write = tree_.Prefix(self.data, point);
    if (tree_.Acknowledge(write)) acknowledged_ = write;
    if (config_.sync && !tree_.Holds(committed_, write)) {
      if (!tree_.Holds(write, committed_)) Fail("committed_kept", node, "commits a second history");
      committed_ = write;
    }
  }
  if (!self.reports_hold_by ||
      (now() < *self.reports_hold_by && self.committed < self.stream.offset()))
    return;
  self.reports_hold_by.reset();
  member(node).OnWritesHeld(DataOf(node), now());
  AfterEvent(node);
}

bool ShardWorld::TakesWrites(size_t node) const {
  const cluster::Topology& view = member(node).view();
  if (process(node).holds_writes || process(node).phase == Phase::kEnding ||
      !view.self().owns_slots() || !view.health().state().ok)
    return false;
  const cluster::WriteFence fence = member(node).Fence();
  return now() < fence.until && fence.refusal == cluster::WriteFence::Refusal::kNone;
}

void ShardWorld::Serve(size_t node) {
  ModelProcess& self = process(node);
  CheckWriter(node);
  self.current_at = now();
  if (!IsDue(kWritePeriod)) return;
  self.data = tree_.Append(self.data, member(node).election().record().reign, now());
  self.stream.AppendPing();
  CHECK(self.stream.offset() == tree_[self.data].offset);
  if (!std::exchange(self.replica_left, false)) return;
  ++self.replica_gaps;
  StepSoon(node);
}

}  // namespace norn::scenarios::exhaustive
