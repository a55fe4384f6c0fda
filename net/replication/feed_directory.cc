#include "net/replication/feed_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <climits>
#include <cstring>
#include <iterator>
#include <optional>
#include <tuple>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/handshake.h"
#include "net/wire/zero.h"

namespace norn::net {
namespace {

// A replica that was refused has so long to read why.
constexpr Duration kFarewell = Duration::Seconds(1);
constexpr Duration kStandbyBatchTime = Duration::Millis(5);

// The port lives until the answer to Leave, which comes behind this.
void DeliverPiece(env::Executor& executor, FeedPort* port, size_t bytes) {
  const auto deliver = [&executor, port, bytes] {
    port->piece_bytes = bytes;
    executor.Wake(port->fiber);
  };
  if (port->executor == 0) return deliver();
  PostCall(executor, port->executor, deliver);
}

std::string WhyMisread(std::string_view command) {
  return fmt::format(
      "the stream has a {} of Redis, which this replica would apply with another result. It needs "
      "a full sync after each such write, unless it is norn 0.7.0 or later",
      command);
}

}  // namespace

FeedDirectory::FeedDirectory(Node& node, ReplicationHost& host, PrimaryStream& stream,
                             SyncReplication& sync)
    : node_(node), host_(host), stream_(stream), sync_(sync), marks_(node.env().entropy().Next()) {
  state().memory->buffers().holders.emplace_back(
      [this](std::vector<HeldBuffer>* held) { ListHeld(held); });
}

Instant FeedDirectory::Now() { return node_.env().clock().Now(); }

std::string FeedDirectory::Describe(ClientId id) const {
  const Replica* const replica = Find(id);
  if (replica == nullptr) return fmt::format("client id #{}", id.value);
  const ReplicaFacts& facts = replica->facts;
  if (!facts.standby.empty()) return fmt::format("{} (a standby)", facts.standby);
  return fmt::format("{}:{}", facts.ip(), facts.listening_port);
}

bool FeedDirectory::IsStandby(ClientId id) const {
  const auto found = entries_.find(id.value);
  return found != entries_.end() && found->second.is_standby;
}

const Replica* FeedDirectory::Find(ClientId id) const {
  const auto& all = (IsStandby(id) ? standbys_.feeds() : stream_.replicas()).all();
  const auto found = all.find(id.value);
  return found == all.end() ? nullptr : &found->second;
}

// repl-backlog-ttl counts from the end of a standby's feed too.
void FeedDirectory::RemoveFromTable(ClientId id) {
  TableOf(id).Remove(id, Now());
  if (IsStandby(id)) stream_.replicas().RestartEmptyTime(Now());
}

// ---- coming and going ----

Admission FeedDirectory::Admit(ClientId id, const ReplicaFacts& facts, const SyncRequest& request) {
  SyncRequest readable = request;
  if (request.at < readable_by_all_from_ && !ReadsFieldDeadlines(facts)) readable.id.assign(1, '?');
  const SyncAnswer answer = stream_.Answer(readable, facts);
  const bool resumes = answer.kind == SyncAnswer::Kind::kContinue;
  const bool is_standby = !facts.standby.empty();
  const bool is_blocked = request.resume_only && !resumes;
  if (is_standby) standbys_.OnRequest(facts.standby, is_blocked, Now());
  if (is_blocked) return {false, fmt::format("{}\r\n", kCannotResume)};
  Count(request, answer.kind);
  env::Logger& log = state().log;
  const std::string_view misread = stream_.MisreadCommand(facts, request.at);
  if (answer.kind != SyncAnswer::Kind::kContinue && request.psync && request.at > 0) {
    log.Notice("Replica {}:{} cannot resume: {}", facts.ip(), facts.listening_port,
               !misread.empty() && request.id != "?" ? WhyMisread(misread)
               : readable.id == request.id           ? stream_.WhyNoResume(request)
                                           : "it cannot read the field TTLs in the backlog");
  }
  if (answer.kind == SyncAnswer::Kind::kDualChannel) return {false, answer.line};
  const Instant now = Now();
  Entry& entry = entries_[id.value];
  entry.id = id;
  entry.since = entry.last_progress = now;
  entry.is_standby = is_standby;
  entry.has_full_sync = !resumes || facts.copy_client.value != 0;
  TableOf(id).Add(id, facts, ReplicaState::kWaitSnapshot, now);
  if (!resumes) {
    entry.marked = facts.capa_eof && !is_standby;  // F5
    log.Notice("Replica {} asks for synchronization: a full resynchronization is needed",
               Describe(id));
    return {true, ""};
  }
  const bool main_channel = facts.copy_client.value != 0;
  stream_.StartFeed(id, request.at);
  if (main_channel) stream_.StopFeed(facts.copy_client);
  entry.phase = Phase::kStream;
  TableOf(id).SetState(id, main_channel ? ReplicaState::kLoadsInParallel : ReplicaState::kOnline,
                       now);
  UpdateAnswerGate();
  log.Notice("Partial resynchronization of replica {} accepted, {} bytes of backlog from offset {}",
             Describe(id), stream_.Unread(id), request.at);
  return {true, answer.line};
}

void FeedDirectory::WatchLink(ClientId id, const ReplicaFacts& facts, PeerDirectory& peers) {
  std::optional<PeerNode> node = peers.FindAt(facts.ip(), facts.listening_port);
  if (!node) node = peers.FindAt(facts.peer_ip, facts.listening_port);
  if (!node) return;
  Entry& entry = entries_.at(id.value);
  entry.node = node->id;
  entry.link_watch = std::make_unique<LinkWatch>(
      peers.links(), node->id,
      LinkWatch::Hooks{
          .expects_input = [this, &entry](const BusNews&) { return ExpectsInput(entry); },
          .close = [this, &entry] { Drop(entry.id, entry); }});
}

bool FeedDirectory::ExpectsInput(const Entry& entry) {
  const Replica* const replica = Find(entry.id);
  if (replica == nullptr) return false;
  const auto is_successor = [&](const auto& other) {
    const Replica* const later = Find(other.second.id);
    return later != nullptr && other.second.node == entry.node &&
           other.second.since > entry.since &&
           later->facts.rdb_channel == replica->facts.rdb_channel;
  };
  if (std::ranges::any_of(entries_, is_successor)) return true;
  // An online replica acknowledges each second. Beyond the backlog, only the present link avoids a full sync.
  return replica->state == ReplicaState::kOnline && replica->acked >= 0 &&
         stream_.offset() - replica->acked <=
             static_cast<StreamOffset>(stream_.backlog().limit_bytes());
}

bool FeedDirectory::SetPort(ClientId id, FeedPort* port) {
  Entry& entry = entries_.at(id.value);
  CHECK(!entry.idle);
  entry.port = port;
  return !entry.gone;
}

void FeedDirectory::Count(const SyncRequest& request, SyncAnswer::Kind answer) {
  if (answer == SyncAnswer::Kind::kContinue) {
    ++counters_.partial_syncs;
    return;
  }
  if (request.psync && request.id != "?") ++counters_.refused_partial_syncs;
  if (answer == SyncAnswer::Kind::kFull) ++counters_.full_syncs;
}

void FeedDirectory::Leave(ClientId id) {
  const auto found = entries_.find(id.value);
  if (found == entries_.end()) return;
  state().log.Notice("Connection with replica {} lost.", Describe(id));
  StopReading(found->second);
  RemoveFromTable(id);
  entries_.erase(found);
  UpdateAnswerGate();
}

void FeedDirectory::StopReading(Entry& entry) {
  ReleaseCopy(entry);
  if (entry.spool != nullptr) std::exchange(entry.spool, nullptr)->Close();
  stream_.StopFeed(entry.id);
}

// The snapshot connection of a dual channel sync never reads the stream that it holds.
void FeedDirectory::PollSpool(Entry& entry) {
  const Replica* const replica = Find(entry.id);
  if (replica == nullptr || replica->facts.rdb_channel || !entry.has_full_sync) return;
  const bool is_online = replica->state == ReplicaState::kOnline;
  const bool has_loaded = is_online && (replica->acked >= 0 || !replica->facts.acknowledges);
  if (entry.spool == nullptr) {
    if (has_loaded || !StreamSpool::IsWanted(state(), stream_, entry.id)) return;
    // The spool calls this only until it is closed, which precedes the end of the entry.
    const auto wake = [this, &entry] { Wake(entry); };
    entry.spool =
        std::make_shared<StreamSpool>(state(), node_.snapshots(), stream_, spools_,
                                      StreamSpool::Reader{entry.id, Describe(entry.id), wake});
  }
  if (has_loaded && entry.spool->empty()) return std::exchange(entry.spool, nullptr)->Close();
  if (has_loaded) entry.spool->BeginDrain();
  entry.spool->Poll();
}

void FeedDirectory::ReleaseCopy(Entry& entry) {
  if (entry.payload == nullptr) return;
  entry.payload->RemoveReader(entry.reader);
  entry.payload.reset();
}

void FeedDirectory::Drop(ClientId id, Entry& entry) {
  if (entry.gone) return;
  entry.gone = true;
  UpdateAnswerGate();
  StopReading(entry);
  RemoveFromTable(id);
  if (entry.port == nullptr) return;
  // The port stays until Leave or SetPort, which comes behind this.
  PostCall(node_.env().executor(), entry.port->executor,
           [&executor = node_.env().executor(), port = entry.port] {
             port->stream->Close();
             port->gone = true;
             executor.Wake(port->fiber);
           });
}

void FeedDirectory::DropAll() {
  for (auto& [id, entry] : entries_) Drop(ClientId{id}, entry);
}

void FeedDirectory::DropByKind(bool standbys) {
  for (auto& [id, entry] : entries_) {
    if (entry.is_standby == standbys) Drop(ClientId{id}, entry);
  }
}

void FeedDirectory::DropCopies() {
  for (auto& [id, entry] : entries_) {
    if (entry.phase == Phase::kWaitCopy || entry.phase == Phase::kCopy) Drop(ClientId{id}, entry);
  }
}

// A feed that is idle came for more after it had written the last.
bool FeedDirectory::AllSent() const {
  return std::ranges::all_of(entries_, [this](const auto& feed) {
    const auto& [id, entry] = feed;
    const bool gets_stream = entry.phase == Phase::kStream && !entry.gone;
    return !gets_stream || (entry.idle && stream_.Unread(ClientId{id}) == 0);
  });
}

void FeedDirectory::Wake(Entry& entry) {
  if (!entry.idle) return;
  entry.idle = false;
  PostCall(node_.env().executor(), 0, [this, id = entry.id] { Pull(id); });
}

void FeedDirectory::WakeStreams() {
  for (auto& [id, entry] : entries_) {
    if (entry.phase == Phase::kStream && !entry.is_standby) Wake(entry);
  }
  WakeStandbysSoon();
}

void FeedDirectory::WakeStandbysSoon() {
  if (standbys_.feeds().empty() || std::exchange(wakes_standbys_, true)) return;
  SpawnFiber(node_.env().executor(), [this] {
    node_.env().executor().Park(Now() + kStandbyBatchTime);
    wakes_standbys_ = false;
    for (auto& [id, entry] : entries_) {
      if (entry.phase == Phase::kStream && entry.is_standby) Wake(entry);
    }
  });
}

// ---- replies that wait for feeds ----

void FeedDirectory::OnSocketFull(ClientId id) {
  const auto found = entries_.find(id.value);
  if (found != entries_.end() && std::exchange(found->second.caught_up, false)) UpdateAnswerGate();
}

// Executors begin to ask the gate before a replica is caught up, so that F1 takes effect at once.
void FeedDirectory::UpdateAnswerGate() {
  bool streams = false;
  StreamOffset sent = AnswerGate::kAllSent;
  for (const auto& [id, entry] : entries_) {
    if (entry.gone || entry.phase != Phase::kStream || entry.is_standby) continue;
    streams = true;
    if (entry.caught_up) sent = std::min(sent, entry.sent);
  }
  node_.answer_gate().SetStream(streams ? &stream_ : nullptr);
  node_.answer_gate().SetSent(sent);
}

// ---- what a feed gets ----

void FeedDirectory::Pull(ClientId id) {
  const auto found = entries_.find(id.value);
  if (found == entries_.end() || found->second.gone) return;
  Entry& entry = found->second;
  entry.sent = stream_.offset() - static_cast<StreamOffset>(stream_.Unread(id));
  const std::span<char> out = entry.port->piece;
  size_t bytes = PullPiece(id, entry, out);
  if (entry.gone) return;
  if (sync_.enabled()) bytes += sync_.PullCommit(id, out.subspan(bytes));
  counters_.sent_bytes += bytes;
  entry.taken_bytes += bytes;
  entry.idle = bytes == 0;
  if (bytes > 0) DeliverPiece(node_.env().executor(), entry.port, bytes);
  if (entry.phase != Phase::kStream || entry.is_standby) return;  // F3
  if (!entry.caught_up && stream_.Unread(id) == 0) {              // F1
    const Replica* const replica = Find(id);
    entry.caught_up = replica != nullptr && replica->state == ReplicaState::kOnline;
  }
  UpdateAnswerGate();
}

size_t FeedDirectory::PullPiece(ClientId id, Entry& entry, std::span<char> out) {
  size_t bytes = 0;
  if (entry.phase == Phase::kCopy) bytes = PullCopy(id, entry, out);
  if (entry.phase == Phase::kRefused) bytes = PullPreamble(entry, out);
  if (entry.phase == Phase::kStream && bytes == 0) {
    bytes = PullStream(id, entry, out);
    if (bytes == 0) stream_.ArmWake();
  }
  if (bytes == 0 && entry.phase == Phase::kWaitCopy && entry.keep_alive_due) {
    out[bytes++] = '\n';
    entry.keep_alive_due = false;
  }
  if (bytes > 0) entry.last_progress = Now();
  return bytes;
}

size_t FeedDirectory::PullStream(ClientId id, Entry& entry, std::span<char> out) {
  const Replica* replica = Find(id);
  const std::string_view misread =
      replica == nullptr ? "" : stream_.MisreadCommand(replica->facts, entry.sent);
  if (!misread.empty()) {
    state().log.Warning("Disconnecting replica {}: {}", Describe(id), WhyMisread(misread));
    Drop(id, entry);
    return 0;
  }
  const bool is_spooled = entry.spool != nullptr && !entry.spool->empty();
  if (is_spooled && !entry.spool->status().ok()) {
    state().log.Warning("Disconnecting replica {}, whose spooled writes cannot be read: {}",
                        Describe(id), MessageOf(entry.spool->status()));
    Drop(id, entry);
    return 0;
  }
  if (entry.is_standby) {  // F4
    const StreamOffset safe_bytes = sync_.SafeEnd() - entry.sent;
    if (safe_bytes <= 0) return 0;
    out = out.first(std::min(out.size(), static_cast<size_t>(safe_bytes)));
  }
  const size_t bytes = is_spooled ? entry.spool->Read(out) : stream_.ReadFeed(id, out);
  if (bytes == 0 || replica == nullptr || ReadsFieldDeadlines(replica->facts)) return bytes;
  if (!replica->facts.acknowledges) return bytes;  // a tool that sent SYNC, and applies nothing
  const std::optional<std::string> key = entry.watch.Look({out.data(), bytes});
  if (!key) return bytes;
  state().log.Warning("Disconnecting replica {}: {}", Describe(id), WhyUnreadable(*key));
  readable_by_all_from_ = stream_.offset();
  Drop(id, entry);
  return 0;
}

size_t FeedDirectory::PullPreamble(Entry& entry, std::span<char> out) {
  const size_t bytes = std::min(entry.preamble.size(), out.size());
  std::memcpy(out.data(), entry.preamble.data(), bytes);
  entry.preamble.erase(0, bytes);
  return bytes;
}

size_t FeedDirectory::PullCopy(ClientId id, Entry& entry, std::span<char> out) {
  if (!entry.preamble.empty()) return PullPreamble(entry, out);
  const size_t bytes = entry.payload->Read(entry.reader, out);
  if (bytes == 0 && entry.payload->Finished(entry.reader)) EndCopy(id, entry);
  return bytes;
}

void FeedDirectory::EndCopy(ClientId id, Entry& entry) {
  ReleaseCopy(entry);
  Replica* replica = Find(id);
  if (replica == nullptr) return;
  const bool copy_only = replica->facts.snapshot_only || replica->facts.rdb_channel;
  TableOf(id).SetState(id, copy_only ? ReplicaState::kSnapshotDone : ReplicaState::kSendSnapshot,
                       Now());
  // Nothing more comes, and the replica closes; or it finds the mark at the end of what it reads, and nothing may stand behind
  // that.
  entry.phase = Phase::kAwaitAck;
  if (copy_only || (entry.marked && !entry.acknowledged)) return;
  BeginStream(id, entry);
}

void FeedDirectory::BeginStream(ClientId id, Entry& entry) {
  entry.phase = Phase::kStream;
  TableOf(id).SetState(id, ReplicaState::kOnline, Now());
  UpdateAnswerGate();
  state().log.Notice("Synchronization with replica {} succeeded", Describe(id));
}

void FeedDirectory::OnAlive(ClientId id) {
  Replica* replica = Find(id);
  if (replica == nullptr) return;
  replica->last_ack = Now();
  if (const auto& watch = entries_.at(id.value).link_watch) watch->NoteInput();
}

void FeedDirectory::OnAck(ClientId id, StreamOffset acked, StreamOffset on_disk) {
  const auto found = entries_.find(id.value);
  Replica* replica = Find(id);
  if (found == entries_.end() || replica == nullptr) return;
  Entry& entry = found->second;
  if (replica->state == ReplicaState::kSnapshotDone) return;
  const bool copied = entry.phase == Phase::kAwaitAck;
  entry.acknowledged |= entry.phase == Phase::kCopy;
  if (copied || replica->state == ReplicaState::kLoadsInParallel) {
    BeginStream(id, entry);
    Wake(entry);
  }
  TableOf(id).RecordAck(id, acked, on_disk, stream_.offset(), Now());
  if (entry.is_standby) standbys_.OnAck(*replica);
}

// ---- time ----

void FeedDirectory::Tick(Instant now) {
  const config::Options& options = state().options();
  const Duration timeout = Duration::Seconds(options.repl_timeout);
  std::vector<ClientId> silent = stream_.replicas().TimedOut(timeout, now);
  std::ranges::copy(standbys_.feeds().TimedOut(timeout, now), std::back_inserter(silent));
  for (const ClientId id : silent) {
    state().log.Warning("Disconnecting timedout replica (streaming sync): {}", Describe(id));
    Drop(id, entries_.at(id.value));
  }
  for (auto& [number, entry] : entries_) {
    const ClientId id{number};
    if (entry.gone) continue;
    const bool stuck =
        entry.phase == Phase::kCopy && !entry.idle && now - entry.last_progress > timeout;
    if (stuck || (entry.phase == Phase::kAwaitAck && IsSilent(id, entry, now))) {
      state().log.Warning("Disconnecting timedout replica (full sync): {}", Describe(id));
      Drop(id, entry);
    } else if (entry.phase == Phase::kRefused && now - entry.last_progress > kFarewell) {
      Drop(id, entry);
    } else if (entry.payload != nullptr && entry.payload->failed()) {
      Drop(id, entry);
    } else {
      CheckLimits(id, entry, now);
    }
  }
  if (!copying_ && CopyIsDue(now)) StartCopy();
}

// It has the copy, and says while it loads that it lives, with a line feed each second. Who takes nothing but the copy does not.
bool FeedDirectory::IsSilent(ClientId id, const Entry& entry, Instant now) const {
  const Replica* const replica = Find(id);
  if (replica == nullptr || replica->state == ReplicaState::kSnapshotDone) return false;
  return now - std::max(entry.last_progress, replica->last_ack) >
         Duration::Seconds(node_.state(0).options().repl_timeout);
}

void FeedDirectory::CheckLimits(ClientId id, Entry& entry, Instant now) {
  const config::Options& options = state().options();
  PollSpool(entry);
  size_t unread = stream_.Buffered(id);
  // Valkey: so too, a limit below the backlog's size would end replicas for bytes that are kept anyway.
  if (unread <= static_cast<size_t>(options.repl_backlog_size)) unread = 0;
  const auto verdict = entry.limiter.Check(unread, options, config::kReplicaClient, now);
  if (verdict == OutputLimiter::Verdict::kFine) return;
  ++state().stats.output_buffer_limit_disconnections;
  state().log.Warning(
      "Replica {} scheduled to be closed ASAP for overcoming of output buffer limits.",
      Describe(id));
  Drop(id, entry);
}

bool FeedDirectory::SlowsWrites(ClientId id) {
  if (IsStandby(id)) return false;  // F3
  const Replica* const replica = Find(id);
  if (replica == nullptr || replica->state != ReplicaState::kOnline || replica->in_sync)
    return true;
  // A replica that has not acknowledged yet may still be loading.
  if (replica->acked < 0 && replica->facts.acknowledges) return true;
  return replica->promotable && state().options().repl_throttling_enabled;
}

void FeedDirectory::ListHeld(std::vector<HeldBuffer>* held) {
  size_t shared_bytes = stream_.backlog().limit_bytes();
  // Early enough to know a stalled replica before writes would wait.
  size_t most = shared_bytes / 4;
  for (auto& [id, entry] : entries_) PollSpool(entry);
  for (const bool slows_writes : {true, false}) {
    Entry* slowest = nullptr;
    for (auto& [id, entry] : entries_) {
      const size_t buffered = stream_.Buffered(entry.id);
      if (buffered > most && SlowsWrites(entry.id) == slows_writes)
        std::tie(most, slowest) = std::pair(buffered, &entry);
    }
    if (slowest == nullptr) continue;
    held->push_back(HeldBy(*slowest, shared_bytes));
    held->back().slows_writes = slows_writes;
    shared_bytes = std::max(shared_bytes, most);
  }
}

HeldBuffer FeedDirectory::HeldBy(Entry& entry, size_t shared_bytes) {
  const size_t buffered = stream_.Buffered(entry.id);
  HeldBuffer buffer;
  buffer.bytes = buffered - std::min(buffered, shared_bytes);
  buffer.reader = fmt::format("replica {}", entry.id.value);
  buffer.taken_bytes = entry.taken_bytes;
  buffer.release = [this, &entry] {
    std::string name = entry.gone ? "" : "replica " + Describe(entry.id);
    Drop(entry.id, entry);
    return name;
  };
  const Replica* const replica = Find(entry.id);
  if (replica == nullptr || replica->state == ReplicaState::kOnline) return buffer;
  if (entry.spool != nullptr) buffer.taken_bytes += entry.spool->written_bytes();
  const bool is_copying = copying_ && entry.phase != Phase::kAwaitAck;
  buffer.full_sync = {.queued_bytes = buffered, .done = is_copying ? CopyProgress() : 1};
  // Its copy may still be on its way to a file, or go over a connection of its own.
  if (is_copying) buffer.taken_bytes += node_.snapshots().progress().bytes_written;
  if (replica->state != ReplicaState::kLoadsInParallel) return buffer;
  const auto channel = entries_.find(replica->facts.copy_client.value);
  if (channel != entries_.end()) buffer.taken_bytes += channel->second.taken_bytes;
  return buffer;
}

std::string FeedDirectory::DropSlowestReader(const SnapshotPayload& payload) {
  std::optional<ClientId> slowest;
  uint64_t least = UINT64_MAX;
  for (const auto& [id, entry] : entries_) {
    if (entry.payload.get() != &payload || payload.read_bytes(entry.reader) >= least) continue;
    least = payload.read_bytes(entry.reader);
    slowest = ClientId{id};
  }
  if (!slowest) return "";
  std::string name = "replica " + Describe(*slowest);
  Drop(*slowest, entries_.at(slowest->value));
  return name;
}

void FeedDirectory::SendKeepAlives() {
  for (auto& [id, entry] : entries_) {
    if (entry.phase != Phase::kWaitCopy || entry.gone) continue;
    entry.keep_alive_due = true;
    Wake(entry);
  }
}

bool FeedDirectory::KnowsCopyClient(ClientId id) const {
  const auto& all = stream_.replicas().all();
  const auto found = all.find(id.value);
  return found != all.end() && found->second.facts.rdb_channel && stream_.HasFeed(id);
}

size_t FeedDirectory::waiting_for_main_channel() const {
  size_t count = 0;
  for (const auto& [id, entry] : entries_) count += KnowsCopyClient(ClientId{id}) ? 1 : 0;
  return count;
}

}  // namespace norn::net
