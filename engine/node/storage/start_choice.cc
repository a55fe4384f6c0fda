#include "engine/node/storage/start_choice.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/hash.h"
#include "engine/config/durability.h"
#include "engine/persist/aof/aof_block.h"
#include "engine/persist/aof/base_fingerprint.h"
#include "engine/persist/aof/command_reader.h"
#include "engine/persist/file_source.h"

namespace norn {
namespace {

using persist::SnapshotMark;

// The operator may have renamed the snapshot.
bool IsNamed(const persist::AofManifest& manifest, const SnapshotMark& snapshot) {
  return std::ranges::any_of(manifest.snapshots, [&](const SnapshotMark& named) {
    return named.fingerprint == snapshot.fingerprint &&
           (snapshot.exists() || named.path_hash == snapshot.path_hash);
  });
}

StartChoice ChooseWithoutLog(const FoundFiles& files, const config::Options& options) {
  const persist::AofManifest& manifest = files.manifest;
  if (options.save.empty() || manifest.snapshots.empty()) return {};  // N4
  const bool was_deleted = !files.snapshot.exists() && MayBeOwnLog(manifest, files.snapshot);
  return {.loads_log = IsNamed(manifest, files.snapshot) || (was_deleted && !manifest.ended)};
}

}  // namespace

StartChoice ChooseFileToLoad(const FoundFiles& files, const config::Options& options) {
  const persist::AofManifest& manifest = files.manifest;
  if (manifest.empty()) return {.loads_log = options.appendonly};
  if (!options.appendonly) return ChooseWithoutLog(files, options);
  if (IsNamed(manifest, files.snapshot)) return {.loads_log = true};
  const bool is_set = config::IsAppendOnlySet(options);
  // Valkey and norn 0.7.0 name no snapshots.
  const bool names_snapshots = !manifest.snapshots.empty();
  if (!files.snapshot.exists()) {
    if (is_set || !manifest.ended) return {.loads_log = true};
    return {.sets_other_aside = !manifest.is_superseded && files.log_has_writes};
  }
  if (manifest.is_superseded || !files.log_has_writes) return {};
  if (manifest.ended) return {.sets_other_aside = is_set || names_snapshots};
  if (is_set) {                                                            // N3
    const bool had_none = options.save.empty() && files.log_is_from_norn;  // N5
    return {.loads_log = true, .sets_other_aside = names_snapshots || had_none};
  }
  // norn 0.7.0 ends a log that it runs without. Valkey leaves it as it is.
  return {.loads_log = !names_snapshots && files.log_is_from_norn, .sets_other_aside = true};
}

SnapshotMark MarkOfSnapshot(std::string_view path, uint64_t fingerprint) {
  return {.path_hash = HashBytes(path, 0), .fingerprint = fingerprint};
}

bool MayBeOwnLog(const persist::AofManifest& manifest, const SnapshotMark& snapshot) {
  return manifest.snapshots.empty() ||
         std::ranges::count(manifest.snapshots, snapshot.path_hash, &SnapshotMark::path_hash) > 0;
}

absl::StatusOr<SnapshotMark> FindSnapshot(const StorageContext& context) {
  const std::string path = context.InDir(context.options().dbfilename);
  const auto file = context.disk().Open(path, env::OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return MarkOfSnapshot(path, 0);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> fingerprint = persist::FingerprintOfBase(**file);
  if (!fingerprint.ok()) return fingerprint.status();
  return MarkOfSnapshot(path, *fingerprint);
}

absl::StatusOr<FoundFiles> FindLog(const StorageContext& context, SnapshotMark snapshot) {
  const persist::AofNames names = context.LogNames();
  absl::StatusOr<persist::AofManifest> manifest = persist::LoadManifest(context.disk(), names);
  if (!manifest.ok()) return manifest.status();
  FoundFiles files{.snapshot = snapshot, .manifest = *std::move(manifest)};
  files.log_has_writes = files.manifest.base.has_value();
  if (IsNamed(files.manifest, snapshot)) return files;
  for (const persist::AofManifest::FileEntry& incr : files.manifest.incrs) {
    const auto file = context.disk().Open(names.Path(incr.name), env::OpenMode::kRead);
    files.log_has_writes |= !file.ok();
    if (!file.ok()) continue;
    constexpr std::string_view kBegin = persist::AofBlockLine::kPrefix;
    files.log_is_from_norn = persist::ReadRange(**file, 0, kBegin.size()).value_or("") == kBegin;
    persist::FileSource source(**file);
    files.log_has_writes |=
        persist::CommandReader(source, 0, 0).Next() != persist::CommandReader::Outcome::kEnd;
  }
  return files;
}

}  // namespace norn
