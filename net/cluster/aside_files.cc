#include "net/cluster/aside_files.h"

#include <fmt/format.h>
#include <algorithm>
#include <vector>
#include "engine/config/path.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node_slot_keys.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/file_copy.h"

namespace norn::net {

absl::StatusOr<std::string> AsideFiles::Keep(const std::string& tag) {
  Persistence& persistence = node_.replication_host().persistence();
  // A cache without files wants none.
  if (!persistence.has_files()) return "";
  env::Disk& disk = node_.env().disk();
  const config::Options options = node_.state(0).options();
  // Only a snapshot is whole or absent.
  for (const std::string& name : disk.List(options.dir).value_or(std::vector<std::string>())) {
    if (!tag.empty() && name.starts_with(options.dbfilename + ".aside-") && name.ends_with(tag))
      return "";
  }
  absl::StatusOr<std::string> path = "";
  if (persistence.data_dropped()) {
    path = CopyFiles(tag);
  } else if (HasKeys()) {
    path = persistence.SaveAside();
    if (path.ok() && !tag.empty() && disk.Rename(*path, *path + tag).ok()) *path += tag;
  }
  if (path.ok()) copy_unix_ms_ = 0;
  count_at_ = Instant::Past();
  return path;
}

bool AsideFiles::HasKeys() {
  LockSet tokens(node_.env().executor(), node_.state(0).partitions);
  tokens.Collect(EveryPartition(node_.state(0).shard_count));
  return NodeSlotKeys(node_).KeyCount() > 0;
}

// Those that a start would load.
absl::StatusOr<std::string> AsideFiles::CopyFiles(const std::string& tag) {
  env::Disk& disk = node_.env().disk();
  if (copy_unix_ms_ == 0) copy_unix_ms_ = node_.env().clock().Wall().unix_ms();
  const std::string suffix = fmt::format(".aside-{}{}", copy_unix_ms_, tag);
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

void AsideFiles::Tick(Instant now) {
  constexpr Duration kCountEvery = Duration::Seconds(10);
  if (now < count_at_) return;
  count_at_ = Instant::Never();  // the disk may hang
  SpawnFiber(node_.env().executor(),
             [this, next = now + kCountEvery, dir = node_.state(0).options().dir] {
               const absl::StatusOr<std::vector<std::string>> names = node_.env().disk().List(dir);
               const auto is_aside = [](const std::string& name) {
                 return name.find(".aside-") != std::string::npos;
               };
               if (names.ok()) count_ = std::ranges::count_if(*names, is_aside);
               count_at_ = std::min(count_at_, next);
             });
}

}  // namespace norn::net
