#include "net/tools/backup/stored/bucket_backup.h"

#include <fmt/format.h>

#include <vector>

#include "engine/base/varint_codec.h"
#include "net/archive/object_names.h"
#include "net/archive/sealed_store.h"

namespace norn::net::backup {
namespace {

constexpr size_t kBucketPartBytes = size_t{16} * 1024 * 1024;

std::string InBucketBackup(std::string_view name) {
  return fmt::format("{}/{}", kBucketBackupDirectory, name);
}

// Returns the number of parts.
absl::StatusOr<uint64_t> UploadFile(env::File& file, const std::string& name,
                                    store::ObjectStore& store) {
  std::string part(kBucketPartBytes, '\0');
  for (uint64_t number = 0;; ++number) {
    const absl::StatusOr<size_t> bytes = file.Read(number * kBucketPartBytes, part);
    if (!bytes.ok()) return bytes.status();
    if (*bytes == 0) return number;
    const absl::Status status =
        store.Put(archive::PartPath(InBucketBackup(name), number), {part.data(), *bytes});
    if (!status.ok()) return status;
  }
}

absl::Status DownloadFile(store::ObjectStore& store, const std::string& name, uint64_t parts,
                          env::File& file) {
  uint64_t offset = 0;
  for (uint64_t number = 0; number < parts; ++number) {
    const auto part = archive::GetNeeded(store, archive::PartPath(InBucketBackup(name), number));
    if (!part.ok()) return part.status();
    if (absl::Status status = file.Write(offset, *part); !status.ok()) return status;
    offset += part->size();
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status UploadBackup(env::Disk& disk, const std::string& folder, store::ObjectStore& store) {
  const absl::StatusOr<std::vector<std::string>> names = disk.List(folder);
  if (!names.ok()) return names.status();
  VarintEncoder index;
  for (const std::string& name : *names) {
    const auto file = disk.Open(fmt::format("{}/{}", folder, name), env::OpenMode::kRead);
    if (!file.ok()) return file.status();
    const absl::StatusOr<uint64_t> parts = UploadFile(**file, name, store);
    if (!parts.ok()) return parts.status();
    index.Text(name);
    index.Uint(*parts);
  }
  return store.Put(InBucketBackup("index"), index.Take());
}

absl::Status DownloadBackup(store::ObjectStore& store, env::Disk& disk, const std::string& folder) {
  const absl::StatusOr<std::string> index = store.Get(InBucketBackup("index"));
  if (absl::IsNotFound(index.status())) return absl::DataLossError("the backup was not finished");
  if (!index.ok()) return index.status();
  for (VarintDecoder in(*index); !in.done();) {
    const std::string name(in.Text());
    const uint64_t parts = in.Uint();
    const bool is_name = !name.empty() && !name.starts_with('.') &&
                         name.find_first_of(std::string_view("/\0", 2)) == std::string::npos;
    if (!in.ok() || !is_name) return archive::DamagedObject(InBucketBackup("index"));
    const auto file = disk.Open(fmt::format("{}/{}", folder, name), env::OpenMode::kCreateNew);
    if (!file.ok()) return file.status();
    if (absl::Status s = DownloadFile(store, name, parts, **file); !s.ok()) return s;
  }
  return absl::OkStatus();
}

}  // namespace norn::net::backup
