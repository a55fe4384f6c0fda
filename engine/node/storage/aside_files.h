#pragma once
// Keeps data under a name that no start loads, before a full sync or a start replaces what may be its last copy. Counts such files until
// an operator removes them, and keeps them within aside-max-size.
//
// Executor 0.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <vector>

#include "engine/node/storage/snapshot_saver.h"
#include "engine/node/storage/storage_context.h"

namespace norn {

class AsideFiles {
 public:
  // A snapshot, or the directory of a log.
  struct Entry {
    std::string name;
    int64_t unix_ms = 0;
    uint64_t bytes = 0;
  };
  // Returns those to delete so that the rest fits `bytes_max`, the oldest first. The first, the latest and the largest stay whatever
  // they take: a primary that restarts empty again and again must not displace the file that has the data.
  static std::vector<Entry> Surplus(std::vector<Entry> entries, uint64_t bytes_max);

  // Both outlive this.
  AsideFiles(const StorageContext& context, SnapshotSaver& saver)
      : context_(context), saver_(saver) {}

  // Each returns the new path, or "" if there is nothing to keep, and parks. `tag` ends the name and identifies the data, so that a node
  // that crashes in each full sync keeps it once. It may be empty.
  absl::StatusOr<std::string> SaveData(const std::string& tag);
  // Copies the log, or the snapshot if `log` is null or has no files.
  absl::StatusOr<std::string> CopyFiles(const persist::AofNames* log, const std::string& tag);
  absl::StatusOr<std::string> MoveSnapshot();
  absl::StatusOr<std::string> MoveLog(const persist::AofManifest& manifest);

  // Counts again if that is due. Never parks.
  void Tick();
  int64_t count() const { return count_; }
  int64_t deleted() const { return deleted_; }

 private:
  const config::Options& options() const { return context_.options(); }
  bool HasKeys();
  bool HasSnapshotWith(const std::string& tag);
  std::string SuffixOfNow() const;
  std::vector<std::string> FilesOf(const std::string& name);
  std::vector<Entry> List();
  absl::StatusOr<std::string> AfterAdding(absl::StatusOr<std::string> path);

  const StorageContext& context_;
  SnapshotSaver& saver_;
  std::string copy_suffix_;  // of a copy that has failed, so that a retry leaves no second one
  int64_t count_ = 0;
  int64_t deleted_ = 0;
  Instant count_at_ = Instant::Past();
};

}  // namespace norn
