#pragma once
// The append-only log while the server runs: takes the bytes of executed writes, brings them to disk as the option appendfsync
// says, tells who asks how far it got, and changes its files under rewrites.
//
//                begin of the file written to
//                      |          synced          written              appended
//   ---- older files --[============|---------------|~~~~~~~~~~~~~~~~~~~~~|        positions, in bytes of the log's life
//                                     safe after a      in the kernel       only in memory
//                                     crash
//
// Two fibers of its own: the writer writes what was appended, in rounds (all that has come while the last round ran, so that
// under `always` one sync serves many writes), and changes the file; the syncer syncs. Each has a handle of its own on the file.
// AofEncoder produces the bytes, and AofStore creates the files and changes the manifest.
//
//   L1  synced <= written <= appended. synced and appended never fall. A byte at or above `synced` may be lost by a crash of the
//       machine, one below it is read back by LoadAof.
//   L2  Memory holds every byte from `synced` on (unless appendfsync is no, or syncs are suspended). So a sync that fails is
//       answered by writing those bytes again, never by syncing again: after a failed sync the kernel may have dropped them
//       and yet say that all is well. Where memory no longer has them, the failure is fatal.
//   L3  Bytes are written at the place where they belong, not "at the end": a write that failed half-way is written over. The
//       file is cut back at once all the same, for readers from outside.
//   L4  A file gets its first byte only when (a) every byte before it is synced in the file before, and (b) a durable manifest
//       names it. So only the last file with bytes in it can have a torn tail, which is what LoadAof relies on (T1).
//   L5  The order of a switch to a new file: drain and sync the old; create, empty and sync the new (its first line); sync the directory; store
//       the manifest. Of the end of a rewrite: sync the base; rename it into place (and the file of a log that is being
//       switched on); sync the directory; store the manifest; remove what is history; sync the directory; store the manifest
//       without it. A crash between any two leaves a manifest whose files are all there, and which describe the data.
//   L6  When storing a manifest fails, either may be in force. The log goes on as if the old were: the new one names the same
//       data (a switch adds a file without commands behind the last; a rewrite's base and increments stay in place). Names that it may
//       use are never used again.
//   L7  While the log is being switched on nothing of it counts as safe before the first rewrite's manifest is durable. Replies wait
//       for it from the moment in which that manifest may come into force, and it waits for what was answered before.
//   L8  Where the log was promised before it had a base, a primary's replies wait for all of that rewrite. If it fails, writes are
//       refused; only a log that is on by default lets the node serve without it until a later try succeeds.
//   L9  A file that fails is given up for a base that is written in full, or by GiveUpFile. The log is then as one that is being
//       switched on, and the old manifest stays in force.
//
// When the disk fails. Under `always` a failed write or sync is fatal (on_fatal): replies that others have seen cannot be taken
// back. Otherwise ok() is false and the caller refuses writes; the log tries again until it succeeds (L2, L3).
//
// Runs on: one executor. What parks says so.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/config/option_values.h"
#include "engine/env/env.h"
#include "engine/env/logger.h"
#include "engine/fiber/wait_queue.h"
#include "engine/persist/aof/aof_buffer.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/aof/aof_encoder.h"
#include "engine/persist/aof/aof_info.h"
#include "engine/persist/aof/aof_loader.h"
#include "engine/persist/aof/aof_position.h"
#include "engine/persist/aof/aof_rewrite_schedule.h"
#include "engine/persist/aof/aof_store.h"
#include "engine/persist/aof/unsynced_age.h"

namespace norn::persist {

struct AofOptions {
  config::AppendSync sync = config::AppendSync::kEverySecond;  // appendfsync
  bool no_sync_on_rewrite = false;                             // no-appendfsync-on-rewrite
  bool timestamps = false;                                     // aof-timestamp-enabled
  bool keep_history = false;                                   // aof-disable-auto-gc
  AofGrowthLimits growth = {};
  uint64_t unsynced_bytes_max = UINT64_MAX;  // under everysec, so many begin a sync early
  bool is_default = false;                   // the operator has not asked for the log (L8)
};

struct AofHooks {
  // The process must stop: what clients were or will be told cannot be kept. Called once; must not park.
  std::function<void(const absl::Status&)> on_fatal;
  // How long a write or sync took: "aof-write", "aof-fsync-always", ... May be empty.
  std::function<void(std::string_view event, Duration took)> on_latency;
  // synced() has grown. Must not park. May be empty.
  std::function<void()> on_synced = {};
};

class AofLog : public std::enable_shared_from_this<AofLog> {
 public:
  enum class State : uint8_t {
    kOff,
    kWaitRewrite,  // switched on, waiting for the first rewrite to succeed
    kOn,
  };

  // Off. Its fibers run on the current executor until the node ends, and keep the log alive. `env` and `logger` outlive it.
  static std::shared_ptr<AofLog> Start(env::Env& env, env::Logger& logger, AofNames names,
                                       const AofOptions& options, AofHooks hooks);
  ~AofLog();

  // Goes on with a log that was loaded (or a new one, when there was none and the data is empty). Parks. Requires: kOff.
  // After an error: still off; the caller exits.
  absl::Status Open(const AofLoadResult& loaded);

  // Where the log begins when it is switched on next; its manifest is read again. Requires: kOff, and no rewrite runs.
  void MoveTo(AofNames names);
  // kOff -> kWaitRewrite. Now the caller rewrites; the log is on once that succeeds. `was_promised`: L8; false for CONFIG SET.
  void TurnOn(bool was_promised = false);
  // L9: frees the bytes that wait for a failing file. Requires: kOn, and no rewrite runs.
  void GiveUpFile();
  // appendonly no: what was appended is written and synced if the disk can, then the log is off. A rewrite that runs is
  // aborted. Parks.
  void TurnOff();
  // Notes in the manifest, if there is one, that writes from now on are not in this log (AofManifest::ended). Parks.
  absl::Status MarkEnded();
  // Names the snapshots that have nothing which the data lacks (AofStore::SetSnapshots). A log that is on stores them. Otherwise
  // `otherwise` is noted in the manifest, if there is one. Parks.
  enum class Ending : uint8_t { kNone, kEnded, kSuperseded };
  absl::Status SetSnapshots(std::vector<SnapshotMark> snapshots, Ending otherwise);
  // Repeats that for a log that is on. Parks.
  absl::Status UpdateManifest();
  // False: the log is on, and storing them has failed.
  bool has_stored_snapshots() const { return state_ != State::kOn || store_.IsUpToDate(); }
  // Parks until the changes of the manifest that have begun, such as the removal of history, are over.
  void AwaitManifestIdle();

  void SetOptions(const AofOptions& options);
  // L8. A replica's data is safe at its primary.
  void SetReplica(bool is_replica);
  // A snapshot or rewrite begins or ends to be written: for no-appendfsync-on-rewrite. Calls come in pairs (DiskInUse).
  void SetDiskBusy(bool busy);

  // ---- appending ----

  // Adds whole commands, preceded by a SELECT and a timestamp where needed; MULTI and EXEC may come in calls of their own.
  // Returns the position behind them. Never parks. Ignored when the log is off, or waits for a rewrite that does not run.
  uint64_t Append(DbIndex db, std::string_view commands);

  // ---- the replication position (aof_position.h); nothing here parks ----

  // What is appended so far is the stream up to `position`. Causes no write: the line goes with the next commands or write round,
  // or with the round that waits for it.
  void NotePosition(AofPosition position);
  // Appends the position that was noted, unless it is appended already.
  void AppendPosition();
  // The data has changed, or is about to, in a way that the log and the stream need not both have. Replication does not resume from
  // later positions, until a rewrite that begins afterwards has ended.
  void MarkDiverged() { encoder_.MarkDiverged(); }
  // Commands were appended since the last position was noted, or a new file has begun.
  bool needs_position() const { return needs_position_; }
  // `source` is called before a write round and at the cut of a rewrite while needs_position(), and may call NotePosition. It
  // returns true if a position is about to follow. The round then waits briefly, so that a killed process leaves an exact one.
  void SetPositionSource(std::function<bool()> source) { position_source_ = std::move(source); }
  // Of the log that the start has loaded. nullopt: there was none.
  void set_loaded_end(AofEnd end) { loaded_end_ = std::move(end); }
  const std::optional<AofEnd>& loaded_end() const { return loaded_end_; }

  // ---- progress ----

  uint64_t appended() const { return buffer_.end(); }
  // What memory holds (L2).
  uint64_t held_bytes() const { return buffer_.end() - buffer_.begin(); }
  uint64_t written() const { return written_max_; }
  uint64_t synced() const { return state_ == State::kOn ? synced_ : synced_when_off_; }

  // Parks until every byte before `position` is written, or safe. Requires position <= appended(). FailedPrecondition: the log
  // is off, or was switched off meanwhile. DeadlineExceeded. DataLoss and others: the fatal error.
  absl::Status AwaitWritten(uint64_t position, Instant deadline);
  absl::Status AwaitSynced(uint64_t position, Instant deadline);

  // Parks until appendfsync lets a reply leave that depends on the bytes before `position`: `always`: when they are safe; `no`: when
  // they are written, and so outlive the process; `everysec`: likewise, and while no byte waits for a sync for over two seconds.
  // With the log off: at once.
  absl::Status AwaitAnswerable(uint64_t position);
  // Whether AwaitAnswerable would return Ok at once.
  bool Answerable(uint64_t position) const;

  // Writes and syncs all that is appended now, whatever the options. Parks. Ok when the log is not on.
  absl::Status Flush(Instant deadline);

  // False: the disk fails.
  bool ok() const { return write_ok_ && sync_ok_ && !dead_; }
  bool RefusesWrites() const;
  // L8: the node serves without this log for now.
  bool IsWaived() const { return LacksBase() && options_.is_default && has_base_failed_; }
  // L8: the log was promised, and waits for its first rewrite.
  bool LacksBase() const { return state_ == State::kWaitRewrite && was_promised_; }
  const absl::Status& last_error() const { return last_error_; }
  State state() const { return state_; }

  // ---- rewriting: Begin, then Finish or Abort ----

  // From this instant on appends go to a new file; the caller takes the data's state at this same instant and writes it as a base.
  // When off: does nothing but mark the rewrite. FailedPrecondition: a rewrite runs. After Ok, AwaitRewriteBegun is due.
  absl::Status CutForRewrite();
  // Parks until the new file is in force. An error, from the disk: nothing changed, and the failure is counted. `has_base`: the base is
  // written in full, so a failing file is given up (L9).
  absl::Status AwaitRewriteBegun(bool has_base = false);
  // Both.
  absl::Status BeginRewrite();
  // `temp_path`, in the log's directory, holds the whole base. After an error the rewrite has failed, and that is counted; the caller
  // may remove the temporary file if it is still there. Parks.
  absl::Status FinishRewrite(std::string_view temp_path, AofBaseKind kind);
  // The rewrite failed, or was cancelled by the user (not counted as a failure then). Nothing when none runs between Begin and
  // Finish.
  void AbortRewrite(bool failed);
  // Counts the failure of a rewrite that did not reach CutForRewrite. Requires: !rewriting().
  void FailRewriteBeforeCut();

  bool rewriting() const { return rewrite_ != Rewrite::kNone; }
  // BGREWRITEAOF while another child works.
  void ScheduleRewrite() { rewrite_scheduled_ = true; }
  // Asked several times a second: whether a rewrite should begin now by itself.
  bool RewriteDue() const;

  AofInfo Info() const;
  const AofNames& names() const { return store_.names(); }
  const AofManifest& manifest() const { return store_.manifest(); }
  // Returns where `position` lies, or the beginning of the file written to if that is later. Requires: kOn.
  AofPlace PlaceOf(uint64_t position) const {
    return {manifest().incrs.back().seq, FileOffset(std::max(position, file_begin_))};
  }
  void ListenToBases(AofStore::BaseListener listener) { store_.ListenToBases(std::move(listener)); }

 private:
  enum class Rewrite : uint8_t { kNone, kSwitching, kRunning, kFinishing };

  AofLog(env::Env& env, env::Logger& logger, AofNames names, const AofOptions& options,
         AofHooks hooks);

  // ---- appending and waiting ----
  bool TakesAppends() const;
  bool SyncsSuspended() const { return options_.no_sync_on_rewrite && disk_users_ > 0; }
  bool IsAsSafeAsPromised(uint64_t position) const;
  void NoteAppended();
  // Returns true if none is known, and one is about to follow.
  bool AppendCurrentPosition();
  absl::Status Await(uint64_t position, bool safe, Instant deadline);
  void WakeAll();
  Instant Now() const { return env_.clock().Now(); }

  // ---- the writer and the syncer ----
  void RunWriter();
  void RunSyncer();
  uint64_t WriteTarget() const;
  uint64_t PrepareRound();
  Instant MayWriteAt(Instant now);
  void WriteRound(uint64_t target);
  void WriteFailed(const absl::Status& status);
  Instant SyncDueAt() const;
  void SyncOnce();
  void SyncFailed(const absl::Status& status);
  void DropSafe();
  void Fatal(const absl::Status& status);
  uint64_t FileOffset(uint64_t position) const {
    return file_base_offset_ + (position - file_begin_);
  }
  void Latency(std::string_view event, Instant began) const;

  // ---- changes of the file, and rewrites ----
  void UseFile(AofIncrFile file, uint64_t position);
  void RequestClose();
  void CloseFile();
  void AwaitNewBase();
  bool NeedsRewrite() const;
  void ForgetUpTo(uint64_t position);
  bool ReadyToSwitch() const;
  void FailSwitch(const absl::Status& status);
  void SwitchFile();
  absl::Status AwaitTurnedOn();
  absl::Status InstallBase(const std::string& temp_path, AofBaseKind kind);
  void RewriteEnded(bool ok, bool counts);
  void CountFailedRewrite(Duration took);
  void CollectHistory();

  env::Env& env_;
  env::Logger& logger_;
  AofOptions options_;
  const AofHooks hooks_;
  AofStore store_;

  State state_ = State::kOff;
  bool turning_on_ = false;       // L7
  bool was_promised_ = false;     // L8
  bool has_base_failed_ = false;  // since the log was last on or off
  bool is_replica_ = false;
  bool dead_ = false;
  absl::Status last_error_;
  bool write_ok_ = true;
  bool sync_ok_ = true;

  // ---- bytes ----
  AofBuffer buffer_;
  AofEncoder encoder_{buffer_};
  uint64_t written_ = 0;  // falls back to synced_ when a sync fails (L2)
  uint64_t written_max_ = 0;
  uint64_t synced_ = 0;
  uint64_t synced_when_off_ = 0;
  uint64_t force_sync_to_ = 0;  // asked for whatever the options say
  UnsyncedAge unsynced_age_;

  // ---- the replication position ----
  std::function<bool()> position_source_;
  std::optional<AofPosition> noted_position_;  // not appended yet
  bool needs_position_ = false;
  Instant position_due_ = Instant::Never();  // until when a round waits for the next position
  uint64_t awaited_position_end_ = 0;        // behind the last one that a round waited for
  std::optional<AofEnd> loaded_end_;

  // ---- the file ----
  std::unique_ptr<env::File> file_;       // the writer's
  std::shared_ptr<env::File> sync_file_;  // the syncer's
  uint64_t file_begin_ = 0;               // the position that lies at
  uint64_t file_base_offset_ = 0;         // this offset
  bool has_first_line_ = true;            // AofIncrFile::has_line
  bool close_wanted_ = false;
  uint64_t close_at_ = 0;

  // ---- the fibers ----
  bool writer_idle_ = false;
  bool round_running_ = false;
  bool sync_running_ = false;
  int disk_users_ = 0;  // snapshots and rewrites that are being written
  uint64_t rewinds_ = 0;
  Instant retry_at_ = Instant::Past();
  Instant last_sync_began_ = Instant::Past();
  Instant syncer_sleeps_until_ = Instant::Past();
  bool sync_is_late_ = false;
  uint64_t delayed_syncs_ = 0;
  WaitQueue writer_work_;
  WaitQueue syncer_work_;
  WaitQueue progress_;  // who waits for written, synced, state

  // ---- rewrites ----
  Rewrite rewrite_ = Rewrite::kNone;
  bool switch_wanted_ = false;
  uint64_t switch_at_ = 0;
  absl::Status switch_status_;
  Instant rewrite_began_{};
  bool rewrite_scheduled_ = false;
  bool last_rewrite_ok_ = true;
  int64_t last_rewrite_s_ = -1;
  uint64_t rewrites_ = 0;
  AofRewriteBackoff backoff_;
  Instant urgent_rewrite_at_ = Instant::Past();  // while NeedsRewrite
  uint64_t settled_bytes_ = 0;                   // in base and files before the current one
  uint64_t size_after_rewrite_ = 0;
};

// Lives as long as a snapshot or a rewrite is being written beside the log.
class DiskInUse {
 public:
  explicit DiskInUse(AofLog& log) : log_(log) { log_.SetDiskBusy(true); }
  DiskInUse(const DiskInUse&) = delete;
  DiskInUse& operator=(const DiskInUse&) = delete;
  ~DiskInUse() { log_.SetDiskBusy(false); }

 private:
  AofLog& log_;
};

}  // namespace norn::persist
