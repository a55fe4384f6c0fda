#include "net/backup/tool/stored/bucket_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/varint_codec.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/archive/sealed_store.h"
#include "net/backup/tool/primaries.h"

namespace norn::net::backup {
namespace {

std::string InBucketBackup(std::string_view name) {
  return fmt::format("{}/{}", kBucketBackupDirectory, name);
}

// Returns the number of parts.
absl::StatusOr<uint64_t> UploadFile(env::File& file, const std::string& name,
                                    store::ObjectStore& store, Progress& progress) {
  constexpr size_t kPartBytes = archive::kPartBytesMax;
  for (uint64_t number = 0;;) {
    std::vector<std::string> parts;
    while (parts.size() < std::min(archive::kBatchBytesMax / kPartBytes, store.parallelism())) {
      std::string part(kPartBytes, '\0');
      const absl::StatusOr<size_t> bytes = file.Read((number + parts.size()) * kPartBytes, part);
      if (!bytes.ok()) return bytes.status();
      if (*bytes == 0) break;
      part.resize(*bytes);
      parts.push_back(std::move(part));
    }
    if (parts.empty()) return number;
    const absl::Status status = store.ForEach(parts.size(), [&](size_t i) {
      return store.Put(archive::PartPath(InBucketBackup(name), number + i), parts[i]);
    });
    if (!status.ok()) return status;
    number += parts.size();
    progress.Note(fmt::format("parts of {} uploaded", name), number);
  }
}

absl::Status DownloadFile(store::ObjectStore& store, const std::string& name, uint64_t parts,
                          env::File& file, Progress& progress) {
  archive::PartSource source(store, InBucketBackup(name), parts);
  std::string piece(size_t{1} << 20, '\0');
  for (uint64_t offset = 0;;) {
    const absl::StatusOr<size_t> bytes = source.Read(piece);
    if (!bytes.ok() || *bytes == 0) return bytes.status();
    if (absl::Status s = file.Write(offset, {piece.data(), *bytes}); !s.ok()) return s;
    offset += *bytes;
    progress.Note(fmt::format("bytes of {} downloaded", name), offset);
  }
}

}  // namespace

absl::Status UploadBackup(env::Env& env, const std::string& folder, store::ObjectStore& store,
                          const Tell& tell) {
  env::Disk& disk = env.disk();
  Progress progress(env, tell);
  const absl::StatusOr<std::vector<std::string>> names = disk.List(folder);
  if (!names.ok()) return names.status();
  VarintEncoder index;
  for (const std::string& name : *names) {
    const auto file = disk.Open(fmt::format("{}/{}", folder, name), env::OpenMode::kRead);
    if (!file.ok()) return file.status();
    const absl::StatusOr<uint64_t> parts = UploadFile(**file, name, store, progress);
    if (!parts.ok()) return parts.status();
    index.Text(name);
    index.Uint(*parts);
  }
  return store.Put(InBucketBackup("index"), index.Take());
}

absl::Status DownloadBackup(store::ObjectStore& store, env::Env& env, const std::string& folder,
                            const Tell& tell) {
  env::Disk& disk = env.disk();
  Progress progress(env, tell);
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
    if (absl::Status s = DownloadFile(store, name, parts, **file, progress); !s.ok()) return s;
  }
  return absl::OkStatus();
}

}  // namespace norn::net::backup
