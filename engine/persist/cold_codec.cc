#include "engine/persist/cold_codec.h"

#include <algorithm>
#include <array>

#include "engine/base/check.h"
#include "engine/persist/dump_payload.h"
#include "engine/types/named_object.h"

namespace norn::persist {
namespace {

constexpr std::array kDecodeOptions = {
    &config::DataOptions::list_max_listpack_size, &config::DataOptions::list_compress_depth,
    &config::DataOptions::stream_idmp_duration, &config::DataOptions::stream_idmp_maxsize};
// Keeps the shared words away from 0 and UINT64_MAX (Executor::CompareAndSwap).
constexpr uint64_t kOptionBias = uint64_t{1} << 62;
// Precedes a named type's tag and its image. No DUMP payload begins with this byte.
constexpr char kImageMark = '\xff';

}  // namespace

DumpCodec::DumpCodec(env::Executor* executor)
    : executor_(executor), options_(kDecodeOptions.size(), env::SharedWord{kOptionBias}) {}

uint64_t DumpCodec::CompareAndSwap(env::SharedWord* word, uint64_t expected,
                                   uint64_t desired) const {
  return executor_ == nullptr ? word->Exchange(expected, desired)
                              : executor_->CompareAndSwap(word, expected, desired);
}

void DumpCodec::Adopt(const config::DataOptions& options) {
  for (size_t index = 0; index < kDecodeOptions.size(); ++index) {
    env::SharedWord* const word = &options_[index];
    CompareAndSwap(word, CompareAndSwap(word, UINT64_MAX, UINT64_MAX),
                   static_cast<uint64_t>(options.*kDecodeOptions[index]) + kOptionBias);
  }
}

std::optional<uint8_t> DumpCodec::TagOf(const NamedType& type) const {
  if (type.read_image == nullptr) return std::nullopt;
  const std::span<const NamedType* const> types = NamedTypes();
  return static_cast<uint8_t>(std::find(types.begin(), types.end(), &type) - types.begin());
}

const NamedType& DumpCodec::TypeOfTag(uint8_t tag) const { return *NamedTypes()[tag]; }

void DumpCodec::Encode(const Entry& entry, ByteBuffer& out) const {
  if (entry.type() != ValueType::kNamed) return AppendDumpPayload(entry, {.compress = false}, out);
  const NamedObject& object = NamedObjectOf(entry);
  out.Append(kImageMark);
  out.Append(static_cast<char>(TagOf(object.type()).value()));
  object.AppendImage(out);
}

// A value that has shrunk would otherwise return packed, and change its encoding and its order.
DetachedValue DumpCodec::Decode(std::string_view payload, uint64_t hash_seed) const {
  if (payload.starts_with(kImageMark)) {
    const NamedType& type = TypeOfTag(static_cast<uint8_t>(payload[1]));
    return DetachedValue::OfObject(ValueType::kNamed, type.read_image(payload.substr(2)));
  }
  config::DataOptions options = config::DataDefaults();
  for (size_t index = 0; index < kDecodeOptions.size(); ++index) {
    options.*kDecodeOptions[index] = static_cast<int64_t>(
        CompareAndSwap(&options_[index], UINT64_MAX, UINT64_MAX) - kOptionBias);
  }
  options.hash_max_listpack_entries = 0;
  options.set_max_intset_entries = 0;
  options.set_max_listpack_entries = 0;
  options.zset_max_listpack_entries = 0;
  std::optional<DetachedValue> value =
      ReadDumpPayload(payload, {.options = options, .hash_seed = hash_seed, .packs_lists = false});
  CHECK_MSG(value.has_value(), "a cold value with a right checksum cannot be decoded");
  return *std::move(value);
}

}  // namespace norn::persist
