#include "engine/node/storage/file_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/status.h"
#include "engine/config/path.h"
#include "engine/config/table.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/node/storage/file_kind.h"
#include "engine/node/storage/log_lock.h"
#include "engine/node/storage/staged_dataset.h"
#include "engine/persist/aof/aof_repair.h"
#include "engine/persist/file_source.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/rdb_repair.h"

namespace norn {
namespace {

using persist::AofFault;

constexpr std::string_view kManifestEnd = ".manifest";
constexpr std::string_view kDataIdEnd = ".data-id";
// A repair may bring up what lay behind the first damage.
constexpr int kRoundsMax = 8;
constexpr size_t kCommandsTold = 20;

std::string JoinPath(std::string_view folder, std::string_view name) {
  return fmt::format("{}/{}", folder, name);
}

// A log's files lie in Dir(), which is made of two parts.
persist::AofNames NamesIn(std::string folder, std::string prefix) {
  while (folder.size() > 1 && folder.ends_with('/')) folder.pop_back();
  const size_t slash = folder.rfind('/');
  if (slash == std::string::npos) return {".", std::move(folder), std::move(prefix)};
  return {folder.substr(0, slash), folder.substr(slash + 1), std::move(prefix)};
}

std::pair<std::string, std::string> SplitPath(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return {".", path};
  return {path.substr(0, slash), path.substr(slash + 1)};
}

bool IsManifestName(const std::string& name) { return name.ends_with(kManifestEnd); }

bool IsPartOfLog(env::Disk& disk, const std::string& folder, const std::string& name) {
  const std::string manifest = ManifestNameOf(name);
  return !manifest.empty() && persist::FileExists(disk, JoinPath(folder, manifest)).value_or(false);
}

std::string UnknownFormatLine(const std::string& path, std::string_view head) {
  const std::string_view compressor = CompressorOf(head);
  return fmt::format("{}: not a snapshot or an append-only log, so it is left unchanged. {}", path,
                     compressor.empty()
                         ? "If it was one, restore the file from a copy."
                         : fmt::format("It is compressed with {}: unpack it first.", compressor));
}

absl::StatusOr<std::string> ReadHead(env::Disk& disk, const std::string& path) {
  const auto file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  std::string head(kFileHeadBytes, '\0');
  const auto read = (*file)->Read(0, {head.data(), head.size()});
  if (!read.ok()) return read.status();
  head.resize(*read);
  return head;
}

// A file of unknown format counts as damaged if its name is that of a data file, or of an uncompressed copy such as dump.rdb.bak.
FileCheck::Result ResultOfUnknownFormat(std::string_view name, std::string_view head,
                                        const config::Options& options) {
  const bool is_data =
      name.ends_with(".rdb") || name.ends_with(".aof") || name == options.dbfilename;
  const bool is_copy = name.find(".rdb.") != name.npos || name.find(".aof.") != name.npos;
  return is_data || (is_copy && CompressorOf(head).empty()) ? FileCheck::Result::kDamaged
                                                            : FileCheck::Result::kFailed;
}

std::string Describe(const AofFault& fault) {
  const uint64_t bytes = fault.end - fault.begin;
  switch (fault.kind) {
    case AofFault::Kind::kEnd:
      return fmt::format("{}: {}. Lost by a repair: {} bytes, from offset {} to the end",
                         fault.path, fault.reason, bytes, fault.begin);
    case AofFault::Kind::kLostFile:
      return fmt::format("{}: {}. Lost by a repair: the whole file, {} bytes", fault.path,
                         fault.reason, bytes);
    case AofFault::Kind::kChanged:
      return fmt::format(
          "{}: {} between offsets {} and {}. A repair keeps the commands there as they "
          "are: a value may be wrong",
          fault.path, fault.reason, fault.begin, fault.end);
    case AofFault::Kind::kCommand:
      return fmt::format("{}: offset {}: {}. Lost by a repair: this command", fault.path,
                         fault.begin, fault.reason);
    case AofFault::Kind::kSnapshot:
      return fault.reason;
  }
  return {};
}

}  // namespace

absl::StatusOr<bool> EndDataId(env::Disk& disk, const std::string& path) {
  const absl::StatusOr<uint64_t> size = persist::FileSize(disk, path);
  if (!size.ok() && !absl::IsNotFound(size.status())) return size.status();
  if (size.value_or(0) == 0) return false;
  if (absl::Status emptied = disk.Replace(path, {}); !emptied.ok()) return emptied;
  return true;
}

class FileCheck::Target : public persist::AofLoadTarget {
 public:
  Target(const FileCheck& check, StagedDataset& dataset) : check_(check), dataset_(dataset) {}

  absl::StatusOr<uint64_t> LoadBase(persist::ByteSource& source) override {
    const auto loaded = dataset_.ReadSnapshot(
        source, ReadOptionsOf(check_.options(), "base of the append-only log"),
        {.now_ms = check_.states_[0]->env.clock().Wall().unix_ms(), .drop_expired = false});
    if (!loaded.ok()) return loaded.status();
    return loaded->bytes;
  }
  absl::Status Apply(std::span<const std::string_view> words) override {
    return dataset_.Apply(words);
  }
  void SetWriter(persist::AofWriter writer) override { dataset_.SetLogWriter(writer); }
  void Progress(uint64_t, uint64_t) override {}

 private:
  const FileCheck& check_;
  StagedDataset& dataset_;
};

FileCheck::Result FileCheck::Fail(const absl::Status& status) const {
  tell_(std::string(MessageOf(status)));
  return Result::kFailed;
}

std::string FileCheck::FindFile(const std::string& path) const {
  const auto names = disk().List(path);
  if (!names.ok()) return path;
  const auto manifest = std::ranges::find_if(*names, IsManifestName);
  if (manifest != names->end()) return JoinPath(path, *manifest);
  for (const std::string& name : *names) {
    if (name != options().appenddirname) continue;
    if (std::string log = FindFile(JoinPath(path, name)); !log.empty()) return log;
  }
  const bool has_snapshot = std::ranges::find(*names, options().dbfilename) != names->end();
  return has_snapshot ? JoinPath(path, options().dbfilename) : "";
}

absl::Status FileCheck::LockLogOf(const std::string& file, std::vector<std::string>* created) {
  const auto [folder, name] = SplitPath(file);
  const std::vector<std::string> siblings =
      disk().List(folder).value_or(std::vector<std::string>());
  for (const std::string& manifest : siblings) {
    if (!IsManifestName(manifest)) continue;
    const std::string prefix = manifest.substr(0, manifest.size() - kManifestEnd.size());
    if (name != prefix && !name.starts_with(prefix + ".")) continue;
    const persist::AofNames names = NamesIn(folder, prefix);
    const bool existed = persist::FileExists(disk(), LogLockPath(names)).value_or(true);
    const absl::Status locked = LockLog(states_[0]->env, names, kFileLockPatience);
    if (absl::IsFailedPrecondition(locked)) {
      return absl::FailedPreconditionError(fmt::format(
          "{}: the append-only log is in use by another process. Stop the server before a repair.",
          names.ManifestPath()));
    }
    if (locked.ok() && !existed) created->push_back(LogLockPath(names));
  }
  return absl::OkStatus();
}

env::Disk& FileCheck::disk() const { return states_[0]->env.disk(); }

const config::Options& FileCheck::options() const { return states_[0]->options(); }

FileCheck::Result FileCheck::Run(const std::string& path, bool repair) {
  const std::string file = FindFile(path);
  if (file.empty()) {
    tell_(fmt::format("{}: no append-only log and no snapshot lies there", path));
    return Result::kFailed;
  }
  std::vector<std::string> lock_files;
  const absl::Status locked = repair ? LockLogOf(file, &lock_files) : absl::OkStatus();
  const Result result = locked.ok() ? CheckFile(file, repair) : Fail(locked);
  // The server may run as another user, who could not remove them.
  for (const std::string& lock_path : lock_files) UnlockLog(disk(), lock_path);
  if (!locked.ok()) return result;
  // A start may load the log or the snapshot beside it (start_choice.h).
  const std::string snapshot = JoinPath(path, options().dbfilename);
  if (file == path || file == snapshot) return result;
  const absl::StatusOr<bool> has_snapshot = persist::FileExists(disk(), snapshot);
  if (!has_snapshot.ok()) return Fail(has_snapshot.status());
  return *has_snapshot ? std::max(result, CheckSnapshot(snapshot, repair)) : result;
}

FileCheck::Result FileCheck::CheckFile(const std::string& file, bool repair) {
  const auto [folder, name] = SplitPath(file);
  if (IsManifestName(name)) {
    return CheckManifest(NamesIn(folder, name.substr(0, name.size() - kManifestEnd.size())),
                         repair);
  }
  const absl::StatusOr<std::string> head = ReadHead(disk(), file);
  if (!head.ok()) return Fail(head.status());
  if (!HasDataFormat(name, *head) && !IsPartOfLog(disk(), folder, name)) {
    tell_(UnknownFormatLine(file, *head));
    return ResultOfUnknownFormat(name, *head, options());
  }
  const bool begins_as_snapshot = persist::BeginsAsSnapshot(*head);
  // A log may begin with a snapshot, and is told by its name.
  if (begins_as_snapshot && !name.ends_with(".aof")) return CheckSnapshot(file, repair);
  persist::AofManifest one;
  one.base = persist::AofManifest::FileEntry{name, 1};
  return CheckLog(NamesIn(folder, name), std::move(one), false, repair);
}

// Unless cluster-config-file is given, any data id in the server's folder may be the one. Ending one too many loses no data.
absl::Status FileCheck::EndDataIdsOf(const std::string& path) {
  std::string folder = config::PathFrom(path, "..");
  auto names = disk().List(folder);
  if (names.ok() && std::ranges::any_of(*names, IsManifestName)) {
    folder = config::PathFrom(folder, "..");
    names = disk().List(folder);
  }
  if (!names.ok()) return names.status();
  if (options().cluster_config_file != config::Defaults().cluster_config_file) {
    *names = {options().cluster_config_file + std::string(kDataIdEnd)};
  }
  for (const std::string& name : *names) {
    if (!name.ends_with(kDataIdEnd)) continue;
    const std::string id_path = config::PathFrom(folder, name);
    const absl::StatusOr<bool> ended = EndDataId(disk(), id_path);
    if (!ended.ok()) return ended.status();
    if (*ended) tell_(id_path + ": emptied: the node no longer counts as holding every write");
  }
  return absl::OkStatus();
}

// ---- logs ----

FileCheck::Result FileCheck::CheckManifest(const persist::AofNames& names, bool repair) {
  absl::StatusOr<persist::AofManifest> manifest = persist::LoadManifest(disk(), names);
  if (manifest.ok() && !manifest->empty()) {
    const auto unlisted = persist::FindUnlistedIncrs(disk(), names, *manifest);
    if (!unlisted.ok()) return Fail(unlisted.status());
    if (!unlisted->empty()) manifest = persist::CutManifestError(names, unlisted->front());
  }
  if (manifest.ok() && !manifest->empty()) {
    if (absl::Status base = persist::CheckUnlistedBase(disk(), names, *manifest); !base.ok())
      manifest = base;
  }
  if (manifest.ok()) return CheckLog(names, *manifest, true, repair);
  if (!absl::IsInvalidArgument(manifest.status())) return Fail(manifest.status());
  tell_(std::string(MessageOf(manifest.status())));
  manifest = persist::RebuildManifest(disk(), names);
  if (!manifest.ok()) {
    const Result failed = Fail(manifest.status());
    return absl::IsDataLoss(manifest.status()) ? Result::kDamaged : failed;
  }
  // Any file NAME beside a file NAME.manifest looks like the base of an old server, so its content decides.
  if (manifest->base && manifest->base->name == names.prefix) {
    const absl::StatusOr<std::string> head = ReadHead(disk(), names.Path(names.prefix));
    if (!head.ok()) return Fail(head.status());
    if (!HasDataFormat(names.prefix, *head)) {
      tell_(UnknownFormatLine(names.Path(names.prefix), *head));
      return ResultOfUnknownFormat(names.prefix, *head, options());
    }
  }
  tell_("A repair writes the manifest again, from the files that are there:");
  if (manifest->base) tell_("  " + manifest->base->name);
  for (const persist::AofManifest::FileEntry& file : manifest->incrs) tell_("  " + file.name);
  if (!repair) return Result::kDamaged;
  absl::Status repaired = EndDataIdsOf(names.ManifestPath());
  if (repaired.ok()) repaired = persist::StoreManifest(disk(), names, *manifest);
  return repaired.ok() ? CheckLog(names, *manifest, true, repair) : Fail(repaired);
}

absl::StatusOr<std::vector<AofFault>> FileCheck::Survey(const persist::AofNames& names,
                                                        const persist::AofManifest& files) {
  std::vector<AofFault> faults;
  StagedDataset dataset(states_, StagedDataset::Takes::kLog);
  Target target(*this, dataset);
  const auto loaded =
      persist::LoadAof(disk(), names, {.faults = &faults, .manifest = &files}, target);
  if (!loaded.ok()) return loaded.status();
  if (!faults.empty()) return faults;
  if (absl::Status status = dataset.CheckDatabases(); !status.ok()) return status;
  tell_(fmt::format("{}: whole: {} bytes, {} keys", names.Dir(), loaded->total_bytes,
                    dataset.KeyCount()));
  return faults;
}

void FileCheck::TellFaults(const std::vector<AofFault>& faults) const {
  size_t commands = 0;
  for (const AofFault& fault : faults) {
    if (fault.kind != AofFault::Kind::kCommand || ++commands <= kCommandsTold)
      tell_(Describe(fault));
  }
  if (commands > kCommandsTold) {
    tell_(fmt::format("{} more such commands", commands - kCommandsTold));
  }
}

FileCheck::Result FileCheck::CheckLog(const persist::AofNames& names, persist::AofManifest files,
                                      bool has_manifest, bool repair) {
  const persist::AofRepairOptions how = {
      .on_kept = [this](const std::string& path) { tell_("What is cut off is kept in " + path); }};
  for (int round = 0; round < kRoundsMax; ++round) {
    const auto faults = Survey(names, files);
    if (!faults.ok()) return Fail(faults.status());
    if (faults->empty()) return Result::kWhole;
    TellFaults(*faults);
    if (!repair) return Result::kDamaged;
    const auto snapshot = std::ranges::find(*faults, AofFault::Kind::kSnapshot, &AofFault::kind);
    absl::Status repaired;
    if (snapshot != faults->end()) {
      repaired = RepairSnapshot(snapshot->path);
    } else if (repaired = EndDataIdsOf(faults->front().path); repaired.ok()) {
      repaired = persist::RepairAof(disk(), names, has_manifest ? &files : nullptr, *faults, how);
    }
    if (!repaired.ok()) return Fail(repaired);
  }
  tell_("Still damaged: a further repair may help");
  return Result::kDamaged;
}

// ---- snapshots ----

// Says what is lost before it writes.
absl::Status FileCheck::RepairSnapshot(const std::string& path) {
  const auto survey = persist::SurveyRdb(disk(), path, ReadOptionsOf(options(), path),
                                         static_cast<uint32_t>(options().databases));
  if (!survey.ok()) return survey.status();
  if (survey->damage.empty() || survey->good_bytes == 0) {
    return absl::DataLossError(path + ": no repair is possible; restore the file from a copy");
  }
  const std::string stated =
      survey->keys_stated == 0 ? "" : fmt::format(" of {}", survey->keys_stated);
  tell_(survey->only_checksum
            ? fmt::format("{}: all {} keys can be read and are kept: a value may be wrong", path,
                          survey->keys)
            : fmt::format("{}: {}{} keys can be read. Lost by a repair: {} bytes from offset {} on",
                          path, survey->keys, stated, survey->size - survey->good_bytes,
                          survey->good_bytes));
  if (absl::Status ended = EndDataIdsOf(path); !ended.ok()) return ended;
  const auto kept = persist::RepairRdb(disk(), path, *survey);
  if (!kept.ok()) return kept.status();
  tell_("What is cut off is kept in " + *kept);
  return absl::OkStatus();
}

FileCheck::Result FileCheck::CheckSnapshot(const std::string& path, bool repair) {
  for (const bool repaired : {false, true}) {
    const auto file = disk().Open(path, env::OpenMode::kRead);
    if (!file.ok()) return Fail(file.status());
    persist::FileSource source(**file);
    StagedDataset dataset(states_);
    const auto loaded = dataset.ReadSnapshot(
        source, ReadOptionsOf(options(), path),
        {.now_ms = states_[0]->env.clock().Wall().unix_ms(), .drop_expired = false});
    if (loaded.ok()) {
      tell_(fmt::format("{}: whole: {} bytes, {} keys", path, loaded->bytes, loaded->keys));
      return Result::kWhole;
    }
    if (!persist::IsRdbDamage(loaded.status(), **file)) return Fail(loaded.status());
    tell_(std::string(MessageOf(loaded.status())));
    if (!repair || repaired) break;
    if (absl::Status status = RepairSnapshot(path); !status.ok()) {
      tell_(std::string(MessageOf(status)));
      break;
    }
  }
  return Result::kDamaged;
}

}  // namespace norn
