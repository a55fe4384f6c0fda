// The full syncs of FeedDirectory: which feeds share a snapshot, and how it reaches them.

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_sink.h"
#include "engine/persist/rdb_format.h"
#include "net/replication/feed_directory.h"
#include "net/replication/role_state.h"

namespace norn::net {
namespace {

constexpr int kOwnRdbVersion = 11;
constexpr size_t kFilePieceBytes = size_t{256} * 1024;

}  // namespace

bool FeedDirectory::AwaitsCut(const Entry& entry) {
  return entry.phase == Phase::kWaitCopy && !entry.gone && !entry.has_cut;
}

bool FeedDirectory::CopyIsDue(Instant now) const {
  if (!FenceAllowsFullSync(node_.state(0).fence, now)) return false;
  const config::Options& options = node_.state(0).options();
  Duration delay =
      options.repl_diskless_sync ? Duration::Seconds(options.repl_diskless_sync_delay) : Duration{};
  // The delay lets replicas share a copy, and the controller sends all of a shard's at once.
  if (options.elastic_shards.on()) delay = std::min(delay, Duration::Millis(200));
  int64_t waiting = 0;
  bool waited = false;
  for (const auto& [id, entry] : entries_) {
    if (!AwaitsCut(entry)) continue;
    ++waiting;
    waited = waited || now - entry.since >= delay || !entry.marked;
  }
  const int64_t enough = options.repl_diskless_sync_max_replicas;
  return waited || (enough > 0 && waiting >= enough);
}

void FeedDirectory::StartCopy() {
  std::vector<ClientId> ids;
  bool on_disk = !state().options().repl_diskless_sync;
  CopyContent content = CopyContent::kAll;
  bool new_redis = false;
  const bool for_standbys = std::ranges::none_of(entries_, [](const auto& feed) {  // F5
    return AwaitsCut(feed.second) && !feed.second.is_standby;
  });
  for (auto& [id, entry] : entries_) {
    if (!AwaitsCut(entry) || entry.is_standby != for_standbys) continue;
    // One copy serves those who want the same; the others wait for the next.
    const Replica* replica = Find(ClientId{id});
    const CopyContent wanted = replica != nullptr ? replica->facts.content : content;
    const bool is_new_redis = replica != nullptr && IsNewRedis(replica->facts);
    if (ids.empty()) std::tie(content, new_redis) = std::tuple(wanted, is_new_redis);
    if (wanted != content || is_new_redis != new_redis) continue;
    ids.push_back(ClientId{id});
    entry.has_cut = true;
    on_disk = on_disk || !entry.marked;
  }
  copying_ = true;
  copies_to_file_ = on_disk;
  file_sent_.reset();
  SpawnFiber(node_.env().executor(), [this, ids = std::move(ids), on_disk, content] {
    RunCopy(ids, on_disk, content);
    copying_ = false;
  });
}

double FeedDirectory::CopyProgress() const {
  if (file_sent_) return (1 + *file_sent_) / 2;
  const SnapshotProgress snapshot = node_.snapshots().progress();
  const double written =
      static_cast<double>(snapshot.keys_done + 1) / static_cast<double>(snapshot.keys_total + 1);
  return std::min(written, 1.0) / (copies_to_file_ ? 2 : 1);
}

void FeedDirectory::RunCopy(std::vector<ClientId> ids, bool on_disk, CopyContent content) {
  if (!stream_.active()) {
    stream_.Activate();
    // Writes so far may not have moved the offset, and the replica must be ahead of an earlier snapshot.
    if (state().options().cluster_enabled && !state().options().appendonly) stream_.AppendPing();
    host_.SetJournaling(true);
    state().log.Notice("Replication backlog created, my new replication IDs are '{}' and '{}'",
                       stream_.lineage().id(), stream_.lineage().id2());
  }
  const int written = static_cast<int>(state().options().rdb_write_version);
  int rdb_version = kOwnRdbVersion;
  for (const ClientId id : ids) {
    const Replica* replica = Find(id);
    if (replica == nullptr) continue;
    if (IsNewRedis(replica->facts)) {  // so are all of them
      rdb_version = persist::kRdbVersionRedisMax;
      break;
    }
    rdb_version = std::min(rdb_version, RdbVersionFor(replica->facts.version, kOwnRdbVersion));
    // Redis 6 tells no version, like 7.0, and is known by the option alone.
    if (replica->facts.version == 0) rdb_version = std::min(rdb_version, written);
  }
  state().log.Notice("Starting a full synchronization of {} replicas, target: {}", ids.size(),
                     on_disk ? "a file" : "memory");
  const Instant begun = Now();
  const bool for_standbys = IsStandby(ids.front());
  const absl::Status status = on_disk ? CopyThroughDisk(ids, rdb_version, content)
                                      : CopyThroughMemory(ids, rdb_version, content);
  if (status.ok()) {
    state().log.Notice("Full synchronization snapshot {} in {} ms",
                       for_standbys ? "written" : "sent", (Now() - begun).millis());
    return;
  }
  if (!absl::IsUnimplemented(status)) {  // else each refusal is logged already
    state().log.Warning("Full synchronization of replicas failed: {}", MessageOf(status));
  }
  DropUnserved(ids);
}

void FeedDirectory::DropUnserved(const std::vector<ClientId>& ids) {
  for (const ClientId id : ids) {
    const auto found = entries_.find(id.value);
    const bool served = found == entries_.end() || found->second.phase == Phase::kAwaitAck ||
                        found->second.phase == Phase::kStream ||
                        found->second.phase == Phase::kRefused;
    if (!served) Drop(id, found->second);
  }
}

std::string FeedDirectory::WhyUnreadable(std::string_view key) {
  constexpr size_t kShownBytes = 128;
  return fmt::format(
      "the hash {} has fields with deadlines, which this replica cannot read: set "
      "rdb-write-version 12 if it is Redis 8, upgrade it (Valkey 9.0, or this norn), or remove "
      "the deadlines (HPERSIST)",
      QuoteWord(key.substr(0, kShownBytes)));
}

bool FeedDirectory::ReadsFieldDeadlines(const ReplicaFacts& facts) const {
  return norn::ReadsFieldDeadlines(facts.version) || IsNewRedis(facts);
}

bool FeedDirectory::IsNewRedis(const ReplicaFacts& facts) const {
  return facts.version == 0 &&
         node_.state(0).options().rdb_write_version == persist::kRdbVersionRedisMax;
}

absl::Status FeedDirectory::RefuseOldReaders(const std::string& key, std::vector<ClientId>& ids) {
  const auto refuse = [&](ClientId id) {
    const auto found = entries_.find(id.value);
    if (found == entries_.end() || found->second.gone) return true;
    const Replica* replica = Find(id);
    if (replica == nullptr || ReadsFieldDeadlines(replica->facts)) return false;
    const std::string why = WhyUnreadable(key);
    state().log.Warning("Cannot synchronize replica {}: {}", Describe(id), why);
    Entry& entry = found->second;
    entry.preamble = fmt::format("-ERR {}\r\n", why);
    entry.phase = Phase::kRefused;
    entry.last_progress = Now();
    Wake(entry);
    return true;
  };
  std::erase_if(ids, refuse);
  return ids.empty() ? absl::UnimplementedError("no replica can read the data") : absl::OkStatus();
}

// Who waited is given its line and its place in the stream; the copy's own bytes follow by Attach.
SnapshotPlace FeedDirectory::Cut(const std::vector<ClientId>& ids) {
  SnapshotPlace place;
  place.id = stream_.lineage().id();
  place.offset = stream_.offset();
  if (stream_.following() && stream_.stream_db()) place.stream_db = stream_.stream_db()->value;
  for (const ClientId id : ids) {
    const auto found = entries_.find(id.value);
    if (found == entries_.end() || found->second.gone) continue;
    Entry& entry = found->second;
    Replica* replica = Find(id);
    entry.preamble =
        replica->facts.rdb_channel ? stream_.EndOffsetLine(id) : stream_.FullSyncLine();
    // Who asks with SYNC knows no histories: the copy's length is the first thing that it reads.
    if (!replica->facts.acknowledges) entry.preamble.clear();
    if (!replica->facts.snapshot_only || replica->facts.rdb_channel) {
      stream_.StartFeed(id, place.offset);
    }
  }
  return place;
}

void FeedDirectory::WakeReadersOf(const SnapshotPayload& payload) {
  for (auto& [id, entry] : entries_) {
    if (entry.payload.get() == &payload) Wake(entry);
  }
}

void FeedDirectory::Attach(ClientId id, const std::shared_ptr<SnapshotPayload>& payload,
                           std::string header) {
  const auto found = entries_.find(id.value);
  if (found == entries_.end() || found->second.gone) return;
  Entry& entry = found->second;
  entry.preamble += header;
  entry.payload = payload;
  entry.reader = payload->AddReader();
  entry.phase = Phase::kCopy;
  entry.last_progress = Now();
  TableOf(id).SetState(id, ReplicaState::kSendSnapshot, Now());
  Wake(entry);
}

absl::Status FeedDirectory::CopyThroughMemory(std::vector<ClientId> ids, int rdb_version,
                                              CopyContent content) {
  const uint64_t a = marks_.Next();
  const uint64_t b = marks_.Next();
  const uint64_t c = marks_.Next();
  const std::string mark = ReplicationIdFrom(a, b, c);
  const auto payload = std::make_shared<SnapshotPayload>(node_.env().executor(), mark);
  payload->SetWake([this, raw = payload.get()] { WakeReadersOf(*raw); });
  payload->SetDrop([this, raw = payload.get()] { return DropSlowestReader(*raw); });
  const auto at_cut = [&] {
    const SnapshotPlace place = Cut(ids);
    for (const ClientId id : ids) Attach(id, payload, fmt::format("$EOF:{}\r\n", mark));
    return place;
  };
  const auto at_timed_hash = [&](const std::string& key) { return RefuseOldReaders(key, ids); };
  const absl::Status status =
      host_.WriteSnapshot(rdb_version, content, at_cut, at_timed_hash, *payload);
  payload->End(status.ok());
  return status;
}

absl::Status FeedDirectory::CopyThroughDisk(std::vector<ClientId> ids, int rdb_version,
                                            CopyContent content) {
  const std::string path = fmt::format("{}/temp-repl-{}-{}.rdb", state().options().dir,
                                       node_.env().Stats().pid, ++copies_);
  env::Disk& disk = node_.env().disk();
  auto file = disk.Open(path, env::OpenMode::kCreateOrTrim);
  if (!file.ok()) return file.status();
  persist::FileSink sink(**file);
  absl::Status status = host_.WriteSnapshot(
      rdb_version, content, [&] { return Cut(ids); },
      [&](const std::string& key) { return RefuseOldReaders(key, ids); }, sink);
  if (status.ok()) status = sink.Flush();
  if (status.ok() && std::ranges::any_of(ids, std::bind_front(&FeedDirectory::IsStandby, this))) {
    SpawnFiber(node_.env().executor(), [this, ids, path] { SendFileToStandbys(ids, path); });
    return status;
  }
  if (status.ok()) status = SendFile(ids, path);
  disk.Remove(path).IgnoreError();
  return status;
}

// Each standby reads the file by itself, so that a slow one delays no other.
void FeedDirectory::SendFileToStandbys(const std::vector<ClientId>& ids, const std::string& path) {
  const auto senders = std::make_shared<size_t>(ids.size());
  const Instant deadline = Now() + Duration::Seconds(state().options().repl_timeout);
  const bool is_committed = sync_.AwaitCommitted(deadline);
  for (const ClientId id : ids) {
    SpawnFiber(node_.env().executor(), [this, id, path, senders, is_committed] {
      const absl::Status status =
          is_committed ? SendFile({id}, path) : absl::AbortedError("its writes are not committed");
      if (!status.ok()) {
        state().log.Warning("The snapshot for a standby was not sent: {}", MessageOf(status));
        DropUnserved({id});
      }
      if (--*senders == 0) node_.env().disk().Remove(path).IgnoreError();
    });
  }
}

absl::Status FeedDirectory::SendFile(const std::vector<ClientId>& ids, const std::string& path) {
  auto file = node_.env().disk().Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  const auto size = (*file)->Size();
  if (!size.ok()) return size.status();
  const auto payload = std::make_shared<SnapshotPayload>(node_.env().executor(), "");
  payload->SetWake([this, raw = payload.get()] { WakeReadersOf(*raw); });
  for (const ClientId id : ids) {
    const auto found = entries_.find(id.value);
    if (found != entries_.end()) found->second.marked = false;
    Attach(id, payload, fmt::format("${}\r\n", *size));
  }
  const bool is_for_replicas = !IsStandby(ids.front());
  std::string piece(kFilePieceBytes, '\0');
  absl::Status status;
  for (uint64_t at = 0; at < *size && status.ok();) {
    const auto read = (*file)->Read(at, piece);
    status = read.status();
    if (!status.ok()) break;
    if (*read == 0) status = absl::DataLossError(path + ": shorter than it was");
    at += *read;
    if (is_for_replicas) file_sent_ = static_cast<double>(at) / static_cast<double>(*size);
    if (*read > 0) status = payload->Write(std::string_view(piece).substr(0, *read));
  }
  payload->End(status.ok());
  return status;
}

}  // namespace norn::net
