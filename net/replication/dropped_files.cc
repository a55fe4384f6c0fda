#include "net/replication/dropped_files.h"

#include <fmt/format.h>

#include "engine/base/status.h"
#include "engine/config/path.h"
#include "engine/persist/file_copy.h"

namespace norn::net {

absl::Status DroppedFiles::BeforeCopy(const persist::RdbInfo& copy) {
  if (!node_.replication_host().data_dropped()) {
    replication_id_ = copy.replication_id;
    began_unix_ms_ = node_.env().clock().Wall().unix_ms();
    return absl::OkStatus();
  }
  if (copy.replication_id == replication_id_) return absl::OkStatus();
  const absl::StatusOr<std::string> path = CopyAside();
  if (!path.ok()) {
    return absl::UnavailableError(
        fmt::format("this replica's files may be the last copy of its data, and cannot be kept: {}",
                    MessageOf(path.status())));
  }
  if (path->empty()) return absl::OkStatus();
  node_.state(0).log.Warning(
      "The primary has restarted or changed since this replica dropped its data from memory. The "
      "replica's files may be the last copy: they are kept in {}, which norn never reads or "
      "deletes.",
      *path);
  return absl::OkStatus();
}

absl::StatusOr<std::string> DroppedFiles::CopyAside() {
  env::Disk& disk = node_.env().disk();
  const std::string suffix = fmt::format(".aside-{}", began_unix_ms_);
  if (node_.state(0).options().appendonly) {
    const persist::AofNames log = node_.replication_host().log().names();
    persist::AofNames aside = log;
    aside.dir_name += suffix;
    const absl::StatusOr<bool> copied = persist::CopyLog(disk, log, aside);
    if (!copied.ok()) return copied.status();
    if (*copied) return aside.Dir();
  }
  const config::Options& options = node_.state(0).options();
  const std::string snapshot = config::PathFrom(options.dir, options.dbfilename);
  const absl::StatusOr<bool> copied = persist::CopyFile(
      disk, snapshot,
      {.path = snapshot + suffix,
       .temporary_name = fmt::format("temp-aside-{}.rdb", node_.env().Stats().pid)});
  if (!copied.ok()) return copied.status();
  return *copied ? snapshot + suffix : "";
}

}  // namespace norn::net
