#include "engine/replication/primary.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/cover.h"

namespace norn {
namespace {

std::string IdFrom(Prng& prng) {
  const uint64_t a = prng.Next();
  const uint64_t b = prng.Next();
  const uint64_t c = prng.Next();
  return ReplicationIdFrom(a, b, c);
}

std::string SelectCommand(DbIndex db) {
  const std::string number = std::to_string(db.value);
  return fmt::format("*2\r\n$6\r\nSELECT\r\n${}\r\n{}\r\n", number.size(), number);
}

}  // namespace

PrimaryStream::PrimaryStream(size_t backlog_bytes, Prng ids)
    : ids_(ids), backlog_(backlog_bytes), lineage_(IdFrom(ids_)) {}

std::string PrimaryStream::NewId() { return IdFrom(ids_); }

// ---- the stream ----

ResumePoint PrimaryStream::resume_point() const {
  if (IsAtRestoredPoint()) return *restored_;
  return {.id = lineage_.id(), .offset = offset(), .db = stream_db_.value_or(DbIndex{0})};
}

ResumePoint PrimaryStream::CutSnapshot() { return *(last_cut_ = resume_point()); }

std::string PrimaryStream::SnapshotIdFor(StreamOffset end) const {
  return last_cut_ && end <= last_cut_->offset ? last_cut_->id : resume_point().id;
}

void PrimaryStream::Append(DbIndex db, std::string_view resp) {
  if (following_) return;
  if (active_ && stream_db_ != db) {
    stream_db_ = db;
    AppendRaw(SelectCommand(db));
  }
  AppendRaw(resp);
}

void PrimaryStream::AppendFromPrimary(std::string_view bytes, DbIndex db) {
  CHECK(following_);
  stream_db_ = db;
  AppendRaw(bytes);
}

void PrimaryStream::AppendGetAck() {
  AppendRaw("*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n");
}

void PrimaryStream::AppendRaw(std::string_view bytes) {
  if (!active_) {
    // P2: only the place moves, for those who ask how much was synced since.
    backlog_.Start(offset() + static_cast<StreamOffset>(bytes.size()));
    return;
  }
  backlog_.Append(bytes);
  if (wake_armed_ && wake_) {
    wake_armed_ = false;
    wake_();
  }
}

// ---- histories ----

void PrimaryStream::Activate() {
  CHECK(!active_);
  lineage_.Renew(NewId());
  backlog_.Start(offset());
  active_ = true;
  diverged_ = false;
  stream_db_.reset();
}

void PrimaryStream::Deactivate() {
  CHECK(feeds_.empty());
  lineage_.Renew(NewId());
  backlog_.Start(offset());
  active_ = false;
  restored_.reset();
  last_cut_.reset();
  stream_db_.reset();
}

void PrimaryStream::RestoreAsPrimary(const ResumePoint& point) {
  RestoreAsReplica(point);
  Promote();
  restored_ = point;
}

void PrimaryStream::RestoreAsReplica(const ResumePoint& point) {
  CHECK(!active_);
  lineage_.Adopt(point.id);
  backlog_.Start(point.offset);
  active_ = following_ = true;
  diverged_ = false;
  stream_db_ = point.db;
}

void PrimaryStream::StartAt(StreamOffset at) {
  CHECK(!active_);
  backlog_.Start(at);
}

void PrimaryStream::Promote() {
  CHECK(following_);
  following_ = false;
  lineage_.Promote(NewId(), offset());
  ContinueRedisSpans(RedisSpans());
  translated_end_ = std::min(translated_end_, offset());  // an open transaction is dropped
  terms_.Seal(offset());
  id_is_unused_ = true;
  // Valkey: so too; replicas that resume here may stand in another database than the next effect.
  stream_db_.reset();
}

void PrimaryStream::Demote() {
  if (!active_) Activate();
  // No other node knows the new id, and the next primary may know the loaded one.
  if (IsAtRestoredPoint()) {
    lineage_.Adopt(restored_->id);
    stream_db_ = restored_->db;
  }
  restored_.reset();
  following_ = true;
}

void PrimaryStream::AdoptFullCopy(std::string primary_id, StreamOffset at, DbIndex db) {
  CHECK(following_);
  CHECK(feeds_.empty());
  lineage_.Adopt(primary_id.empty() ? NewId() : std::move(primary_id));
  backlog_.Start(at);
  redis_spans_ = RedisSpans();
  translated_end_ = 0;
  last_cut_.reset();
  active_ = true;
  diverged_ = false;
  stream_db_ = db;
}

void PrimaryStream::LeaveHistory() {
  CHECK(following_);
  CHECK(feeds_.empty());
  lineage_.Renew(NewId());
  terms_.Invalidate();
  last_cut_.reset();
  backlog_.Start(offset());
}

bool PrimaryStream::AdoptContinue(std::string_view primary_id) {
  if (primary_id.empty() || primary_id == lineage_.id()) return false;
  lineage_.FollowRename(std::string(primary_id), offset());
  return true;
}

bool PrimaryStream::ContinueRedisSpans(const RedisSpans& next) {
  redis_spans_.DropBefore(backlog_.begin());
  return redis_spans_.ContinueWith(offset(), next);
}

void PrimaryStream::NoteTranslated(StreamOffset end, std::string command) {
  translated_end_ = end;
  translated_command_ = std::move(command);
}

// A replica that tells no version is Redis or a tool, and reads Redis' commands as Redis does.
std::string_view PrimaryStream::MisreadCommand(const ReplicaFacts& facts, StreamOffset at) const {
  if (at >= translated_end_ || facts.capa_redis_spans || facts.version == 0) return {};
  return translated_command_;
}

void PrimaryStream::BeginTerm(std::string_view shard, TermEntry entry) {
  entry.first_offset = offset();
  terms_.Append(shard, entry);
  if (following_ || !active_) return;
  // The second id stays that which replicas have.
  if (std::exchange(id_is_unused_, false) || IsAtRestoredPoint()) return lineage_.Rename(NewId());
  lineage_.Promote(NewId(), offset());
}

// ---- replicas ----

SyncAnswer PrimaryStream::Answer(const SyncRequest& request, const ReplicaFacts& facts) const {
  if (!request.psync) return {SyncAnswer::Kind::kFull, ""};
  const bool resumable = active_ &&
                         lineage_.IsPrefix(request.id, request.at) &&  // continue_along_history
                         backlog_.Contains(request.at) && MisreadCommand(facts, request.at).empty();
  if (resumable) {
    if (request.id != lineage_.id()) NORN_COVER("resume_other_history");
    std::string line = facts.capa_psync2 ? "+CONTINUE " + lineage_.id() : "+CONTINUE";
    if (facts.capa_psync2 && facts.capa_redis_spans && redis_spans_.HasRedisFrom(request.at)) {
      line += " " + redis_spans_.Text();
    }
    return {SyncAnswer::Kind::kContinue, line + "\r\n"};
  }
  if (active_ && request.id == lineage_.id()) NORN_COVER("resume_too_old");
  if (facts.capa_dual_channel) return {SyncAnswer::Kind::kDualChannel, "+DUALCHANNELSYNC\r\n"};
  return {SyncAnswer::Kind::kFull, ""};
}

std::string PrimaryStream::WhyNoResume(const SyncRequest& request) const {
  const bool is_current = request.id == lineage_.id();
  if (!active_ || (!is_current && request.id != lineage_.id2())) {
    return "its replication ID is unknown here";
  }
  const StreamOffset shared = is_current ? offset() : lineage_.second_end();
  if (request.at > shared) {
    return fmt::format("it is at offset {}, and this node has that history only up to {}",
                       request.at, shared);
  }
  return fmt::format("it is at offset {}, and the backlog (repl-backlog-size) begins at {}",
                     request.at, backlog_.begin());
}

std::string PrimaryStream::FullSyncLine() {
  CHECK(active_);
  restored_.reset();
  if (!following_) stream_db_.reset();  // P3
  return fmt::format("+FULLRESYNC {} {}\r\n", lineage_.id(), offset());
}

std::string PrimaryStream::EndOffsetLine(ClientId client) {
  CHECK(active_);
  restored_.reset();
  const uint32_t db = stream_db_ && following_ ? stream_db_->value : 0;
  if (!following_) stream_db_.reset();  // P3
  return fmt::format("$ENDOFF:{} {} {} {}\r\n", offset(), lineage_.id(), db, client.value);
}

void PrimaryStream::StartFeed(ClientId id, StreamOffset at) {
  CHECK(active_);
  restored_.reset();
  const bool added = feeds_.emplace(id.value, Feed{.hold = backlog_.Hold(at)}).second;
  CHECK(added);
}

size_t PrimaryStream::ReadFeed(ClientId id, std::span<char> out) {
  const auto feed = feeds_.find(id.value);
  CHECK(feed != feeds_.end());
  CHECK(feed->second.spooled_bytes == 0);
  const StreamOffset at = backlog_.PositionOf(feed->second.hold);
  const size_t bytes = backlog_.Read(at, out);
  if (bytes > 0) backlog_.MoveHold(feed->second.hold, at + static_cast<StreamOffset>(bytes));
  return bytes;
}

size_t PrimaryStream::Unread(ClientId id) const {
  const auto feed = feeds_.find(id.value);
  if (feed == feeds_.end()) return 0;
  return static_cast<size_t>(offset() - backlog_.PositionOf(feed->second.hold)) +
         feed->second.spooled_bytes;
}

StreamOffset PrimaryStream::BufferedFrom(ClientId id) const {
  const auto feed = feeds_.find(id.value);
  return feed == feeds_.end() ? offset() : backlog_.PositionOf(feed->second.hold);
}

void PrimaryStream::NoteSpooled(ClientId id, size_t bytes) {
  Feed& feed = feeds_.at(id.value);
  backlog_.MoveHold(feed.hold, backlog_.PositionOf(feed.hold) + static_cast<StreamOffset>(bytes));
  feed.spooled_bytes += bytes;
}

void PrimaryStream::NoteUnspooled(ClientId id, size_t bytes) {
  Feed& feed = feeds_.at(id.value);
  CHECK(bytes <= feed.spooled_bytes);
  feed.spooled_bytes -= bytes;
}

void PrimaryStream::StopFeed(ClientId id) {
  const auto feed = feeds_.find(id.value);
  if (feed == feeds_.end()) return;
  backlog_.Release(feed->second.hold);
  feeds_.erase(feed);
}

bool PrimaryStream::BacklogExpired(Duration ttl, Instant now) const {
  return active_ && ttl.ns > 0 && replicas_.empty() && feeds_.empty() &&
         backlog_.retained_bytes_max() == 0 && now - replicas_.empty_since() > ttl;
}

std::string PrimaryStream::InfoLines() const {
  return fmt::format(
      "master_replid:{}\r\nmaster_replid2:{}\r\nmaster_repl_offset:{}\r\nsecond_repl_offset:{}\r\n"
      "repl_backlog_active:{}\r\nrepl_backlog_size:{}\r\nrepl_backlog_first_byte_offset:{}\r\n"
      "repl_backlog_histlen:{}\r\n",
      lineage_.id(), lineage_.id2(), offset(), lineage_.second_repl_offset(), active_ ? 1 : 0,
      backlog_.limit_bytes(), active_ ? backlog_.begin() + 1 : 0, active_ ? backlog_.size() : 0);
}

}  // namespace norn
