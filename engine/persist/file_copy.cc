#include "engine/persist/file_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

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

absl::StatusOr<std::unique_ptr<env::File>> MakeKeptFile(env::Disk& disk, std::string_view path,
                                                        std::string* kept_path) {
  absl::StatusOr<std::unique_ptr<env::File>> kept = absl::AlreadyExistsError("");
  for (int number = 1; absl::IsAlreadyExists(kept.status()); ++number) {
    *kept_path = fmt::format("{}.cut-{}", path, number);
    kept = disk.Open(*kept_path, env::OpenMode::kCreateNew);
  }
  return kept;
}

absl::StatusOr<std::string> KeepTail(env::Disk& disk, std::string_view dir, std::string_view path,
                                     env::File& file, uint64_t offset) {
  constexpr uint64_t kPieceBytes = uint64_t{1024} * 1024;
  const absl::StatusOr<uint64_t> size = file.Size();
  if (!size.ok()) return size.status();
  std::string kept_path;
  const absl::StatusOr<std::unique_ptr<env::File>> kept = MakeKeptFile(disk, path, &kept_path);
  if (!kept.ok()) return kept.status();
  for (uint64_t at = offset; at < *size; at += kPieceBytes) {
    const absl::StatusOr<std::string> piece =
        ReadRange(file, at, std::min(at + kPieceBytes, *size));
    if (!piece.ok()) return piece.status();
    const absl::Status status =
        (*kept)->Write(at - offset, std::span(piece->data(), piece->size()));
    if (!status.ok()) return status;
  }
  absl::Status status = (*kept)->Sync();
  if (status.ok()) status = disk.SyncDir(dir);
  if (!status.ok()) return status;
  return kept_path;
}

}  // namespace norn::persist
