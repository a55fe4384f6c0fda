#pragma once
// What commands may ask of the node about its files: snapshots and the append-only log.

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "engine/persist/aof/aof_info.h"

namespace norn {

// Saving and loading, with the names of INFO persistence.
struct PersistenceStats {
  bool loading = false;
  uint64_t loading_start_unix_s = 0;
  uint64_t loading_total_bytes = 0;  // 0: not known
  uint64_t loading_loaded_bytes = 0;
  double loading_bytes_per_s = 0;
  uint64_t save_keys_processed = 0;
  uint64_t save_keys_total = 0;
  uint64_t changes_since_last_save = 0;
  bool bgsave_in_progress = false;
  int64_t last_save_unix_s = 0;
  bool last_bgsave_ok = true;
  int64_t last_bgsave_s = -1;
  int64_t current_bgsave_s = -1;
  uint64_t saves = 0;
  uint64_t last_load_keys_expired = 0;
  uint64_t last_load_keys_loaded = 0;
  persist::AofInfo aof;
  std::string_view aof_off_by;  // an option; empty: the log is on
  int64_t aside_files = 0;
  int64_t aside_files_deleted = 0;
};

// An error's message is the reply, behind "ERR ".
class PersistenceControl {
 public:
  virtual absl::Status Save() = 0;  // parks until the snapshot is on disk
  // Begin in the background; the text is the reply. Park.
  struct BackgroundSave {
    bool schedule = false;  // if another snapshot runs
    // Returns only after the snapshot's instant, so that it has no later write. Requires: the caller holds no token.
    bool awaits_cut = false;
  };
  virtual absl::StatusOr<std::string> SaveInBackground(BackgroundSave how) = 0;
  virtual absl::StatusOr<std::string> CancelSave() = 0;
  // All keys are gone, on order. With save points a snapshot that says so follows at once, or they would be back after a crash.
  // Never parks.
  virtual void NoteFlushed() = 0;
  virtual absl::StatusOr<std::string> RewriteLogInBackground() = 0;
  virtual int64_t LastSaveUnixS() = 0;  // parks
  // Saves (if asked), then replaces the data by what is on disk, as a start would read it. Parks.
  virtual absl::Status Reload(bool save) = 0;
  // The same from the append-only log, which is synced first. Parks.
  virtual absl::Status ReloadLog() = 0;

 protected:
  ~PersistenceControl() = default;
};

}  // namespace norn
