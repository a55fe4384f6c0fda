#pragma once
// What can be asked of a value of any type. Each type answers by one constant, and whoever asks need not know which it is.

#include <optional>
#include <span>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/keyspace/entry.h"
#include "engine/types/dataset_digest.h"

namespace norn {

namespace persist {
struct ValueCodec;
}

using EmitCommand = absl::FunctionRef<void(std::span<const std::string_view> words)>;

struct ValueKind {
  ValueType type;
  std::string_view name;                                       // as TYPE replies it
  std::string_view (*encoding_name)(const Entry& entry);       // as OBJECT ENCODING does
  void (*mix)(const Entry& entry, DatasetDigest& digest);      // MixValueInto
  void (*emit_rebuild)(const Entry& entry, EmitCommand emit);  // EmitRebuild
  const persist::ValueCodec* codec;                            // engine/persist/value_codec.h
};

// Of the types that the families bring (engine/families/catalog/catalog.h).
const ValueKind& KindOf(ValueType type);
std::span<const ValueKind* const> ValueKinds();

// As OBJECT ENCODING names it.
inline std::string_view EncodingNameOf(const Entry& entry) {
  return KindOf(entry.type()).encoding_name(entry);
}

// Adds the value to a digest, the same sums as Redis and Valkey make: equal for equal values in any form.
inline void MixValueInto(const Entry& entry, DatasetDigest& digest) {
  KindOf(entry.type()).mix(entry, digest);
}

// Commands that make the value again where the key is not, of modest length each; without the deadline. Words die with the call.
inline void EmitRebuild(const Entry& entry, EmitCommand emit) {
  KindOf(entry.type()).emit_rebuild(entry, emit);
}
// Elements up to which one of these commands goes: what Redis and Valkey write too.
inline constexpr size_t kRebuildElementsMax = 64;

}  // namespace norn
