#include "engine/node/storage/aside_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "engine/base/cover.h"
#include "engine/base/number.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/file_copy.h"

namespace norn {
namespace {

constexpr std::string_view kAsideInfix = ".aside-";

}  // namespace

std::vector<AsideFiles::Entry> AsideFiles::Surplus(std::vector<Entry> entries, uint64_t bytes_max) {
  std::ranges::stable_sort(entries, {}, &Entry::unix_ms);
  uint64_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.bytes;
  const auto largest = std::ranges::max_element(entries, {}, &Entry::bytes) - entries.begin();
  std::vector<Entry> surplus;
  for (std::ptrdiff_t i = 1; i + 1 < std::ssize(entries) && bytes > bytes_max; ++i) {
    if (i == largest) continue;
    surplus.push_back(entries[static_cast<size_t>(i)]);
    bytes -= surplus.back().bytes;
  }
  return surplus;
}

// ---- setting aside ----

std::string AsideFiles::SuffixOfNow() const {
  return fmt::format("{}{}", kAsideInfix, context_.env().clock().Wall().unix_ms());
}

bool AsideFiles::HasKeys() {
  const ExecutorState& state = context_.state();
  LockSet tokens(context_.env().executor(), state.partitions);
  tokens.Collect(EveryPartition(state.shard_count));
  return std::ranges::any_of(std::span(state.keyspaces, state.shard_count),
                             [](const Keyspace* keyspace) { return keyspace->KeyCount() > 0; });
}

// Only a snapshot is whole or absent.
bool AsideFiles::HasSnapshotWith(const std::string& tag) {
  return !tag.empty() && std::ranges::any_of(List(), [&](const Entry& entry) {
    return entry.name.starts_with(options().dbfilename) && entry.name.ends_with(tag);
  });
}

absl::StatusOr<std::string> AsideFiles::SaveData(const std::string& tag) {
  if (HasSnapshotWith(tag) || !HasKeys()) return "";
  absl::StatusOr<std::string> path = saver_.SaveAside();
  if (path.ok() && !tag.empty() && context_.disk().Rename(*path, *path + tag).ok()) *path += tag;
  return AfterAdding(std::move(path));
}

absl::StatusOr<std::string> AsideFiles::CopyFiles(const persist::AofNames* log,
                                                  const std::string& tag) {
  if (HasSnapshotWith(tag)) return "";
  if (copy_suffix_.empty()) copy_suffix_ = SuffixOfNow();
  const std::string suffix = copy_suffix_ + tag;
  absl::StatusOr<bool> copied = false;
  std::string path;
  if (log != nullptr) {
    persist::AofNames aside = *log;
    aside.dir_name += suffix;
    path = aside.Dir();
    copied = persist::CopyLog(context_.disk(), *log, aside);
  }
  if (copied.ok() && !*copied) {
    const std::string snapshot = context_.InDir(options().dbfilename);
    path = snapshot + suffix;
    copied = persist::CopyFile(
        context_.disk(), snapshot,
        {.path = path,
         .temporary_name = fmt::format("temp-aside-{}.rdb", context_.env().Stats().pid)});
  }
  if (!copied.ok()) return copied.status();
  copy_suffix_.clear();
  return *copied ? AfterAdding(path) : "";
}

absl::StatusOr<std::string> AsideFiles::MoveSnapshot() {
  const std::string snapshot = context_.InDir(options().dbfilename);
  const std::string path = snapshot + SuffixOfNow();
  absl::Status status = context_.disk().Rename(snapshot, path);
  if (status.ok()) status = context_.disk().SyncDir(context_.InDir("."));
  if (!status.ok()) return status;
  return AfterAdding(path);
}

absl::StatusOr<std::string> AsideFiles::MoveLog(const persist::AofManifest& manifest) {
  const persist::AofNames log = context_.LogNames();
  persist::AofNames aside = log;
  aside.dir_name += SuffixOfNow();
  const absl::Status status = persist::MoveLog(context_.disk(), manifest, log, aside);
  if (!status.ok()) return status;
  return AfterAdding(aside.Dir());
}

// ---- counting and the limit ----

std::vector<std::string> AsideFiles::FilesOf(const std::string& name) {
  const std::string path = context_.InDir(name);
  absl::StatusOr<std::vector<std::string>> inside = context_.disk().List(path);
  if (!inside.ok()) return {path};
  for (std::string& file : *inside) file = fmt::format("{}/{}", path, file);
  return *std::move(inside);
}

std::vector<AsideFiles::Entry> AsideFiles::List() {
  const std::string prefixes[] = {fmt::format("{}{}", options().dbfilename, kAsideInfix),
                                  fmt::format("{}{}", options().appenddirname, kAsideInfix)};
  std::vector<Entry> entries;
  for (const std::string& name :
       context_.disk().List(context_.InDir(".")).value_or(std::vector<std::string>())) {
    const auto* const prefix = std::ranges::find_if(
        prefixes, [&name](const std::string& one) { return name.starts_with(one); });
    if (prefix == std::end(prefixes)) continue;
    const std::string_view rest = std::string_view(name).substr(prefix->size());
    entries.push_back({name, ParseInt64(rest.substr(0, rest.find('-'))).value_or(0)});
  }
  return entries;
}

absl::StatusOr<std::string> AsideFiles::AfterAdding(absl::StatusOr<std::string> path) {
  if (!path.ok()) return path;
  NORN_COVER("files_set_aside");
  env::Disk& disk = context_.disk();
  std::vector<Entry> entries = List();
  for (Entry& entry : entries) {
    for (const std::string& file : FilesOf(entry.name))
      entry.bytes += persist::FileSize(disk, file).value_or(0);
  }
  count_ = std::ssize(entries);
  const auto bytes_max = static_cast<uint64_t>(options().aside_max_size);
  if (bytes_max == 0) return path;
  for (const Entry& entry : Surplus(std::move(entries), bytes_max)) {
    if (path->ends_with(entry.name)) continue;  // the clock has gone back
    context_.logger().Warning(
        "Deleting {}, which may have the only copy of some writes: the files that were set aside "
        "exceed aside-max-size. The first, the latest and the largest are kept.",
        entry.name);
    for (const std::string& file : FilesOf(entry.name)) disk.Remove(file).IgnoreError();
    disk.Remove(context_.InDir(entry.name)).IgnoreError();
    ++deleted_;
    --count_;
  }
  return path;
}

void AsideFiles::Tick() {
  constexpr Duration kCountEvery = Duration::Seconds(10);
  if (context_.Now() < count_at_) return;
  count_at_ = Instant::Never();  // the disk may hang
  SpawnFiber(context_.env().executor(), [this, next = context_.Now() + kCountEvery] {
    count_ = std::ssize(List());
    count_at_ = next;
  });
}

}  // namespace norn
