#pragma once
// The node's data on disk, as the rest of the node sees it. FileLoader reads the files, SnapshotSaver writes the snapshot file, and
// LogController runs the append-only log. This class decides which of them may work when: at the start, on commands, around a full
// sync and before the exit.
//
// Executor 0. What parks says so.

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/command/node_control.h"
#include "engine/command/persistence_control.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/node/storage/aside_files.h"
#include "engine/node/storage/file_loader.h"
#include "engine/node/storage/log_controller.h"
#include "engine/node/storage/progress_log.h"
#include "engine/node/storage/snapshot.h"
#include "engine/node/storage/snapshot_saver.h"
#include "engine/node/storage/staged_dataset.h"
#include "engine/node/storage/start_choice.h"
#include "engine/node/storage/storage_context.h"
#include "engine/node/writes/journal.h"
#include "engine/persist/aof/aof_log.h"

namespace norn {

class Persistence {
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
  ~Persistence();

  // At the start, before any write: reads the newer of the log and the snapshot (start_choice.h), and goes on with the log. An error
  // says why the server must not start. Parks.
  absl::Status Load();
  // Gives a log that lacks one its base, and ends loading(). Parks.
  void FinishLoad();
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
  // Call it before the node takes a write in its new role. Never parks.
  void OnRole(bool is_replica);

  // ---- commands; messages are replies ----
  absl::Status Save();  // parks
  absl::StatusOr<std::string> SaveInBackground(PersistenceControl::BackgroundSave how);
  absl::StatusOr<std::string> CancelSave() { return saver_.Cancel(); }
  // FLUSHALL: with save points the snapshot is written anew at once, in the background. Never parks.
  void OnFlushed();
  absl::StatusOr<std::string> RewriteInBackground();
  absl::Status Reload(bool save);  // parks
  absl::Status ReloadLog();        // parks
  int64_t last_save_unix_s() const { return saver_.last_save_unix_s(); }

  // ---- data whose other durable copy is about to be given up ----
  // Keeps the data, or the files if that was dropped, as AsideFiles does. A node without files keeps nothing. Parks.
  absl::StatusOr<std::string> SetAside(const std::string& tag);
  int64_t aside_files() const { return aside_.count(); }
  // The log is on, and the node does not serve without it (L8 of aof_log.h).
  bool uses_log() const {
    return options().appendonly && !(aof_.started() && aof_.log().IsWaived());
  }
  // What the next start loads.
  bool keeps_files() const { return options().appendonly || !options().save.empty(); }
  // That, or it has loaded or written some all the same.
  bool has_files() const {
    return keeps_files() || found_data_ || saver_.has_saved() || aof_.logs_writes() ||
           aof_.left_log();
  }
  bool restarts_from_snapshot() const { return !uses_log() && !options().save.empty(); }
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
  uint64_t saves_cut() const { return saver_.saves_cut(); }
  void SetSnapshotGuard(SnapshotSaver::Guard guard) { saver_.SetGuard(std::move(guard)); }

  // How many changes the shards that `executor` keeps have counted; each tells now and then.
  void NoteChanges(uint32_t executor, uint64_t changes) { saver_.NoteChanges(executor, changes); }

  // Everything in the journal now is as safe as appendfsync promises before a reply. Parks.
  absl::Status AwaitAnswerable() { return log().AwaitAnswerable(log().appended()); }
  // While false, replies need not ask it.
  bool logs_writes() const { return aof_.logs_writes(); }
  // Null before Load.
  persist::AofLog& log() { return aof_.log(); }
  persist::RdbEncodeOptions EncodeOptions() const { return context_.EncodeOptions(); }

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
    return log_is_current() && (uses_log() || !saver_.file_has_replaced_data());
  }
  // Likewise, at any time: it will hold the data once its first rewrite is done.
  bool first_log_pending() const {
    return aof_.started() && !loading_ && !data_dropped_ && !log_is_current();
  }

  bool loading() const { return loading_; }
  // Grows while the start makes progress.
  uint64_t load_progress() const {
    return loader_.loaded_bytes() + snapshots_.progress().keys_done;
  }
  bool disk_broken() const { return saver_.broken(); }
  bool log_broken() const { return aof_.broken(); }
  // `changes_now`: summed over the shards.
  PersistenceStats Stats(uint64_t changes_now) const;

 private:
  struct DurableRequest {
    uint64_t save = 0;  // the number of the first save that has the data
    uint64_t log_position = 0;
    Instant polled_at = {};
  };

  const config::Options& options() const { return context_.options(); }
  // For a save, a rewrite or any other reader.
  bool writes_snapshot() const {
    return saver_.saving() || aof_.rewriting() || snapshots_.progress().running;
  }

  absl::Status LoadSnapshotFile(StagedDataset& dataset, bool* found);
  absl::Status LoadLog(StagedDataset& dataset, bool takes_old_style,
                       persist::AofLoadResult* result);
  StartChoice Choose(FoundFiles* files);
  absl::Status SetOtherFileAside(bool has_loaded_log, const FoundFiles& files);
  absl::Status ContinueLog(const persist::AofLoadResult& loaded, bool is_current);
  void BeginRequestedSave();
  absl::StatusOr<bool> IsDurable(const DurableRequest& request);
  void CancelWriting();
  void TellProgress();
  void MindReplicasDisk();

  const StorageContext context_;
  SnapshotWriter& snapshots_;
  Journal& journal_;
  const Hooks hooks_;
  ProgressLog progress_;
  LogController aof_;
  SnapshotSaver saver_;
  FileLoader loader_;
  AsideFiles aside_{context_, saver_};

  bool loading_ = false;  // at the start
  int64_t loading_began_unix_s_ = 0;
  bool found_data_ = false;
  bool found_keys_ = false;
  bool swapping_ = false;  // from BeforeSwap to AfterSwap: no save begins by itself
  bool data_dropped_ = false;
  bool told_logs_writes_ = false;
  Instant next_disk_line_;
  std::map<ClientId, DurableRequest> durable_requests_;
};

}  // namespace norn
