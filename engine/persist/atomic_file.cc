#include "engine/persist/atomic_file.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn::persist {
namespace {

std::string FolderOf(std::string_view path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return ".";
  return std::string(path.substr(0, slash == 0 ? 1 : slash));
}

std::string TemporaryPathOf(const AtomicFileOptions& options) {
  const size_t slash = options.path.rfind('/');
  const std::string folder =
      slash == std::string::npos ? std::string() : options.path.substr(0, slash + 1);
  return folder + options.temporary_name;
}

}  // namespace

absl::StatusOr<std::unique_ptr<AtomicFile>> AtomicFile::Create(env::Disk& disk,
                                                               AtomicFileOptions options) {
  CHECK(!options.temporary_name.empty());
  CHECK(options.temporary_name.find('/') == std::string::npos);
  absl::StatusOr<std::unique_ptr<env::File>> file =
      disk.Open(TemporaryPathOf(options), env::OpenMode::kCreateOrTrim);
  if (!file.ok()) return file.status();
  return std::unique_ptr<AtomicFile>(new AtomicFile(disk, std::move(options), *std::move(file)));
}

AtomicFile::AtomicFile(env::Disk& disk, AtomicFileOptions options, std::unique_ptr<env::File> file)
    : disk_(disk),
      options_(std::move(options)),
      file_(std::move(file)),
      sink_(*file_, 0, options_.sync_every_bytes) {}

absl::Status AtomicFile::Write(std::string_view bytes) {
  CHECK(file_ != nullptr);
  if (failure_.ok()) failure_ = sink_.Write(bytes);
  return failure_;
}

absl::StatusOr<env::File*> AtomicFile::Flush() {
  CHECK(file_ != nullptr);
  if (failure_.ok()) failure_ = sink_.Flush();
  if (!failure_.ok()) return failure_;
  return file_.get();
}

absl::Status AtomicFile::FlushAndSync() {
  if (absl::Status flushed = sink_.Flush(); !flushed.ok()) return flushed;
  if (NORN_PLANTED("B41-switch")) return absl::OkStatus();
  return file_->Sync();
}

absl::Status AtomicFile::Commit() {
  CHECK(file_ != nullptr);
  if (failure_.ok()) failure_ = FlushAndSync();
  if (failure_.ok()) failure_ = disk_.Rename(TemporaryPathOf(options_), options_.path);
  if (!failure_.ok()) {
    Abandon();
    return failure_;
  }
  file_.reset();
  return disk_.SyncDir(FolderOf(options_.path));
}

void AtomicFile::Abandon() {
  CHECK(file_ != nullptr);
  file_.reset();
  // If it cannot be removed the next snapshot overwrites it.
  disk_.Remove(TemporaryPathOf(options_)).IgnoreError();
}

}  // namespace norn::persist
