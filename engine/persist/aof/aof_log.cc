#include "engine/persist/aof/aof_log.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"

namespace norn::persist {
namespace {

// With appendfsync everysec at most that much is at risk before replies wait.
constexpr Duration kUnsyncedMax = Duration::Seconds(2);
constexpr Duration kSyncEvery = Duration::Seconds(1);
// That much unsynced is not left to wait for its second: it would have to be held in memory (L2).
constexpr Knob kUnsyncedBytesMax("log-unsynced-bytes", 32ull * 1024 * 1024);
constexpr Duration kSyncIsLate = Duration::Seconds(2);
constexpr Duration kRetryWriteAfter = Duration::Millis(100);
constexpr Duration kRetrySyncAfter = Duration::Seconds(1);
// A replica's batch of commands takes less, unless it waits for a script or a large value.
constexpr Duration kPositionWaitMax = Duration::Millis(10);

}  // namespace

AofLog::AofLog(env::Env& env, env::Logger& logger, AofNames names, const AofOptions& options,
               AofHooks hooks)
    : env_(env),
      logger_(logger),
      options_(options),
      hooks_(std::move(hooks)),
      store_(env, std::move(names), hooks_.on_latency),
      unsynced_age_(env.clock()),
      writer_work_(env.executor()),
      syncer_work_(env.executor()),
      progress_(env.executor()) {}

AofLog::~AofLog() = default;

std::shared_ptr<AofLog> AofLog::Start(env::Env& env, env::Logger& logger, AofNames names,
                                      const AofOptions& options, AofHooks hooks) {
  std::shared_ptr<AofLog> log(new AofLog(env, logger, std::move(names), options, std::move(hooks)));
  SpawnFiber(env.executor(), [log] { log->RunWriter(); });
  SpawnFiber(env.executor(), [log] { log->RunSyncer(); });
  return log;
}

void AofLog::SetOptions(const AofOptions& options) {
  options_ = options;
  WakeAll();
}

void AofLog::SetReplica(bool is_replica) {
  if (std::exchange(is_replica_, is_replica) != is_replica) progress_.WakeAll();
}

void AofLog::SetDiskBusy(bool busy) {
  disk_users_ += busy ? 1 : -1;
  CHECK(disk_users_ >= 0);
  WakeAll();
}

void AofLog::WakeAll() {
  writer_work_.WakeAll();
  syncer_work_.WakeAll();
  progress_.WakeAll();
}

// ---- on and off ----

absl::Status AofLog::Open(const AofLoadResult& loaded) {
  CHECK(state_ == State::kOff && file_ == nullptr && !close_wanted_);
  const AofStore::Lock lock(store_);
  absl::StatusOr<AofIncrFile> file = store_.Open(loaded.manifest);
  if (!file.ok()) return file.status();
  CHECK(loaded.total_bytes >= file->old_bytes);
  settled_bytes_ = loaded.total_bytes - file->old_bytes;
  size_after_rewrite_ = loaded.base_bytes;
  UseFile(*std::move(file), appended());
  AofContent content = loaded.content;
  if (loaded.manifest.incrs.empty()) content.inherited = 0;
  encoder_.Continue(content);
  state_ = State::kOn;
  store_.RemoveTempIncr();
  CollectHistory();
  WakeAll();
  return absl::OkStatus();
}

// The bytes from `position` on go to `file`.
void AofLog::UseFile(AofIncrFile file, uint64_t position) {
  file_ = std::move(file.write);
  sync_file_ = std::move(file.sync);
  file_begin_ = position;
  file_base_offset_ = file.old_bytes + AofBlockLine::kBytes;
  has_first_line_ = file.has_line;
}

void AofLog::MoveTo(AofNames names) {
  CHECK(state_ == State::kOff);
  store_.MoveTo(std::move(names));
}

absl::Status AofLog::MarkEnded() {
  const AofStore::Lock lock(store_);
  return store_.MarkEnded(/*is_superseded=*/false);
}

absl::Status AofLog::SetSnapshots(std::vector<SnapshotMark> snapshots, Ending otherwise) {
  const AofStore::Lock lock(store_);
  store_.SetSnapshots(std::move(snapshots));
  if (state_ == State::kOn) return store_.Update();
  if (otherwise == Ending::kNone) return absl::OkStatus();
  return store_.MarkEnded(otherwise == Ending::kSuperseded);
}

absl::Status AofLog::UpdateManifest() {
  const AofStore::Lock lock(store_);
  return state_ == State::kOn ? store_.Update() : absl::OkStatus();
}

void AofLog::AwaitManifestIdle() { const AofStore::Lock lock(store_); }

void AofLog::TurnOn(bool was_promised) {
  if (state_ != State::kOff) return;
  state_ = State::kWaitRewrite;
  was_promised_ = was_promised;
  has_base_failed_ = false;
  write_ok_ = true;
  sync_ok_ = true;
  WakeAll();
}

// L9
void AofLog::AwaitNewBase() {
  CHECK(state_ == State::kOn);
  NORN_COVER("aof_file_given_up");
  synced_when_off_ = synced_;
  state_ = State::kWaitRewrite;
  was_promised_ = true;
  has_base_failed_ = false;
  WakeAll();
}

void AofLog::GiveUpFile() {
  CHECK(!rewriting());
  AwaitNewBase();
  has_base_failed_ = true;
  RequestClose();
}

bool AofLog::RefusesWrites() const {
  if (state_ == State::kOff) return false;
  if (!LacksBase()) return !ok();
  return dead_ || (!options_.is_default && (has_base_failed_ || !ok()));
}

void AofLog::TurnOff() {
  if (state_ == State::kOff) return;
  const uint64_t position = appended();
  force_sync_to_ = std::max(force_sync_to_, position);
  WakeAll();
  while (state_ == State::kOn && ok() && synced_ < position) progress_.Wait(Instant::Never());
  const AofStore::Lock lock(store_);
  if (state_ == State::kOff) return;
  if (switch_wanted_) {
    switch_wanted_ = false;
    switch_status_ = absl::CancelledError("the append-only log was switched off");
  }
  if (rewriting()) RewriteEnded(false, false);
  rewrite_scheduled_ = false;
  synced_when_off_ = synced();
  state_ = State::kOff;
  RequestClose();
  WakeAll();
}

// Asks the writer to close the file and forget what was appended until now.
void AofLog::RequestClose() {
  close_wanted_ = true;
  close_at_ = appended();
  buffer_.Seal();
  encoder_.ForgetDb();
  writer_work_.WakeAll();
}

void AofLog::CloseFile() {
  close_wanted_ = false;
  file_ = nullptr;
  sync_file_ = nullptr;
  ForgetUpTo(close_at_);
}

// The bytes before `position` will not be written any more: a base holds them, or the log is off.
void AofLog::ForgetUpTo(uint64_t position) {
  CHECK(!sync_running_ && !round_running_);
  buffer_.DropBefore(position);
  written_ = std::max(written_, position);
  written_max_ = std::max(written_max_, written_);
  synced_ = written_;
  // No retry will clear a failure of those bytes, and no other bytes come while writes are refused.
  if (!ok() && !dead_) {
    logger_.Notice("The AOF file that failed is given up.{}",
                   LacksBase() ? "" : " The server can write again.");
  }
  write_ok_ = sync_ok_ = true;
  unsynced_age_.DropBefore(position);
  progress_.WakeAll();
}

// ---- appending ----

bool AofLog::TakesAppends() const {
  if (dead_ || state_ == State::kOff) return false;
  return state_ == State::kOn || switch_wanted_ || (file_ != nullptr && !close_wanted_);
}

uint64_t AofLog::Append(DbIndex db, std::string_view commands) {
  CHECK(!commands.empty());
  if (noted_position_) AppendPosition();
  if (!TakesAppends()) return appended();
  if (options_.timestamps) encoder_.AddTimestamp(env_.clock().Wall().unix_s());
  encoder_.AddCommands(db, commands);
  needs_position_ = true;
  NoteAppended();
  return appended();
}

void AofLog::NoteAppended() {
  unsynced_age_.NoteAppended(buffer_);
  if (std::exchange(writer_idle_, false)) writer_work_.WakeAll();
}

void AofLog::NotePosition(AofPosition position) {
  noted_position_ = std::move(position);
  needs_position_ = false;
  if (std::exchange(position_due_, Instant::Never()) == Instant::Never()) return;
  AppendPosition();
  buffer_.Seal();
  awaited_position_end_ = appended();
  writer_work_.WakeAll();
}

void AofLog::AppendPosition() {
  std::optional<AofPosition> position = std::exchange(noted_position_, std::nullopt);
  if (!position || !TakesAppends()) return;
  encoder_.AddPosition(*std::move(position));
  NoteAppended();
}

bool AofLog::AppendCurrentPosition() {
  const bool follows = needs_position_ && position_source_ && position_source_();
  AppendPosition();
  return follows;
}

// ---- waiting ----

absl::Status AofLog::Await(uint64_t position, bool safe, Instant deadline) {
  CHECK(position <= appended());
  for (;;) {
    if (dead_) return last_error_;
    if (state_ == State::kOff) return absl::FailedPreconditionError("the append-only log is off");
    if ((safe ? synced() : written()) >= position) return absl::OkStatus();
    if (progress_.Wait(deadline) == env::ParkResult::kDeadline) {
      return absl::DeadlineExceededError("the append-only log is not there yet");
    }
  }
}

absl::Status AofLog::AwaitWritten(uint64_t position, Instant deadline) {
  return Await(position, false, deadline);
}

absl::Status AofLog::AwaitSynced(uint64_t position, Instant deadline) {
  return Await(position, true, deadline);
}

bool AofLog::Answerable(uint64_t position) const {
  if (dead_) return false;
  if (LacksBase() && !is_replica_ && !IsWaived()) return false;  // L8
  if (state_ != State::kOn && !turning_on_) return true;
  return IsAsSafeAsPromised(position);
}

bool AofLog::IsAsSafeAsPromised(uint64_t position) const {
  if (synced_ >= position) return true;
  switch (options_.sync) {
    case config::AppendSync::kAlways:
      return NORN_PLANTED("B41") || (SyncsSuspended() && written() >= position);
    case config::AppendSync::kEverySecond:
      if (NORN_PLANTED("B41-kill")) return unsynced_age_.Oldest() < kUnsyncedMax;
      return written() >= position && (SyncsSuspended() || unsynced_age_.Oldest() < kUnsyncedMax);
    case config::AppendSync::kNo:
      return NORN_PLANTED("B41-kill") || written() >= position;
  }
  return true;
}

absl::Status AofLog::AwaitAnswerable(uint64_t position) {
  CHECK(position <= appended());
  while (!Answerable(position)) {
    if (dead_) return last_error_;
    progress_.Wait(Instant::Never());
  }
  return absl::OkStatus();
}

absl::Status AofLog::Flush(Instant deadline) {
  if (state_ != State::kOn) return absl::OkStatus();
  const uint64_t position = appended();
  force_sync_to_ = std::max(force_sync_to_, position);
  writer_work_.WakeAll();
  syncer_work_.WakeAll();
  return AwaitSynced(position, deadline);
}

// ---- the writer ----

void AofLog::RunWriter() {
  while (!dead_) {
    if (close_wanted_ && !sync_running_) {
      CloseFile();
      continue;
    }
    if (switch_wanted_ && ReadyToSwitch()) {
      SwitchFile();
      continue;
    }
    const uint64_t target = WriteTarget();
    Instant at = Instant::Never();
    if (target > written_) {
      at = MayWriteAt(Now());
      if (at <= Now()) {
        if (const uint64_t end = PrepareRound(); end > written_) {
          WriteRound(end);
          continue;
        }
        at = position_due_;
      }
    }
    writer_idle_ = target <= written_;
    writer_work_.Wait(at);
    writer_idle_ = false;
  }
}

// Up to where bytes belong to the file that is open.
uint64_t AofLog::WriteTarget() const {
  if (file_ == nullptr || close_wanted_) return 0;
  if (!switch_wanted_) return appended();
  // While the log is being switched on, what the old file misses will be in the new base.
  return state_ == State::kOn ? switch_at_ : 0;
}

// Returns where the next round ends, if possible behind a replication position. written_: it waits for one, until position_due_.
uint64_t AofLog::PrepareRound() {
  if (!switch_wanted_ && awaited_position_end_ > written_ && needs_position_) {
    return awaited_position_end_;
  }
  const Instant due = std::exchange(position_due_, Instant::Never());
  const bool position_follows = AppendCurrentPosition();
  if (!position_follows || switch_wanted_ || Now() >= due) return WriteTarget();
  position_due_ = std::min(due, Now() + kPositionWaitMax);
  return written_;
}

// A write during a sync of the same file makes both slow. Under `always` replies need the next sync anyway, so rounds wait for this
// one. Valkey: under everysec too, for up to two seconds, and a process that is killed then loses writes that were answered.
Instant AofLog::MayWriteAt(Instant now) {
  if (retry_at_ > now) return retry_at_;
  if (!sync_running_) return Instant::Past();
  if (options_.sync == config::AppendSync::kAlways) return Instant::Never();
  if (!sync_is_late_ && now - last_sync_began_ >= kSyncIsLate) {
    sync_is_late_ = true;
    ++delayed_syncs_;
    logger_.Notice("Asynchronous AOF fsync is taking too long (disk is busy?).");
  }
  return Instant::Past();
}

void AofLog::WriteRound(uint64_t target) {
  const Instant began = Now();
  const uint64_t rewinds = rewinds_;
  round_running_ = true;
  absl::Status status;
  if (!has_first_line_) status = WriteFirstLine(*file_, file_base_offset_ - AofBlockLine::kBytes);
  has_first_line_ |= status.ok();
  while (written_ < target && status.ok()) {
    const uint64_t offset = FileOffset(written_);
    const std::string_view chunk = buffer_.ChunkAt(written_, offset, FileOffset(synced_));
    status = file_->Write(offset, std::span<const char>(chunk.data(), chunk.size()));
    if (rewinds != rewinds_) break;  // a sync failed meanwhile; written_ is back where it was (L2)
    if (status.ok()) written_ += chunk.size();
  }
  round_running_ = false;
  written_max_ = std::max(written_max_, written_);
  Latency(sync_running_     ? "aof-write-pending-fsync"
          : disk_users_ > 0 ? "aof-write-active-child"
                            : "aof-write-alone",
          began);
  Latency("aof-write", began);
  if (dead_) return;
  if (!status.ok()) {
    WriteFailed(status);
  } else if (!write_ok_) {
    write_ok_ = true;
    logger_.Notice("AOF write error looks solved. The server can write again.");
  }
  DropSafe();
  if (SyncDueAt() < syncer_sleeps_until_) syncer_work_.WakeAll();
  progress_.WakeAll();
}

void AofLog::WriteFailed(const absl::Status& status) {
  const bool is_fatal = options_.sync == config::AppendSync::kAlways && state_ == State::kOn;
  if (write_ok_ && !is_fatal) {
    logger_.Warning("Error writing to the AOF file: {}. Writes are refused until it is solved.",
                    MessageOf(status));
  }
  NORN_COVER("aof_write_failed");
  write_ok_ = false;
  last_error_ = status;
  retry_at_ = Now() + kRetryWriteAfter;
  // L3. This process would write over the bytes, but with aof-load-truncated no, the next one refuses a torn tail.
  // What was written once stays there, though a failed sync has it written again: replies may have left for it.
  const absl::Status cut =
      file_->Truncate(FileOffset(written_max_) - (has_first_line_ ? 0 : AofBlockLine::kBytes));
  if (!cut.ok()) {
    logger_.Warning("Could not truncate an incomplete write in the AOF file: {}", MessageOf(cut));
  }
  if (is_fatal) Fatal(status);
}

// ---- the syncer ----

void AofLog::RunSyncer() {
  while (!dead_) {
    const Instant due = SyncDueAt();
    if (due > Now()) {
      syncer_sleeps_until_ = due;
      syncer_work_.Wait(due);
      syncer_sleeps_until_ = Instant::Past();
    } else {
      SyncOnce();
    }
  }
}

Instant AofLog::SyncDueAt() const {
  if (sync_file_ == nullptr || close_wanted_ || synced_ >= written_) return Instant::Never();
  if (switch_wanted_ && state_ != State::kOn) return Instant::Never();  // the file is given up
  // Whatever the options are by now: writes wait for it.
  if (!sync_ok_) return last_sync_began_ + kRetrySyncAfter;
  if (force_sync_to_ > synced_ && written_ >= std::min(force_sync_to_, appended())) {
    return Instant::Past();
  }
  if (SyncsSuspended()) return Instant::Never();
  switch (options_.sync) {
    case config::AppendSync::kAlways:
      return round_running_ ? Instant::Never() : Instant::Past();
    case config::AppendSync::kEverySecond:
      if (written_ - synced_ >= kUnsyncedBytesMax.value()) return Instant::Past();
      if (written_ - synced_ >= options_.unsynced_bytes_max) return Instant::Past();
      if (unsynced_age_.Oldest() >= kUnsyncedMax) return Instant::Past();  // replies wait for it
      return last_sync_began_ + kSyncEvery;
    case config::AppendSync::kNo:
      return Instant::Never();
  }
  return Instant::Never();
}

void AofLog::SyncOnce() {
  const uint64_t covered = written_;
  const std::shared_ptr<env::File> file = sync_file_;
  sync_running_ = true;
  sync_is_late_ = false;
  last_sync_began_ = Now();
  const absl::Status status = file->Sync();
  if (options_.sync == config::AppendSync::kAlways) Latency("aof-fsync-always", last_sync_began_);
  if (!status.ok() && !dead_) SyncFailed(status);
  sync_running_ = false;
  if (dead_) return;
  if (status.ok()) {
    CHECK(covered <= written_);
    synced_ = std::max(synced_, covered);
    if (!sync_ok_) logger_.Notice("AOF fsync error looks solved. The server can write again.");
    sync_ok_ = true;
    unsynced_age_.DropBefore(synced_);
    DropSafe();
    if (hooks_.on_synced) hooks_.on_synced();
  }
  writer_work_.WakeAll();
  progress_.WakeAll();
}

// L2 holds for the next process too: it would load the unsynced bytes from the kernel's cache, and append behind a hole on the disk. So
// they are written again at once: here if the process exits, otherwise by the writer. May park.
void AofLog::SyncFailed(const absl::Status& status) {
  if (buffer_.begin() > synced_) return Fatal(status);
  if (options_.sync == config::AppendSync::kAlways && state_ == State::kOn) {
    std::string bytes;
    for (uint64_t at = synced_; at < written_; at = synced_ + bytes.size())
      bytes += buffer_.ChunkAt(at, FileOffset(at), FileOffset(synced_));
    const std::shared_ptr<env::File> file = sync_file_;
    file->Write(FileOffset(synced_), bytes).IgnoreError();
    Fatal(status);
    return;
  }
  if (sync_ok_) {
    logger_.Warning("Error syncing the AOF file: {}. Writes are refused until it is solved.",
                    MessageOf(status));
  }
  NORN_COVER("aof_sync_failed");
  sync_ok_ = false;
  last_error_ = status;
  written_ = synced_;  // L2
  ++rewinds_;
}

// Forgets the bytes that need not be written again.
void AofLog::DropSafe() {
  const bool kept = !sync_ok_ || (options_.sync != config::AppendSync::kNo && !SyncsSuspended());
  buffer_.DropBefore(kept ? synced_ : written_);
  if (!kept) unsynced_age_.DropBefore(written_);
}

void AofLog::Fatal(const absl::Status& status) {
  CHECK(!status.ok());
  if (dead_) return;
  dead_ = true;
  last_error_ = status;
  logger_.Warning("Cannot keep the append-only log: {}. Exiting.", MessageOf(status));
  FailSwitch(status);
  WakeAll();
  if (hooks_.on_fatal) hooks_.on_fatal(status);
}

void AofLog::Latency(std::string_view event, Instant began) const {
  if (hooks_.on_latency) hooks_.on_latency(event, Now() - began);
}

// ---- rewrites ----

// A full disk has no room for a base either, and its file works again once there is some.
bool AofLog::NeedsRewrite() const {
  if (state_ != State::kOn) return LacksBase();
  return !ok() && !absl::IsResourceExhausted(last_error_) && unsynced_age_.Oldest() >= kUnsyncedMax;
}

bool AofLog::RewriteDue() const {
  if (rewriting() || dead_) return false;
  if (rewrite_scheduled_) return true;
  if (NeedsRewrite()) return Now() >= urgent_rewrite_at_;
  if (!backoff_.Allows(Now())) return false;
  if (state_ == State::kWaitRewrite) return true;
  return state_ == State::kOn &&
         AofGrownEnough(options_.growth, Info().aof_current_size, size_after_rewrite_);
}

absl::Status AofLog::BeginRewrite() {
  if (absl::Status cut = CutForRewrite(); !cut.ok()) return cut;
  return AwaitRewriteBegun();
}

absl::Status AofLog::CutForRewrite() {
  if (dead_) return last_error_;
  if (rewriting()) return absl::FailedPreconditionError("a rewrite of the log is running");
  rewrite_scheduled_ = false;
  rewrite_began_ = Now();
  ++rewrites_;
  encoder_.NoteCut();
  store_.NoteCut();
  if (state_ == State::kOff) {
    rewrite_ = Rewrite::kRunning;
    return absl::OkStatus();
  }
  rewrite_ = Rewrite::kSwitching;
  AppendCurrentPosition();
  buffer_.Seal();
  switch_at_ = appended();
  switch_wanted_ = true;
  encoder_.BeginFile();
  // The base has no position, so the file behind it begins with one.
  needs_position_ = true;
  AppendCurrentPosition();
  force_sync_to_ = std::max(force_sync_to_, switch_at_);
  writer_work_.WakeAll();
  syncer_work_.WakeAll();
  return absl::OkStatus();
}

absl::Status AofLog::AwaitRewriteBegun(bool has_base) {
  if (rewrite_ == Rewrite::kRunning) return absl::OkStatus();  // the log was off
  while (switch_wanted_ && (ok() || state_ != State::kOn)) progress_.Wait(Instant::Never());
  if (switch_wanted_) {
    const AofStore::Lock lock(store_);  // the writer may be switching already
    const bool fails = switch_wanted_ && state_ == State::kOn;
    if (fails && has_base) AwaitNewBase();
    if (fails && !has_base) FailSwitch(last_error_);
  }
  while (switch_wanted_) progress_.Wait(Instant::Never());
  const absl::Status status = switch_status_;
  if (rewrite_ != Rewrite::kSwitching) {
    return status.ok() ? absl::CancelledError("the append-only log was switched off") : status;
  }
  if (status.ok()) {
    rewrite_ = Rewrite::kRunning;
  } else {
    RewriteEnded(false, true);
  }
  return status;
}

bool AofLog::ReadyToSwitch() const {
  if (sync_running_) return false;
  return state_ != State::kOn || (written_ == switch_at_ && synced_ == switch_at_);  // L4
}

void AofLog::FailSwitch(const absl::Status& status) {
  if (!switch_wanted_) return;
  switch_wanted_ = false;
  switch_status_ = status;
  progress_.WakeAll();
}

// Runs on the writer, so that nothing is written meanwhile.
void AofLog::SwitchFile() {
  const AofStore::Lock lock(store_);
  if (!switch_wanted_) return;
  const bool on = state_ == State::kOn;
  absl::StatusOr<AofIncrFile> file = on ? store_.AddIncr() : store_.CreateTempIncr();
  const absl::Status status = file.status();
  if (status.ok()) {
    if (on) {
      settled_bytes_ += FileOffset(written_);
    } else {
      ForgetUpTo(switch_at_);
    }
    UseFile(*std::move(file), switch_at_);
    // The file's first position is not left unsynced while the base replaces the files that have one.
    if (encoder_.has_position()) force_sync_to_ = std::max(force_sync_to_, switch_at_ + 1);
  }
  switch_wanted_ = false;
  switch_status_ = status;
  progress_.WakeAll();
}

absl::Status AofLog::FinishRewrite(std::string_view temp_path, AofBaseKind kind) {
  const absl::Status cancelled = absl::CancelledError("the rewrite of the log was cancelled");
  if (rewrite_ != Rewrite::kRunning) return cancelled;
  rewrite_ = Rewrite::kFinishing;
  const AofStore::Lock lock(store_);
  if (rewrite_ != Rewrite::kFinishing) return cancelled;
  const absl::Status status = InstallBase(std::string(temp_path), kind);
  if (std::exchange(turning_on_, false)) progress_.WakeAll();
  RewriteEnded(status.ok(), true);
  if (status.ok()) CollectHistory();
  return status;
}

// L7
absl::Status AofLog::AwaitTurnedOn() {
  turning_on_ = true;
  const uint64_t position = appended();
  while (state_ == State::kWaitRewrite && ok() && !IsAsSafeAsPromised(position)) {
    progress_.Wait(Instant::Never());
  }
  return ok() ? absl::OkStatus() : last_error_;
}

absl::Status AofLog::InstallBase(const std::string& temp_path, AofBaseKind kind) {
  absl::Status status = store_.ReadManifest();
  if (status.ok() && state_ == State::kWaitRewrite) status = AwaitTurnedOn();
  if (!status.ok()) return status;
  const absl::StatusOr<AofStore::SyncedBase> base = store_.SyncBase(temp_path);
  if (!base.ok()) return base.status();
  const AofStore::Tail tail = state_ == State::kOn    ? AofStore::Tail::kLastAdded
                              : state_ == State::kOff ? AofStore::Tail::kNone
                                                      : AofStore::Tail::kTemporary;
  status = store_.InstallBase(temp_path, kind, tail);
  if (!status.ok()) return status;
  if (dead_) return last_error_;

  settled_bytes_ = base->bytes;
  if (state_ == State::kWaitRewrite) {
    state_ = State::kOn;  // L7
    if (was_promised_ && has_base_failed_)
      logger_.Notice("The append-only log is complete again: a crash loses no acknowledged write.");
    // The base has made the earlier writes durable, and no sync of the file need follow.
    if (hooks_.on_synced) hooks_.on_synced();
  }
  encoder_.NoteNewBase(base->fingerprint);
  needs_position_ = true;
  AppendCurrentPosition();
  size_after_rewrite_ = Info().aof_current_size;
  WakeAll();
  return absl::OkStatus();
}

void AofLog::AbortRewrite(bool failed) {
  if (rewrite_ == Rewrite::kRunning) RewriteEnded(false, failed);
}

void AofLog::FailRewriteBeforeCut() {
  CHECK(!rewriting());
  rewrite_scheduled_ = false;  // a scheduled rewrite ignores the backoff
  CountFailedRewrite(Duration());
}

void AofLog::RewriteEnded(bool ok, bool counts) {
  rewrite_ = Rewrite::kNone;
  last_rewrite_s_ = static_cast<int64_t>((Now() - rewrite_began_).seconds());
  if (ok) {
    last_rewrite_ok_ = true;
    backoff_.Succeeded();
    return;
  }
  if (counts) CountFailedRewrite(Now() - rewrite_began_);
  if (state_ == State::kWaitRewrite) RequestClose();
}

void AofLog::CountFailedRewrite(Duration took) {
  last_rewrite_ok_ = false;
  backoff_.Failed(Now());
  const bool is_first = state_ == State::kWaitRewrite && !std::exchange(has_base_failed_, true);
  if (is_first && LacksBase()) {
    logger_.Warning("The append-only log cannot be created. {} until a later try succeeds.",
                    IsWaived() ? "The server goes on without it, so a crash loses the writes since "
                                 "the last snapshot,"
                               : "Writes are refused");
    progress_.WakeAll();
  }
  if (NeedsRewrite()) {
    const Duration pause_max = Duration::Seconds(IsWaived() ? 60 : 5);
    urgent_rewrite_at_ = Now() + UrgentRewritePause(backoff_.failures(), took, pause_max);
  } else if (backoff_.delay_s() > 0) {
    logger_.Warning("Background AOF rewrite has failed {} times; retrying in {} minutes",
                    backoff_.failures(), backoff_.delay_s() / 60);
  }
}

// Deleting big files takes long; nobody waits for it.
void AofLog::CollectHistory() {
  if (options_.keep_history || manifest().history.empty()) return;
  SpawnFiber(env_.executor(), [log = shared_from_this()] {
    const AofStore::Lock lock(log->store_);
    if (const absl::Status status = log->store_.RemoveHistoryFiles(); !status.ok()) {
      log->logger_.Warning("Could not remove old files of the append-only log: {}",
                           MessageOf(status));
    }
  });
}

AofInfo AofLog::Info() const {
  AofInfo info;
  info.aof_enabled = state_ != State::kOff;
  info.aof_rewrite_in_progress = rewriting();
  info.aof_rewrite_scheduled =
      rewrite_scheduled_ || (state_ == State::kWaitRewrite && !rewriting());
  info.aof_last_rewrite_time_sec = last_rewrite_s_;
  if (rewriting()) {
    info.aof_current_rewrite_time_sec = static_cast<int64_t>((Now() - rewrite_began_).seconds());
  }
  info.aof_last_bgrewrite_status = last_rewrite_ok_;
  info.aof_rewrites = rewrites_;
  info.aof_rewrites_consecutive_failures = backoff_.failures();
  info.aof_last_write_status = state_ == State::kOff ? ok() : !RefusesWrites();
  if (state_ == State::kWaitRewrite)
    info.aof_first_rewrite = has_base_failed_ ? "failed" : "pending";
  info.aof_current_size = settled_bytes_ + (file_ == nullptr ? 0 : FileOffset(written_));
  info.aof_base_size = size_after_rewrite_;
  info.aof_pending_rewrite = info.aof_rewrite_scheduled;
  info.aof_buffer_length = appended() - written_;
  info.aof_pending_bio_fsync = sync_running_ ? 1 : 0;
  info.aof_delayed_fsync = delayed_syncs_;
  return info;
}

}  // namespace norn::persist
