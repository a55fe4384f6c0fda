#include "engine/persist/aof/aof_repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/keyspace/effect_log.h"
#include "engine/persist/aof/aof_cut.h"
#include "engine/persist/aof/aof_writer.h"
#include "engine/persist/aof/block_sink.h"
#include "engine/persist/aof/command_reader.h"
#include "engine/persist/atomic_file.h"
#include "engine/persist/file_copy.h"
#include "engine/persist/file_source.h"
#include "engine/session/redis_source.h"

namespace norn::persist {
namespace {

constexpr size_t kBlockBytes = 64 * 1024;

std::string FolderOf(std::string_view path) {
  const size_t slash = path.rfind('/');
  return slash == std::string_view::npos ? "." : std::string(path.substr(0, slash));
}

// One file, written anew without the commands that cannot be run.
class Rewrite {
 public:
  Rewrite(env::Disk& disk, std::string path, const AofRepairOptions& options)
      : disk_(disk), path_(std::move(path)), options_(options), writers_(path_) {}

  absl::Status Run(std::span<const AofFault> faults);

 private:
  absl::Status CopySnapshot(env::File& from, uint64_t end);
  absl::Status Take(const CommandReader& reader);
  // Writes what is gathered as a block with its checksum.
  absl::Status EndBlock();
  absl::Status Keep(const ByteBuffer& command);

  env::Disk& disk_;
  const std::string path_;
  const AofRepairOptions& options_;
  AofWriterFinder writers_;
  bool holds_foreign_ = false;  // block_ has commands of another server, and gets no line
  std::unique_ptr<AtomicFile> out_;
  std::set<uint64_t> removed_;  // where commands begin that go
  std::optional<int64_t> timestamp_s_;
  ByteBuffer block_;
  std::unique_ptr<env::File> kept_;
  std::string kept_path_;
  uint64_t kept_bytes_ = 0;
};

absl::Status Rewrite::CopySnapshot(env::File& from, uint64_t end) {
  std::vector<char> piece(kBlockBytes);
  for (uint64_t at = 0; at < end;) {
    const size_t wanted = std::min<uint64_t>(piece.size(), end - at);
    const absl::StatusOr<size_t> read = from.Read(at, std::span(piece.data(), wanted));
    if (!read.ok()) return read.status();
    if (*read == 0) return absl::DataLossError(path_ + ": became shorter while it was read");
    if (absl::Status status = out_->Write({piece.data(), *read}); !status.ok()) return status;
    at += *read;
  }
  return absl::OkStatus();
}

absl::Status Rewrite::EndBlock() {
  if (block_.size() == 0) return absl::OkStatus();
  absl::Status status = holds_foreign_ ? out_->Write(block_.view())
                                       : WriteAofBlock(*out_, out_->bytes_written(), block_.view());
  block_.Clear();
  return status;
}

absl::Status Rewrite::Keep(const ByteBuffer& command) {
  if (kept_ == nullptr) {
    auto file = MakeKeptFile(disk_, path_, &kept_path_);
    if (!file.ok()) return file.status();
    kept_ = *std::move(file);
  }
  const std::string_view bytes = command.view();
  const absl::Status status = kept_->Write(kept_bytes_, std::span(bytes.data(), bytes.size()));
  kept_bytes_ += bytes.size();
  return status;
}

absl::Status Rewrite::Take(const CommandReader& reader) {
  if (removed_.contains(reader.begin())) {
    ByteBuffer command;
    AppendCommand(&command, reader.words());
    return Keep(command);
  }
  // Inside a block, a command of Redis' modules would get norn's meaning. A transaction has the writer of its EXEC.
  const bool is_foreign = writers_.WriterAt(reader.begin()) != AofWriter::kNorn &&
                          (holds_foreign_ || IsModuleCommand(reader.words()[0]));
  if (is_foreign != holds_foreign_) {
    if (absl::Status status = EndBlock(); !status.ok()) return status;
    holds_foreign_ = is_foreign;
  }
  if (reader.timestamp_s() != timestamp_s_) {
    timestamp_s_ = reader.timestamp_s();
    block_.Append("#TS:" + std::to_string(*timestamp_s_) + "\r\n");
  }
  AppendCommand(&block_, reader.words());
  return block_.size() < kBlockBytes ? absl::OkStatus() : EndBlock();
}

absl::Status Rewrite::Run(std::span<const AofFault> faults) {
  uint64_t end = UINT64_MAX;
  for (const AofFault& fault : faults) {
    if (fault.kind == AofFault::Kind::kCommand) removed_.insert(fault.begin);
    if (fault.kind == AofFault::Kind::kEnd) end = fault.cut.offset;
  }
  const auto file = disk_.Open(path_, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  auto out = AtomicFile::Create(disk_, {.path = path_, .temporary_name = "temp-repair.aof"});
  if (!out.ok()) return out.status();
  out_ = *std::move(out);
  const uint64_t from = faults[0].commands_from;
  absl::Status status = CopySnapshot(**file, from);
  FileSource source(**file, from);
  CommandReader reader(source, from, options_.word_bytes_max);
  reader.ReadChangedBlocks();
  reader.ListenToAnnotations(
      [this](std::string_view line, uint64_t at) { writers_.OnAnnotation(line, at); });
  while (status.ok() && reader.Next() == CommandReader::Outcome::kCommand && reader.begin() < end) {
    status = Take(reader);
  }
  if (status.ok()) status = reader.status();
  if (status.ok() && !NORN_PLANTED("repair-tail")) status = EndBlock();
  if (status.ok() && kept_ != nullptr) status = kept_->Sync();
  if (status.ok() && kept_ != nullptr) status = disk_.SyncDir(FolderOf(path_));
  if (!status.ok()) {
    out_->Abandon();
    return status;
  }
  if (kept_ != nullptr) options_.on_kept(kept_path_);
  return out_->Commit();
}

absl::Status CutEnd(env::Disk& disk, const AofFault& fault, const AofRepairOptions& options,
                    bool rewritten) {
  const auto file = disk.Open(fault.path, env::OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  const uint64_t size = rewritten ? fault.cut.offset : SizeAfterCut(fault.cut);
  const auto kept = KeepTail(disk, FolderOf(fault.path), fault.path, **file, size);
  if (!kept.ok()) return kept.status();
  options.on_kept(*kept);
  return rewritten ? absl::OkStatus() : CutLogFile(**file, fault.cut);
}

absl::Status RepairFile(env::Disk& disk, const std::string& path, std::span<const AofFault> faults,
                        const AofRepairOptions& options) {
  const bool rewritten = std::ranges::any_of(
      faults, [](const AofFault& fault) { return fault.kind == AofFault::Kind::kCommand; });
  for (const AofFault& fault : faults) {
    absl::Status status;
    if (fault.kind == AofFault::Kind::kEnd) status = CutEnd(disk, fault, options, rewritten);
    if (fault.kind == AofFault::Kind::kChanged && !rewritten) {
      const auto file = disk.Open(path, env::OpenMode::kReadWrite);
      status = file.ok() ? VoidBlockLine(**file, fault.begin) : file.status();
    }
    if (!status.ok()) return status;
  }
  return rewritten ? Rewrite(disk, path, options).Run(faults) : absl::OkStatus();
}

// The manifest forgets them first (M3 of aof_directory.h).
absl::Status MoveAway(env::Disk& disk, const AofNames& names, AofManifest* manifest,
                      const std::set<std::string>& lost, const AofRepairOptions& options) {
  if (lost.empty()) return absl::OkStatus();
  CHECK(manifest != nullptr);
  std::erase_if(manifest->incrs, [&](const AofManifest::FileEntry& file) {
    return lost.contains(names.Path(file.name));
  });
  absl::Status status = StoreManifest(disk, names, *manifest);
  for (const std::string& path : lost) {
    if (!status.ok()) return status;
    const absl::StatusOr<bool> exists = FileExists(disk, path);
    if (!exists.ok()) return exists.status();
    if (!*exists) continue;
    std::string kept_path;
    if (auto kept = MakeKeptFile(disk, path, &kept_path); !kept.ok()) return kept.status();
    status = disk.Rename(path, kept_path);
    if (status.ok()) options.on_kept(kept_path);
  }
  return status.ok() ? disk.SyncDir(names.Dir()) : status;
}

}  // namespace

absl::Status RepairAof(env::Disk& disk, const AofNames& names, AofManifest* manifest,
                       std::span<const AofFault> faults, const AofRepairOptions& options) {
  std::set<std::string> lost;
  std::map<std::string, std::vector<AofFault>> by_file;
  for (const AofFault& fault : faults) {
    CHECK(fault.kind != AofFault::Kind::kSnapshot);
    if (fault.kind == AofFault::Kind::kLostFile) {
      lost.insert(fault.path);
    } else {
      by_file[fault.path].push_back(fault);
    }
  }
  absl::Status status = MoveAway(disk, names, manifest, lost, options);
  for (const auto& [path, of_file] : by_file) {
    if (status.ok()) status = RepairFile(disk, path, of_file, options);
  }
  return status;
}

absl::StatusOr<AofManifest> RebuildManifest(env::Disk& disk, const AofNames& names) {
  const absl::StatusOr<std::string> text = ReadWhole(disk, names.ManifestPath());
  if (!text.ok()) return text.status();
  const absl::StatusOr<AofFiles> files = ListAofFiles(disk, names);
  if (!files.ok()) return files.status();
  AofManifest manifest;
  for (size_t end = text->find('\n'); end != std::string::npos; end = text->find('\n', end + 1)) {
    absl::StatusOr<AofManifest> head = AofManifest::Parse(text->substr(0, end + 1), "");
    if (!head.ok()) break;
    manifest = *std::move(head);
  }
  std::vector<AofManifest::FileEntry> later = files->incrs;
  std::erase_if(later, [&](const auto& file) { return file.seq <= manifest.last_incr_seq; });
  // History is listed before the files in use, so behind one of those no later file is history.
  bool certain = !manifest.incrs.empty();
  if ((!certain || (manifest.incrs.size() == 1 && later.empty())) && !manifest.base &&
      files->bases.size() == 1)
    manifest.base = files->bases[0];
  if (manifest.base) certain |= later.size() <= 1;
  if (files->bases.empty()) certain |= !later.empty() && later[0].seq == 1;
  if (!certain) {
    return absl::DataLossError(fmt::format(
        "{}: no repair is possible: the names of the files do not tell which of them make up the "
        "log. Restore the manifest, or move away the files that a rewrite has replaced",
        names.ManifestPath()));
  }
  manifest.incrs.insert(manifest.incrs.end(), later.begin(), later.end());
  return AofManifest::Parse(manifest.Format(), names.ManifestPath());
}

}  // namespace norn::persist
