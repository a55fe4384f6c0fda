#pragma once
// `norn-server --check` and `--repair`: reads snapshots and append-only logs as a start does, changing nothing, and repairs what keeps a
// server from starting on them. Files of Redis and Valkey as well.
//
// Executor 0 of a node that was made and not started. Parks.

#include <functional>
#include <string>
#include <vector>

#include "engine/config/fwd.h"
#include "engine/env/disk.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/aof/aof_loader.h"

namespace norn {

struct ExecutorState;

// The first word of a data id file that vouches for a log that is written, but not synced.
inline constexpr std::string_view kWrittenDataId = "written";

// Empties the data id file at `path` (net/replication/data_id.h), durably, so that the next start takes a new id. Returns whether it
// held one. Parks.
absl::StatusOr<bool> EndDataId(env::Disk& disk, const std::string& path);

class FileCheck {
 public:
  // The exit code of the process.
  enum class Result : uint8_t {
    kWhole = 0,    // a server starts on it, after a repair at the latest
    kDamaged = 1,  // it does not
    kFailed = 2,   // nothing could be found out: no such file, one of a newer server
  };

  // `tell` takes what the operator should know, line by line.
  FileCheck(ExecutorState* const* states, std::function<void(const std::string&)> tell)
      : states_(states), tell_(std::move(tell)) {}

  // `path`: a snapshot, one file of a log, a manifest, or the folder of either.
  Result Run(const std::string& path, bool repair);

 private:
  class Target;

  env::Disk& disk() const;
  const config::Options& options() const;
  // The manifest or snapshot in a folder; `path` itself where it is a file. Empty: there is none.
  std::string FindFile(const std::string& path) const;
  // Locks the log that `file` belongs to, if any, and appends the lock files that this created.
  absl::Status LockLogOf(const std::string& file, std::vector<std::string>* created);
  Result CheckFile(const std::string& file, bool repair);
  Result CheckSnapshot(const std::string& path, bool repair);
  Result CheckManifest(const persist::AofNames& names, bool repair);
  // `manifest`: null for a log of one file.
  Result CheckLog(const persist::AofNames& names, persist::AofManifest files, bool has_manifest,
                  bool repair);
  absl::StatusOr<std::vector<persist::AofFault>> Survey(const persist::AofNames& names,
                                                        const persist::AofManifest& files);
  void TellFaults(const std::vector<persist::AofFault>& faults) const;
  absl::Status RepairSnapshot(const std::string& path);
  // Must succeed before the file at `path` is changed: a repair may be interrupted.
  absl::Status EndDataIdsOf(const std::string& path);
  Result Fail(const absl::Status& status) const;

  ExecutorState* const* states_;
  std::function<void(const std::string&)> tell_;
};

}  // namespace norn
