#pragma once
// The files of a running log, and the manifest that names them. Each change takes its steps in the order of L4 to L6 of aof_log.h, so
// the machine may crash at any call of the disk. The caller decides when the files change, and writes the commands.
//
// Runs on: one executor.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "engine/env/env.h"
#include "engine/fiber/wait_queue.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/aof/aof_manifest.h"

namespace norn::persist {

// An incremental file that is ready for appends: it ends in the line of an empty block (aof_block.h), durably.
struct AofIncrFile {
  // Two handles, so that one fiber can write while another syncs.
  std::unique_ptr<env::File> write;
  std::shared_ptr<env::File> sync;
  uint64_t old_bytes = 0;  // before that line
  bool has_line = true;    // false: the disk was full, and WriteFirstLine is due before any append
};

// Ends a file of `old_bytes` with that line, and syncs it. Parks.
absl::Status WriteFirstLine(env::File& file, uint64_t old_bytes);

class AofStore {
 public:
  // One fiber at a time changes the files. The constructor parks until the lock is free.
  class Lock {
   public:
    explicit Lock(AofStore& store);
    ~Lock();
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;

   private:
    AofStore& store_;
  };

  // Which incremental file holds the writes since the cut of a new base.
  enum class Tail : uint8_t {
    kNone,       // the log is off
    kTemporary,  // that of CreateTempIncr
    kLastAdded,  // that of the last AddIncr
  };
  struct SyncedBase {
    uint64_t bytes = 0;
    uint64_t fingerprint = 0;
  };
  using LatencyHook = std::function<void(std::string_view event, Duration took)>;
  using BaseListener = std::function<void(const AofManifest&)>;

  // `on_latency` may be empty.
  AofStore(env::Env& env, AofNames names, LatencyHook on_latency);

  const AofNames& names() const { return names_; }
  // Empty until Open or ReadManifest.
  const AofManifest& manifest() const { return manifest_; }
  // Also forgets the manifest.
  void MoveTo(AofNames names);
  // `listener` gets a manifest with a new base when its files are in place, before it is stored. It may park.
  void ListenToBases(BaseListener listener) { base_listener_ = std::move(listener); }

  // The snapshots that have nothing which the data in memory lacks. Each manifest of a running log names them.
  void SetSnapshots(std::vector<SnapshotMark> snapshots) { snapshots_ = std::move(snapshots); }
  // Call it at the cut of a rewrite. The base of a log that is off has only the snapshots up to then.
  void NoteCut() { snapshots_at_cut_ = snapshots_; }
  bool IsUpToDate() const { return manifest_.snapshots == snapshots_ && !manifest_.ended; }

  // ---- All of these require a Lock, and park. Errors are the disk's, or LoadManifest's. ----

  // Syncs the files of a manifest that was loaded, and returns its last incremental file, or a new one if it has none.
  absl::StatusOr<AofIncrFile> Open(AofManifest manifest);
  // Does nothing if the manifest is known. A server that was started without a log may have an old one.
  absl::Status ReadManifest();
  // Sets AofManifest::ended and perhaps is_superseded, if there is a manifest.
  absl::Status MarkEnded(bool is_superseded);
  // Stores the manifest of a running log, unless IsUpToDate.
  absl::Status Update();

  // Returns a new file behind the last, which a durable manifest names.
  absl::StatusOr<AofIncrFile> AddIncr();
  // Returns a new file that no manifest names yet: without the base that is to come it means nothing (L7).
  absl::StatusOr<AofIncrFile> CreateTempIncr();
  // Removes such a file, if an earlier process has left one.
  void RemoveTempIncr();

  absl::StatusOr<SyncedBase> SyncBase(const std::string& temp_path);
  // Makes the log consist of that base and `tail`; all other files become history. Requires: ReadManifest and SyncBase.
  absl::Status InstallBase(const std::string& temp_path, AofBaseKind kind, Tail tail);
  absl::Status RemoveHistoryFiles();

 private:
  absl::Status SyncFiles(const AofManifest& manifest);
  absl::StatusOr<AofIncrFile> CreateNextIncr(AofManifest* next);

  env::Env& env_;
  AofNames names_;
  const LatencyHook on_latency_;
  BaseListener base_listener_;
  AofManifest manifest_;
  bool manifest_loaded_ = false;
  std::vector<SnapshotMark> snapshots_;
  std::vector<SnapshotMark> snapshots_at_cut_;
  int64_t last_added_seq_ = 0;
  bool locked_ = false;
  WaitQueue unlocked_;
};

}  // namespace norn::persist
