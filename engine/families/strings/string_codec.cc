#include "engine/families/core_kinds.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/value_codec.h"

namespace norn::persist {
namespace {

bool Reads(uint8_t rdb_type) { return rdb_type == kRdbTypeString; }

uint8_t TypeOf(const Entry&, int) { return kRdbTypeString; }

void Encode(const Entry& entry, uint8_t, RdbOutput& out) {
  if (entry.encoding() == Encoding::kInt) return out.IntegerString(entry.Integer());
  StringScratch scratch;
  out.String(entry.String(scratch));
}

std::optional<DetachedValue> Decode(uint8_t, RdbInput& in, const TypeRules&) {
  std::optional<DetachedValue> placed;
  const std::string_view text = in.String([&placed](size_t size_bytes) {
    char* bytes = nullptr;
    placed = DetachedValue::UnsetString(size_bytes, &bytes);
    return bytes;
  });
  if (placed && in.ok()) return placed;
  return DetachedValue::String(text, in.pace());
}

}  // namespace

const ValueCodec kStringCodec = {Reads, TypeOf, Encode, Decode};

}  // namespace norn::persist
