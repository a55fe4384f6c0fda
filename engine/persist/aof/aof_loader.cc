#include "engine/persist/aof/aof_loader.h"

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/text.h"
#include "engine/persist/aof/aof_block.h"
#include "engine/persist/aof/aof_cut.h"
#include "engine/persist/aof/base_fingerprint.h"
#include "engine/persist/aof/command_reader.h"
#include "engine/persist/aof/position_finder.h"
#include "engine/persist/file_copy.h"
#include "engine/persist/file_source.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/rdb_repair.h"

namespace norn::persist {
namespace {

constexpr uint64_t kProgressStepBytes = 2 * 1024 * 1024;

// The commands behind a MULTI, until its EXEC is seen.
class Transaction {
 public:
  bool open() const { return open_; }
  size_t commands() const { return counts_.size(); }
  const AofCut& begin() const { return begin_; }

  void Open(const AofCut& begin) {
    open_ = true;
    begin_ = begin;
  }
  // Where a command lies in its file.
  struct Extent {
    uint64_t begin;
    uint64_t end;
  };
  void Add(std::span<const std::string_view> words, Extent extent) {
    counts_.push_back(words.size());
    extents_.push_back(extent);
    for (const std::string_view word : words) {
      sizes_.push_back(word.size());
      bytes_.append(word);
    }
  }
  // Until `take` says no.
  absl::Status Deliver(
      absl::FunctionRef<absl::Status(std::span<const std::string_view> words, Extent)> take) {
    std::vector<std::string_view> words;
    size_t at = 0;
    size_t word = 0;
    absl::Status status;
    for (size_t i = 0; i < counts_.size() && status.ok(); ++i) {
      words.clear();
      for (const size_t end = word + counts_[i]; word < end; ++word) {
        words.push_back(std::string_view(bytes_).substr(at, sizes_[word]));
        at += sizes_[word];
      }
      status = take(words, extents_[i]);
    }
    *this = Transaction();
    return status;
  }

 private:
  bool open_ = false;
  AofCut begin_;
  std::string bytes_;
  std::vector<size_t> sizes_;   // of each word
  std::vector<size_t> counts_;  // of words of each command
  std::vector<Extent> extents_;
};

// Whether a file of the log holds more than the line that a new file begins with.
absl::StatusOr<bool> HoldsCommands(env::Disk& disk, const std::string& path) {
  const absl::StatusOr<std::unique_ptr<env::File>> file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> size = (*file)->Size();
  if (!size.ok()) return size.status();
  if (*size > AofBlockLine::kBytes) return true;
  FileSource source(**file);
  CommandReader reader(source, 0, 0);
  const CommandReader::Outcome outcome = reader.Next();
  return outcome != CommandReader::Outcome::kEnd && !reader.only_annotation_torn();
}

class Loader {
 public:
  Loader(env::Disk& disk, const AofNames& names, const AofLoadOptions& options,
         AofLoadTarget& target)
      : disk_(disk), names_(names), options_(options), target_(target) {}

  absl::StatusOr<AofLoadResult> Run();

 private:
  struct LogFile {
    std::string path;
    uint64_t size = 0;
    bool is_base = false;
    bool may_be_torn = false;  // T1
  };
  // Reports progress of the snapshot as it is read.
  class CountingSource : public ByteSource {
   public:
    CountingSource(Loader& loader, ByteSource& source) : loader_(loader), source_(source) {}
    absl::StatusOr<size_t> Read(std::span<char> buf) override {
      absl::StatusOr<size_t> read = source_.Read(buf);
      if (read.ok()) loader_.ReportProgress(done_bytes_ += *read);
      return read;
    }

   private:
    Loader& loader_;
    ByteSource& source_;
    uint64_t done_bytes_ = 0;
  };

  absl::Status FindFiles();
  absl::Status RefuseOrphans();
  absl::Status LoadFile(const LogFile& log_file);
  absl::StatusOr<uint64_t> LoadSnapshot(env::File& file, const LogFile& log_file);
  absl::Status LoadCommands(env::File& file, const LogFile& log_file, uint64_t offset);
  // Applies the command that `reader` holds.
  absl::Status Take(const CommandReader& reader, const LogFile& log_file, Transaction* transaction);
  absl::Status ApplyOne(std::span<const std::string_view> words, Transaction::Extent extent,
                        const LogFile& log_file);
  // Of a survey.
  bool surveys() const { return options_.faults != nullptr; }
  void Note(AofFault::Kind kind, const LogFile& log_file, const AofCut& cut, std::string reason);
  void NoteEnd(const LogFile& log_file, const CommandReader& reader, const Transaction& transaction,
               CommandReader::Outcome outcome);
  void NoteCommand(std::string reason, Transaction::Extent extent, const LogFile& log_file);
  absl::Status Misplaced(std::string_view reason, Transaction::Extent extent,
                         const LogFile& log_file);
  absl::Status NoteLostFiles(size_t from);
  absl::Status Ended(const LogFile& log_file, const Transaction& transaction);
  absl::Status Torn(const LogFile& log_file, const AofCut& cut);
  absl::Status Cut(const LogFile& log_file, const AofCut& cut);
  absl::Status VoidOutdatedLines(const LogFile& log_file, const CommandReader& reader);
  absl::Status Damage(const LogFile& log_file, uint64_t offset, std::string_view reason) const;
  void ReportProgress(uint64_t done_in_file);

  env::Disk& disk_;
  const AofNames& names_;
  const AofLoadOptions& options_;
  AofLoadTarget& target_;
  AofLoadResult result_;
  std::vector<LogFile> files_;
  PositionFinder positions_;
  uint64_t commands_from_ = 0;  // in the file that is being read
  bool stopped_ = false;        // a survey that cannot read on
  uint64_t done_before_file_ = 0;
  uint64_t reported_ = 0;
};

absl::Status Loader::Damage(const LogFile& log_file, uint64_t offset,
                            std::string_view reason) const {
  return absl::DataLossError(
      fmt::format("{}: damaged at offset {}: {}", log_file.path, offset, reason));
}

void Loader::ReportProgress(uint64_t done_in_file) {
  const uint64_t done = done_before_file_ + done_in_file;
  if (done < reported_ + kProgressStepBytes) return;
  reported_ = done;
  target_.Progress(done, result_.total_bytes);
}

// Without a manifest nothing says which files are the log. A server that starts afresh here would write over them.
absl::Status Loader::RefuseOrphans() {
  const absl::StatusOr<bool> has_manifest = FileExists(disk_, names_.ManifestPath());
  if (!has_manifest.ok() || *has_manifest) return has_manifest.status();
  const absl::StatusOr<std::vector<std::string>> found = disk_.List(names_.Dir());
  if (absl::IsNotFound(found.status())) return absl::OkStatus();
  if (!found.ok()) return found.status();
  for (const std::string& name : *found) {
    const bool is_base = name.ends_with(".base.rdb") || name.ends_with(".base.aof");
    if (!name.starts_with(names_.prefix + ".") || !(is_base || name.ends_with(".incr.aof")))
      continue;
    const absl::StatusOr<bool> holds = is_base ? true : HoldsCommands(disk_, names_.Path(name));
    if (!holds.ok()) return holds.status();
    // Valkey: starts empty and writes over them.
    if (*holds) {
      return absl::FailedPreconditionError(
          fmt::format("{}: there is no manifest, but {} holds data. Restore the manifest, or move "
                      "the files away to "
                      "start without them.",
                      names_.ManifestPath(), name));
    }
  }
  return absl::OkStatus();
}

absl::Status Loader::FindFiles() {
  const AofManifest& manifest = result_.manifest;
  if (manifest.base) files_.push_back({names_.Path(manifest.base->name), 0, true});
  for (const AofManifest::FileEntry& file : manifest.incrs) {
    files_.push_back({names_.Path(file.name)});
  }
  for (LogFile& log_file : files_) {
    const absl::StatusOr<uint64_t> size = FileSize(disk_, log_file.path);
    if (absl::IsNotFound(size.status()) && surveys() && !log_file.is_base) continue;
    if (absl::IsNotFound(size.status())) {
      return absl::DataLossError(
          fmt::format("{}: the manifest names this file, but it is missing. Restore it from a copy",
                      log_file.path));
    }
    if (!size.ok()) return size.status();
    log_file.size = *size;
    result_.total_bytes += *size;
    if (log_file.is_base) result_.base_bytes = *size;
  }
  for (auto log_file = files_.rbegin(); log_file != files_.rend(); ++log_file) {
    log_file->may_be_torn = true;
    const absl::StatusOr<bool> holds = HoldsCommands(disk_, log_file->path);
    if (absl::IsNotFound(holds.status()) && surveys()) continue;
    if (!holds.ok()) return holds.status();
    if (*holds) break;
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> Loader::LoadSnapshot(env::File& file, const LogFile& log_file) {
  char magic[6] = {};
  size_t have = 0;
  while (have < sizeof magic) {
    const absl::StatusOr<size_t> read = file.Read(have, std::span(magic).subspan(have));
    if (!read.ok()) return read.status();
    if (*read == 0) break;
    have += *read;
  }
  const std::string_view head(magic, have);
  if (!BeginsAsSnapshot(head)) {
    if (!log_file.path.ends_with(".rdb")) return 0;
    const absl::Status damage = Damage(log_file, 0, "not a snapshot");
    if (!surveys()) return damage;
    Note(AofFault::Kind::kSnapshot, log_file, {}, std::string(MessageOf(damage)));
    stopped_ = true;
    return log_file.size;
  }
  FileSource bytes(file);
  CountingSource source(*this, bytes);
  const absl::StatusOr<uint64_t> length = target_.LoadBase(source);
  if (length.ok()) return length;
  if (surveys() && IsRdbDamage(length.status(), file)) {
    Note(AofFault::Kind::kSnapshot, log_file, {}, std::string(MessageOf(length.status())));
    stopped_ = true;
    return log_file.size;
  }
  return absl::Status(length.status().code(),
                      fmt::format("{}: {}", log_file.path, MessageOf(length.status())));
}

absl::Status Loader::LoadFile(const LogFile& log_file) {
  absl::StatusOr<std::unique_ptr<env::File>> file = disk_.Open(log_file.path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  uint64_t offset = 0;
  // A base of commands may be empty; a snapshot never is.
  if (log_file.is_base && (log_file.size > 0 || log_file.path.ends_with(".rdb"))) {
    const absl::StatusOr<uint64_t> length = LoadSnapshot(**file, log_file);
    if (!length.ok()) return length.status();
    offset = *length;
    if (stopped_) return absl::OkStatus();
  }
  commands_from_ = offset;
  const absl::Status status = LoadCommands(**file, log_file, offset);
  if (!status.ok() || !log_file.is_base || surveys()) return status;
  const absl::StatusOr<uint64_t> fingerprint = FingerprintOfBase(**file);
  if (fingerprint.ok()) positions_.OnBaseEnd(*fingerprint);
  return fingerprint.status();
}

// T2
AofCut CutBefore(const Transaction& transaction, const CommandReader& reader) {
  if (transaction.open() && !NORN_PLANTED("B63")) {
    NORN_COVER("aof_cut_transaction");
    return transaction.begin();
  }
  return {reader.begin(), reader.block()};
}

absl::Status Loader::Take(const CommandReader& reader, const LogFile& log_file,
                          Transaction* transaction) {
  const std::span<const std::string_view> words = reader.words();
  const bool alone = words.size() == 1;
  const Transaction::Extent extent = {reader.begin(), reader.end()};
  if (alone && EqualsIgnoreCase(words[0], "MULTI")) {
    if (transaction->open()) return Misplaced("MULTI inside of MULTI", extent, log_file);
    transaction->Open({reader.begin(), reader.block()});
    return absl::OkStatus();
  }
  if (alone && EqualsIgnoreCase(words[0], "EXEC")) {
    if (!transaction->open()) return Misplaced("EXEC without MULTI", extent, log_file);
    ++result_.transactions;
    result_.commands += transaction->commands();
    return transaction->Deliver(
        [&](std::span<const std::string_view> command, Transaction::Extent lies) {
          return ApplyOne(command, lies, log_file);
        });
  }
  if (transaction->open()) {
    transaction->Add(words, extent);
    return absl::OkStatus();
  }
  ++result_.commands;
  return ApplyOne(words, extent, log_file);
}

absl::Status Loader::ApplyOne(std::span<const std::string_view> words, Transaction::Extent extent,
                              const LogFile& log_file) {
  const absl::Status applied = target_.Apply(words);
  if (applied.ok()) return applied;
  if (surveys() && absl::IsInvalidArgument(applied)) {
    NoteCommand(std::string(MessageOf(applied)), extent, log_file);
    return absl::OkStatus();
  }
  return absl::Status(applied.code(), fmt::format("{}: offset {}: {}", log_file.path, extent.begin,
                                                  MessageOf(applied)));
}

absl::Status Loader::Misplaced(std::string_view reason, Transaction::Extent extent,
                               const LogFile& log_file) {
  if (!surveys()) return Damage(log_file, extent.begin, reason);
  NoteCommand(std::string(reason), extent, log_file);
  return absl::OkStatus();
}

// ---- a survey ----

void Loader::Note(AofFault::Kind kind, const LogFile& log_file, const AofCut& cut,
                  std::string reason) {
  options_.faults->push_back({.kind = kind,
                              .path = log_file.path,
                              .begin = cut.offset,
                              .end = log_file.size,
                              .reason = std::move(reason),
                              .cut = cut,
                              .commands_from = commands_from_});
}

void Loader::NoteCommand(std::string reason, Transaction::Extent extent, const LogFile& log_file) {
  Note(AofFault::Kind::kCommand, log_file, {extent.begin}, std::move(reason));
  options_.faults->back().end = extent.end;
}

// After the last command of a file that could be read.
void Loader::NoteEnd(const LogFile& log_file, const CommandReader& reader,
                     const Transaction& transaction, CommandReader::Outcome outcome) {
  for (const AofBlock& block : reader.changed_blocks()) {
    Note(AofFault::Kind::kChanged, log_file, {block.offset},
         "the bytes do not match their checksum");
    options_.faults->back().end = block.end();
  }
  std::string reason;
  if (outcome == CommandReader::Outcome::kDamage) {
    reason = fmt::format("damaged at offset {}: {}", reader.damage_offset(), reader.reason());
  } else if (transaction.open()) {
    reason = "it ends inside a transaction";
  } else if (outcome == CommandReader::Outcome::kTorn && !reader.only_annotation_torn()) {
    reason = "it ends inside a command";
  }
  if (reason.empty()) return;
  Note(AofFault::Kind::kEnd, log_file, CutBefore(transaction, reader), std::move(reason));
  stopped_ = true;
}

// Files from there on that hold commands, or are missing.
absl::Status Loader::NoteLostFiles(size_t from) {
  for (size_t i = from; i < files_.size(); ++i) {
    const absl::StatusOr<bool> holds = HoldsCommands(disk_, files_[i].path);
    if (!holds.ok() && !absl::IsNotFound(holds.status())) return holds.status();
    if (holds.ok() && !*holds) continue;
    Note(AofFault::Kind::kLostFile, files_[i], {},
         holds.ok() ? "it continues what is cut off before it" : "it is missing");
  }
  return absl::OkStatus();
}

absl::Status Loader::LoadCommands(env::File& file, const LogFile& log_file, uint64_t offset) {
  FileSource source(file, offset);
  CommandReader reader(source, offset, options_.word_bytes_max);
  if (surveys()) reader.ReadChangedBlocks();
  positions_.OnFile();
  AofWriterFinder writers(log_file.path);
  reader.ListenToAnnotations([&](std::string_view line, uint64_t at) {
    writers.OnAnnotation(line, at);
    if (!log_file.is_base) positions_.OnAnnotation(line, at, reader.block());
  });
  Transaction transaction;
  CommandReader::Outcome outcome;
  while ((outcome = reader.Next()) == CommandReader::Outcome::kCommand) {
    target_.SetWriter(writers.WriterAt(reader.begin()));
    const absl::Status taken = Take(reader, log_file, &transaction);
    if (!taken.ok()) return taken;
    positions_.OnCommand({.words = reader.words(),
                          .begin = reader.begin(),
                          .end = reader.end(),
                          .in_base = log_file.is_base,
                          .leaves_transaction_open = transaction.open()},
                         reader.block());
    ReportProgress(reader.end());
  }
  if (surveys()) {
    if (outcome == CommandReader::Outcome::kFailed) return reader.status();
    NoteEnd(log_file, reader, transaction, outcome);
    return absl::OkStatus();
  }
  absl::Status status;
  switch (outcome) {
    case CommandReader::Outcome::kCommand:
    case CommandReader::Outcome::kEnd:
      status = Ended(log_file, transaction);
      break;
    case CommandReader::Outcome::kTorn:
      if (transaction.open() || !reader.only_annotation_torn()) {
        status = Torn(log_file, CutBefore(transaction, reader));
      } else if (log_file.may_be_torn) {  // T4
        status = Cut(log_file, {reader.begin(), reader.block()});
      }
      break;
    case CommandReader::Outcome::kDamage:
      if (!log_file.may_be_torn || !reader.LooksTorn()) {  // T6
        return Damage(log_file, reader.damage_offset(), reader.reason());
      }
      status = Torn(log_file, CutBefore(transaction, reader));
      break;
    case CommandReader::Outcome::kFailed:
      return reader.status();
  }
  return status.ok() ? VoidOutdatedLines(log_file, reader) : status;
}

absl::Status Loader::Ended(const LogFile& log_file, const Transaction& transaction) {
  if (!transaction.open() || NORN_PLANTED("B63")) return absl::OkStatus();
  NORN_COVER("aof_cut_transaction");
  return Torn(log_file, transaction.begin());
}

absl::Status Loader::Torn(const LogFile& log_file, const AofCut& cut) {
  if (!log_file.may_be_torn) {  // T1
    return Damage(log_file, cut.offset,
                  "it ends inside a command or transaction, and is not the last file");
  }
  if (options_.load_truncated) return Cut(log_file, cut);
  return absl::FailedPreconditionError(fmt::format(
      "{}: the file ends inside a command or transaction that begins at offset {} of "
      "{} bytes. Set aof-load-truncated to yes to cut it there, or run norn-server --repair {}",
      log_file.path, cut.offset, log_file.size, names_.ManifestPath()));
}

absl::Status Loader::Cut(const LogFile& log_file, const AofCut& cut) {
  absl::StatusOr<std::unique_ptr<env::File>> file =
      disk_.Open(log_file.path, env::OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  const uint64_t size = SizeAfterCut(cut);
  absl::StatusOr<std::string> kept =
      KeepTail(disk_, names_.Dir(), log_file.path, **file, size);  // T4
  if (!kept.ok() && !absl::IsResourceExhausted(kept.status())) return kept.status();
  const absl::Status status = CutLogFile(**file, cut);  // T3
  if (!status.ok()) return status;
  NORN_COVER("aof_cut_torn");
  result_.kept_path = kept.value_or("");
  result_.cut_path = log_file.path;
  result_.cut_offset = size;
  result_.cut_bytes = log_file.size - size;
  result_.total_bytes -= result_.cut_bytes;
  if (log_file.is_base) result_.base_bytes = size;
  return absl::OkStatus();
}

// T5
absl::Status Loader::VoidOutdatedLines(const LogFile& log_file, const CommandReader& reader) {
  const uint64_t size = result_.cut_path == log_file.path ? result_.cut_offset : log_file.size;
  std::unique_ptr<env::File> file;
  for (const uint64_t offset : reader.outdated_lines()) {
    if (offset >= size) continue;
    if (file == nullptr) {
      auto opened = disk_.Open(log_file.path, env::OpenMode::kReadWrite);
      if (!opened.ok()) return opened.status();
      file = *std::move(opened);
    }
    const absl::Status status = VoidBlockLine(*file, offset);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::StatusOr<AofLoadResult> Loader::Run() {
  absl::StatusOr<AofManifest> manifest = options_.manifest != nullptr
                                             ? absl::StatusOr<AofManifest>(*options_.manifest)
                                             : LoadManifest(disk_, names_);
  if (!manifest.ok()) return manifest.status();
  if (!surveys() && (options_.takes_old_style || !manifest->empty())) {
    const absl::StatusOr<bool> upgraded = UpgradeOldStyleLog(disk_, names_, &*manifest);
    if (!upgraded.ok()) return upgraded.status();
    result_.upgraded = *upgraded;
  }
  result_.manifest = *std::move(manifest);
  if (result_.manifest.empty()) {
    const absl::Status status = RefuseOrphans();
    if (!status.ok()) return status;
  } else if (options_.manifest == nullptr) {
    if (absl::Status base = CheckUnlistedBase(disk_, names_, result_.manifest); !base.ok())
      return base;
    const auto unlisted = FindUnlistedIncrs(disk_, names_, result_.manifest);
    if (!unlisted.ok()) return unlisted.status();
    // Valkey: starts without their writes, and overwrites them.
    if (!unlisted->empty()) return CutManifestError(names_, unlisted->front());
  }
  absl::Status status = FindFiles();
  for (size_t i = 0; i < files_.size() && status.ok(); ++i) {
    status = LoadFile(files_[i]);
    const bool lost = surveys() && absl::IsNotFound(status);
    if (stopped_ && options_.faults->back().kind == AofFault::Kind::kSnapshot) break;
    if (stopped_ || lost) {
      status = NoteLostFiles(lost ? i : i + 1);
      break;
    }
    done_before_file_ += files_[i].size;
  }
  if (!status.ok()) return status;
  target_.Progress(result_.total_bytes, result_.total_bytes);
  result_.end = positions_.end();
  result_.content = positions_.ContentAtEnd();
  return std::move(result_);
}

}  // namespace

absl::StatusOr<std::vector<AofManifest::FileEntry>> FindUnlistedIncrs(env::Disk& disk,
                                                                      const AofNames& names,
                                                                      const AofManifest& manifest) {
  const absl::StatusOr<AofFiles> files = ListAofFiles(disk, names);
  if (!files.ok()) return files.status();
  const auto is_named = [&](const AofManifest::FileEntry& file) {
    return manifest.InUse(file.name) || std::ranges::count(manifest.history, file) > 0;
  };
  std::vector<AofManifest::FileEntry> unlisted;
  if (manifest.empty() || !std::ranges::all_of(files->bases, is_named)) return unlisted;
  for (const AofManifest::FileEntry& file : files->incrs) {
    if (file.seq <= manifest.last_incr_seq) continue;
    const absl::StatusOr<bool> holds = HoldsCommands(disk, names.Path(file.name));
    if (!holds.ok()) return holds.status();
    if (*holds) unlisted.push_back(file);
  }
  return unlisted;
}

absl::Status CheckUnlistedBase(env::Disk& disk, const AofNames& names,
                               const AofManifest& manifest) {
  // A rewrite adds an incremental file or ends the log before it renames its base.
  if (manifest.base || manifest.incrs.size() != 1 || manifest.ended) return absl::OkStatus();
  const absl::StatusOr<AofFiles> files = ListAofFiles(disk, names);
  if (!files.ok()) return files.status();
  for (const AofManifest::FileEntry& base : files->bases) {
    if (std::ranges::count(manifest.history, base) > 0) continue;
    return absl::InvalidArgumentError(
        fmt::format("{}: {} holds data, and is not listed", names.ManifestPath(), base.name));
  }
  return absl::OkStatus();
}

absl::Status CutManifestError(const AofNames& names, const AofManifest::FileEntry& unlisted) {
  return absl::InvalidArgumentError(
      fmt::format("{}: it has lost its end: {} holds writes, and is not listed",
                  names.ManifestPath(), unlisted.name));
}

absl::StatusOr<AofLoadResult> LoadAof(env::Disk& disk, const AofNames& names,
                                      const AofLoadOptions& options, AofLoadTarget& target) {
  return Loader(disk, names, options, target).Run();
}

}  // namespace norn::persist
