#pragma once
// Runs the node's append-only log: feeds it from the journal, switches it on and off as the options say, writes the bases of its
// rewrites, and holds its lock (log_lock.h) while any of that needs it.
//
// Executor 0. What parks says so.

#include <absl/status/status.h>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/node_control.h"
#include "engine/node/storage/snapshot.h"
#include "engine/node/storage/storage_context.h"
#include "engine/node/writes/journal.h"
#include "engine/persist/aof/aof_log.h"

namespace norn {

class LogController : private JournalListener {
 public:
  struct Hooks {
    // Effects are wanted, or no longer. Parks.
    std::function<void(bool)> set_journaling;
    // logs_writes() or broken() may have changed. Never parks.
    std::function<void()> on_condition;
    // As in persist::AofHooks.
    std::function<void()> on_synced;
    std::function<void(std::string_view event, Duration took)> on_latency;
  };

  LogController(const StorageContext& context, SnapshotWriter& snapshots, Journal& journal,
                Hooks hooks);

  // Creates the log, which is off.
  void Start();
  bool started() const { return log_ != nullptr; }
  bool logs_writes() const { return started() && log_->state() != persist::AofLog::State::kOff; }
  bool broken() const { return started() && log_->RefusesWrites(); }
  // A log that this process wrote was switched off. A start with appendonly yes still loads it.
  bool left_log() const { return left_log_; }
  // The log is being switched on or off.
  bool switching() const { return switching_; }
  // Also before the cut, from which on the log itself knows of the rewrite.
  bool rewriting() const { return rewriting_; }
  // Creates the directory of the log that `after` switches on, and locks that log. Parks.
  absl::Status Prepare(const config::Options& after);

  // ---- The rest requires started(). ----

  persist::AofLog& log() const { return *log_; }
  // Applies all options but appendonly.
  void OnConfig();
  // Switches the log on or off in the background, if it is not as appendonly says.
  void BeginSwitch();
  // Notes in the manifest that later writes are not in this log, unless another process writes it. Parks.
  void MarkEnded();
  // At the start: the snapshot that lies there, and those that a loaded manifest names. Parks.
  void NoteFoundSnapshot(const persist::SnapshotMark& snapshot,
                         std::vector<persist::SnapshotMark> named);
  // N1 of start_choice.h: around the rename of a finished snapshot. After an error it must not replace the old one. Both park.
  absl::Status BeforeSnapshot(const persist::SnapshotMark& snapshot);
  void AfterSnapshot(const persist::SnapshotMark& snapshot);
  // Stores the manifest in the background if an earlier try has failed.
  void RepeatFailedUpdate();
  // Syncs the log. Gives up if the disk keeps failing, or after shutdown-timeout if `request` is or becomes forced. Parks.
  absl::Status FlushBeforeExit(const ShutdownRequest& request);

  // Rewrites the log in the background. While the log is being switched on, its first rewrite may serve instead.
  void BeginRewrite();
  // The running rewrite ends when the SnapshotWriter asks next.
  void MarkRewriteCancelled() { cancel_rewrite_ = true; }

  // Takes the log's lock without waiting for its holder. FailedPrecondition: another process writes the log. Parks.
  absl::Status TryLock() { return AcquireLock(log_->names(), Duration{}); }
  // Runs `work` under the lock of the log that the options name, and returns its result or that error. Parks.
  absl::Status WithLock(const std::function<absl::Status()>& work);
  // In the background.
  void ReleaseUnusedLocks();

 private:
  void OnEffects(DbIndex db, std::string_view resp) override;
  bool repeats_messages() const override { return false; }

  const config::Options& options() const { return context_.options(); }
  persist::AofOptions LogOptions() const;
  void Die(const absl::Status& status);
  void WarnIfDirChanged();
  void Switch(bool on);
  bool MayEndLog(const persist::SnapshotMark& snapshot);
  absl::Status Rewrite();
  // Counts `status` as a failed rewrite, unless it is a cancellation, and returns it.
  absl::Status FailBeforeCut(absl::Status status);
  absl::Status WriteBase(const std::string& path);
  absl::Status AcquireLock(const persist::AofNames& names, Duration patience);
  bool NeedsLock(const std::string& lock_path) const;

  const StorageContext& context_;
  SnapshotWriter& snapshots_;
  Journal& journal_;
  const Hooks hooks_;
  std::shared_ptr<persist::AofLog> log_;

  std::string log_dir_;   // `dir` as the log took it
  std::string seen_dir_;  // by OnConfig
  bool switching_ = false;
  bool left_log_ = false;
  bool awaits_journal_ = false;  // Switch, before the first rewrite
  bool rewriting_ = false;
  bool cancel_rewrite_ = false;

  persist::SnapshotMark found_snapshot_;
  std::vector<persist::SnapshotMark> snapshots_beside_;  // the latest last
  Instant next_update_at_ = Instant::Past();

  std::set<std::string> locks_;  // the paths of those that are held
  std::string reserved_lock_;    // by a CONFIG SET that is under way
  int lock_users_ = 0;           // fibers that need their lock to stay
  bool releasing_locks_ = false;
};

}  // namespace norn
