#include "engine/persist/aof/aof_directory.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/number.h"
#include "engine/persist/atomic_file.h"
#include "engine/persist/file_copy.h"
#include "engine/persist/file_source.h"

namespace norn::persist {
namespace {

// A manifest of ten thousand files; more is not a manifest.
constexpr uint64_t kManifestBytesMax = 4 * 1024 * 1024;

// Whether the file outside is the log, or what a crash left of moving it (the manifest names it, and it is not yet inside).
absl::StatusOr<bool> WantsUpgrade(env::Disk& disk, const AofNames& names,
                                  const AofManifest& manifest) {
  if (!manifest.empty()) {
    const bool only_old = manifest.incrs.empty() && manifest.base->name == names.prefix;
    if (!only_old) return false;
    const absl::StatusOr<bool> inside = FileExists(disk, names.Path(names.prefix));
    if (!inside.ok() || *inside) return inside.ok() ? absl::StatusOr<bool>(false) : inside;
  }
  return FileExists(disk, names.OldStylePath());
}

// A missing file has been moved already. The log's directory may be a mount point, from which nothing can be renamed.
absl::Status MoveFile(env::Disk& disk, const std::string& from, const std::string& to) {
  const absl::Status renamed = disk.Rename(from, to);
  if (renamed.ok() || absl::IsNotFound(renamed)) return absl::OkStatus();
  const absl::Status copied =
      CopyFile(disk, from, {.path = to, .temporary_name = "temp-copy"}).status();
  return copied.ok() ? disk.Remove(from) : copied;
}

}  // namespace

absl::StatusOr<bool> FileExists(env::Disk& disk, std::string_view path) {
  const absl::StatusOr<std::unique_ptr<env::File>> file = disk.Open(path, env::OpenMode::kRead);
  if (file.ok()) return true;
  if (absl::IsNotFound(file.status())) return false;
  return file.status();
}

absl::StatusOr<uint64_t> FileSize(env::Disk& disk, std::string_view path) {
  const absl::StatusOr<std::unique_ptr<env::File>> file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  return (*file)->Size();
}

absl::Status MakeAofDir(env::Disk& disk, const AofNames& names) {
  const absl::Status status = disk.MakeDir(names.Dir());
  if (!status.ok()) return status;
  return disk.SyncDir(names.work_dir);
}

absl::StatusOr<AofManifest> LoadManifest(env::Disk& disk, const AofNames& names) {
  const std::string path = names.ManifestPath();
  absl::StatusOr<std::string> text = ReadWhole(disk, path, kManifestBytesMax);
  if (absl::IsNotFound(text.status())) return AofManifest();
  if (!text.ok()) return text.status();
  return AofManifest::Parse(*text, path);
}

absl::StatusOr<AofFiles> ListAofFiles(env::Disk& disk, const AofNames& names) {
  const absl::StatusOr<std::vector<std::string>> found = disk.List(names.Dir());
  if (!found.ok()) return found.status();
  AofFiles files;
  for (const std::string& name : *found) {
    if (!name.starts_with(names.prefix + ".")) continue;
    const std::string_view rest = std::string_view(name).substr(names.prefix.size() + 1);
    const size_t dot = std::min(rest.find('.'), rest.size());
    const int64_t seq = ParseInt64(rest.substr(0, dot)).value_or(0);
    if (seq < 1 || seq == INT64_MAX) continue;
    const std::string_view kind = rest.substr(dot);
    if (kind == ".base.rdb" || kind == ".base.aof") files.bases.push_back({name, seq});
    if (kind == ".incr.aof") files.incrs.push_back({name, seq});
  }
  // The one file of an old server keeps its name as a base.
  if (std::ranges::count(*found, names.prefix) > 0) files.bases.push_back({names.prefix, 1});
  std::ranges::stable_sort(files.bases, {}, &AofManifest::FileEntry::seq);
  std::ranges::stable_sort(files.incrs, {}, &AofManifest::FileEntry::seq);
  return files;
}

absl::Status StoreManifest(env::Disk& disk, const AofNames& names, const AofManifest& manifest) {
  absl::StatusOr<std::unique_ptr<AtomicFile>> file =
      AtomicFile::Create(disk, {.path = names.ManifestPath(),
                                .temporary_name = "temp-" + names.prefix + ".manifest",
                                .sync_every_bytes = 0});
  if (!file.ok()) return file.status();
  // Its error is Commit's too.
  static_cast<void>((*file)->Write(manifest.Format()));
  return (*file)->Commit();
}

absl::StatusOr<bool> UpgradeOldStyleLog(env::Disk& disk, const AofNames& names,
                                        AofManifest* manifest) {
  const absl::StatusOr<bool> wanted = WantsUpgrade(disk, names, *manifest);
  if (!wanted.ok() || !*wanted) return wanted;
  absl::Status status = MakeAofDir(disk, names);
  if (!status.ok()) return status;
  AofManifest upgraded;
  upgraded.base = AofManifest::FileEntry{names.prefix, 1};
  upgraded.last_base_seq = 1;
  status = StoreManifest(disk, names, upgraded);
  if (!status.ok()) return status;
  status = disk.Rename(names.OldStylePath(), names.Path(names.prefix));
  if (!status.ok()) return status;
  status = disk.SyncDir(names.Dir());
  if (!status.ok()) return status;
  status = disk.SyncDir(names.work_dir);
  if (!status.ok()) return status;
  *manifest = std::move(upgraded);
  return true;
}

absl::Status RemoveHistory(env::Disk& disk, const AofNames& names, AofManifest* manifest) {
  std::vector<AofManifest::FileEntry> left;
  for (const AofManifest::FileEntry& file : manifest->history) {
    if (manifest->InUse(file.name)) continue;  // a manifest made by hand
    const absl::Status status = disk.Remove(names.Path(file.name));
    if (!status.ok() && !absl::IsNotFound(status)) left.push_back(file);
  }
  if (left == manifest->history) return absl::OkStatus();
  AofManifest without = *manifest;
  without.history = std::move(left);
  // A file that came back after its line was gone would stay for ever.
  absl::Status status = disk.SyncDir(names.Dir());
  if (!status.ok()) return status;
  status = StoreManifest(disk, names, without);
  if (status.ok()) *manifest = std::move(without);
  return status;
}

absl::StatusOr<bool> CopyLog(env::Disk& disk, const AofNames& from, const AofNames& to) {
  absl::StatusOr<AofManifest> manifest = LoadManifest(disk, from);
  if (!manifest.ok()) return manifest.status();
  if (manifest->empty()) return false;
  if (absl::Status made = MakeAofDir(disk, to); !made.ok()) return made;
  manifest->history.clear();
  std::vector<AofManifest::FileEntry> files = manifest->incrs;
  if (manifest->base) files.push_back(*manifest->base);
  for (const AofManifest::FileEntry& file : files) {
    const absl::StatusOr<bool> copied = CopyFile(
        disk, from.Path(file.name), {.path = to.Path(file.name), .temporary_name = "temp-copy"});
    if (!copied.ok()) return copied.status();
  }
  if (absl::Status stored = StoreManifest(disk, to, *manifest); !stored.ok()) return stored;
  return true;
}

absl::Status MoveLog(env::Disk& disk, const AofManifest& manifest, const AofNames& from,
                     const AofNames& to) {
  absl::Status status = MakeAofDir(disk, to);
  const auto sync_both = [&] {
    if (status.ok()) status = disk.SyncDir(to.Dir());
    if (status.ok()) status = disk.SyncDir(from.Dir());
  };
  std::vector<AofManifest::FileEntry> files = manifest.incrs;
  if (manifest.base) files.push_back(*manifest.base);
  files.insert(files.end(), manifest.history.begin(), manifest.history.end());
  for (const AofManifest::FileEntry& file : files) {
    if (status.ok()) status = MoveFile(disk, from.Path(file.name), to.Path(file.name));
  }
  sync_both();
  if (status.ok()) status = MoveFile(disk, from.ManifestPath(), to.ManifestPath());
  sync_both();
  return status;
}

}  // namespace norn::persist
