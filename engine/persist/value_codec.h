#pragma once
// How values of each type are written into snapshots and DUMP payloads, and read back. The family of a type brings its
// codec; neither the encoder nor the reader know more of it than this.

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/keyspace/db.h"
#include "engine/keyspace/entry.h"
#include "engine/persist/rdb_input.h"
#include "engine/persist/rdb_output.h"
#include "engine/types/type_rules.h"
#include "engine/types/value_types.h"

namespace norn::persist {

struct ValueCodec {
  // Whether decode understands values of that type byte.
  bool (*reads)(uint8_t rdb_type);
  // The type byte that says how encode writes the value of `entry` for readers of `rdb_version`.
  uint8_t (*rdb_type_of)(const Entry& entry, int rdb_version);
  // Appends the value, without type byte and key.
  void (*encode)(const Entry& entry, uint8_t rdb_type, RdbOutput& out);
  // Reads what encode writes, or older forms, into the form that `rules` ask for. nullopt: a collection without elements, which
  // is no value. What is returned after a failure of `in` means nothing.
  std::optional<DetachedValue> (*decode)(uint8_t rdb_type, RdbInput& in, const TypeRules& rules);
  // Null: the type has no notes. A note is state that no type byte has room for, and that other readers skip: in a snapshot an aux
  // field before the key, in a payload the same bytes behind the value. A value that has none appends nothing.
  void (*encode_note)(const Entry& entry, RdbOutput& out) = nullptr;
  void (*decode_note)(RdbInput& in, Object& object) = nullptr;
};

inline constexpr std::string_view kValueNoteName = "norn-note";
// Appends the whole aux field.
void AppendValueNote(std::string_view note, RdbOutput& out);
// The same for the note of `entry`, if it has one.
void AppendValueNote(const Entry& entry, RdbOutput& out);
// A damaged note is a failure of `in`, from which the value was read.
void ApplyValueNote(std::string_view note, DetachedValue& value, RdbInput& in);

inline const ValueCodec& CodecOf(ValueType type) { return *KindOf(type).codec; }

// Type byte and key are consumed, the value follows. A type that this build lacks is a failure of `in` that names it,
// `type_offset` being where its byte stood. nullopt: a failure, or in.ok() and there were no elements.
std::optional<DetachedValue> DecodeValue(uint8_t rdb_type, uint64_t type_offset, RdbInput& in,
                                         const TypeRules& rules);

}  // namespace norn::persist

namespace norn {

// Of the types that name themselves (named_object.h): they share one type byte and one codec.
extern const ValueKind kNamedKind;

}  // namespace norn
