#pragma once
// Where the node's data lies on disk, and when it gets there: the snapshot file with its save points, the append-only log with
// its rewrites, and the loading of either at the start.
//
// Executor 0. What parks says so.

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/command/node_control.h"
#include "engine/command/persistence_control.h"
#include "engine/node/storage/snapshot.h"
#include "engine/node/storage/staged_dataset.h"
#include "engine/node/writes/journal.h"
#include "engine/persist/aof/aof_log.h"
#include "engine/shard/executor_state.h"

namespace norn {

class Persistence : private JournalListener {
 public:
  struct Hooks {
    // Effects are wanted, or no longer. Parks.
    std::function<void(bool)> set_journaling;
    // loading(), disk_broken() or log_broken() changed. Never parks.
    std::function<void()> on_condition;
    // Aux fields about the history that a snapshot belongs to, asked at its cut. Never parks.
    std::function<SnapshotFields()> history_aux;
    // The data came from a file that says where in which history it stood.
    std::function<void(const persist::RdbInfo&)> on_loaded;
    // The start has loaded the data and opened the log, and no command has run yet. May park.
    std::function<void()> before_serving;
    // The log was synced further. Never parks.
    std::function<void()> on_log_synced;
    // So much was loaded at the start that clients are not to wait for the rest. Never parks.
    std::function<void()> on_long_load;
    // How long the disk took for something. Never parks.
    std::function<void(std::string_view event, Duration took)> on_latency;
  };

  Persistence(ExecutorState* const* states, SnapshotWriter& snapshots, Journal& journal,
              Hooks hooks);
  ~Persistence() override;

  // At the start, before any write: reads the log or the snapshot, and goes on with the log. An error says why the server must
  // not start. Parks.
  absl::Status Load();
  // Load found files, be there no key in them.
  bool found_data() const { return found_data_; }
  bool found_keys() const { return found_keys_; }
  // Ten times a second. Never parks.
  void Tick();
  // Before the node ends: the data is safe as the options and the request want it, which may become more urgent meanwhile. An error:
  // it is not. Parks.
  absl::Status BeforeExit(const ShutdownRequest& request);
  // The folder of the log that `after` switches on is there and the log is locked, or the error says why not. Parks.
  absl::Status MakeLogFolder(const config::Options& after);
  // CONFIG SET changed something. Never parks.
  void OnConfig();

  // ---- commands; messages are replies ----
  absl::Status Save();  // parks
  // Writes a snapshot under a new name that no start loads, and returns its path. Parks.
  absl::StatusOr<std::string> SaveAside();
  absl::StatusOr<std::string> SaveInBackground(PersistenceControl::BackgroundSave how);
  absl::StatusOr<std::string> CancelSave();
  // FLUSHALL: with save points the snapshot is written anew at once, in the background. Never parks.
  void OnFlushed();
  absl::StatusOr<std::string> RewriteInBackground();
  absl::Status Reload(bool save);  // parks
  absl::Status ReloadLog();        // parks
  int64_t last_save_unix_s() const { return last_save_unix_s_; }

  // ---- data whose other durable copy is about to be given up ----
  // What the next start loads.
  bool keeps_files() const { return options().appendonly || !options().save.empty(); }
  // That, or it has loaded or saved some all the same.
  bool has_files() const { return keeps_files() || found_data_ || committed_save_ > 0; }
  bool restarts_from_snapshot() const { return !options().appendonly && !options().save.empty(); }
  // Has a snapshot of all that has run so far saved, if restarts_from_snapshot(). A pause follows each such save, so that many
  // requests share few saves. A save that fails is retried. Never parks.
  void RequestSave();
  // kRequested: of a snapshot, only what RequestSave was called for.
  enum class DurableScope : uint8_t { kAll, kRequested };
  // Makes what had run at the first call of `client` durable, and returns whether it is; true without files. The client calls again
  // until then; its next call after true or an error begins a new request. An error: the save or the log has failed. Parks until `deadline` at most.
  absl::StatusOr<bool> PollDurable(ClientId client, DurableScope scope, Instant deadline);
  // A save or sync would neither wait for another snapshot, nor cut short the pause of RequestSave.
  bool can_persist_now() const;
  // Grows at the cut of each save.
  uint64_t saves_cut() const { return saves_cut_; }
  // `guard` is called before a finished snapshot replaces the file, and may park until its argument returns true. If it returns
  // false, the old file is copied aside first.
  using SnapshotGuard = std::function<bool(const std::function<bool()>& cancelled)>;
  void SetSnapshotGuard(SnapshotGuard guard) { snapshot_guard_ = std::move(guard); }

  // How many changes the shards that `executor` keeps have counted; each tells now and then.
  void NoteChanges(uint32_t executor, uint64_t changes) { changes_[executor] = changes; }

  // Everything in the journal now is as safe as appendfsync promises before a reply. Parks.
  absl::Status AwaitAnswerable();
  // While false, replies need not ask it.
  bool logs_writes() const {
    return log_ != nullptr && log_->state() != persist::AofLog::State::kOff;
  }
  // Null before Load.
  persist::AofLog& log() { return *log_; }
  persist::RdbEncodeOptions EncodeOptions() const;

  // All data is replaced by a copy of the primary's: the log stops before, and begins anew from the copy. Until its first
  // rewrite is done the files on disk are those of the old data, whole. BeforeSwap parks; AtSwap is called while every token
  // is held.
  void BeforeSwap();
  void AtSwap();
  void AfterSwap();
  // The data is about to be dropped from memory, to make room for such a copy. Until AtSwap the files stay as they are. Parks.
  void BeforeDrop();
  bool data_dropped() const { return data_dropped_; }
  // Whether the log holds this data, if it is what the next start loads.
  bool log_is_current() const;
  // Whether the next start would load this data or an earlier state of it, and not what a copy replaced.
  bool data_is_kept() const {
    return log_is_current() && (options().appendonly || !snapshot_is_of_replaced_data_);
  }
  // Likewise, at any time: it will hold the data once its first rewrite is done.
  bool first_log_pending() const {
    return log_ != nullptr && !loading_ && !data_dropped_ && !log_is_current();
  }

  bool loading() const { return loading_; }
  uint64_t loaded_bytes() const { return loaded_bytes_; }
  bool disk_broken() const { return !last_bgsave_ok_; }
  bool log_broken() const;
  // `changes_now`: summed over the shards.
  PersistenceStats Stats(uint64_t changes_now) const;

 private:
  absl::Status FlushLog(const ShutdownRequest& request);
  static absl::Status DataDroppedError();
  class LogTarget;
  struct DurableRequest {
    uint64_t save = 0;  // the number of the first save that has the data
    uint64_t log_position = 0;
    Instant polled_at = {};
  };

  const config::Options& options() const { return states_[0]->options(); }
  env::Env& env() const { return states_[0]->env; }
  env::Logger& log_lines() const { return states_[0]->log; }
  int64_t UnixSeconds() const { return env().clock().Wall().unix_s(); }

  void OnEffects(DbIndex db, std::string_view resp) override;
  bool repeats_messages() const override { return false; }

  // ---- snapshot file ----
  std::string InDir(const std::string& name) const { return InDir(name, options()); }
  std::string InDir(const std::string& name, const config::Options& o) const;
  absl::Status WriteSnapshotFile();
  void NoteSaveCut();
  std::string AsidePath() const;
  absl::Status GuardSnapshotFile();
  absl::Status CopySnapshotAside();
  void NoteSaveEnded(const absl::Status& status, Instant began);
  void BeginRequestedSave();
  void CancelRequestedSave();
  absl::StatusOr<bool> IsDurable(const DurableRequest& request);
  void BeginBackgroundSave();
  void CancelRunningSave();
  void CancelWriting();
  bool SavePointReached() const;
  void TellProgress();
  void MindReplicasDisk();
  uint64_t ChangesSinceSave(uint64_t changes_now) const;

  // ---- loading ----
  absl::Status LoadSnapshotFile(StagedDataset& dataset, bool* found);
  absl::Status LoadLog(StagedDataset& dataset, persist::AofLoadResult* result);
  void NoteLoaded(const StagedDataset::Loaded& loaded);
  void Progress(uint64_t done_bytes, uint64_t total_bytes);

  // ---- log ----
  persist::AofNames LogNames() const { return LogNames(options()); }
  persist::AofNames LogNames(const config::Options& o) const;
  persist::AofOptions LogOptions() const;
  void StartLog();
  absl::Status RewriteLog();
  absl::Status WriteBase(const std::string& path);
  void BeginBackgroundRewrite();
  void SwitchLog(bool on);
  void MarkLogEnded();
  void TellWhereLogLies();
  // FailedPrecondition: another process writes that log. Parks.
  absl::Status AcquireLogLock(const persist::AofNames& names, Duration patience);
  bool NeedsLogLock(const std::string& lock_path) const;
  void ReleaseLogLocks();
  void Die(const absl::Status& status);

  ExecutorState* const* states_;
  SnapshotWriter& snapshots_;
  Journal& journal_;
  const Hooks hooks_;
  std::shared_ptr<persist::AofLog> log_;

  const std::string start_dir_;    // `dir` when the process entered it
  std::string log_dir_;            // `dir` as the log took it
  std::string seen_dir_;           // by OnConfig
  std::vector<uint64_t> changes_;  // by the executor that keeps the shards, as last told
  uint64_t saved_changes_ = 0;     // their sum at the last save's cut

  bool saving_ = false;  // the snapshot file is being written
  bool save_scheduled_ = false;
  bool cancel_save_ = false;
  bool snapshot_is_of_replaced_data_ = false;  // the file; by a primary's copy
  bool swapping_ = false;  // from BeforeSwap to AfterSwap: no save begins by itself
  bool data_dropped_ = false;
  bool rewriting_ = false;
  bool switching_ = false;  // the log, on or off
  bool cancel_rewrite_ = false;
  bool told_logs_writes_ = false;

  int64_t last_save_unix_s_ = 0;
  int64_t last_try_unix_s_ = 0;
  int64_t save_began_unix_s_ = 0;
  bool last_bgsave_ok_ = true;
  int64_t last_bgsave_s_ = -1;
  uint64_t saves_ = 0;
  uint64_t saves_cut_ = 0;  // of those: past their instant, or ended
  WaitQueue save_cut_;

  // Saves are numbered by saves_.
  uint64_t requested_save_ = 0;  // due while above committed_save_
  uint64_t urgent_save_ = 0;     // likewise, without a pause
  uint64_t full_sync_save_ = 0;  // the first with the data of the last full sync
  uint64_t committed_save_ = 0;
  uint64_t failed_save_ = 0;
  absl::Status save_error_;         // of failed_save_
  bool saving_on_request_ = false;  // RequestSave began the running save
  Instant next_soon_save_ = Instant::Past();
  Instant next_save_retry_ = Instant::Past();
  std::map<ClientId, DurableRequest> durable_requests_;
  SnapshotGuard snapshot_guard_;

  std::set<std::string> log_locks_;  // the paths of those that are held
  std::string reserved_log_lock_;    // by a CONFIG SET that is under way
  int log_lock_users_ = 0;           // fibers that need their lock to stay
  bool releasing_log_locks_ = false;

  bool loading_ = false;
  Instant loading_began_;
  int64_t loading_began_unix_s_ = 0;
  uint64_t loaded_bytes_ = 0;
  uint64_t loading_total_bytes_ = 0;
  Instant next_progress_line_;
  Instant writing_began_;  // of the snapshot or rewrite under way
  Instant next_disk_line_;
  uint64_t last_load_keys_ = 0;
  bool found_data_ = false;
  bool found_keys_ = false;
  uint64_t last_load_expired_ = 0;
};

}  // namespace norn
