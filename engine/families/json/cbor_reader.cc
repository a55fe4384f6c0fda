#include "engine/families/json/cbor_reader.h"

#include <cbor.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "engine/families/json/float_arrays.h"
#include "engine/families/json/printer.h"

namespace norn::json {
namespace {

constexpr size_t kCborItemWorkBytes = 8;

// What one call of the decoder has found. Its callbacks only fill this, so no exception passes through the library.
struct CborToken {
  enum class Type : uint8_t {
    kOther,
    kUnsigned,
    kNegative,  // -1 - number
    kFloat,
    kNull,
    kBool,
    kText,
    kBytes,
    kArray,  // of `number` elements
    kMap,
    kTag,
  };
  Type type = Type::kOther;
  uint64_t number = 0;
  double real = 0;
  std::string_view bytes = {};
};

template <CborToken::Type kType, typename Number>
void NoteCborNumber(void* token, Number number) {
  *static_cast<CborToken*>(token) = {.type = kType, .number = number};
}

template <typename Real>
void NoteCborFloat(void* token, Real real) {
  *static_cast<CborToken*>(token) = {.type = CborToken::Type::kFloat, .real = real};
}

template <CborToken::Type kType, typename Size>
void NoteCborString(void* token, cbor_data data, Size size) {
  *static_cast<CborToken*>(token) = {.type = kType,
                                     .bytes = {reinterpret_cast<const char*>(data), size}};
}

cbor_callbacks MakeCborCallbacks() {
  using Type = CborToken::Type;
  cbor_callbacks callbacks = cbor_empty_callbacks;
  callbacks.uint8 = NoteCborNumber<Type::kUnsigned>;
  callbacks.uint16 = NoteCborNumber<Type::kUnsigned>;
  callbacks.uint32 = NoteCborNumber<Type::kUnsigned>;
  callbacks.uint64 = NoteCborNumber<Type::kUnsigned>;
  callbacks.negint8 = NoteCborNumber<Type::kNegative>;
  callbacks.negint16 = NoteCborNumber<Type::kNegative>;
  callbacks.negint32 = NoteCborNumber<Type::kNegative>;
  callbacks.negint64 = NoteCborNumber<Type::kNegative>;
  callbacks.float2 = NoteCborFloat;
  callbacks.float4 = NoteCborFloat;
  callbacks.float8 = NoteCborFloat;
  callbacks.null = [](void* token) { NoteCborNumber<Type::kNull>(token, 0U); };
  callbacks.boolean = NoteCborNumber<Type::kBool>;
  callbacks.string = NoteCborString<Type::kText>;
  callbacks.byte_string = NoteCborString<Type::kBytes>;
  callbacks.array_start = NoteCborNumber<Type::kArray>;
  callbacks.map_start = NoteCborNumber<Type::kMap>;
  callbacks.tag = NoteCborNumber<Type::kTag>;
  return callbacks;
}

struct TypedArrayFormat {
  uint64_t tag;
  size_t element_bytes;
  bool is_signed = false;
  std::optional<FloatType> float_type = {};
};

// clang-format off
constexpr TypedArrayFormat kTypedArrayFormats[] = {
    {64, 1}, {69, 2}, {70, 4}, {71, 8},
    {72, 1, true}, {77, 2, true}, {78, 4, true}, {79, 8, true},
    {84, 2, true, FloatType::kFp16}, {85, 4, true, FloatType::kFp32}, {86, 8, true, FloatType::kFp64},
    {65536, 2, true, FloatType::kBf16}};
// clang-format on

double FloatOfBits(FloatType type, uint64_t bits) {
  if (type == FloatType::kFp64) return std::bit_cast<double>(bits);
  if (type != FloatType::kFp16) {
    return std::bit_cast<float>(
        static_cast<uint32_t>(type == FloatType::kBf16 ? bits << 16 : bits));
  }
  const auto exponent = static_cast<int>(bits >> 10 & 0x1f);
  if (exponent == 0x1f) return std::numeric_limits<double>::infinity();
  const auto significand = static_cast<double>((bits & 0x3ff) | (exponent > 0 ? 0x400 : 0));
  const double magnitude = std::ldexp(significand, std::max(exponent, 1) - 25);
  return (bits & 0x8000) != 0 ? -magnitude : magnitude;
}

class CborReader {
 public:
  CborReader(std::string_view bytes, Packer& packer, WorkPace& pace)
      : rest_(bytes), packer_(packer), pace_(pace) {}

  bool Read() {
    do {
      if (!open_.empty() && open_.back().left == 0) {
        packer_.End();
        open_.pop_back();
        continue;
      }
      if (!open_.empty()) --open_.back().left;
      if (!open_.empty() && open_.back().keyed) {
        const CborToken key = Next();
        if (key.type != CborToken::Type::kText) return false;
        packer_.Key(key.bytes);
      }
      if (!Pack(Next())) return false;
    } while (!open_.empty());
    return rest_.empty();
  }

 private:
  struct Open {
    uint64_t left;
    bool keyed;
  };

  // Returns kOther at the end, and for bytes that are no CBOR.
  CborToken Next() {
    CborToken token;
    if (rest_.empty()) return token;
    const cbor_decoder_result result = cbor_stream_decode(reinterpret_cast<cbor_data>(rest_.data()),
                                                          rest_.size(), &callbacks_, &token);
    if (result.status != CBOR_DECODER_FINISHED || result.read > rest_.size()) return {};
    rest_.remove_prefix(result.read);
    pace_.NoteWork(kCborItemWorkBytes + result.read);
    return token;
  }

  bool Pack(const CborToken& token) {
    using Type = CborToken::Type;
    switch (token.type) {
      case Type::kUnsigned:
        return PackUnsigned(token.number), true;
      case Type::kNegative:
        if (token.number > INT64_MAX) return false;
        return packer_.Integer(-1 - static_cast<int64_t>(token.number)), true;
      case Type::kFloat:
        return PackFloat(token.real), true;
      case Type::kNull:
        return packer_.Literal(Kind::kNull), true;
      case Type::kBool:
        return packer_.Literal(token.number != 0 ? Kind::kTrue : Kind::kFalse), true;
      case Type::kText:
        return packer_.String(token.bytes), true;
      case Type::kArray:
      case Type::kMap:
        open_.push_back({token.number, token.type == Type::kMap});
        return packer_.Begin(open_.back().keyed ? Kind::kObject : Kind::kArray), true;
      case Type::kTag:
        return PackTypedArray(token.number);
      default:
        return false;
    }
  }

  bool PackTypedArray(uint64_t tag) {
    const auto* const format = std::ranges::find(kTypedArrayFormats, tag, &TypedArrayFormat::tag);
    const CborToken elements = Next();
    if (format == std::end(kTypedArrayFormats) || elements.type != CborToken::Type::kBytes ||
        elements.bytes.size() % format->element_bytes != 0) {
      return false;
    }
    static_assert(std::endian::native == std::endian::little);
    const size_t unused_bits = 64 - 8 * format->element_bytes;
    packer_.Begin(Kind::kArray);
    for (size_t at = 0; at < elements.bytes.size(); at += format->element_bytes) {
      uint64_t bits = 0;
      std::memcpy(&bits, elements.bytes.data() + at, format->element_bytes);
      if (const std::optional<FloatType> type = format->float_type) {
        PackFloat(FloatOfBits(*type, bits));
      } else if (format->is_signed) {
        packer_.Integer(static_cast<int64_t>(bits << unused_bits) >> unused_bits);
      } else {
        PackUnsigned(bits);
      }
      pace_.NoteWork(kCborItemWorkBytes);
    }
    packer_.End();
    return true;
  }

  void PackUnsigned(uint64_t number) {
    if (number > INT64_MAX) return packer_.Number(std::to_string(number));
    packer_.Integer(static_cast<int64_t>(number));
  }

  // JSON has no infinity and no NaN, and Redis makes null of them.
  void PackFloat(double value) {
    if (!std::isfinite(value)) return packer_.Literal(Kind::kNull);
    std::string text;
    PrintDouble(value, &text);
    packer_.Number(text);
  }

  std::string_view rest_;
  Packer& packer_;
  WorkPace& pace_;
  const cbor_callbacks callbacks_ = MakeCborCallbacks();
  std::vector<Open> open_;
};

}  // namespace

bool ReadCbor(std::string_view bytes, Packer& packer, WorkPace& pace) {
  return CborReader(bytes, packer, pace).Read();
}

}  // namespace norn::json
