#pragma once
// Writes the node's snapshot file, one save at a time, and knows when the next is due: because it was scheduled, a save point is
// reached, the last one failed, or it was requested for data that has no other durable copy. The caller decides whether other work must
// end first.
//
// Saves are numbered from 1, in the order in which they begin.
//
// Executor 0. What parks says so.

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/command/persistence_control.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/storage/log_controller.h"
#include "engine/node/storage/snapshot.h"
#include "engine/node/storage/storage_context.h"
#include "engine/node/writes/journal.h"
#include "engine/persist/atomic_file.h"

namespace norn {

class SnapshotSaver {
 public:
  // None of them parks.
  struct Hooks {
    // broken() may have changed.
    std::function<void()> on_condition;
    // Returns further aux fields, at the cut.
    std::function<SnapshotFields()> history_aux;
    std::function<void(std::string_view event, Duration took)> on_latency;
  };
  // Is called before a finished snapshot replaces the file, and may park until its argument returns true. If it returns false, the
  // old file is copied aside first.
  using Guard = std::function<bool(const std::function<bool()>& cancelled)>;

  // The log of `aof` is told while a save uses the disk, so it must be started before the first.
  SnapshotSaver(const StorageContext& context, SnapshotWriter& snapshots, Journal& journal,
                LogController& aof, Hooks hooks);

  void SetGuard(Guard guard) { guard_ = std::move(guard); }
  // How many changes the shards of `executor` have counted.
  void NoteChanges(uint32_t executor, uint64_t changes) { changes_[executor] = changes; }

  // FailedPrecondition: a save runs. Parks.
  absl::Status Save();
  // Writes a snapshot under a new name that no start loads, and returns its path. It does not count as a save. Parks.
  absl::StatusOr<std::string> SaveAside();

  // ---- in the background; each Begin requires !saving() ----
  void Begin();
  void Schedule() { save_scheduled_ = true; }
  // If a save is scheduled, a save point is reached, or a node with save points has paused long enough after a failed save.
  void BeginIfDue();
  // If a request is open, and the pause after the last requested or failed save is over.
  void BeginIfRequested();
  // Parks until the running save is past its cut.
  void AwaitCut();

  // ---- requests ----
  // Asks for a save of all that has run so far.
  void Request() { requested_save_ = saves_cut_ + 1; }
  // Lets the open request skip the pause between requested saves. Returns the number of the save that serves it.
  uint64_t Expedite() { return urgent_save_ = requested_save_; }
  bool RequestsPaused() const { return context_.Now() < next_soon_save_; }
  // Whether that save or a later one has replaced the file. An error: it has failed, and no other runs.
  absl::StatusOr<bool> IsCommitted(uint64_t save) const;
  // A full sync replaces the data at this instant. Requests a save without a pause.
  void OnDataReplaced();

  // ---- cancelling ----
  // BGSAVE CANCEL; messages are replies.
  absl::StatusOr<std::string> Cancel();
  // The running save ends when the SnapshotWriter asks next.
  void MarkCancelled() { cancel_save_ = true; }
  // Also makes it ask now.
  void CancelRunning();
  // Cancels a save that a request began, so that an operator's is not refused because of it. Parks until it has ended.
  void CancelRequested();

  // ---- state ----
  bool saving() const { return saving_; }
  bool saving_on_request() const { return saving_on_request_; }
  // A background save has failed, and no save has succeeded since.
  bool broken() const { return !last_bgsave_ok_; }
  bool has_saved() const { return committed_save_ > 0; }
  bool file_has_replaced_data() const { return file_has_replaced_data_; }
  uint64_t saves_cut() const { return saves_cut_; }
  int64_t last_save_unix_s() const { return last_save_unix_s_; }
  // Summed over the shards, at the cut of the last committed save.
  uint64_t saved_changes() const { return saved_changes_; }
  // Since then, as far as NoteChanges has told.
  uint64_t UnsavedChanges() const;
  // Sets the figures about saves. `changes_now`: summed over the shards.
  void FillStats(uint64_t changes_now, PersistenceStats& stats) const;

 private:
  const config::Options& options() const { return context_.options(); }
  absl::Status WriteSnapshotFile();
  void NoteSaveCut();
  std::string AsidePath() const;
  absl::Status GuardSnapshotFile();
  absl::StatusOr<persist::SnapshotMark> TellLog(persist::AtomicFile& file, const std::string& path);
  absl::Status CopySnapshotAside();
  void NoteSaveEnded(const absl::Status& status, Instant began);
  bool SavePointReached() const;
  uint64_t ChangesSinceSave(uint64_t changes_now) const;

  const StorageContext& context_;
  SnapshotWriter& snapshots_;
  Journal& journal_;
  LogController& aof_;
  const Hooks hooks_;
  Guard guard_;

  std::vector<uint64_t> changes_;  // by the executor that keeps the shards, as last told
  uint64_t saved_changes_ = 0;     // their sum at the last save's cut

  bool saving_ = false;  // the snapshot file is being written
  bool save_scheduled_ = false;
  bool cancel_save_ = false;
  bool file_has_replaced_data_ = false;

  int64_t last_save_unix_s_ = 0;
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
  bool saving_on_request_ = false;  // a request began the running save
  Instant next_soon_save_ = Instant::Past();
  Instant next_save_retry_ = Instant::Past();
};

}  // namespace norn
