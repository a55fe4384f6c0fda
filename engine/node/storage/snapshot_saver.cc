#include "engine/node/storage/snapshot_saver.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <numeric>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/node/storage/progress_log.h"
#include "engine/node/storage/staged_dataset.h"
#include "engine/node/storage/start_choice.h"
#include "engine/persist/aof/base_fingerprint.h"
#include "engine/persist/file_copy.h"

namespace norn {
namespace {

// The time from the end of a failed save to the next try.
constexpr Duration kRetryPause = Duration::Seconds(5);
// After a requested save: this, or twice as long as the last save took.
constexpr Duration kSoonSavePauseMin = Duration::Seconds(1);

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
  persist::AtomicFile& operator*() { return **file_; }

 private:
  env::Disk& disk_;
  const persist::AtomicFileOptions options_;
  absl::StatusOr<std::unique_ptr<persist::AtomicFile>> file_ =
      std::unique_ptr<persist::AtomicFile>();
};

}  // namespace

SnapshotSaver::SnapshotSaver(const StorageContext& context, SnapshotWriter& snapshots,
                             Journal& journal, LogController& aof, Hooks hooks)
    : context_(context),
      snapshots_(snapshots),
      journal_(journal),
      aof_(aof),
      hooks_(std::move(hooks)),
      changes_(context.env().executor().Count(), 0),
      last_save_unix_s_(context.UnixSeconds()),
      save_cut_(context.env().executor()) {}

// ---- the file ----

void SnapshotSaver::NoteSaveCut() {
  saves_cut_ = saves_;
  save_cut_.WakeAll();
}

absl::Status SnapshotSaver::WriteSnapshotFile() {
  const config::Options& o = options();
  const std::string path = context_.InDir(o.dbfilename);
  FileAfterCut file(
      context_.disk(),
      {.path = path,
       .temporary_name = fmt::format("temp-{}.rdb", context_.env().Stats().pid),
       .sync_every_bytes =
           o.rdb_save_incremental_fsync ? persist::AtomicFileOptions::kSyncEveryBytes : 0});
  uint64_t changes_at_cut = 0;
  const SnapshotRequest request{
      .encode = context_.EncodeOptions(),
      .checksum = o.rdbchecksum,
      .format = SnapshotFormat::kRdb,
      .at_cut =
          [&] {
            journal_.Settle();
            changes_at_cut = ChangesOf(context_.state());
            NoteSaveCut();
            auto aux = SnapshotAux(context_.env(), false);
            for (auto& field : hooks_.history_aux()) aux.push_back(std::move(field));
            return aux;
          },
      .cancelled = [this] { return cancel_save_; },
  };
  const persist::DiskInUse in_use(aof_.log());
  const Instant began = context_.Now();
  absl::Status status = snapshots_.Write(request, file);
  NoteSaveCut();
  if (!file.exists()) {
    NoteSaveEnded(status, began);
    return status;
  }
  const uint64_t bytes = file->bytes_written();
  if (status.ok()) status = GuardSnapshotFile();
  const absl::StatusOr<persist::SnapshotMark> mark = status.ok() ? TellLog(*file, path) : status;
  status = mark.status();
  if (status.ok() && cancel_save_) status = absl::CancelledError("cancelled");
  if (status.ok()) {
    const Instant commit_began = context_.Now();
    status = file->Commit();
    // Valkey: its child process syncs, so it has no such event.
    hooks_.on_latency("rdb-fsync", context_.Now() - commit_began);
  } else {
    file->Abandon();
  }
  if (status.ok()) aof_.AfterSnapshot(*mark);
  NoteSaveEnded(status, began);
  if (!status.ok()) return status;
  saved_changes_ = changes_at_cut;
  if (committed_save_ >= full_sync_save_) file_has_replaced_data_ = false;
  last_save_unix_s_ = context_.UnixSeconds();
  const double seconds = static_cast<double>((context_.Now() - began).ns) / 1e9;
  context_.logger().Notice("DB saved on disk: {:.1f} MB in {:.2f} s ({:.1f} MB/s)",
                           Megabytes(bytes), seconds, Megabytes(bytes) / std::max(seconds, 1e-6));
  return absl::OkStatus();
}

absl::StatusOr<persist::SnapshotMark> SnapshotSaver::TellLog(persist::AtomicFile& file,
                                                             const std::string& path) {
  const absl::StatusOr<env::File*> written = file.Flush();
  if (!written.ok()) return written.status();
  const absl::StatusOr<uint64_t> fingerprint = persist::FingerprintOfBase(**written);
  if (!fingerprint.ok()) return fingerprint.status();
  const persist::SnapshotMark mark = MarkOfSnapshot(path, *fingerprint);
  if (absl::Status told = aof_.BeforeSnapshot(mark); !told.ok()) return told;
  return mark;
}

void SnapshotSaver::NoteSaveEnded(const absl::Status& status, Instant began) {
  const Instant now = context_.Now();
  if (status.ok()) {
    committed_save_ = saves_;
    if (saving_on_request_) next_soon_save_ = now + std::max(kSoonSavePauseMin, (now - began) * 2);
    next_save_retry_ = Instant::Past();
  } else if (!absl::IsCancelled(status)) {
    failed_save_ = saves_;
    save_error_ = status;
    next_save_retry_ = now + kRetryPause;
  } else if (broken()) {
    next_save_retry_ = now + kRetryPause;  // or a cancelled retry would begin again at once
  }
}

absl::Status SnapshotSaver::GuardSnapshotFile() {
  const auto cancelled = [this] { return cancel_save_; };
  if (guard_ == nullptr || guard_(cancelled)) return absl::OkStatus();
  return CopySnapshotAside();
}

std::string SnapshotSaver::AsidePath() const {
  return context_.InDir(
      fmt::format("{}.aside-{}", options().dbfilename, context_.env().clock().Wall().unix_ms()));
}

// Not by a rename: a crash right after it would leave no snapshot.
absl::Status SnapshotSaver::CopySnapshotAside() {
  const std::string path = AsidePath();
  const absl::StatusOr<bool> copied = persist::CopyFile(
      context_.disk(), context_.InDir(options().dbfilename),
      {.path = path,
       .temporary_name = fmt::format("temp-previous-{}.rdb", context_.env().Stats().pid)});
  if (!copied.ok() || !*copied) return copied.status();
  context_.logger().Warning(
      "The previous snapshot may have the only saved copy of them: kept as {}", path);
  return absl::OkStatus();
}

absl::Status SnapshotSaver::Save() {
  if (saving_) return absl::FailedPreconditionError("Background save already in progress");
  saving_ = true;
  cancel_save_ = false;
  save_began_unix_s_ = context_.UnixSeconds();
  ++saves_;
  const absl::Status status = WriteSnapshotFile();
  saving_ = false;
  if (status.ok()) {
    last_bgsave_ok_ = true;
    hooks_.on_condition();
    return status;
  }
  context_.logger().Warning("Error saving the snapshot: {}", MessageOf(status));
  return status;
}

absl::StatusOr<std::string> SnapshotSaver::SaveAside() {
  const std::string path = AsidePath();
  auto file = persist::AtomicFile::Create(
      context_.disk(),
      {.path = path,
       .temporary_name = fmt::format("temp-aside-{}.rdb", context_.env().Stats().pid)});
  if (!file.ok()) return file.status();
  const SnapshotRequest request{.encode = context_.EncodeOptions(),
                                .checksum = true,
                                .format = SnapshotFormat::kRdb,
                                .at_cut = [this] { return SnapshotAux(context_.env(), false); }};
  if (absl::Status written = snapshots_.Write(request, **file); !written.ok()) {
    (*file)->Abandon();
    return written;
  }
  if (absl::Status kept = (*file)->Commit(); !kept.ok()) return kept;
  return path;
}

// ---- in the background ----

void SnapshotSaver::Begin() {
  CHECK(!saving_);
  saving_ = true;
  save_scheduled_ = cancel_save_ = false;
  save_began_unix_s_ = context_.UnixSeconds();
  ++saves_;
  context_.logger().Notice("Background saving started");
  SpawnFiber(context_.env().executor(), [this] {
    const absl::Status status = WriteSnapshotFile();
    saving_ = saving_on_request_ = false;
    last_bgsave_s_ = context_.UnixSeconds() - save_began_unix_s_;
    if (status.ok()) {
      last_bgsave_ok_ = true;
      context_.logger().Notice("Background saving terminated with success");
    } else if (absl::IsCancelled(status)) {
      context_.logger().Notice("Background saving cancelled");
    } else {
      last_bgsave_ok_ = false;
      context_.logger().Warning("Background saving error: {}", MessageOf(status));
    }
    hooks_.on_condition();
  });
}

void SnapshotSaver::AwaitCut() {
  for (const uint64_t save = saves_; saves_cut_ < save;) {
    save_cut_.Wait(Instant::Never());
  }
}

uint64_t SnapshotSaver::ChangesSinceSave(uint64_t changes_now) const {
  const uint64_t full_syncs = file_has_replaced_data_ ? 1 : 0;
  return (changes_now > saved_changes_ ? changes_now - saved_changes_ : 0) + full_syncs;
}

uint64_t SnapshotSaver::UnsavedChanges() const {
  return ChangesSinceSave(std::accumulate(changes_.begin(), changes_.end(), uint64_t{0}));
}

bool SnapshotSaver::SavePointReached() const {
  const uint64_t changes = UnsavedChanges();
  const int64_t now_s = context_.UnixSeconds();
  for (const config::SavePoint& point : options().save) {
    const bool old_enough = now_s - last_save_unix_s_ > point.seconds;
    if (changes >= static_cast<uint64_t>(point.changes) && changes > 0 && old_enough) {
      context_.logger().Notice("{} changes in {} seconds. Saving...", point.changes, point.seconds);
      return true;
    }
  }
  return false;
}

// A failed save is repeated without waiting for a save point, because MISCONF refuses the writes that would reach one.
// Valkey: it waits for a save point.
void SnapshotSaver::BeginIfDue() {
  const bool may_retry = !options().save.empty() && context_.Now() >= next_save_retry_;
  if (save_scheduled_ || (broken() ? may_retry : SavePointReached())) Begin();
}

// ---- requests ----

void SnapshotSaver::BeginIfRequested() {
  if (requested_save_ <= committed_save_) return;
  const Instant now = context_.Now();
  if (now < next_save_retry_ || (urgent_save_ <= committed_save_ && now < next_soon_save_)) return;
  context_.logger().Notice(
      "This node has received data or was promoted, or its shard has lost a member. Saving...");
  saving_on_request_ = true;
  Begin();
}

absl::StatusOr<bool> SnapshotSaver::IsCommitted(uint64_t save) const {
  if (committed_save_ >= save) return true;
  if (failed_save_ >= save && !saving_) return save_error_;
  return false;
}

void SnapshotSaver::OnDataReplaced() {
  file_has_replaced_data_ = true;
  full_sync_save_ = urgent_save_ = requested_save_ = saves_cut_ + 1;
}

// ---- cancelling ----

void SnapshotSaver::CancelRunning() {
  if (!saving_) return;
  cancel_save_ = true;
  snapshots_.AskCancelled();
}

absl::StatusOr<std::string> SnapshotSaver::Cancel() {
  if (saving_) {
    CancelRunning();
    return "Background saving cancelled";
  }
  if (save_scheduled_) {
    save_scheduled_ = false;
    return "Scheduled background saving cancelled";
  }
  return absl::FailedPreconditionError(
      "Background saving is currently not in progress or scheduled");
}

void SnapshotSaver::CancelRequested() {
  while (saving_on_request_) {
    CancelRunning();
    context_.ParkBriefly();
  }
}

void SnapshotSaver::FillStats(uint64_t changes_now, PersistenceStats& stats) const {
  stats.changes_since_last_save = ChangesSinceSave(changes_now);
  stats.bgsave_in_progress = saving_;
  stats.last_save_unix_s = last_save_unix_s_;
  stats.last_bgsave_ok = last_bgsave_ok_;
  stats.last_bgsave_s = last_bgsave_s_;
  stats.current_bgsave_s = saving_ ? context_.UnixSeconds() - save_began_unix_s_ : -1;
  stats.saves = saves_;
}

}  // namespace norn
