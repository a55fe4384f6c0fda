#include "net/backup/store/directory_store.h"

#include <fmt/format.h>

#include <vector>

#include "engine/persist/file_source.h"

namespace norn::net::store {
namespace {

std::string DirectoryAbove(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace

absl::Status MakeDirectories(env::Disk& disk, const std::string& path) {
  const std::string above = DirectoryAbove(path);
  absl::Status status = disk.MakeDir(path);
  if (absl::IsNotFound(status) && above != path) {
    status = MakeDirectories(disk, above);
    if (status.ok()) status = disk.MakeDir(path);
  }
  return status.ok() ? disk.SyncDir(above) : status;
}

absl::Status DirectoryStore::WriteSynced(const std::string& path, std::string_view bytes) {
  const auto file = env_.disk().Open(path, env::OpenMode::kCreatePrivate);
  if (!file.ok()) return file.status();
  const absl::Status written = (*file)->Write(0, bytes);
  return written.ok() ? (*file)->Sync() : written;
}

absl::Status DirectoryStore::Put(const std::string& name, std::string_view bytes) {
  env::Disk& disk = env_.disk();
  const std::string path = root_ + "/" + name;
  const std::string directory = DirectoryAbove(path);
  const std::string temporary = fmt::format("{}/.{:016x}", directory, env_.entropy().Next());
  absl::Status status = WriteSynced(temporary, bytes);
  if (absl::IsNotFound(status)) {
    status = MakeDirectories(disk, directory);
    if (status.ok()) status = WriteSynced(temporary, bytes);
  }
  if (status.ok()) status = disk.Rename(temporary, path);
  if (status.ok()) return disk.SyncDir(directory);
  disk.Remove(temporary).IgnoreError();
  return status;
}

absl::StatusOr<std::string> DirectoryStore::Get(const std::string& name) {
  return persist::ReadWhole(env_.disk(), root_ + "/" + name);
}

absl::StatusOr<std::string> DirectoryStore::Peek(const std::string& name, size_t bytes) {
  const auto file = env_.disk().Open(root_ + "/" + name, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  std::string head(bytes, '\0');
  const absl::StatusOr<size_t> count = (*file)->Read(0, head);
  if (!count.ok()) return count.status();
  head.resize(*count);
  return head;
}

absl::Status DirectoryStore::List(const std::string& directory, std::string_view after,
                                  Visit visit) {
  const auto names = env_.disk().List(root_ + "/" + directory);
  if (!names.ok()) return absl::IsNotFound(names.status()) ? absl::OkStatus() : names.status();
  constexpr size_t kNamesInTurn = 256;
  size_t seen = 0;
  for (const std::string& name : *names) {
    if (++seen % kNamesInTurn == 0) env_.executor().Yield();
    if (name > after && !name.starts_with('.') && !visit(name)) break;
  }
  return absl::OkStatus();
}

absl::Status DirectoryStore::Remove(const std::string& name) {
  const std::string path = root_ + "/" + name;
  const absl::Status status = env_.disk().Remove(path);
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  // A subdirectory goes with its last file. Until then this fails.
  if (name.find('/') != name.rfind('/')) env_.disk().Remove(DirectoryAbove(path)).IgnoreError();
  return absl::OkStatus();
}

}  // namespace norn::net::store
