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
  absl::Status status = WriteFirstLine(*file.write, file.old_bytes);
  if (absl::IsResourceExhausted(status) && mode == env::OpenMode::kReadWrite) {
    file.has_line = false;
    status = file.write->Truncate(file.old_bytes);
  }
  if (!status.ok()) return status;
  return file;
}

// Makes history of the files of one kind that an unfinished rewrite has left. They would seem to belong to a manifest that has none.
absl::Status RetireUnlisted(env::Disk& disk, const AofNames& names,
                            std::vector<AofManifest::FileEntry> AofFiles::*kind,
                            int64_t AofManifest::*last_seq, AofManifest* manifest) {
  const absl::StatusOr<AofFiles> files = ListAofFiles(disk, names);
  if (!files.ok()) return files.status();
  for (const AofManifest::FileEntry& file : (*files).*kind) {
    if (manifest->InUse(file.name) || std::ranges::count(manifest->history, file) > 0) continue;
    if (file.name == names.prefix) continue;  // no rewrite gives that name
    manifest->history.push_back(file);
    manifest->*last_seq = std::max(manifest->*last_seq, file.seq);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status WriteFirstLine(env::File& file, uint64_t old_bytes) {
  const std::string line = AofBlockLine::For("", old_bytes, old_bytes).Format(old_bytes);
  const absl::Status status = file.Write(old_bytes, std::span(line.data(), line.size()));
  return status.ok() ? file.Sync() : status;
}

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
  if (status.ok() && !manifest.base && (manifest.ended || manifest.empty())) {
    const size_t retired = manifest.history.size();
    status = RetireUnlisted(env_.disk(), names_, &AofFiles::bases, &AofManifest::last_base_seq,
                            &manifest);
    // Without its base, the incremental file of that rewrite would seem to continue this log.
    if (status.ok() && manifest.history.size() > retired) {
      status = RetireUnlisted(env_.disk(), names_, &AofFiles::incrs, &AofManifest::last_incr_seq,
                              &manifest);
    }
  }
  if (!status.ok()) return status;
  if (manifest.empty()) manifest.snapshots = snapshots_;
  absl::StatusOr<AofIncrFile> file =
      manifest.incrs.empty() ? CreateNextIncr(&manifest)
                             : OpenIncr(env_.disk(), names_.Path(manifest.incrs.back().name),
                                        env::OpenMode::kReadWrite);
  if (!file.ok()) return file;
  manifest_ = std::move(manifest);
  manifest_loaded_ = true;
  // A start has chosen this manifest as it is, and would again.
  status = Update();
  if (!status.ok() && !absl::IsResourceExhausted(status)) return status;
  return file;
}

absl::Status AofStore::Update() {
  CHECK(locked_);
  if (IsUpToDate()) return absl::OkStatus();
  AofManifest next = manifest_;
  next.snapshots = snapshots_;
  next.ended = next.is_superseded = false;
  const absl::Status status = StoreManifest(env_.disk(), names_, next);
  if (status.ok()) manifest_ = std::move(next);
  return status;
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

absl::Status AofStore::MarkEnded(bool is_superseded) {
  CHECK(locked_);
  const absl::StatusOr<bool> exists = FileExists(env_.disk(), names_.ManifestPath());
  if (!exists.ok() || !*exists) return exists.status();
  if (absl::Status loaded = ReadManifest(); !loaded.ok()) return loaded;
  AofManifest next = manifest_;
  next.ended = true;
  next.is_superseded |= is_superseded;
  if (is_superseded) next.snapshots.clear();
  if (next == manifest_) return absl::OkStatus();
  const absl::Status status = StoreManifest(env_.disk(), names_, next);
  if (status.ok()) manifest_ = std::move(next);
  return status;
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
  // The manifest must explain the new base, should the machine crash before it names that (CheckUnlistedBase, RefuseOrphans).
  if (tail != Tail::kLastAdded && !manifest_.base) {
    manifest_.ended = true;
    status = StoreManifest(env_.disk(), names_, manifest_);
  }
  AofManifest next = manifest_;
  if (status.ok() && tail == Tail::kNone)
    status =
        RetireUnlisted(env_.disk(), names_, &AofFiles::incrs, &AofManifest::last_incr_seq, &next);
  if (!status.ok()) return status;
  next.ended = tail == Tail::kNone;
  next.is_superseded = false;
  next.snapshots = tail == Tail::kNone ? snapshots_at_cut_ : snapshots_;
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
