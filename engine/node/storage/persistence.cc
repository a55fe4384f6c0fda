#include "engine/node/storage/persistence.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/config/budget_plan.h"
#include "engine/config/durability.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"

namespace norn {
namespace {

constexpr Duration kDiskLinePeriod = Duration::Seconds(10);
constexpr uint64_t kUnloggedBytesMax = uint64_t{64} * 1024 * 1024;
constexpr Duration kDurableRequestLasts = Duration::Seconds(30);

absl::Status DataDroppedError() {
  return absl::FailedPreconditionError(
      "this replica has dropped its data from memory, and has not loaded a full sync yet");
}

}  // namespace

Persistence::Persistence(ExecutorState* const* states, SnapshotWriter& snapshots, Journal& journal,
                         Hooks hooks)
    : context_(states),
      snapshots_(snapshots),
      journal_(journal),
      hooks_(std::move(hooks)),
      progress_(context_.logger()),
      aof_(context_, snapshots, journal,
           {.set_journaling = hooks_.set_journaling,
            .on_condition = hooks_.on_condition,
            .on_synced = hooks_.on_log_synced,
            .on_latency = hooks_.on_latency}),
      saver_(context_, snapshots, journal, aof_,
             {.on_condition = hooks_.on_condition,
              .history_aux = hooks_.history_aux,
              .on_latency = hooks_.on_latency}),
      loader_(context_, progress_, [this] {
        if (loading_) hooks_.on_long_load();
      }) {}

Persistence::~Persistence() = default;

// ---- loading ----

absl::Status Persistence::LoadSnapshotFile(StagedDataset& dataset, bool* found) {
  const absl::StatusOr<std::optional<persist::RdbInfo>> info = loader_.LoadSnapshot(dataset);
  *found = info.ok() && info->has_value();
  // Data that is loaded again belongs to the history that this node is in already: its replicas stay.
  if (*found && loading_) hooks_.on_loaded(**info);
  return info.status();
}

absl::Status Persistence::LoadLog(StagedDataset& dataset, bool takes_old_style,
                                  persist::AofLoadResult* result) {
  return aof_.WithLock([&] { return loader_.LoadLog(dataset, takes_old_style, result); });
}

// `files` has the snapshot, and gets the rest.
StartChoice Persistence::Choose(FoundFiles* files) {
  absl::StatusOr<FoundFiles> found = FindLog(context_, files->snapshot);
  if (!found.ok()) {
    // The load reports the error. But a file in the place of the log's directory is no log.
    const std::string dir = context_.LogNames().Dir();
    const bool is_file =
        !context_.disk().List(dir).ok() && persist::FileSize(context_.disk(), dir).ok();
    return {.loads_log = options().appendonly && (config::IsAppendOnlySet(options()) || !is_file)};
  }
  *files = *std::move(found);
  StartChoice choice = ChooseFileToLoad(*files, options());
  // A log that another process writes is not this server's.
  if (choice.loads_log && !options().appendonly) choice.loads_log = aof_.TryLock().ok();
  return choice;
}

// N2 of start_choice.h
absl::Status Persistence::SetOtherFileAside(bool has_loaded_log, const FoundFiles& files) {
  const absl::StatusOr<std::string> path =
      has_loaded_log ? aside_.MoveSnapshot() : aside_.MoveLog(files.manifest);
  if (!path.ok()) {
    return absl::UnavailableError(
        fmt::format("The snapshot and the append-only log differ, and the {} cannot be set aside: "
                    "{}. Move away the one that is not to be loaded.",
                    has_loaded_log ? "snapshot" : "log", MessageOf(path.status())));
  }
  if (has_loaded_log) {
    context_.logger().Warning(
        "The append-only log is loaded, and not {}, which was not saved beside it. That snapshot "
        "is kept as {}. To load it instead, stop the server, rename it back, and move {} away.",
        options().dbfilename, *path, options().appenddirname);
  } else if (files.manifest.snapshots.empty() && !files.manifest.ended) {
    context_.logger().Warning(
        "The append-only log is not loaded: appendonly is not set, and a log of Valkey or Redis "
        "does not tell whether it is newer than {}. The log is kept in {}. To load it instead, "
        "stop "
        "the server, put it in the place of {}, and set appendonly yes.",
        options().dbfilename, *path, options().appenddirname);
  } else {
    context_.logger().Warning(
        "The append-only log is not loaded: it has ended, or {} was saved or restored later. The "
        "log is kept in {}.",
        options().dbfilename, *path);
  }
  return absl::OkStatus();
}

// `is_current`: the log's files, if there are any, hold all that was loaded.
absl::Status Persistence::ContinueLog(const persist::AofLoadResult& loaded, bool is_current) {
  if (is_current) {
    const absl::Status opened = log().Open(loaded);
    if (opened.ok()) return opened;
    // Valkey starts with its defaults wherever it can read, and with an AOF on a full disk.
    if (config::IsAppendOnlySet(options()) && !absl::IsResourceExhausted(opened)) return opened;
    context_.logger().Warning("Can't open the append-only log: {}", MessageOf(opened));
  }
  log().TurnOn(/*was_promised=*/true);
  return absl::OkStatus();
}

absl::Status Persistence::Load() {
  aof_.Start();
  loading_ = true;
  loader_.StartTimer();
  loading_began_unix_s_ = context_.UnixSeconds();
  hooks_.on_condition();
  if (options().appendonly) {
    if (absl::Status locked = aof_.WithLock(absl::OkStatus); !locked.ok()) return locked;
  }
  // The load reports a snapshot that cannot be read, if it needs it.
  const absl::StatusOr<persist::SnapshotMark> snapshot = FindSnapshot(context_);
  FoundFiles files{.snapshot = snapshot.value_or(persist::SnapshotMark())};
  const StartChoice choice = Choose(&files);
  StagedDataset dataset(context_.states(), StagedDataset::Takes::kLog);
  persist::AofLoadResult loaded;
  absl::Status status;
  // The one file of Redis 6 cannot tell whether it is older than the snapshot.
  const bool takes_old_style = config::IsAppendOnlySet(options()) || !files.snapshot.exists();
  if (choice.loads_log) status = LoadLog(dataset, takes_old_style, &loaded);
  const bool from_log = !loaded.manifest.empty();
  bool from_snapshot = false;
  // Valkey: with appendonly on and no log it starts empty, even beside a snapshot.
  if (status.ok() && !from_log) status = LoadSnapshotFile(dataset, &from_snapshot);
  if (status.ok()) status = dataset.CheckDatabases();
  if (status.ok() && choice.sets_other_aside) status = SetOtherFileAside(from_log, files);
  if (!status.ok()) return status;
  if (choice.sets_other_aside && from_log) files.snapshot.fingerprint = 0;
  aof_.NoteFoundSnapshot(files.snapshot, loaded.manifest.snapshots);
  found_data_ = from_snapshot || from_log;
  if (from_log) log().set_loaded_end(loaded.end);
  if (loaded.manifest.ended) {
    context_.logger().Warning(
        "The server has run with appendonly no since the append-only log was written: writes of "
        "that time are missing.");
  }
  if (!options().appendonly && !from_log && !files.manifest.empty() && !files.manifest.ended) {
    context_.logger().Warning(
        "The append-only log in {} is not loaded, because appendonly is off. It may have writes "
        "that this server lacks.",
        options().appenddirname);
  }
  if (!options().appendonly) aof_.MarkEnded();
  if (!options().appendonly && from_log) saver_.Request();
  const uint64_t keys = dataset.KeyCount();
  found_keys_ = keys > 0;
  dataset.Adopt([] {});
  if (found_data_) {
    context_.logger().Notice("DB loaded from {}: {:.3f} seconds, {} keys",
                             from_snapshot ? "disk" : "append only file",
                             loader_.Elapsed().seconds(), keys);
  }
  if (options().appendonly) {
    status = ContinueLog(loaded, /*is_current=*/choice.loads_log && !from_snapshot);
    if (!status.ok()) return status;
    hooks_.set_journaling(true);
  }
  hooks_.before_serving();
  hooks_.on_condition();
  return absl::OkStatus();
}

// The base is written from memory, and is no copy of the snapshot: that may have expired keys which the load has left out.
void Persistence::FinishLoad() {
  if (log().LacksBase()) aof_.BeginRewrite();
  while (aof_.rewriting()) context_.ParkBriefly();
  loading_ = false;
  hooks_.on_condition();
}

absl::Status Persistence::Reload(bool save) {
  if (absl::Status fits = CheckRoomForSecondDataset(context_.states()); !fits.ok()) return fits;
  if (save) {
    if (absl::Status saved = Save(); !saved.ok()) return saved;
  }
  const uint64_t changes = saver_.saved_changes();
  StagedDataset dataset(context_.states());
  bool found = false;
  loader_.StartTimer();
  if (absl::Status status = LoadSnapshotFile(dataset, &found); !status.ok()) return status;
  if (!found) return absl::NotFoundError("no snapshot to load");
  if (save) {
    dataset.AdoptUnlessChanged(changes);
    return absl::OkStatus();
  }
  dataset.Adopt([this] { context_.state().node.NoteUnreplicatedChange(); });
  // What was loaded need not be what the log says.
  if (logs_writes() && !aof_.rewriting()) aof_.BeginRewrite();
  return absl::OkStatus();
}

absl::Status Persistence::ReloadLog() {
  if (absl::Status fits = CheckRoomForSecondDataset(context_.states()); !fits.ok()) return fits;
  if (log().state() == persist::AofLog::State::kWaitRewrite) {
    return absl::FailedPreconditionError("the append-only log waits for its first rewrite");
  }
  LockSet tokens(context_.env().executor(), context_.state().partitions);
  tokens.Collect(EveryPartition(context_.state().shard_count));
  journal_.Settle();
  const uint64_t changes = ChangesOf(context_.state());
  tokens.Release();
  // With the log off, what BGREWRITEAOF has left there is read.
  if (absl::Status flushed = log().Flush(Instant::Never()); !flushed.ok()) return flushed;
  StagedDataset dataset(context_.states(), StagedDataset::Takes::kLog);
  persist::AofLoadResult loaded;
  loader_.StartTimer();
  if (absl::Status status = LoadLog(dataset, /*takes_old_style=*/true, &loaded); !status.ok())
    return status;
  if (loaded.manifest.empty()) return absl::NotFoundError("no append-only log to load");
  if (absl::Status status = dataset.CheckDatabases(); !status.ok()) return status;
  dataset.AdoptUnlessChanged(changes);
  return absl::OkStatus();
}

// ---- commands and options ----

absl::Status Persistence::Save() {
  saver_.CancelRequested();
  if (data_dropped_) return DataDroppedError();
  return saver_.Save();
}

absl::StatusOr<std::string> Persistence::SaveInBackground(PersistenceControl::BackgroundSave how) {
  if (how.awaits_cut) saver_.CancelRequested();
  if (data_dropped_) return DataDroppedError();
  if (saver_.saving_on_request()) {
    saver_.Schedule();
    return "Background saving scheduled";
  }
  if (saver_.saving()) return absl::FailedPreconditionError("Background save already in progress");
  if (aof_.rewriting() || snapshots_.progress().running) {
    if (!how.schedule) {
      return absl::FailedPreconditionError(
          "Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in "
          "order to schedule a BGSAVE whenever possible.");
    }
    saver_.Schedule();
    return "Background saving scheduled";
  }
  saver_.Begin();
  if (how.awaits_cut) saver_.AwaitCut();
  return "Background saving started";
}

void Persistence::OnFlushed() {
  if (loading_ || data_dropped_ || options().save.empty()) return;
  saver_.CancelRunning();  // it holds what is gone
  saver_.Schedule();
  if (!writes_snapshot()) saver_.Begin();
}

absl::StatusOr<std::string> Persistence::RewriteInBackground() {
  if (!options().appendonly) {
    if (absl::Status locked = aof_.TryLock(); !locked.ok()) return locked;
  }
  if (data_dropped_) return DataDroppedError();
  if (aof_.rewriting()) {
    return absl::FailedPreconditionError(
        "Background append only file rewriting already in progress");
  }
  if (saver_.saving() || snapshots_.progress().running) {
    log().ScheduleRewrite();
    return "Background append only file rewriting scheduled";
  }
  aof_.BeginRewrite();
  return "Background append only file rewriting started";
}

absl::Status Persistence::MakeLogFolder(const config::Options& after) {
  if (data_dropped_ && after.appendonly != options().appendonly) return DataDroppedError();
  return aof_.Prepare(after);
}

void Persistence::OnConfig() {
  if (!aof_.started()) return;
  aof_.OnConfig();
  if (!loading_ && !data_dropped_) aof_.BeginSwitch();
}

void Persistence::OnRole(bool is_replica) {
  if (aof_.started()) log().SetReplica(is_replica);
}

// ---- data whose other durable copy is about to be given up ----

absl::StatusOr<std::string> Persistence::SetAside(const std::string& tag) {
  if (!has_files()) return "";
  if (!data_dropped_) return aside_.SaveData(tag);
  const persist::AofNames names = log().names();
  return aside_.CopyFiles(uses_log() ? &names : nullptr, tag);
}

void Persistence::RequestSave() {
  saver_.Request();
  BeginRequestedSave();
}

void Persistence::BeginRequestedSave() {
  if (!restarts_from_snapshot() || loading_ || swapping_ || writes_snapshot()) return;
  saver_.BeginIfRequested();
}

bool Persistence::can_persist_now() const {
  if (uses_log()) return log_is_current();
  return !saver_.saving() && !snapshots_.progress().running && !saver_.RequestsPaused();
}

absl::StatusOr<bool> Persistence::PollDurable(ClientId client, DurableScope scope,
                                              Instant deadline) {
  journal_.Settle();
  if (!keeps_files()) return true;
  if (!durable_requests_.contains(client)) {
    if (scope == DurableScope::kAll) saver_.Request();
    durable_requests_[client] = {.save = saver_.Expedite(), .log_position = log().appended()};
  }
  durable_requests_[client].polled_at = context_.Now();
  const DurableRequest request = durable_requests_[client];
  absl::StatusOr<bool> durable = IsDurable(request);
  while (durable.ok() && !*durable && context_.Now() < deadline) {
    context_.env().executor().Park(std::min(deadline, context_.Now() + Duration::Millis(1)));
    durable = IsDurable(request);
  }
  if (!durable.ok() || *durable) durable_requests_.erase(client);
  return durable;
}

// Also starts the save or sync that is missing.
absl::StatusOr<bool> Persistence::IsDurable(const DurableRequest& request) {
  if (restarts_from_snapshot()) {
    absl::StatusOr<bool> committed = saver_.IsCommitted(request.save);
    if (committed.ok() && !*committed) BeginRequestedSave();
    return committed;
  }
  if (!options().appendonly) return true;
  if (!log_is_current()) {
    if (aof_.rewriting() || aof_.switching() || log().Info().aof_last_bgrewrite_status)
      return false;
    return absl::DataLossError("the first rewrite of the append-only log has failed");
  }
  if (log().synced() >= request.log_position) return true;
  if (!log().ok()) return log().last_error();
  log().Flush(context_.Now()).IgnoreError();
  return false;
}

// ---- full syncs ----

// Parks until neither a snapshot nor a rewrite is under way.
void Persistence::CancelWriting() {
  saver_.MarkCancelled();
  aof_.MarkRewriteCancelled();
  snapshots_.AskCancelled();
  while (saver_.saving() || aof_.rewriting()) context_.ParkBriefly();
}

void Persistence::BeforeSwap() {
  swapping_ = true;
  if (saver_.saving() || aof_.rewriting()) {
    context_.logger().Notice("Cancelling the save: the dataset is about to be replaced");
    CancelWriting();
  }
  if (logs_writes()) log().TurnOff();
}

void Persistence::BeforeDrop() {
  data_dropped_ = true;
  while (aof_.switching()) context_.ParkBriefly();
  BeforeSwap();
}

void Persistence::AtSwap() {
  data_dropped_ = false;
  saver_.OnDataReplaced();
  if (!options().appendonly) return;
  log().TurnOn(/*was_promised=*/true);
  hooks_.on_condition();
}

void Persistence::AfterSwap() {
  swapping_ = false;
  if (options().appendonly && !aof_.rewriting()) aof_.BeginRewrite();
  BeginRequestedSave();
}

bool Persistence::log_is_current() const {
  return !uses_log() || aof_.log().state() == persist::AofLog::State::kOn;
}

// ---- now and then ----

void Persistence::TellProgress() {
  const Instant now = context_.Now();
  const SnapshotProgress progress = snapshots_.progress();
  if (!progress.running || !(saver_.saving() || aof_.rewriting()))
    return progress_.OnNotWriting(now);
  progress_.OnWriting(now, saver_.saving() ? "Saving" : "Rewriting the append only file", progress);
}

// A replica that has writes which its disk does not take. Valkey: it ends by default. Here it is worth more alive, as it may be the only
// other copy.
void Persistence::MindReplicasDisk() {
  const config::Options& o = options();
  const bool snapshot_fails = disk_broken() && o.stop_writes_on_bgsave_error && !o.save.empty() &&
                              saver_.UnsavedChanges() > 0;
  if (!context_.state().condition.replica || !(snapshot_fails || log_broken())) return;
  if (!o.replica_ignore_disk_write_errors) {
    context_.logger().Warning(
        "This replica cannot write its primary's changes to disk, exiting "
        "(replica-ignore-disk-write-errors no)");
    return context_.env().Exit(1);
  }
  // Its primary's writes go on, and would fill its memory.
  const uint64_t budget = config::BufferBudget(o);
  const uint64_t held_bytes_max =
      std::min(kUnloggedBytesMax, budget == 0 ? UINT64_MAX : budget / 8);
  if (log_broken() && log().state() == persist::AofLog::State::kOn && !aof_.rewriting() &&
      log().held_bytes() > held_bytes_max) {
    log().GiveUpFile();
  }
  const Instant now = context_.Now();
  if (now < next_disk_line_) return;
  next_disk_line_ = now + kDiskLinePeriod;
  context_.logger().Warning(
      "Replica is applying a command even though it is unable to write to disk.");
}

void Persistence::Tick() {
  if (loading_) return;
  TellProgress();
  MindReplicasDisk();
  if (has_files()) aside_.Tick();
  aof_.RepeatFailedUpdate();
  // Any change of the condition publishes log_broken(), so it is compared with what the executors have.
  const bool published_broken = context_.state().condition.log_broken;
  if (logs_writes() != told_logs_writes_ || log_broken() != published_broken) {
    told_logs_writes_ = logs_writes();
    const bool healed = published_broken && !log_broken();
    if (!(healed && NORN_PLANTED("log-misconf-stays"))) hooks_.on_condition();
  }
  if (data_dropped_) return;
  if (!swapping_ && !writes_snapshot()) saver_.BeginIfDue();
  BeginRequestedSave();
  std::erase_if(durable_requests_, [now = context_.Now()](const auto& entry) {
    return now - entry.second.polled_at > kDurableRequestLasts;
  });
  aof_.ReleaseUnusedLocks();
  if (NORN_PLANTED("log-without-base") && first_log_pending()) return;
  // Who switches the log on begins its first rewrite, once effects are recorded.
  if (!saver_.saving() && !aof_.rewriting() && !aof_.switching() && log().RewriteDue())
    aof_.BeginRewrite();
}

absl::Status Persistence::BeforeExit(const ShutdownRequest& request) {
  if (!aof_.started() || loading_) return absl::OkStatus();  // what is on disk is what there is
  if (data_dropped_) return absl::OkStatus();
  // Without a snapshot, the next start would read a log of other data, or none.
  const bool saves =
      request.save || (!request.nosave && (!options().save.empty() || log().LacksBase()));
  if (first_log_pending() && !saves && !request.force && !log().LacksBase()) {
    return absl::FailedPreconditionError("Writing initial AOF, can't exit.");
  }
  absl::Status status;
  if (log().state() == persist::AofLog::State::kOn) {
    context_.logger().Notice("Calling fsync() on the AOF file.");
    status = aof_.FlushBeforeExit(request);
    if (!status.ok()) context_.logger().Warning("Error syncing the log: {}", MessageOf(status));
  }
  if (!saves) return status;
  if (saver_.saving() || aof_.rewriting()) {
    context_.logger().Warning("Cancelling the running {}: the server is shutting down.",
                              saver_.saving() ? "save" : "rewrite of the append only file");
    CancelWriting();  // and nothing can begin before Save does
  }
  context_.logger().Notice("Saving the final RDB snapshot before exiting.");
  const absl::Status saved = Save();
  if (absl::IsCancelled(saved) && swapping_) {
    // A full sync replaces the data, so the new data is what must be saved.
    const Instant until = context_.Now() + Duration::Seconds(10);
    while (swapping_ && !data_dropped_ && context_.Now() < until) context_.ParkBriefly();
    if (!swapping_ || data_dropped_) return BeforeExit(request);
  }
  status.Update(saved);
  return status;
}

PersistenceStats Persistence::Stats(uint64_t changes_now) const {
  const SnapshotProgress progress = snapshots_.progress();
  PersistenceStats stats;
  stats.loading = loading_;
  stats.loading_start_unix_s = static_cast<uint64_t>(loading_began_unix_s_);
  loader_.FillStats(stats);
  stats.save_keys_processed = progress.keys_done;
  stats.save_keys_total = progress.keys_total;
  saver_.FillStats(changes_now, stats);
  stats.aside_files = aside_.count();
  stats.aside_files_deleted = aside_.deleted();
  if (!options().appendonly) {
    const std::string_view cause = config::OptionAgainstAof(options());
    stats.aof_off_by = cause.empty() || config::IsAppendOnlySet(options()) ? "appendonly" : cause;
  }
  if (aof_.started()) stats.aof = aof_.log().Info();  // clients may ask before Load has begun
  // The log knows of a rewrite from its cut on only; whoever asked for one and waits must see it at once.
  stats.aof.aof_rewrite_in_progress = aof_.rewriting() || aof_.switching();
  return stats;
}

}  // namespace norn
