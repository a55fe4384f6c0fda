#include "engine/persist/dump_payload.h"

#include "engine/base/check.h"
#include "engine/persist/crc64.h"
#include "engine/persist/foreign_types.h"
#include "engine/persist/module_id.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/rdb_input.h"
#include "engine/persist/rdb_output.h"
#include "engine/persist/value_codec.h"
#include "engine/types/named_object.h"

namespace norn::persist {
namespace {

constexpr size_t kChecksumBytes = 8;

uint64_t PacedCrc64(std::string_view bytes, WorkPace pace) {
  uint64_t crc = 0;
  pace.InParts(bytes, [&crc](std::string_view part) { crc = Crc64(crc, part); });
  return crc;
}

}  // namespace

void AppendDumpPayload(const Entry& entry, const RdbEncodeOptions& options, ByteBuffer& out,
                       const WorkPace& pace) {
  const size_t begin = out.size();
  RdbEncoder(options).Value(entry, out, pace);
  // An older reader must not take it for something else.
  const bool is_newer = static_cast<uint8_t>(out.view()[begin]) == kRdbTypeHash2;
  AppendDumpFooter(begin, is_newer ? kRdbVersionValkeyMin : options.version, out, pace);
}

void AppendDumpFooter(size_t begin, int version, ByteBuffer& out, const WorkPace& pace) {
  RdbOutput footer(out, nullptr);
  footer.LittleEndian(static_cast<uint64_t>(version), 2);
  footer.LittleEndian(PacedCrc64(out.view().substr(begin), pace), kChecksumBytes);
}

bool DumpPayloadIsWhole(std::string_view payload, bool relaxed_version, const WorkPace& pace,
                        bool may_lack_checksum) {
  if (payload.size() < kDumpFooterBytes) return false;
  RdbInput footer(payload.substr(payload.size() - kDumpFooterBytes), "footer");
  const int version = static_cast<int>(footer.LittleEndian(2));
  const uint64_t checksum = footer.LittleEndian(kChecksumBytes);
  if (!ReadsRdbVersion(version) && !relaxed_version) return false;
  if (may_lack_checksum && checksum == 0) return true;
  return checksum == PacedCrc64(payload.substr(0, payload.size() - kChecksumBytes), pace);
}

std::optional<DetachedValue> ReadDumpPayload(std::string_view payload, const TypeRules& rules,
                                             const WorkPace& pace) {
  CHECK(payload.size() >= kDumpFooterBytes);
  RdbInput in(payload.substr(0, payload.size() - kDumpFooterBytes), "payload");
  in.pace() = pace;
  const uint8_t rdb_type = in.Byte();
  if (!in.ok()) return std::nullopt;
  std::optional<DetachedValue> value = DecodeValue(rdb_type, 0, in, rules);
  if (value && in.unread().starts_with(static_cast<char>(kRdbAux))) {
    in.Byte();
    if (in.String() == kValueNoteName) ApplyValueNote(in.String(), *value, in);
  }
  if (!in.ok()) return std::nullopt;
  return value;
}

std::string WhyUnsupported(std::string_view payload) {
  RdbInput in(payload, "payload");
  const uint8_t rdb_type = in.Byte();
  if (rdb_type == kRdbTypeArray) return UnsupportedText(kArrayType);
  if (rdb_type == kRdbTypePathHash && payload.size() > kDumpFooterBytes) {
    RdbInput footer(payload.substr(payload.size() - kDumpFooterBytes), "footer");
    if (footer.LittleEndian(2) > kRdbVersionValkeyMin) return UnsupportedText(kPathHashType);
  }
  if (rdb_type != kRdbTypeModule2) return "";
  const uint64_t id = in.Length();
  const std::string name = ModuleName(id);
  if (name == kVectorSetType.name) return UnsupportedText(kVectorSetType);
  const NamedType* const type = FindNamedType(name);
  const bool is_too_new = type != nullptr && !type->Reads(ModuleVersion(id));
  return is_too_new ? TooNewText(name, ModuleVersion(id)) : "";
}

}  // namespace norn::persist
