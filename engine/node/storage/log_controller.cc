#include "engine/node/storage/log_controller.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/config/budget_plan.h"
#include "engine/config/durability.h"
#include "engine/fiber/spawn.h"
#include "engine/node/storage/log_lock.h"
#include "engine/node/storage/start_choice.h"
#include "engine/persist/aof/block_sink.h"
#include "engine/persist/file_sink.h"

namespace norn {

LogController::LogController(const StorageContext& context, SnapshotWriter& snapshots,
                             Journal& journal, Hooks hooks)
    : context_(context),
      snapshots_(snapshots),
      journal_(journal),
      hooks_(std::move(hooks)),
      log_dir_(context.start_dir()),
      seen_dir_(context.start_dir()) {
  journal_.Listen(this);
}

persist::AofOptions LogController::LogOptions() const {
  const config::Options& o = options();
  persist::AofOptions log;
  log.sync = o.appendfsync;
  log.no_sync_on_rewrite = o.no_appendfsync_on_rewrite;
  // Well below the share from which writes wait for the disk.
  if (const uint64_t budget = config::BufferBudget(o); budget != 0) {
    log.unsynced_bytes_max = budget / 16;
  }
  log.is_default = !config::IsAppendOnlySet(o);
  log.timestamps = o.aof_timestamp_enabled;
  log.keep_history = o.aof_disable_auto_gc;
  log.growth.percentage = o.auto_aof_rewrite_percentage;
  log.growth.min_bytes = static_cast<uint64_t>(o.auto_aof_rewrite_min_size);
  return log;
}

void LogController::Start() {
  persist::AofHooks hooks;
  hooks.on_fatal = [this](const absl::Status& status) { Die(status); };
  hooks.on_synced = hooks_.on_synced;
  hooks.on_latency = hooks_.on_latency;
  log_ = persist::AofLog::Start(context_.env(), context_.logger(), context_.LogNames(),
                                LogOptions(), std::move(hooks));
}

// What clients were told, or will be, cannot be kept: better no server than a wrong one.
void LogController::Die(const absl::Status& status) {
  context_.logger().Warning(
      "Can't persist the append-only log under appendfsync always, exiting: {}", MessageOf(status));
  context_.env().Exit(1);
}

void LogController::OnEffects(DbIndex db, std::string_view resp) {
  if (log_ != nullptr) log_->Append(db, resp);
}

// The log tries a failed write again, each time the disk may have room. Not for ever, or nothing could end this process.
absl::Status LogController::FlushBeforeExit(const ShutdownRequest& request) {
  constexpr Duration kTurn = Duration::Millis(100);
  constexpr Duration kFailingPatience = Duration::Seconds(2);  // a few tries
  const Duration patience = Duration::Seconds(options().shutdown_timeout);
  const Instant began = context_.Now();
  Instant went_well = began;
  for (;;) {
    const absl::Status status = log_->Flush(context_.Now() + kTurn);
    const Instant now = context_.Now();
    // A log that was switched off meanwhile has nothing left to sync.
    if (log_->state() == persist::AofLog::State::kOff) return absl::OkStatus();
    if (!absl::IsDeadlineExceeded(status)) return status;
    if (log_->ok()) went_well = now;
    if (now - went_well >= kFailingPatience) return log_->last_error();
    const bool forced = request.force || request.nosave;
    if (forced && now - began >= patience) return status;
  }
}

// ---- on and off ----

absl::Status LogController::Prepare(const config::Options& after) {
  reserved_lock_.clear();
  if (!after.appendonly) return absl::OkStatus();
  const persist::AofNames names = context_.LogNames(after);
  if (absl::Status made = persist::MakeAofDir(context_.disk(), names); !made.ok()) return made;
  const absl::Status listed = context_.disk().List(names.Dir()).status();
  if (!listed.ok()) return listed;  // a file of that name is no folder
  // Before Start, and while the log is on, there is no other log to lock.
  if (log_ == nullptr || options().appendonly) return absl::OkStatus();
  absl::Status locked = AcquireLock(names, kFileLockPatience);
  if (locked.ok()) reserved_lock_ = LogLockPath(names);
  return locked;
}

void LogController::OnConfig() {
  log_->SetOptions(LogOptions());
  WarnIfDirChanged();
  if (options().appendonly) reserved_lock_.clear();
}

// A log that is on is a chain of files that name each other: it does not follow `dir`, and a start would miss it there.
void LogController::WarnIfDirChanged() {
  const std::string before = std::exchange(seen_dir_, options().dir);
  if (before == seen_dir_ || log_->state() == persist::AofLog::State::kOff || log_dir_ == seen_dir_)
    return;
  context_.logger().Warning(
      "dir is {} now, and the append-only log stays in {}: before a start with the new dir move {} "
      "there, or switch appendonly off and on",
      options().dir, log_dir_, options().appenddirname);
}

void LogController::BeginSwitch() {
  const auto differs = [this] { return logs_writes() != options().appendonly; };
  if (switching_ || !differs()) return;
  // One fiber, until the log is what the option says: it may change again while the last bytes are written. From now on, since who
  // has switched the log on asks whether its rewrite still runs.
  switching_ = true;
  SpawnFiber(context_.env().executor(), [this, differs] {
    while (differs()) Switch(options().appendonly);
    switching_ = false;
    hooks_.on_condition();
    ReleaseUnusedLocks();
  });
}

void LogController::Switch(bool on) {
  if (on) {
    // One that runs began without this log, or is being cancelled: the log needs one of its own.
    while (rewriting_) context_.ParkBriefly();
    log_->MoveTo(context_.LogNames());
    log_dir_ = options().dir;
    log_->TurnOn();
    hooks_.on_condition();
    awaits_journal_ = true;
    hooks_.set_journaling(true);
    awaits_journal_ = false;
    if (NORN_PLANTED("log-without-base")) return;
    BeginRewrite();
  } else {
    left_log_ |= log_->state() == persist::AofLog::State::kOn;
    MarkEnded();
    log_->TurnOff();
    hooks_.set_journaling(false);
  }
}

// The log of another server has not ended, whether or not that server runs.
bool LogController::MayEndLog(const persist::SnapshotMark& snapshot) {
  if (log_->state() == persist::AofLog::State::kOn) return true;
  const auto manifest = persist::LoadManifest(context_.disk(), log_->names());
  return manifest.ok() && !manifest->empty() && !manifest->is_superseded &&
         MayBeOwnLog(*manifest, snapshot) && TryLock().ok();
}

void LogController::MarkEnded() {
  if (!MayEndLog(found_snapshot_)) return;
  if (const absl::Status marked = log_->MarkEnded(); !marked.ok()) {
    context_.logger().Warning(
        "Could not note in {} that this log ends here ({}): a start with appendonly yes would "
        "take it for complete",
        log_->names().ManifestPath(), MessageOf(marked));
  }
}

// ---- the snapshots beside the log ----

void LogController::NoteFoundSnapshot(const persist::SnapshotMark& snapshot,
                                      std::vector<persist::SnapshotMark> named) {
  found_snapshot_ = snapshot;
  snapshots_beside_ = std::move(named);
  std::erase_if(snapshots_beside_,
                [&](const auto& other) { return other.path_hash == snapshot.path_hash; });
  if (snapshot.exists() || !options().save.empty()) snapshots_beside_.push_back(snapshot);  // N5
  log_->SetSnapshots(snapshots_beside_, persist::AofLog::Ending::kNone).IgnoreError();
}

absl::Status LogController::BeforeSnapshot(const persist::SnapshotMark& snapshot) {
  using Ending = persist::AofLog::Ending;
  // CONFIG SET can give each snapshot another name. The next start reads that of this start, or the latest.
  constexpr size_t kSnapshotsMax = 16;
  const auto is_expendable = [this](const persist::SnapshotMark& other) {
    return other != found_snapshot_;
  };
  if (snapshots_beside_.size() >= kSnapshotsMax)
    snapshots_beside_.erase(std::ranges::find_if(snapshots_beside_, is_expendable));
  std::erase(snapshots_beside_, snapshot);
  snapshots_beside_.push_back(snapshot);
  const Ending ending = MayEndLog(snapshot) ? Ending::kEnded : Ending::kNone;
  const absl::Status status = log_->SetSnapshots(snapshots_beside_, ending);
  // Only a log that takes writes gets ahead of this snapshot.
  return log_->state() == persist::AofLog::State::kOn && log_->ok() ? status : absl::OkStatus();
}

void LogController::AfterSnapshot(const persist::SnapshotMark& snapshot) {
  using Ending = persist::AofLog::Ending;
  if (snapshot.path_hash == found_snapshot_.path_hash) found_snapshot_ = snapshot;
  std::erase_if(snapshots_beside_, [&](const persist::SnapshotMark& other) {
    return other.path_hash == snapshot.path_hash && other != snapshot;
  });
  // The snapshot has the writes of a log only if this process has loaded or written that log.
  const bool has_its_writes = left_log_ || log_->loaded_end().has_value();
  const Ending ending = !MayEndLog(snapshot) ? Ending::kNone
                        : has_its_writes     ? Ending::kSuperseded
                                             : Ending::kEnded;
  log_->SetSnapshots(snapshots_beside_, ending).IgnoreError();
}

void LogController::RepeatFailedUpdate() {
  if (log_->has_stored_snapshots() || context_.Now() < next_update_at_) return;
  next_update_at_ = Instant::Never();
  SpawnFiber(context_.env().executor(), [this] {
    log_->UpdateManifest().IgnoreError();
    next_update_at_ = context_.Now() + Duration::Seconds(1);
  });
}

// ---- rewrites ----

void LogController::BeginRewrite() {
  // Switch is about to begin one, and two would write the same temporary file.
  if (awaits_journal_) return;
  rewriting_ = true;
  cancel_rewrite_ = false;
  context_.logger().Notice("Background append only file rewriting started");
  SpawnFiber(context_.env().executor(), [this] {
    const absl::Status status = Rewrite();
    rewriting_ = false;
    if (status.ok()) {
      context_.logger().Notice("Background AOF rewrite finished successfully");
    } else {
      context_.logger().Warning("Background AOF rewrite failed: {}", MessageOf(status));
    }
    hooks_.on_condition();
    ReleaseUnusedLocks();
  });
}

absl::Status LogController::Rewrite() {
  const std::string path =
      log_->names().Path(fmt::format("temp-rewriteaof-bg-{}.aof", context_.env().Stats().pid));
  if (absl::Status made = persist::MakeAofDir(context_.disk(), log_->names()); !made.ok())
    return FailBeforeCut(made);
  if (absl::Status locked = AcquireLock(log_->names(), kFileLockPatience); !locked.ok()) {
    return FailBeforeCut(locked);
  }
  absl::Status status = WriteBase(path);
  const auto kind = options().aof_use_rdb_preamble ? persist::AofBaseKind::kSnapshot
                                                   : persist::AofBaseKind::kCommands;
  if (status.ok()) {
    status = log_->FinishRewrite(path, kind);
  } else {
    log_->AbortRewrite(!absl::IsCancelled(status));
  }
  if (!status.ok()) context_.disk().Remove(path).IgnoreError();
  return status;
}

absl::Status LogController::FailBeforeCut(absl::Status status) {
  if (!absl::IsCancelled(status)) log_->FailRewriteBeforeCut();
  return status;
}

// The cut of the data and the cut of the log are one instant. The log's switch to its new file goes on beside the writing.
absl::Status LogController::WriteBase(const std::string& path) {
  auto file = context_.disk().Open(path, env::OpenMode::kCreateOrTrim);
  if (!file.ok()) return FailBeforeCut(file.status());
  persist::FileSink sink(
      **file, 0, options().aof_rewrite_incremental_fsync ? persist::FileSink::kSyncEveryBytes : 0);
  std::optional<absl::Status> begun;
  SnapshotRequest request{
      .encode = context_.EncodeOptions(),
      .checksum = options().rdbchecksum,
      .format = options().aof_use_rdb_preamble ? SnapshotFormat::kRdb : SnapshotFormat::kCommands,
      .at_cut =
          [&] {
            journal_.Settle();
            begun = log_->CutForRewrite();
            return SnapshotAux(context_.env(), true);
          },
      .cancelled = [this] { return cancel_rewrite_; },
  };
  const persist::DiskInUse in_use(*log_);
  persist::BlockSink blocks(sink);  // a snapshot has a checksum of its own
  absl::Status status = request.format == SnapshotFormat::kRdb ? snapshots_.Write(request, sink)
                                                               : snapshots_.Write(request, blocks);
  if (!begun.has_value()) return FailBeforeCut(status);
  if (status.ok()) status = sink.Flush();
  // The log gives up a failing file only for a base that the disk has.
  if (status.ok() && !log_->ok()) status = (*file)->Sync();
  if (begun->ok()) begun = log_->AwaitRewriteBegun(/*has_base=*/status.ok());
  status.Update(*begun);
  return status;
}

// ---- locks ----

absl::Status LogController::AcquireLock(const persist::AofNames& names, Duration patience) {
  while (releasing_locks_) context_.ParkBriefly();
  const std::string lock_path = LogLockPath(names);
  if (locks_.contains(lock_path)) return absl::OkStatus();
  ++lock_users_;
  const absl::Status locked = LockLog(context_.env(), names, patience);
  --lock_users_;
  if (absl::IsFailedPrecondition(locked)) return locked;
  if (!locked.ok()) {
    context_.logger().Warning("Can't lock the append-only log against a second server: {}",
                              MessageOf(locked));
  }
  const bool is_new = locks_.insert(lock_path).second;
  // Another process may have changed the manifest since this one read it.
  if (is_new && log_->state() == persist::AofLog::State::kOff && !log_->rewriting()) {
    log_->MoveTo(log_->names());
  }
  return absl::OkStatus();
}

absl::Status LogController::WithLock(const std::function<absl::Status()>& work) {
  if (absl::Status locked = AcquireLock(context_.LogNames(), kFileLockPatience); !locked.ok()) {
    return locked;
  }
  ++lock_users_;
  const absl::Cleanup done = [this] { --lock_users_; };
  return work();
}

bool LogController::NeedsLock(const std::string& lock_path) const {
  if (lock_users_ > 0 || switching_ || rewriting_ || lock_path == reserved_lock_) {
    return true;
  }
  return options().appendonly && lock_path == LogLockPath(log_->names());
}

void LogController::ReleaseUnusedLocks() {
  const auto needed = [this](const std::string& lock_path) { return NeedsLock(lock_path); };
  if (releasing_locks_ || std::ranges::all_of(locks_, needed)) return;
  releasing_locks_ = true;
  SpawnFiber(context_.env().executor(), [this] {
    log_->AwaitManifestIdle();
    for (const std::string& lock_path : std::set(locks_)) {
      if (NeedsLock(lock_path)) continue;
      locks_.erase(lock_path);
      UnlockLog(context_.disk(), lock_path);
    }
    releasing_locks_ = false;
  });
}

}  // namespace norn
