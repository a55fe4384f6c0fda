#pragma once
// Chooses the encoding of a new value. Whoever stores a result owns its block or object.

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/base/number.h"
#include "engine/keyspace/entry.h"

namespace norn {

// Returns the integer that prints as exactly these bytes. Most values fail on their first byte.
inline std::optional<int64_t> CanonicalInteger(std::string_view value) {
  if (value.empty() || value.size() > kInt64CharsMax) return std::nullopt;
  if (value[0] != '-' && (value[0] < '0' || value[0] > '9')) return std::nullopt;
  return ParseInt64(value);
}

inline ValueView IntegerView(int64_t integer) {
  return {.encoding = Encoding::kInt, .embedded = {}, .word = static_cast<uint64_t>(integer)};
}

inline ValueView EmbeddedView(std::string_view bytes, ValueType type = ValueType::kString) {
  return {.type = type, .embedded = bytes};
}

inline ValueView BlockView(StringBlock* block, ValueType type = ValueType::kString) {
  return {.type = type,
          .encoding = Encoding::kOutside,
          .embedded = {},
          .word = reinterpret_cast<uint64_t>(block)};
}

inline ValueView EmbeddedOrNewBlock(std::string_view bytes, ValueType type = ValueType::kString) {
  return bytes.size() <= kEmbeddedBytesMax ? EmbeddedView(bytes, type)
                                           : BlockView(StringBlock::New(bytes), type);
}

inline ValueView CompressedView(std::string_view compressed) {
  ValueView view = EmbeddedOrNewBlock(compressed);
  view.compressed = true;
  return view;
}

inline ValueView ObjectView(std::unique_ptr<Object> object, ValueType type) {
  return {.type = type,
          .encoding = Encoding::kObject,
          .embedded = {},
          .word = reinterpret_cast<uint64_t>(object.release())};
}

}  // namespace norn
