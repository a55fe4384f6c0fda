#include "engine/persist/file_copy.h"

#include <string>
#include <utility>
#include <vector>

#include "engine/persist/file_source.h"

namespace norn::persist {

absl::StatusOr<bool> CopyFile(env::Disk& disk, std::string_view from, AtomicFileOptions to) {
  const auto old = disk.Open(from, env::OpenMode::kRead);
  if (absl::IsNotFound(old.status())) return false;
  if (!old.ok()) return old.status();
  auto copy = AtomicFile::Create(disk, std::move(to));
  if (!copy.ok()) return copy.status();
  FileSource source(**old);
  std::string piece(FileSource::kPieceBytes, '\0');
  for (;;) {
    const absl::StatusOr<size_t> read = source.Read(piece);
    if (read.ok() && *read == 0) break;
    const absl::Status copied = read.ok() ? (*copy)->Write({piece.data(), *read}) : read.status();
    if (copied.ok()) continue;
    (*copy)->Abandon();
    return copied;
  }
  if (absl::Status kept = (*copy)->Commit(); !kept.ok()) return kept;
  return true;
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

}  // namespace norn::persist
