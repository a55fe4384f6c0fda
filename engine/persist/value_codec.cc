#include "engine/persist/value_codec.h"

#include <fmt/format.h>

#include "engine/persist/foreign_types.h"
#include "engine/persist/rdb_format.h"

namespace norn::persist {

void AppendValueNote(std::string_view note, RdbOutput& out) {
  out.Byte(kRdbAux);
  out.String(kValueNoteName);
  out.String(note);
}

void AppendValueNote(const Entry& entry, RdbOutput& out) {
  const ValueCodec& codec = CodecOf(entry.type());
  if (codec.encode_note == nullptr) return;
  ByteBuffer note;
  RdbOutput to_note(note, nullptr);
  codec.encode_note(entry, to_note);
  if (!note.empty()) AppendValueNote(note.view(), out);
}

void ApplyValueNote(std::string_view note, DetachedValue& value, RdbInput& in) {
  const ValueCodec& codec = CodecOf(value.type());
  if (codec.decode_note == nullptr) return;  // of a later release
  RdbInput from_note(note, "note");
  from_note.pace() = in.pace();
  codec.decode_note(from_note, *value.View().object());
  if (!from_note.ok()) in.Fail("a damaged note of a value");
}

std::optional<DetachedValue> DecodeValue(uint8_t rdb_type, uint64_t type_offset, RdbInput& in,
                                         const TypeRules& rules) {
  for (const ValueKind* kind : ValueKinds()) {
    if (!kind->codec->reads(rdb_type)) continue;
    std::optional<DetachedValue> value = kind->codec->decode(rdb_type, in, rules);
    if (!in.ok()) return std::nullopt;
    return value;
  }
  const std::string_view name = RdbTypeName(rdb_type);
  if (name.empty()) {
    in.FailAt(type_offset, fmt::format("unknown opcode {}", rdb_type));
  } else if (rdb_type == kRdbTypeArray) {
    in.Unsupported(type_offset, UnsupportedText(kArrayType) + ",");
  } else {
    in.Unsupported(
        type_offset,
        fmt::format("value of type {} ({}), which this build does not support", rdb_type, name));
  }
  return std::nullopt;
}

}  // namespace norn::persist
