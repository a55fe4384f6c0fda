#include "engine/persist/rdb_reader.h"

#include <fmt/format.h>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/persist/foreign_types.h"
#include "engine/persist/module_id.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/value_codec.h"

namespace norn::persist {
namespace {

constexpr std::string_view kNewerValkey =
    "of a Valkey newer than 9.2. A replica of that server gets a copy that norn reads (replicaof)";
constexpr std::string_view kOtherRedis =
    "of a Redis newer than 8.10. With rdb-version-check relaxed, norn loads it if it knows all its "
    "types";

// Reads a module's data, which says itself how long it is.
void ReadModuleData(RdbInput& in, std::string_view module, RdbVisitor& visitor) {
  while (in.ok()) {
    const uint64_t at = in.offset();
    switch (in.Length()) {
      case kRdbModuleEof:
        return;
      case kRdbModuleSigned:
        in.Length();
        break;
      case kRdbModuleUnsigned:
        visitor.OnModuleNumber(module, in.Length());
        break;
      case kRdbModuleFloat:
        in.Small(4);
        break;
      case kRdbModuleDouble:
        in.Small(8);
        break;
      case kRdbModuleString:
        visitor.OnModuleString(module, in.String());
        break;
      default:
        in.FailAt(at, "unknown part of a module's data");
    }
  }
}

absl::Status ReadHashTemplate(RdbInput& in) {
  const uint64_t id = in.Length();
  std::vector<std::string> names = in.Strings();
  if (names.empty() || !in.hash_templates().emplace(id, std::move(names)).second) {
    in.Fail("a damaged hash template");
  }
  return in.status();
}

}  // namespace

absl::Status RdbVisitor::OnAux(std::string_view, std::string_view) { return absl::OkStatus(); }
absl::Status RdbVisitor::OnDb(DbIndex) { return absl::OkStatus(); }
absl::Status RdbVisitor::OnEmpty(const RdbEntry&) { return absl::OkStatus(); }
absl::Status RdbVisitor::OnEnd() { return absl::OkStatus(); }

absl::Status RdbVisitor::OnSizes(uint64_t, uint64_t) { return absl::OkStatus(); }
absl::Status RdbVisitor::OnFunction(std::string_view) { return absl::OkStatus(); }
absl::Status RdbVisitor::OnSlotImport(SlotId, SlotId) { return absl::OkStatus(); }
absl::Status RdbVisitor::OnModuleAux(std::string_view) { return absl::OkStatus(); }

RdbReader::RdbReader(ByteSource& source, const RdbReadOptions& options)
    : options_(options), source_(source, options.name), in_(source_, options.name) {
  if (!options.verify_checksum) in_.DisableChecksum();
}

absl::Status RdbReader::Read(RdbVisitor& visitor) {
  ReadHeader();
  while (in_.ok()) {
    opcode_offset_ = in_.offset();
    const uint8_t opcode = in_.Byte();
    if (!in_.ok()) break;
    if (opcode == kRdbEof) {
      absl::Status ended = Located(visitor.OnEnd(), visitor);
      return ended.ok() ? ReadTrailer() : ended;
    }
    if (absl::Status read = ReadPart(opcode, visitor); !read.ok()) return read;
  }
  return in_.status();
}

// ---- begin and end ----

void RdbReader::ReadHeader() {
  const std::string_view magic = in_.Small(kRdbMagicBytes);
  if (is_compressed() && !options_.decompress) {
    return in_.Unsupported(0, "a compressed snapshot of Valkey 9.2, which only a server loads,");
  }
  if (is_compressed()) in_.DisableChecksum();
  const bool redis = magic.starts_with("REDIS");
  const bool valkey = magic.starts_with("VALKEY");
  if (!redis && !valkey) return in_.FailAt(0, "no snapshot: wrong signature");
  for (const char digit : magic.substr(redis ? 5 : 6)) {
    if (digit < '0' || digit > '9') return in_.FailAt(0, "no snapshot: wrong signature");
    version_ = version_ * 10 + (digit - '0');
  }
  CheckVersion(valkey);
}

void RdbReader::CheckVersion(bool valkey_magic) {
  if (version_ < 1 || valkey_magic != (version_ >= kRdbVersionValkeyMin)) {
    return in_.FailAt(0, "no snapshot: signature and version do not go together");
  }
  if (ReadsRdbVersion(version_) || options_.relaxed_version) return;
  in_.Unsupported(0, fmt::format("Can't handle RDB format version {}: it is {}", version_,
                                 valkey_magic ? kNewerValkey : kOtherRedis));
}

absl::Status RdbReader::ReadTrailer() {
  // Valkey: the frame has the checksums, and that of the snapshot means nothing.
  if (is_compressed()) return source_.Finish();
  if (version_ < kRdbVersionChecksum) return absl::OkStatus();
  const uint64_t at = in_.offset();
  const uint64_t computed = in_.Checksum();
  const uint64_t stored = in_.LittleEndian(8);
  if (in_.ok() && options_.verify_checksum && stored != 0 && stored != computed) {
    in_.FailAt(at,
               fmt::format("wrong checksum {:016x}, the contents have {:016x},", stored, computed));
  }
  return in_.status();
}

// ---- parts ----

absl::Status RdbReader::ReadPart(uint8_t opcode, RdbVisitor& visitor) {
  switch (opcode) {
    case kRdbDeadlineMs:
      next_.deadline_ms = static_cast<int64_t>(in_.LittleEndian(8));
      return in_.status();
    case kRdbDeadlineSeconds:
      next_.deadline_ms = int64_t{static_cast<int32_t>(in_.LittleEndian(4))} * 1000;
      return in_.status();
    case kRdbIdle:
      next_.idle_seconds = in_.Length();
      return in_.status();
    case kRdbFrequency:
      next_.frequency = in_.Byte();
      return in_.status();
    case kRdbSelectDb:
      return ReadDb(visitor);
    case kRdbSizes:
      return ReadSizes(visitor);
    case kRdbAux:
      return ReadAux(visitor);
    case kRdbSlotInfo:
      for (int i = 0; i < 3; ++i) in_.Length();
      return in_.status();
    case kRdbFunction: {
      const std::string_view library = in_.String();
      return in_.ok() ? visitor.OnFunction(library) : in_.status();
    }
    case kRdbModuleAux:
      return ReadModuleAux(visitor);
    case kRdbFunctionPreGa:
      in_.Unsupported(opcode_offset_, "opcode 246 (function in the form of a release candidate)");
      return in_.status();
    case kRdbSlotImport:
      return ReadSlotImport(visitor);
    case kRdbUpdate:
      if (version_ >= kRdbVersionHashTemplates && version_ < kRdbVersionValkeyMin)
        return ReadHashTemplate(in_);
      if (version_ <= kRdbVersionValkeyMin) return ReadEntry(opcode, visitor);
      in_.Unsupported(opcode_offset_,
                      "opcode 242 (a command in a forkless full sync of Valkey 9.2)");
      return in_.status();
    default:
      return ReadEntry(opcode, visitor);
  }
}

absl::Status RdbReader::ReadEntry(uint8_t rdb_type, RdbVisitor& visitor) {
  if (rdb_type == kRdbTypeHash2 && version_ >= kRdbVersionRedisMax &&
      version_ < kRdbVersionValkeyMin) {
    in_.Unsupported(opcode_offset_, "type 22 (hash in the form of a release candidate of 7.4)");
  }
  if (rdb_type > kRdbTypeArray &&
      (version_ < kRdbVersionHashTemplates || version_ >= kRdbVersionValkeyMin)) {
    in_.FailAt(opcode_offset_, fmt::format("unknown opcode {}", rdb_type));
  }
  const bool known = !RdbTypeName(rdb_type).empty();
  if (known) first_.assign(in_.String());
  if (!in_.ok()) return in_.status();
  if (rdb_type == kRdbTypePathHash && version_ > kRdbVersionValkeyMin) {
    in_.Unsupported(opcode_offset_, UnsupportedText(kPathHashType) + ",");
  }
  std::optional<DetachedValue> value = DecodeValue(rdb_type, opcode_offset_, in_, options_.rules);
  if (value && !note_.empty()) ApplyValueNote(note_, *value, in_);
  note_.clear();
  if (absl::IsUnimplemented(in_.status())) {
    return absl::UnimplementedError(fmt::format("{}: the key {} in database {}",
                                                MessageOf(in_.status()), ShownKey(first_),
                                                next_.db.value));
  }
  if (!in_.ok()) return in_.status();
  next_.key = first_;
  next_.offset = opcode_offset_;
  absl::Status visited = value ? visitor.OnEntry(next_, *std::move(value)) : visitor.OnEmpty(next_);
  const DbIndex db = next_.db;
  next_ = RdbEntry();
  next_.db = db;
  return Located(std::move(visited), visitor);
}

// The visitor knows what is wrong with an entry, but not what is read.
absl::Status RdbReader::Located(absl::Status visited, const RdbVisitor& visitor) {
  if (!absl::IsDataLoss(visited)) return visited;
  in_.FailAt(visitor.damaged_at().value_or(opcode_offset_), MessageOf(visited));
  return in_.status();
}

absl::Status RdbReader::ReadAux(RdbVisitor& visitor) {
  first_.assign(in_.String());
  const std::string_view value = in_.String();
  if (first_ == kValueNoteName) note_.assign(value);
  return in_.ok() ? visitor.OnAux(first_, value) : in_.status();
}

absl::Status RdbReader::ReadDb(RdbVisitor& visitor) {
  const uint64_t db = in_.Length();
  if (db > INT32_MAX) in_.FailAt(opcode_offset_, fmt::format("database {}", db));
  if (!in_.ok()) return in_.status();
  next_.db = DbIndex{static_cast<uint32_t>(db)};
  return visitor.OnDb(next_.db);
}

absl::Status RdbReader::ReadSizes(RdbVisitor& visitor) {
  const uint64_t keys = in_.Length();
  const uint64_t deadlines = in_.Length();
  return in_.ok() ? visitor.OnSizes(keys, deadlines) : in_.status();
}

absl::Status RdbReader::ReadSlotImport(RdbVisitor& visitor) {
  if (version_ > kRdbVersionRedisMax && version_ < kRdbVersionValkeyMin) {
    in_.Unsupported(opcode_offset_, "opcode 243 (of Redis, which means something else by it)");
  }
  in_.String();  // the import's name
  const uint64_t ranges = in_.Length();
  for (uint64_t i = 0; i < ranges && in_.ok(); ++i) {
    const uint64_t first = in_.Length();
    const uint64_t last = in_.Length();
    if (first > last || last >= kSlotCount) in_.FailAt(opcode_offset_, "an import of no slots");
    if (!in_.ok()) break;
    absl::Status visited = visitor.OnSlotImport(SlotId{static_cast<uint16_t>(first)},
                                                SlotId{static_cast<uint16_t>(last)});
    if (!visited.ok()) return visited;
  }
  return in_.status();
}

absl::Status RdbReader::ReadModuleAux(RdbVisitor& visitor) {
  const std::string module = ModuleName(in_.Length());
  if (in_.Length() != kRdbModuleUnsigned) in_.FailAt(opcode_offset_, "damaged data of a module");
  in_.Length();  // before or after the keys: nothing to us
  ReadModuleData(in_, module, visitor);
  return in_.ok() ? visitor.OnModuleAux(module) : in_.status();
}

}  // namespace norn::persist
