// Saving: the snapshot file, its save points, and the end of the node. persistence_log.cc has the append-only log,
// persistence_load.cc the start.

#include "engine/node/storage/persistence.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/config/path.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/atomic_file.h"
#include "engine/persist/file_copy.h"

namespace norn {
namespace {

constexpr Duration kDiskLinePeriod = Duration::Seconds(10);
// After a failed save, how long the save points wait before the next try.
constexpr int64_t kRetryS = 5;
// After a requested save: this, or twice as long as the last save took.
constexpr Duration kSoonSavePauseMin = Duration::Seconds(1);
constexpr Duration kDurableRequestLasts = Duration::Seconds(30);

double Megabytes(uint64_t bytes) { return static_cast<double>(bytes) / (1024.0 * 1024.0); }

// A file that its first write creates, so that a snapshot's cut does not wait for the disk.
class FileAfterCut final : public persist::ByteSink {
 public:
  FileAfterCut(env::Disk& disk, persist::AtomicFileOptions options)
      : disk_(disk), options_(std::move(options)) {}

  absl::Status Write(std::string_view bytes) override {
    if (file_.ok() && *file_ == nullptr) file_ = persist::AtomicFile::Create(disk_, options_);
    return file_.ok() ? (*file_)->Write(bytes) : file_.status();
  }

  bool exists() const { return file_.ok() && *file_ != nullptr; }
  // Requires exists().
  persist::AtomicFile* operator->() { return file_->get(); }

 private:
  env::Disk& disk_;
  const persist::AtomicFileOptions options_;
  absl::StatusOr<std::unique_ptr<persist::AtomicFile>> file_ =
      std::unique_ptr<persist::AtomicFile>();
};

}  // namespace

Persistence::Persistence(ExecutorState* const* states, SnapshotWriter& snapshots, Journal& journal,
                         Hooks hooks)
    : states_(states),
      snapshots_(snapshots),
      journal_(journal),
      hooks_(std::move(hooks)),
      start_dir_(states[0]->options().dir),
      log_dir_(start_dir_),
      seen_dir_(start_dir_),
      changes_(states[0]->env.executor().Count(), 0),
      last_save_unix_s_(UnixSeconds()),
      save_cut_(states[0]->env.executor()) {
  journal_.Listen(this);
}

Persistence::~Persistence() = default;

// Files are opened from where the process started. It stays there when CONFIG SET dir points elsewhere: what else is open or
// named relative to it (the log's files, nodes.conf) must not move under those who write it.
std::string Persistence::InDir(const std::string& name, const config::Options& o) const {
  return o.dir == start_dir_ ? name : config::PathFrom(o.dir, name);
}

// ---- the snapshot file ----

persist::RdbEncodeOptions Persistence::EncodeOptions() const {
  return persist::RdbEncodeOptionsOf(options(), env().clock().Wall().unix_ms());
}

SnapshotFields SnapshotAux(env::Env& env, bool aof_base) {
  return {{"valkey-ver", std::string(kRedisVersion)},
          {"norn-ver", std::string(kVersion)},
          {"redis-bits", "64"},
          {"ctime", std::to_string(env.clock().Wall().unix_s())},
          {"used-mem", std::to_string(env.Stats().allocated_bytes)},
          {"aof-base", aof_base ? "1" : "0"}};
}

void Persistence::NoteSaveCut() {
  saves_cut_ = saves_;
  save_cut_.WakeAll();
}

absl::Status Persistence::WriteSnapshotFile() {
  const config::Options& o = options();
  FileAfterCut file(
      env().disk(),
      {.path = InDir(o.dbfilename),
       .temporary_name = fmt::format("temp-{}.rdb", env().Stats().pid),
       .sync_every_bytes =
           o.rdb_save_incremental_fsync ? persist::AtomicFileOptions::kSyncEveryBytes : 0});
  uint64_t changes_at_cut = 0;
  const SnapshotRequest request{
      .encode = EncodeOptions(),
      .checksum = o.rdbchecksum,
      .format = SnapshotFormat::kRdb,
      .at_cut =
          [&] {
            journal_.Settle();
            changes_at_cut = ChangesOf(*states_[0]);
            NoteSaveCut();
            auto aux = SnapshotAux(env(), false);
            for (auto& field : hooks_.history_aux()) aux.push_back(std::move(field));
            return aux;
          },
      .cancelled = [this] { return cancel_save_; },
  };
  const persist::DiskInUse in_use(*log_);
  const Instant began = env().clock().Now();
  absl::Status status = snapshots_.Write(request, file);
  NoteSaveCut();
  if (!file.exists()) {
    NoteSaveEnded(status, began);
    return status;
  }
  const uint64_t bytes = file->bytes_written();
  if (status.ok()) status = GuardSnapshotFile();
  if (status.ok() && cancel_save_) status = absl::CancelledError("cancelled");
  if (status.ok()) {
    const Instant commit_began = env().clock().Now();
    status = file->Commit();
    // Valkey: its child process syncs, so it has no such event.
    hooks_.on_latency("rdb-fsync", env().clock().Now() - commit_began);
  } else {
    file->Abandon();
  }
  NoteSaveEnded(status, began);
  if (!status.ok()) return status;
  saved_changes_ = changes_at_cut;
  if (committed_save_ >= full_sync_save_) snapshot_is_of_replaced_data_ = false;
  last_save_unix_s_ = UnixSeconds();
  const double seconds = static_cast<double>((env().clock().Now() - began).ns) / 1e9;
  log_lines().Notice("DB saved on disk: {:.1f} MB in {:.2f} s ({:.1f} MB/s)", Megabytes(bytes),
                     seconds, Megabytes(bytes) / std::max(seconds, 1e-6));
  return absl::OkStatus();
}

void Persistence::NoteSaveEnded(const absl::Status& status, Instant began) {
  const Instant now = env().clock().Now();
  if (status.ok()) {
    committed_save_ = saves_;
    if (saving_on_request_) next_soon_save_ = now + std::max(kSoonSavePauseMin, (now - began) * 2);
    next_save_retry_ = Instant::Past();
  } else if (!absl::IsCancelled(status)) {
    failed_save_ = saves_;
    save_error_ = status;
    next_save_retry_ = now + Duration::Seconds(kRetryS);
  }
}

absl::Status Persistence::GuardSnapshotFile() {
  const auto cancelled = [this] { return cancel_save_; };
  if (snapshot_guard_ == nullptr || snapshot_guard_(cancelled)) return absl::OkStatus();
  return CopySnapshotAside();
}

std::string Persistence::AsidePath() const {
  return InDir(fmt::format("{}.aside-{}", options().dbfilename, env().clock().Wall().unix_ms()));
}

// Not by a rename: a crash right after it would leave no snapshot.
absl::Status Persistence::CopySnapshotAside() {
  const std::string path = AsidePath();
  const absl::StatusOr<bool> copied = persist::CopyFile(
      env().disk(), InDir(options().dbfilename),
      {.path = path, .temporary_name = fmt::format("temp-previous-{}.rdb", env().Stats().pid)});
  if (!copied.ok() || !*copied) return copied.status();
  log_lines().Warning("The previous snapshot may have the only saved copy of them: kept as {}",
                      path);
  return absl::OkStatus();
}

absl::Status Persistence::Save() {
  CancelRequestedSave();
  if (data_dropped_) return DataDroppedError();
  if (saving_) return absl::FailedPreconditionError("Background save already in progress");
  saving_ = true;
  cancel_save_ = false;
  save_began_unix_s_ = UnixSeconds();
  ++saves_;
  const absl::Status status = WriteSnapshotFile();
  saving_ = false;
  if (status.ok()) {
    last_bgsave_ok_ = true;
    hooks_.on_condition();
    return status;
  }
  log_lines().Warning("Error saving the snapshot: {}", MessageOf(status));
  return status;
}

absl::StatusOr<std::string> Persistence::SaveAside() {
  const std::string path = AsidePath();
  auto file = persist::AtomicFile::Create(
      env().disk(),
      {.path = path, .temporary_name = fmt::format("temp-aside-{}.rdb", env().Stats().pid)});
  if (!file.ok()) return file.status();
  const SnapshotRequest request{.encode = EncodeOptions(),
                                .checksum = true,
                                .format = SnapshotFormat::kRdb,
                                .at_cut = [this] { return SnapshotAux(env(), false); }};
  if (absl::Status written = snapshots_.Write(request, **file); !written.ok()) {
    (*file)->Abandon();
    return written;
  }
  if (absl::Status kept = (*file)->Commit(); !kept.ok()) return kept;
  return path;
}

void Persistence::BeginBackgroundSave() {
  saving_ = true;
  save_scheduled_ = cancel_save_ = false;
  last_try_unix_s_ = save_began_unix_s_ = UnixSeconds();
  ++saves_;
  log_lines().Notice("Background saving started");
  SpawnFiber(env().executor(), [this] {
    const absl::Status status = WriteSnapshotFile();
    saving_ = saving_on_request_ = false;
    last_bgsave_s_ = UnixSeconds() - save_began_unix_s_;
    if (status.ok()) {
      if (!NORN_PLANTED("misconf-stays")) last_bgsave_ok_ = true;
      log_lines().Notice("Background saving terminated with success");
    } else if (absl::IsCancelled(status)) {
      log_lines().Notice("Background saving cancelled");
    } else {
      last_bgsave_ok_ = false;
      log_lines().Warning("Background saving error: {}", MessageOf(status));
    }
    hooks_.on_condition();
  });
}

absl::StatusOr<std::string> Persistence::SaveInBackground(PersistenceControl::BackgroundSave how) {
  if (how.awaits_cut) CancelRequestedSave();
  if (data_dropped_) return DataDroppedError();
  if (saving_on_request_) {
    save_scheduled_ = true;
    return "Background saving scheduled";
  }
  if (saving_) return absl::FailedPreconditionError("Background save already in progress");
  if (rewriting_ || snapshots_.progress().running) {
    if (!how.schedule) {
      return absl::FailedPreconditionError(
          "Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in "
          "order to schedule a BGSAVE whenever possible.");
    }
    save_scheduled_ = true;
    return "Background saving scheduled";
  }
  BeginBackgroundSave();
  for (const uint64_t save = saves_; how.awaits_cut && saves_cut_ < save;) {
    save_cut_.Wait(Instant::Never());
  }
  return "Background saving started";
}

void Persistence::OnFlushed() {
  if (loading_ || data_dropped_ || options().save.empty()) return;
  CancelRunningSave();  // it holds what is gone
  save_scheduled_ = true;
  if (!snapshots_.progress().running && !saving_ && !rewriting_) BeginBackgroundSave();
}

void Persistence::CancelRunningSave() {
  if (!saving_) return;
  cancel_save_ = true;
  snapshots_.AskCancelled();
}

absl::StatusOr<std::string> Persistence::CancelSave() {
  if (saving_) {
    CancelRunningSave();
    return "Background saving cancelled";
  }
  if (save_scheduled_) {
    save_scheduled_ = false;
    return "Scheduled background saving cancelled";
  }
  return absl::FailedPreconditionError(
      "Background saving is currently not in progress or scheduled");
}

uint64_t Persistence::ChangesSinceSave(uint64_t changes_now) const {
  const uint64_t full_syncs = snapshot_is_of_replaced_data_ ? 1 : 0;
  return (changes_now > saved_changes_ ? changes_now - saved_changes_ : 0) + full_syncs;
}

bool Persistence::SavePointReached() const {
  const uint64_t changes =
      ChangesSinceSave(std::accumulate(changes_.begin(), changes_.end(), uint64_t{0}));
  const int64_t now_s = UnixSeconds();
  if (!last_bgsave_ok_ && now_s - last_try_unix_s_ <= kRetryS) return false;
  for (const config::SavePoint& point : options().save) {
    const bool old_enough = now_s - last_save_unix_s_ > point.seconds;
    if (changes >= static_cast<uint64_t>(point.changes) && changes > 0 && old_enough) {
      log_lines().Notice("{} changes in {} seconds. Saving...", point.changes, point.seconds);
      return true;
    }
  }
  return false;
}

// ---- data whose other durable copy is about to be given up ----

void Persistence::RequestSave() {
  requested_save_ = saves_cut_ + 1;
  BeginRequestedSave();
}

void Persistence::BeginRequestedSave() {
  if (requested_save_ <= committed_save_ || !restarts_from_snapshot()) return;
  if (loading_ || swapping_ || saving_ || rewriting_ || snapshots_.progress().running) return;
  const Instant now = env().clock().Now();
  if (now < next_save_retry_ || (urgent_save_ <= committed_save_ && now < next_soon_save_)) return;
  log_lines().Notice("This node has received data, or its shard has lost a member. Saving...");
  saving_on_request_ = true;
  BeginBackgroundSave();
}

bool Persistence::can_persist_now() const {
  if (options().appendonly) return log_is_current();
  return !saving_ && !snapshots_.progress().running && env().clock().Now() >= next_soon_save_;
}

// An operator's save takes its place, and is not refused because of it. Parks.
void Persistence::CancelRequestedSave() {
  while (saving_on_request_) {
    CancelRunningSave();
    env().executor().Park(env().clock().Now() + Duration::Millis(1));
  }
}

absl::StatusOr<bool> Persistence::PollDurable(ClientId client, DurableScope scope,
                                              Instant deadline) {
  journal_.Settle();
  if (!keeps_files()) return true;
  if (!durable_requests_.contains(client)) {
    if (scope == DurableScope::kAll) requested_save_ = saves_cut_ + 1;
    urgent_save_ = requested_save_;
    durable_requests_[client] = {.save = requested_save_, .log_position = log_->appended()};
  }
  durable_requests_[client].polled_at = env().clock().Now();
  const DurableRequest request = durable_requests_[client];
  absl::StatusOr<bool> durable = IsDurable(request);
  while (durable.ok() && !*durable && env().clock().Now() < deadline) {
    env().executor().Park(std::min(deadline, env().clock().Now() + Duration::Millis(1)));
    durable = IsDurable(request);
  }
  if (!durable.ok() || *durable) durable_requests_.erase(client);
  return durable;
}

// Also starts the save or sync that is missing.
absl::StatusOr<bool> Persistence::IsDurable(const DurableRequest& request) {
  if (restarts_from_snapshot()) {
    if (committed_save_ >= request.save) return true;
    if (failed_save_ >= request.save && !saving_) return save_error_;
    BeginRequestedSave();
    return false;
  }
  if (!options().appendonly) return true;
  if (!log_is_current()) {
    if (rewriting_ || switching_ || log_->Info().aof_last_bgrewrite_status) return false;
    return absl::DataLossError("the first rewrite of the append-only log has failed");
  }
  if (log_->synced() >= request.log_position) return true;
  if (!log_->ok()) return log_->last_error();
  log_->Flush(env().clock().Now()).IgnoreError();
  return false;
}

// ---- now and then ----

// A line a second about what takes longer than one.
void Persistence::TellProgress() {
  const Instant now = env().clock().Now();
  const SnapshotProgress progress = snapshots_.progress();
  if (!progress.running || !(saving_ || rewriting_)) {
    writing_began_ = now;
    next_progress_line_ = now + Duration::Seconds(1);
    return;
  }
  if (now < next_progress_line_) return;
  next_progress_line_ = now + Duration::Seconds(1);
  const double seconds = std::max(static_cast<double>((now - writing_began_).ns) / 1e9, 1e-3);
  const double done = static_cast<double>(progress.keys_done);
  const double total = static_cast<double>(std::max(progress.keys_total, progress.keys_done));
  const double left_s = done < 1 ? 0 : (total - done) / (done / seconds);
  log_lines().Notice("{}: {:.0f}% ({} of {} keys), {:.1f} MB, {:.1f} MB/s, {:.0f} s left",
                     saving_ ? "Saving" : "Rewriting the append only file",
                     total < 1 ? 100.0 : 100 * done / total, progress.keys_done,
                     progress.keys_total, Megabytes(progress.bytes_written),
                     Megabytes(progress.bytes_written) / seconds, left_s);
}

// A replica that has writes which its disk does not take. Valkey: it ends by default. Here it is worth more alive, as it may be the only
// other copy.
void Persistence::MindReplicasDisk() {
  const config::Options& o = options();
  const bool snapshot_fails =
      disk_broken() && o.stop_writes_on_bgsave_error && !o.save.empty() &&
      ChangesSinceSave(std::accumulate(changes_.begin(), changes_.end(), uint64_t{0})) > 0;
  if (!states_[0]->condition.replica || !(snapshot_fails || log_broken())) return;
  if (!o.replica_ignore_disk_write_errors) {
    log_lines().Warning(
        "This replica cannot write its primary's changes to disk, exiting "
        "(replica-ignore-disk-write-errors no)");
    return env().Exit(1);
  }
  const Instant now = env().clock().Now();
  if (now < next_disk_line_) return;
  next_disk_line_ = now + kDiskLinePeriod;
  log_lines().Warning("Replica is applying a command even though it is unable to write to disk.");
}

void Persistence::Tick() {
  if (loading_) return;
  TellProgress();
  MindReplicasDisk();
  // Any change of the condition publishes log_broken(), so it is compared with what the executors have.
  const bool published_broken = states_[0]->condition.log_broken;
  if (logs_writes() != told_logs_writes_ || log_broken() != published_broken) {
    told_logs_writes_ = logs_writes();
    const bool healed = published_broken && !log_broken();
    if (!(healed && NORN_PLANTED("log-misconf-stays"))) hooks_.on_condition();
  }
  if (data_dropped_) return;
  if (!saving_ && !rewriting_ && !swapping_ && !snapshots_.progress().running) {
    if (save_scheduled_ || SavePointReached()) BeginBackgroundSave();
  }
  BeginRequestedSave();
  std::erase_if(durable_requests_, [now = env().clock().Now()](const auto& entry) {
    return now - entry.second.polled_at > kDurableRequestLasts;
  });
  ReleaseLogLocks();
  if (NORN_PLANTED("log-without-base") && first_log_pending()) return;
  // Who switches the log on begins its first rewrite, once effects are recorded.
  if (!saving_ && !rewriting_ && !switching_ && log_->RewriteDue()) BeginBackgroundRewrite();
}

// The log tries a failed write again, each time the disk may have room. Not for ever, or nothing could end this process.
absl::Status Persistence::FlushLog(const ShutdownRequest& request) {
  constexpr Duration kTurn = Duration::Millis(100);
  constexpr Duration kFailingPatience = Duration::Seconds(2);  // a few tries
  const Duration patience = Duration::Seconds(options().shutdown_timeout);
  const Instant began = env().clock().Now();
  Instant went_well = began;
  for (;;) {
    const absl::Status status = log_->Flush(env().clock().Now() + kTurn);
    const Instant now = env().clock().Now();
    if (!absl::IsDeadlineExceeded(status)) return status;
    if (log_->ok()) went_well = now;
    if (now - went_well >= kFailingPatience) return log_->last_error();
    const bool forced = request.force || request.nosave;
    if (forced && now - began >= patience) return status;
  }
}

absl::Status Persistence::BeforeExit(const ShutdownRequest& request) {
  if (log_ == nullptr || loading_) return absl::OkStatus();  // what is on disk is what there is
  if (data_dropped_) return absl::OkStatus();
  // The next start would read a log of other data, or none.
  if (first_log_pending() && !request.force) {
    return absl::FailedPreconditionError("Writing initial AOF, can't exit.");
  }
  absl::Status status;
  if (log_->state() == persist::AofLog::State::kOn) {
    log_lines().Notice("Calling fsync() on the AOF file.");
    status = FlushLog(request);
    if (!status.ok()) log_lines().Warning("Error syncing the log: {}", MessageOf(status));
  }
  if (!request.save && (request.nosave || options().save.empty())) return status;
  if (saving_ || rewriting_) {
    log_lines().Warning("Cancelling the running {}: the server is shutting down.",
                        saving_ ? "save" : "rewrite of the append only file");
    CancelWriting();  // and nothing can begin before Save does
  }
  log_lines().Notice("Saving the final RDB snapshot before exiting.");
  status.Update(Save());
  return status;
}

PersistenceStats Persistence::Stats(uint64_t changes_now) const {
  const SnapshotProgress progress = snapshots_.progress();
  PersistenceStats stats;
  stats.loading = loading_;
  stats.loading_start_unix_s = static_cast<uint64_t>(loading_began_unix_s_);
  stats.loading_total_bytes = loading_total_bytes_;
  stats.loading_loaded_bytes = loaded_bytes_;
  const double loading_s = static_cast<double>((env().clock().Now() - loading_began_).ns) / 1e9;
  stats.loading_bytes_per_s = static_cast<double>(loaded_bytes_) / std::max(loading_s, 1e-3);
  stats.save_keys_processed = progress.keys_done;
  stats.save_keys_total = progress.keys_total;
  stats.changes_since_last_save = ChangesSinceSave(changes_now);
  stats.bgsave_in_progress = saving_;
  stats.last_save_unix_s = last_save_unix_s_;
  stats.last_bgsave_ok = last_bgsave_ok_;
  stats.last_bgsave_s = last_bgsave_s_;
  stats.current_bgsave_s = saving_ ? UnixSeconds() - save_began_unix_s_ : -1;
  stats.saves = saves_;
  stats.last_load_keys_expired = last_load_expired_;
  stats.last_load_keys_loaded = last_load_keys_;
  if (log_ != nullptr) stats.aof = log_->Info();  // clients may ask before Load has begun
  // The log knows of a rewrite from its cut on only; whoever asked for one and waits must see it at once.
  stats.aof.aof_rewrite_in_progress = rewriting_ || switching_;
  return stats;
}

}  // namespace norn
