#include "net/backup/tool/shard_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/base/number.h"
#include "engine/base/sha256.h"
#include "engine/base/status.h"
#include "engine/compression/value_codec.h"
#include "engine/node/storage/index_records.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/decompressing_source.h"
#include "engine/persist/dump_payload.h"
#include "engine/persist/file_source.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/value_codec.h"
#include "engine/search/valkey_section.h"
#include "engine/structs/timed_listpack.h"
#include "engine/types/table_object.h"

namespace norn::net::backup {
namespace {

// Decompresses and hashes the bytes that are read, and buffers them until they are released.
class KeepingSource final : public persist::ByteSource {
 public:
  KeepingSource(env::File& file, const std::string& path, bool hashes)
      : file_(file), plain_(file_, path), hashes_(hashes) {}

  absl::StatusOr<size_t> Read(std::span<char> buf) override {
    absl::StatusOr<size_t> count = plain_.Read(buf);
    if (!count.ok()) return count;
    const std::string_view bytes(buf.data(), *count);
    kept_.Append(bytes);
    if (hashes_) hash_.Add(bytes);
    return count;
  }

  persist::DecompressingSource& plain() { return plain_; }

  // Offsets are those of the decompressed file.
  std::string_view Between(uint64_t begin, uint64_t end) const {
    CHECK(begin >= first_ && begin <= end && end - first_ <= kept_.size());
    return kept_.view().substr(begin - first_, end - begin);
  }
  void ForgetBefore(uint64_t offset) { kept_.Consume(offset - std::exchange(first_, offset)); }
  std::string Digest() { return hashes_ ? hash_.FinishHex() : ""; }

 private:
  persist::FileSource file_;
  persist::DecompressingSource plain_;
  const bool hashes_;
  Sha256 hash_;
  ByteBuffer kept_;
  uint64_t first_ = 0;
};

// Requires an empty `payload`, and a hash whose fields have no TTL.
void WriteHashPayload(const ValueView& hash, ByteBuffer& payload) {
  CHECK(payload.empty());
  CHECK(hash.type == ValueType::kHash);
  persist::RdbOutput out(payload, nullptr);
  if (hash.encoding == Encoding::kObject) {
    const auto& table = TableObject::Of(*hash.object()).table;
    out.Byte(persist::kRdbTypeHash);
    out.Length(table.size());
    table.ForEach([&](const Field& field) {
      out.String(field.name());
      out.String(field.value());
    });
  } else {
    out.Byte(persist::kRdbTypeHashListpack);
    out.String(
        TimedListpack(hash.encoding == Encoding::kEmbedded ? hash.embedded : hash.block()->view())
            .listpack());
  }
  persist::AppendDumpFooter(0, persist::kRdbVersionDefault, payload);
}

// `file_bytes`: of the key and the value. They say little about a string that compresses well, since files are compressed too.
NeededMemory NeededMemoryOf(std::string_view key, const ValueView& value, uint64_t file_bytes) {
  constexpr uint64_t kKeyOverheadBytesMin = 16;
  constexpr size_t kCompressedBytesMin = 16;
  if (value.type == ValueType::kString && value.encoding != Encoding::kInt) {
    const size_t length =
        (value.encoding == Encoding::kEmbedded ? value.embedded : value.block()->view()).size();
    const uint64_t key_bytes = kKeyOverheadBytesMin + key.size();
    if (length > kCompressedBytesMin && length <= compression::kPlainBytesMax)
      return {key_bytes + StringMemoryBytes(length), key_bytes + kCompressedBytesMin};
  }
  return {file_bytes + kKeyOverheadBytesMin, file_bytes + kKeyOverheadBytesMin};
}

class ShardReader final : public persist::RdbVisitor {
 public:
  ShardReader(env::File& file, const std::string& path, bool is_compressed, const ShardRead& read,
              Definitions& found)
      : source_(file, path, /*hashes=*/!read.visit),
        // The frame of a compressed file has the checksums.
        reader_(source_, {.name = path, .verify_checksum = !is_compressed, .rules = {}}),
        read_(read),
        slots_(read.slots),
        found_(found) {}

  absl::StatusOr<ShardEntry> Read() {
    if (absl::Status status = reader_.Read(*this); !status.ok()) return status;
    uint64_t bytes = reader_.consumed_bytes();
    if (source_.plain().is_compressed()) {
      if (absl::Status status = source_.plain().Finish(); !status.ok()) return status;
      bytes = source_.plain().consumed_bytes();
    }
    return ShardEntry{.bytes = bytes, .sha256 = source_.Digest(), .keys = keys_};
  }

  absl::Status OnAux(std::string_view key, std::string_view value) override {
    source_.ForgetBefore(reader_.consumed_bytes());
    if (key == persist::kValueNoteName) note_ = value;
    if (const int64_t created_s = key == "ctime" ? ParseInt64(value).value_or(0) : 0;
        created_s > 0) {
      int64_t& earliest_s = found_.created_unix_s;
      earliest_s = earliest_s == 0 ? created_s : std::min(earliest_s, created_s);
    }
    if (key != kIndexRecordName) return absl::OkStatus();
    absl::StatusOr<IndexService::Command> command = ParseIndexRecord(value);
    if (!command.ok()) return absl::DataLossError(command.status().message());
    AddIndex(*std::move(command));
    return absl::OkStatus();
  }

  absl::Status OnFunction(std::string_view library) override {
    found_.libraries.emplace(library);
    return absl::OkStatus();
  }

  absl::Status OnEntry(const persist::RdbEntry& entry, DetachedValue value) override {
    const uint64_t end = reader_.consumed_bytes();
    absl::Status status;
    if (const SlotId slot = KeySlot(entry.key); slots_.Contains(slot)) {
      ++keys_;
      if (read_.selection.Has(entry.db, slot, entry.key)) status = Select(entry, value, slot, end);
    }
    note_.clear();
    source_.ForgetBefore(end);
    return status;
  }

  // The server that the slots were coming from has all their keys.
  absl::Status OnSlotImport(SlotId first, SlotId last) override {
    if (first <= last && last.value < kSlotCount) slots_ -= SlotSet::OfRange({first, last});
    return absl::OkStatus();
  }

  void OnModuleNumber(std::string_view module, uint64_t number) override {
    if (search::ValkeySection::IsOf(module)) valkey_.AddNumber(number);
  }

  void OnModuleString(std::string_view module, std::string_view bytes) override {
    if (search::ValkeySection::IsOf(module)) valkey_.AddString(bytes);
  }

  absl::Status OnModuleAux(std::string_view module) override {
    const search::ValkeySection section = std::exchange(valkey_, {});
    for (search::ValkeySection::Schema schema : section.schemas()) {
      schema.args.insert(schema.args.begin(), "FT.CREATE");
      AddIndex({DbIndex{schema.db}, std::move(schema.args)});
    }
    if (!section.complete()) found_.skipped_modules.emplace(module);
    return absl::OkStatus();
  }

 private:
  void AddIndex(IndexService::Command command) {
    const std::set<uint32_t>& dbs = read_.selection.dbs;
    if (!dbs.empty() && !dbs.contains(command.db.value)) return;
    const bool known = std::ranges::any_of(found_.indexes, [&](const IndexService::Command& other) {
      return other.db == command.db && other.args[0] == command.args[0] &&
             other.args[1] == command.args[1];
    });
    if (!known && command.args[0] != "FT._DEFINE") found_.indexes.push_back(std::move(command));
  }

  absl::Status Select(const persist::RdbEntry& entry, const DetachedValue& value, SlotId slot,
                      uint64_t end) {
    ++found_.selected_keys;
    found_.last_db = std::max(found_.last_db, entry.db.value);
    const std::string_view raw = source_.Between(entry.offset, end);
    // A payload cannot refer to a template of the file.
    const bool has_template = raw[0] == persist::kRdbTypeHashTemplatePackedRef ||
                              raw[0] == persist::kRdbTypeHashTemplateArrayRef;
    payload_.Clear();
    if (has_template) WriteHashPayload(value.View(), payload_);
    const uint64_t entry_bytes = has_template ? entry.key.size() + payload_.size() : raw.size();
    const uint64_t bytes = entry_bytes + note_.size() + persist::kDumpFooterBytes;
    found_.largest_payload_bytes = std::max(found_.largest_payload_bytes, bytes);
    if (entry.deadline_ms == kNoDeadline || entry.deadline_ms > read_.selection.expired_unix_ms) {
      found_.bytes_by_slot.resize(kSlotCount);
      NeededMemory& sum = found_.bytes_by_slot[slot.value];
      sum = sum + NeededMemoryOf(entry.key, value.View(), entry_bytes);
    } else {
      ++found_.expired_keys;
    }
    if (!read_.visit) return absl::OkStatus();
    return read_.visit(entry, has_template ? payload_.view() : PayloadOf(raw));
  }

  // `entry`: type, key and value.
  std::string_view PayloadOf(std::string_view entry) {
    persist::RdbInput in(entry, "entry");
    in.Byte();
    in.String();
    payload_.Clear();
    payload_.Append(entry[0]);
    payload_.Append(entry.substr(in.offset()));
    persist::RdbOutput out(payload_, nullptr);
    if (!note_.empty()) persist::AppendValueNote(note_, out);
    persist::AppendDumpFooter(0, reader_.version(), payload_);
    return payload_.view();
  }

  KeepingSource source_;
  persist::RdbReader reader_;
  const ShardRead& read_;
  SlotSet slots_;
  Definitions& found_;
  ByteBuffer payload_;
  std::string note_;              // of the next entry
  search::ValkeySection valkey_;  // empty in the section of another module
  uint64_t keys_ = 0;
};

absl::Status VerifyShard(env::Disk& disk, const ShardEntry& shard, const KeySelection& selection,
                         Backup* backup) {
  const std::string path = backup->PathOf(shard.name);
  const absl::StatusOr<uint64_t> bytes = persist::FileSize(disk, path);
  if (absl::IsNotFound(bytes.status())) return absl::DataLossError(path + ": the file is missing");
  if (!bytes.ok()) return bytes.status();
  if (*bytes != shard.bytes) {
    return absl::DataLossError(
        fmt::format("{}: it has {} bytes, and the manifest says {}", path, *bytes, shard.bytes));
  }
  const absl::StatusOr<ShardEntry> read =
      ReadShardFile(disk, path, {shard.slots | shard.importing, selection}, &backup->definitions);
  if (!read.ok()) return read.status();
  if (read->sha256 == shard.sha256 && read->keys == shard.keys) return absl::OkStatus();
  return absl::DataLossError(path + ": it is not the file that the manifest describes");
}

}  // namespace

absl::StatusOr<ShardEntry> ReadShardFile(env::Disk& disk, const std::string& path,
                                         const ShardRead& read, Definitions* found) {
  const auto file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  std::string magic(persist::kCompressedMagic.size(), '\0');
  if (const auto count = (*file)->Read(0, magic); !count.ok()) return count.status();
  return ShardReader(**file, path, magic == persist::kCompressedMagic, read, *found).Read();
}

bool KeySelection::Has(DbIndex db, SlotId slot, std::string_view key) const {
  const auto matches = [key](const std::string& pattern) {
    return pattern == "*" || GlobMatch(pattern, key);
  };
  return slots.Contains(slot) && (dbs.empty() || dbs.contains(db.value)) &&
         (patterns.empty() || std::ranges::any_of(patterns, matches));
}

std::string Definitions::Describe() const {
  const auto creates = [](const IndexService::Command& one) { return one.args[0] == "FT.CREATE"; };
  return fmt::format("{} function libraries and {} search indexes", libraries.size(),
                     std::ranges::count_if(indexes, creates));
}

uint64_t Backup::keys() const {
  uint64_t sum = 0;
  for (const ShardEntry& shard : manifest.shards) sum += shard.keys;
  return sum;
}

std::string ShardFileName(size_t index) { return fmt::format("shard-{}.rdb", index); }

bool LooksLikeBackup(env::Disk& disk, const std::string& folder) {
  const std::vector<std::string> names = disk.List(folder).value_or(std::vector<std::string>());
  return std::ranges::any_of(names, [](const std::string& name) {
    return name == kManifestName || name == ShardFileName(0);
  });
}

absl::StatusOr<Manifest> ReadManifest(env::Disk& disk, const std::string& folder) {
  if (const auto names = disk.List(folder); !names.ok()) return names.status();
  const std::string path = Backup{.folder = folder}.PathOf(kManifestName);
  const absl::StatusOr<std::string> text = persist::ReadWhole(disk, path, kManifestBytesMax);
  if (absl::IsNotFound(text.status())) {
    return absl::DataLossError(fmt::format(
        "{}: no backup, or one that was not finished: it has no {}", folder, kManifestName));
  }
  if (!text.ok()) return text.status();
  absl::StatusOr<Manifest> manifest = Manifest::Parse(*text);
  if (!manifest.ok()) {
    return absl::Status(manifest.status().code(),
                        fmt::format("{}: {}", path, MessageOf(manifest.status())));
  }
  return manifest;
}

absl::Status CheckAllSlots(const Manifest& manifest, const std::string& folder) {
  SlotSet slots;
  for (const ShardEntry& shard : manifest.shards) slots |= shard.slots;
  const std::optional<SlotId> first = slots.NextGapFrom(0);
  if (!first) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("{}: a partial backup: it lacks {} slots, the first is {}. To accept that, give "
                  "--partial.",
                  folder, kSlotCount - slots.count(), first->value));
}

absl::StatusOr<Backup> VerifyBackup(env::Disk& disk, const std::string& folder, const Tell& tell,
                                    const KeySelection& selection) {
  absl::StatusOr<Manifest> manifest = ReadManifest(disk, folder);
  if (!manifest.ok()) return manifest.status();
  Backup backup{.folder = folder, .manifest = *std::move(manifest)};
  for (const ShardEntry& shard : backup.manifest.shards) {
    if (absl::Status s = VerifyShard(disk, shard, selection, &backup); !s.ok()) return s;
    tell(fmt::format("{}: whole: {} bytes, {} keys of {} slots", backup.PathOf(shard.name),
                     shard.bytes, shard.keys, shard.slots.count()));
  }
  const std::string path = backup.PathOf(kSettingsName);
  const absl::StatusOr<std::string> text = persist::ReadWhole(disk, path, kSettingsBytesMax);
  if (absl::IsNotFound(text.status())) return backup;
  if (!text.ok()) return text.status();
  std::optional<std::string> settings = ParseSettingsFile(*text);
  if (!settings) return absl::DataLossError(path + ": it was cut off or changed");
  backup.settings = *std::move(settings);
  return backup;
}

absl::Status SurveyFiles(env::Disk& disk, const KeySelection& selection, Backup* backup) {
  for (ShardEntry& shard : backup->manifest.shards) {
    const std::string path = backup->PathOf(shard.name);
    const auto read =
        ReadShardFile(disk, path, {shard.slots | shard.importing, selection}, &backup->definitions);
    if (!read.ok()) return read.status();
    const absl::StatusOr<uint64_t> bytes = persist::FileSize(disk, path);
    if (!bytes.ok()) return bytes.status();
    if (*bytes > read->bytes) {
      return absl::FailedPreconditionError(
          fmt::format("{}: {} bytes follow the snapshot. If it is an append-only file, load it "
                      "into a server and SAVE there",
                      path, *bytes - read->bytes));
    }
    shard.bytes = read->bytes;
    shard.sha256 = read->sha256;
    shard.keys = read->keys;
  }
  return absl::OkStatus();
}

}  // namespace norn::net::backup
