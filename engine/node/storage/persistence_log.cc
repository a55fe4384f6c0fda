// The append-only log: fed from the journal, rewritten from snapshots, switched on and off.

#include <fmt/format.h>

#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/config/budget_plan.h"
#include "engine/fiber/spawn.h"
#include "engine/node/storage/log_lock.h"
#include "engine/node/storage/persistence.h"
#include "engine/persist/aof/block_sink.h"
#include "engine/persist/file_sink.h"

namespace norn {

persist::AofNames Persistence::LogNames(const config::Options& o) const {
  return {.work_dir = InDir(".", o), .dir_name = o.appenddirname, .prefix = o.appendfilename};
}

absl::Status Persistence::MakeLogFolder(const config::Options& after) {
  if (data_dropped_ && after.appendonly != options().appendonly) return DataDroppedError();
  reserved_log_lock_.clear();
  if (!after.appendonly) return absl::OkStatus();
  const persist::AofNames names = LogNames(after);
  if (absl::Status made = persist::MakeAofDir(env().disk(), names); !made.ok()) return made;
  const absl::Status listed = env().disk().List(names.Dir()).status();
  if (!listed.ok()) return listed;  // a file of that name is no folder
  // Before Load, and while the log is on, there is no other log to lock.
  if (log_ == nullptr || options().appendonly) return absl::OkStatus();
  absl::Status locked = AcquireLogLock(names, kLogLockPatience);
  if (locked.ok()) reserved_log_lock_ = LogLockPath(names);
  return locked;
}

absl::Status Persistence::AcquireLogLock(const persist::AofNames& names, Duration patience) {
  while (releasing_log_locks_) env().executor().Park(env().clock().Now() + Duration::Millis(1));
  const std::string lock_path = LogLockPath(names);
  if (log_locks_.contains(lock_path)) return absl::OkStatus();
  ++log_lock_users_;
  const absl::Status locked = LockLog(env(), names, patience);
  --log_lock_users_;
  if (absl::IsFailedPrecondition(locked)) return locked;
  if (!locked.ok()) {
    log_lines().Warning("Can't lock the append-only log against a second server: {}",
                        MessageOf(locked));
  }
  const bool is_new = log_locks_.insert(lock_path).second;
  // Another process may have changed the manifest since this one read it.
  if (is_new && log_->state() == persist::AofLog::State::kOff && !log_->rewriting()) {
    log_->MoveTo(log_->names());
  }
  return absl::OkStatus();
}

bool Persistence::NeedsLogLock(const std::string& lock_path) const {
  if (log_lock_users_ > 0 || switching_ || rewriting_ || lock_path == reserved_log_lock_) {
    return true;
  }
  return options().appendonly && lock_path == LogLockPath(log_->names());
}

// Never parks.
void Persistence::ReleaseLogLocks() {
  const auto needed = [this](const std::string& lock_path) { return NeedsLogLock(lock_path); };
  if (releasing_log_locks_ || std::ranges::all_of(log_locks_, needed)) return;
  releasing_log_locks_ = true;
  SpawnFiber(env().executor(), [this] {
    log_->AwaitManifestIdle();
    for (const std::string& lock_path : std::set(log_locks_)) {
      if (NeedsLogLock(lock_path)) continue;
      log_locks_.erase(lock_path);
      UnlockLog(env().disk(), lock_path);
    }
    releasing_log_locks_ = false;
  });
}

persist::AofOptions Persistence::LogOptions() const {
  const config::Options& o = options();
  persist::AofOptions log;
  log.sync = o.appendfsync;
  if (NORN_PLANTED("old-default") && log.sync == config::AppendSync::kEverySecond) {
    log.sync = config::AppendSync::kNo;
  }
  log.no_sync_on_rewrite = o.no_appendfsync_on_rewrite;
  // Well below the share from which writes wait for the disk.
  if (const uint64_t budget = config::BufferBudget(o); budget != 0) {
    log.unsynced_bytes_max = budget / 16;
  }
  log.timestamps = o.aof_timestamp_enabled;
  log.keep_history = o.aof_disable_auto_gc;
  log.growth.percentage = o.auto_aof_rewrite_percentage;
  log.growth.min_bytes = static_cast<uint64_t>(o.auto_aof_rewrite_min_size);
  return log;
}

void Persistence::StartLog() {
  persist::AofHooks hooks;
  hooks.on_fatal = [this](const absl::Status& status) { Die(status); };
  hooks.on_synced = hooks_.on_log_synced;
  hooks.on_latency = hooks_.on_latency;
  log_ = persist::AofLog::Start(env(), log_lines(), LogNames(), LogOptions(), std::move(hooks));
}

// What clients were told, or will be, cannot be kept: better no server than a wrong one.
void Persistence::Die(const absl::Status& status) {
  log_lines().Warning("Can't persist the append-only log under appendfsync always, exiting: {}",
                      MessageOf(status));
  env().Exit(1);
}

void Persistence::OnEffects(DbIndex db, std::string_view resp) {
  if (log_ != nullptr) log_->Append(db, resp);
}

bool Persistence::log_broken() const {
  return log_ != nullptr && log_->state() != persist::AofLog::State::kOff && !log_->ok();
}

absl::Status Persistence::AwaitAnswerable() { return log_->AwaitAnswerable(log_->appended()); }

void Persistence::OnConfig() {
  if (log_ == nullptr) return;
  log_->SetOptions(LogOptions());
  TellWhereLogLies();
  if (options().appendonly) reserved_log_lock_.clear();
  const auto differs = [this] {
    return (log_->state() != persist::AofLog::State::kOff) != options().appendonly;
  };
  if (loading_ || switching_ || data_dropped_ || !differs()) return;
  // One fiber, until the log is what the option says: it may change again while the last bytes are written. From now on, since who
  // has switched the log on asks whether its rewrite still runs.
  switching_ = true;
  SpawnFiber(env().executor(), [this, differs] {
    while (differs()) SwitchLog(options().appendonly);
    switching_ = false;
    hooks_.on_condition();
    ReleaseLogLocks();
  });
}

// A log that is on is a chain of files that name each other: it does not follow `dir`, and a start would miss it there.
void Persistence::TellWhereLogLies() {
  const std::string before = std::exchange(seen_dir_, options().dir);
  if (before == seen_dir_ || log_->state() == persist::AofLog::State::kOff || log_dir_ == seen_dir_)
    return;
  log_lines().Warning(
      "dir is {} now, and the append-only log stays in {}: before a start with the new dir move {} "
      "there, or switch appendonly off and on",
      options().dir, log_dir_, options().appenddirname);
}

void Persistence::SwitchLog(bool on) {
  if (on) {
    // One that runs began without this log, or is being cancelled: the log needs one of its own.
    while (rewriting_) env().executor().Park(env().clock().Now() + Duration::Millis(1));
    log_->MoveTo(LogNames());
    log_dir_ = options().dir;
    log_->TurnOn();
    hooks_.on_condition();
    hooks_.set_journaling(true);
    if (!NORN_PLANTED("log-without-base")) BeginBackgroundRewrite();
  } else {
    MarkLogEnded();
    log_->TurnOff();
    hooks_.set_journaling(false);
  }
}

void Persistence::MarkLogEnded() {
  if (log_->state() != persist::AofLog::State::kOn) {
    const absl::StatusOr<bool> exists =
        persist::FileExists(env().disk(), log_->names().ManifestPath());
    if (exists.ok() && !*exists) return;
    // A log that another process writes is not this server's, and has not ended.
    if (!AcquireLogLock(log_->names(), Duration{}).ok()) return;
  }
  if (const absl::Status marked = log_->MarkEnded(); !marked.ok()) {
    log_lines().Warning(
        "Could not note in {} that this log ends here ({}): a start with appendonly yes would "
        "take it for complete",
        log_->names().ManifestPath(), MessageOf(marked));
  }
}

// Parks until neither a snapshot nor a rewrite is under way.
void Persistence::CancelWriting() {
  cancel_save_ = cancel_rewrite_ = true;
  snapshots_.AskCancelled();
  while (saving_ || rewriting_) env().executor().Park(env().clock().Now() + Duration::Millis(1));
}

void Persistence::BeforeSwap() {
  swapping_ = true;
  if (saving_ || rewriting_) {
    log_lines().Notice("Cancelling the save: the dataset is about to be replaced");
    CancelWriting();
  }
  if (log_->state() != persist::AofLog::State::kOff) log_->TurnOff();
}

void Persistence::BeforeDrop() {
  data_dropped_ = true;
  while (switching_) env().executor().Park(env().clock().Now() + Duration::Millis(1));
  BeforeSwap();
}

absl::Status Persistence::DataDroppedError() {
  return absl::FailedPreconditionError(
      "this replica has dropped its data from memory, and has not loaded a full sync yet");
}

void Persistence::AtSwap() {
  data_dropped_ = false;
  snapshot_is_of_replaced_data_ = true;
  full_sync_save_ = urgent_save_ = requested_save_ = saves_cut_ + 1;
  if (!options().appendonly) return;
  log_->TurnOn();
  hooks_.on_condition();
}

void Persistence::AfterSwap() {
  swapping_ = false;
  if (options().appendonly && !rewriting_) BeginBackgroundRewrite();
  BeginRequestedSave();
}

bool Persistence::log_is_current() const {
  return !options().appendonly || log_->state() == persist::AofLog::State::kOn;
}

absl::StatusOr<std::string> Persistence::RewriteInBackground() {
  if (!options().appendonly) {
    if (absl::Status locked = AcquireLogLock(log_->names(), Duration{}); !locked.ok())
      return locked;
  }
  if (data_dropped_) return DataDroppedError();
  if (rewriting_) {
    return absl::FailedPreconditionError(
        "Background append only file rewriting already in progress");
  }
  if (saving_ || snapshots_.progress().running) {
    log_->ScheduleRewrite();
    return "Background append only file rewriting scheduled";
  }
  BeginBackgroundRewrite();
  return "Background append only file rewriting started";
}

void Persistence::BeginBackgroundRewrite() {
  rewriting_ = true;
  cancel_rewrite_ = false;
  log_lines().Notice("Background append only file rewriting started");
  SpawnFiber(env().executor(), [this] {
    const absl::Status status = RewriteLog();
    rewriting_ = false;
    if (status.ok()) {
      log_lines().Notice("Background AOF rewrite finished successfully");
    } else {
      log_lines().Warning("Background AOF rewrite failed: {}", MessageOf(status));
    }
    hooks_.on_condition();
    ReleaseLogLocks();
  });
}

absl::Status Persistence::RewriteLog() {
  const std::string path =
      log_->names().Path(fmt::format("temp-rewriteaof-bg-{}.aof", env().Stats().pid));
  if (absl::Status made = persist::MakeAofDir(env().disk(), log_->names()); !made.ok()) return made;
  if (absl::Status locked = AcquireLogLock(log_->names(), kLogLockPatience); !locked.ok()) {
    return locked;
  }
  absl::Status status = WriteBase(path);
  const auto kind = options().aof_use_rdb_preamble ? persist::AofBaseKind::kSnapshot
                                                   : persist::AofBaseKind::kCommands;
  if (status.ok()) {
    status = log_->FinishRewrite(path, kind);
  } else {
    log_->AbortRewrite(!absl::IsCancelled(status));
  }
  if (!status.ok()) env().disk().Remove(path).IgnoreError();
  return status;
}

// The cut of the data and the cut of the log are one instant. The log's switch to its new file goes on beside the writing.
absl::Status Persistence::WriteBase(const std::string& path) {
  auto file = env().disk().Open(path, env::OpenMode::kCreateOrTrim);
  if (!file.ok()) return file.status();
  persist::FileSink sink(
      **file, 0, options().aof_rewrite_incremental_fsync ? persist::FileSink::kSyncEveryBytes : 0);
  std::optional<absl::Status> begun;
  SnapshotRequest request{
      .encode = EncodeOptions(),
      .checksum = options().rdbchecksum,
      .format = options().aof_use_rdb_preamble ? SnapshotFormat::kRdb : SnapshotFormat::kCommands,
      .at_cut =
          [&] {
            journal_.Settle();
            begun = log_->CutForRewrite();
            return SnapshotAux(env(), true);
          },
      .cancelled = [this] { return cancel_rewrite_; },
  };
  const persist::DiskInUse in_use(*log_);
  persist::BlockSink blocks(sink);  // a snapshot has a checksum of its own
  absl::Status status = request.format == SnapshotFormat::kRdb ? snapshots_.Write(request, sink)
                                                               : snapshots_.Write(request, blocks);
  if (!begun.has_value()) return status;  // never got to the cut
  if (begun->ok()) begun = log_->AwaitRewriteBegun();
  status.Update(*begun);
  if (status.ok()) status = sink.Flush();
  return status;
}

}  // namespace norn
