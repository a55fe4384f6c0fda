#include "engine/persist/aof/aof_store.h"

#include <algorithm>
#include <span>
#include <vector>

#include "engine/base/check.h"
#include "engine/persist/aof/aof_block.h"
#include "engine/persist/aof/base_fingerprint.h"

namespace norn::persist {
namespace {

// `mode`: kCreateOrTrim for a new file, kReadWrite to continue one.
absl::StatusOr<AofIncrFile> OpenIncr(env::Disk& disk, const std::string& path, env::OpenMode mode) {
  auto write = disk.Open(path, mode);
  if (!write.ok()) return write.status();
  auto sync = disk.Open(path, env::OpenMode::kReadWrite);
  if (!sync.ok()) return sync.status();
  AofIncrFile file{.write = *std::move(write), .sync = *std::move(sync)};
  if (mode == env::OpenMode::kReadWrite) {
    const absl::StatusOr<uint64_t> size = file.write->Size();
    if (!size.ok()) return size.status();
    file.old_bytes = *size;
  }
  const uint64_t offset = file.old_bytes;
  const std::string line = AofBlockLine::For("", offset, offset).Format(offset);
  absl::Status status = file.write->Write(offset, std::span<const char>(line.data(), line.size()));
  if (status.ok()) status = file.sync->Sync();
  if (!status.ok()) return status;
  return file;
}

// Makes history of what a log left that was never switched on: it would seem to continue a manifest without incremental files.
absl::Status RetireUnlistedIncrs(env::Disk& disk, const AofNames& names, AofManifest* manifest) {
  const absl::StatusOr<AofFiles> files = ListAofFiles(disk, names);
  if (!files.ok()) return files.status();
  for (const AofManifest::FileEntry& file : files->incrs) {
    if (manifest->InUse(file.name) || std::ranges::count(manifest->history, file) > 0) continue;
    manifest->history.push_back(file);
    manifest->last_incr_seq = std::max(manifest->last_incr_seq, file.seq);
  }
  return absl::OkStatus();
}

}  // namespace

AofStore::Lock::Lock(AofStore& store) : store_(store) {
  while (store_.locked_) store_.unlocked_.Wait(Instant::Never());
  store_.locked_ = true;
}

AofStore::Lock::~Lock() {
  store_.locked_ = false;
  store_.unlocked_.WakeAll();
}

AofStore::AofStore(env::Env& env, AofNames names, LatencyHook on_latency)
    : env_(env),
      names_(std::move(names)),
      on_latency_(std::move(on_latency)),
      unlocked_(env.executor()) {}

void AofStore::MoveTo(AofNames names) {
  names_ = std::move(names);
  manifest_ = {};
  manifest_loaded_ = false;
}

// What was loaded is what clients will see: it must not vanish in a later crash. The process before may have died with some of it
// only in the kernel.
absl::Status AofStore::SyncFiles(const AofManifest& manifest) {
  std::vector<AofManifest::FileEntry> files = manifest.incrs;
  if (manifest.base) files.push_back(*manifest.base);
  for (const AofManifest::FileEntry& entry : files) {
    auto file = env_.disk().Open(names_.Path(entry.name), env::OpenMode::kReadWrite);
    if (!file.ok()) return file.status();
    const absl::Status status = (*file)->Sync();
    if (!status.ok()) return status;
  }
  return env_.disk().SyncDir(names_.Dir());
}

absl::StatusOr<AofIncrFile> AofStore::Open(AofManifest manifest) {
  CHECK(locked_);
  absl::Status status = MakeAofDir(env_.disk(), names_);
  if (status.ok()) status = SyncFiles(manifest);
  if (!status.ok()) return status;
  absl::StatusOr<AofIncrFile> file =
      manifest.incrs.empty() ? CreateNextIncr(&manifest)
                             : OpenIncr(env_.disk(), names_.Path(manifest.incrs.back().name),
                                        env::OpenMode::kReadWrite);
  if (!file.ok()) return file;
  if (std::exchange(manifest.ended, false)) status = StoreManifest(env_.disk(), names_, manifest);
  if (!status.ok()) return status;
  manifest_ = std::move(manifest);
  manifest_loaded_ = true;
  return file;
}

absl::Status AofStore::ReadManifest() {
  CHECK(locked_);
  if (manifest_loaded_) return absl::OkStatus();
  absl::Status status = MakeAofDir(env_.disk(), names_);
  if (!status.ok()) return status;
  absl::StatusOr<AofManifest> manifest = LoadManifest(env_.disk(), names_);
  if (!manifest.ok()) return manifest.status();
  manifest_ = *std::move(manifest);
  manifest_loaded_ = true;
  return absl::OkStatus();
}

absl::Status AofStore::MarkEnded() {
  CHECK(locked_);
  const absl::StatusOr<bool> exists = FileExists(env_.disk(), names_.ManifestPath());
  if (!exists.ok() || !*exists) return exists.status();
  if (absl::Status loaded = ReadManifest(); !loaded.ok()) return loaded;
  if (std::exchange(manifest_.ended, true)) return absl::OkStatus();
  return StoreManifest(env_.disk(), names_, manifest_);
}

// ---- incremental files ----

// L5: every step makes durable what the next one builds upon.
absl::StatusOr<AofIncrFile> AofStore::CreateNextIncr(AofManifest* next) {
  const std::string path = names_.Path(next->AddIncr(names_.prefix));
  absl::StatusOr<AofIncrFile> file = OpenIncr(env_.disk(), path, env::OpenMode::kCreateOrTrim);
  if (!file.ok()) return file;
  absl::Status status = env_.disk().SyncDir(names_.Dir());
  if (status.ok()) status = StoreManifest(env_.disk(), names_, *next);
  if (!status.ok()) return status;
  return file;
}

absl::StatusOr<AofIncrFile> AofStore::AddIncr() {
  CHECK(locked_);
  AofManifest next = manifest_;
  absl::StatusOr<AofIncrFile> file = CreateNextIncr(&next);
  manifest_.last_incr_seq = next.last_incr_seq;  // L6
  if (!file.ok()) return file;
  manifest_ = std::move(next);
  last_added_seq_ = manifest_.last_incr_seq;
  return file;
}

absl::StatusOr<AofIncrFile> AofStore::CreateTempIncr() {
  absl::Status status = ReadManifest();
  if (status.ok() && manifest_.empty()) {
    // A manifest, though it names nothing: files of the log without any would look as if it were lost.
    status = StoreManifest(env_.disk(), names_, manifest_);
  }
  if (!status.ok()) return status;
  return OpenIncr(env_.disk(), names_.TempIncrPath(), env::OpenMode::kCreateOrTrim);
}

void AofStore::RemoveTempIncr() {
  CHECK(locked_);
  if (FileExists(env_.disk(), names_.TempIncrPath()).value_or(false)) {
    env_.disk().Remove(names_.TempIncrPath()).IgnoreError();
  }
}

// ---- bases ----

absl::StatusOr<AofStore::SyncedBase> AofStore::SyncBase(const std::string& temp_path) {
  CHECK(locked_);
  auto file = env_.disk().Open(temp_path, env::OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  const absl::Status status = (*file)->Sync();
  if (!status.ok()) return status;
  const absl::StatusOr<uint64_t> bytes = (*file)->Size();
  if (!bytes.ok()) return bytes.status();
  const absl::StatusOr<uint64_t> fingerprint = FingerprintOfBase(**file);
  if (!fingerprint.ok()) return fingerprint.status();
  return SyncedBase{.bytes = *bytes, .fingerprint = *fingerprint};
}

absl::Status AofStore::InstallBase(const std::string& temp_path, AofBaseKind kind, Tail tail) {
  CHECK(locked_);
  absl::Status status;
  AofManifest next = manifest_;
  if (tail == Tail::kNone) status = RetireUnlistedIncrs(env_.disk(), names_, &next);
  if (!status.ok()) return status;
  if (tail != Tail::kLastAdded) next.ended = tail == Tail::kNone;
  std::string incr_name;
  int64_t from_seq = INT64_MAX;  // no increments at all
  if (tail == Tail::kLastAdded) from_seq = last_added_seq_;
  if (tail == Tail::kTemporary) {
    incr_name = next.AddIncr(names_.prefix);
    from_seq = next.last_incr_seq;
  }
  const std::string base_name = next.ReplaceBase(names_.prefix, kind, from_seq);
  manifest_.last_base_seq = next.last_base_seq;  // L6
  manifest_.last_incr_seq = next.last_incr_seq;

  env::Disk& disk = env_.disk();
  const Instant rename_began = env_.clock().Now();
  status = disk.Rename(temp_path, names_.Path(base_name));
  if (on_latency_) on_latency_("aof-rename", env_.clock().Now() - rename_began);
  if (!status.ok()) return status;
  if (!incr_name.empty()) {
    status = disk.SyncDir(names_.Dir());  // without its base, it would seem to continue the old log
    if (!status.ok()) return status;
    status = disk.Rename(names_.TempIncrPath(), names_.Path(incr_name));
    if (!status.ok()) return status;
  }
  status = disk.SyncDir(names_.Dir());
  if (!status.ok()) return status;
  if (base_listener_) base_listener_(next);
  status = StoreManifest(disk, names_, next);
  if (!status.ok()) return status;
  manifest_ = std::move(next);
  return absl::OkStatus();
}

absl::Status AofStore::RemoveHistoryFiles() {
  CHECK(locked_);
  AofManifest next = manifest_;
  absl::Status status = RemoveHistory(env_.disk(), names_, &next);
  if (status.ok()) manifest_ = std::move(next);
  return status;
}

}  // namespace norn::persist
