#pragma once
// The one stream of changes that a node has, for its replicas: bytes with offsets (backlog), the history they belong to
// (lineage), who reads them (replica table). A primary writes the stream itself, from its effects; a replica repeats its
// primary's, byte for byte, so that offsets mean the same all along a chain.
//
//   P1  Every byte counts: effects, SELECT, PING, GETACK. offset() grows by exactly what is appended.
//   P2  A stream that replicas can join is active: it has a backlog and an id made when it became active. While it is not,
//       nobody can resume in it, so nothing is stored.
//   P3  A replica starts a stream behind a full copy with no database selected: the next effect selects one anew. A partial
//       one goes on with the database that it had.
//
// Pure: no I/O, no clock. Belongs to executor 0.

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <utility>
#include "engine/base/ids.h"
#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "engine/replication/backlog.h"
#include "engine/replication/lineage.h"
#include "engine/replication/offset.h"
#include "engine/replication/redis_spans.h"
#include "engine/replication/replica_table.h"
#include "engine/replication/resume.h"
#include "engine/replication/term_history.h"

namespace norn {

struct SyncAnswer {
  enum class Kind : uint8_t { kContinue, kFull, kDualChannel };
  Kind kind = Kind::kFull;
  // The line to send; empty for kFull, whose line is known when the copy's cut is made (FullSyncLine).
  std::string line;
};

class PrimaryStream {
 public:
  PrimaryStream(size_t backlog_bytes, Prng ids);

  // ---- the stream ----
  bool active() const { return active_; }
  // This node is a replica: the stream is its primary's.
  bool following() const { return following_; }
  StreamOffset offset() const { return backlog_.end(); }
  const Lineage& lineage() const { return lineage_; }
  const Backlog& backlog() const { return backlog_; }
  ReplicaTable& replicas() { return replicas_; }
  const ReplicaTable& replicas() const { return replicas_; }
  // The database that the stream stands in; none: the next effect selects.
  std::optional<DbIndex> stream_db() const { return stream_db_; }
  // Where the data stands, for this node's files. It is the loaded point until the id that RestoreAsPrimary drew is in use.
  ResumePoint resume_point() const;
  // Returns resume_point() for a snapshot that is cut now.
  ResumePoint CutSnapshot();
  // Returns the replication id of a snapshot that has the writes up to `end`: that of the last snapshot if it has them, because a new
  // term changes the id without a write. Otherwise the present id.
  std::string SnapshotIdFor(StreamOffset end) const;
  // The data has a change that the stream lacks, so a restart must not resume. It ends with a full sync or a history without a past.
  bool diverged() const { return diverged_; }
  void MarkDiverged() {
    diverged_ = true;
    ++divergences_;
  }
  // How often that has happened in this process.
  uint64_t divergences() const { return divergences_; }

  // Whole commands of one database, none of them SELECT, in the one total order of the node. A replica's own writes are not part
  // of the stream that it repeats: while this node follows another, nothing happens.
  void Append(DbIndex db, std::string_view resp);
  // What came from this node's own primary, cut where commands and transactions end; `db` is the one selected behind it.
  void AppendFromPrimary(std::string_view bytes, DbIndex db);
  void AppendPing() { AppendRaw("*1\r\n$4\r\nPING\r\n"); }
  void AppendGetAck();

  // Called when bytes arrive after ArmWake; once for each arming.
  void SetWake(std::function<void()> wake) { wake_ = std::move(wake); }
  void ArmWake() { wake_armed_ = true; }

  // ---- histories ----
  // Becomes active, under a new id without a past (P2). Requires: not active.
  void Activate();
  // No replica for long, or a new past: the id changes so that nobody resumes over the gap.
  void Deactivate();
  // A snapshot or log was loaded at the start that says where in which history it stands. As a primary this node goes on under
  // a new id. Requires: not active.
  void RestoreAsPrimary(const ResumePoint& point);
  void RestoreAsReplica(const ResumePoint& point);
  // The data was loaded as of that offset, of a history that is not resumed: offsets go on from there. Requires: not active.
  void StartAt(StreamOffset at);
  // This node was a replica and goes on as a primary, under a new id. Requires: following. Replicas must be disconnected to learn the new id.
  void Promote();
  // This node was a primary and will follow another: it keeps its place, so that it may resume there: at resume_point().
  void Demote();
  // An empty id: a primary without ids (SYNC), whose stream nobody can resume.
  // This node, as a replica, holds a full copy of its primary at `at`, where `db` is selected. Replicas must be disconnected before.
  void AdoptFullCopy(std::string primary_id, StreamOffset at, DbIndex db);
  // The data here is no state of the primary's any more: it gets a history of its own, at the same offset. Requires: following.
  // Replicas must be disconnected before.
  void LeaveHistory();
  // +CONTINUE from this node's primary. True: the id changed, so replicas must be disconnected.
  bool AdoptContinue(std::string_view primary_id);

  // ---- the stream of Redis ----

  const RedisSpans& redis_spans() const { return redis_spans_; }
  // The stream goes on as `next` says. True: that is a change, so replicas must be disconnected to learn it.
  bool ContinueRedisSpans(const RedisSpans& next);
  // The stream before `end` has a write of Redis that a replica without RedisSpans would apply with another result.
  void NoteTranslated(StreamOffset end, std::string command);
  // Returns the name of such a write if the replica would misread the stream from `at` on, and else nothing.
  std::string_view MisreadCommand(const ReplicaFacts& facts, StreamOffset at) const;

  // ---- terms; in a cluster only ----

  const TermHistory& terms() const { return terms_; }
  // Call at the moment when the data is loaded or replaced, or a primary lets it resume.
  void SetTerms(TermHistory terms) { terms_ = std::move(terms); }
  // This node leads from the present offset on. Its own stream gets a new id. Replicas must be disconnected to learn the entry.
  void BeginTerm(std::string_view shard, TermEntry entry);

  // ---- replicas ----
  // Requires: active for kContinue, which it checks itself. Never changes anything.
  SyncAnswer Answer(const SyncRequest& request, const ReplicaFacts& facts) const;
  // For the log. Requires: Answer is not kContinue.
  std::string WhyNoResume(const SyncRequest& request) const;
  // "+FULLRESYNC <id> <offset>\r\n" for a copy whose cut is here and now. Forces SELECT when this node is a primary (P3).
  std::string FullSyncLine();
  // "$ENDOFF:<offset> <id> <db> <client>\r\n" for the copy's own connection (dual channel).
  std::string EndOffsetLine(ClientId client);

  // The replica will read the stream from `at` on; what it has not read is kept. Requires: backlog().Contains(at).
  void StartFeed(ClientId id, StreamOffset at);
  bool HasFeed(ClientId id) const { return feeds_.count(id.value) > 0; }
  // Copies what comes next for it and moves on; 0: nothing new. Requires that it has read its spool.
  size_t ReadFeed(ClientId id, std::span<char> out);
  // The bytes that it has not read, in the backlog and in its spool.
  size_t Unread(ClientId id) const;
  // Where the part of those bytes begins that the backlog keeps. The stream's end if there is no such feed.
  StreamOffset BufferedFrom(ClientId id) const;
  size_t Buffered(ClientId id) const { return static_cast<size_t>(offset() - BufferedFrom(id)); }
  // Records that a spool has taken the first `bytes` of that part, which the backlog need not keep any more.
  void NoteSpooled(ClientId id, size_t bytes);
  // Records that the replica has read `bytes` from its spool.
  void NoteUnspooled(ClientId id, size_t bytes);
  void StopFeed(ClientId id);  // idempotent

  void SetBacklogBytes(size_t bytes) { backlog_.SetLimit(bytes); }
  // Backlog::Retain. A stream that retains bytes does not expire.
  void Retain(StreamOffset from, size_t bytes_max) { backlog_.Retain(from, bytes_max); }
  // The last replica left `ttl` ago; zero: never.
  bool BacklogExpired(Duration ttl, Instant now) const;

  // INFO replication from "master_replid" on.
  std::string InfoLines() const;

 private:
  struct Feed {
    Backlog::HoldId hold;
    size_t spooled_bytes = 0;  // unread, directly before the hold
  };

  void AppendRaw(std::string_view bytes);
  std::string NewId();
  bool IsAtRestoredPoint() const { return restored_ && restored_->offset == offset(); }

  Prng ids_;
  bool active_ = false;
  bool following_ = false;
  bool diverged_ = false;
  uint64_t divergences_ = 0;
  std::optional<ResumePoint> restored_;  // by RestoreAsPrimary, while no replica knows the new id
  std::optional<ResumePoint> last_cut_;  // of the last snapshot, until the data is replaced
  Backlog backlog_;
  Lineage lineage_;
  TermHistory terms_;
  RedisSpans redis_spans_;
  StreamOffset translated_end_ = 0;
  std::string translated_command_;
  bool id_is_unused_ = false;  // Promote drew it, and no term has begun since
  ReplicaTable replicas_;
  std::optional<DbIndex> stream_db_;
  std::map<uint64_t, Feed> feeds_;
  std::function<void()> wake_;
  bool wake_armed_ = false;
};

}  // namespace norn
