#pragma once
// JSON values as bytes: a value is one token, and what it holds stands behind it. A document is such bytes from end to end, so that
// an array of like objects costs about a third of its text.
//
//   00 01 02              null, false, true
//   03 + 8                a value kept elsewhere because it is big (far_value.h)
//   04 05 + u16 + body    an array, an object: the bytes of the body, then its items. An item of an object is a key and a value.
//   08..0f + 1..8         an integer, little endian
//   10..3f + 1..48        any other number as it was written, two characters a byte
//   40..7e + 0..62        a string
//   7f + u16 + body       a longer one
//   80..bf                a key, by its number in the document's table: 48 in this byte, 3840 with a second, the others with four
//   c0..ff                an integer of 0 to 63
//
//   V1  The body of a value is at most kNearBytesMax long, but for the moment before the document settles a change.
//   V2  A key's token is told from a value's: bytes can be read from end to end without knowing in which container they are.

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "engine/base/check.h"

namespace norn::json {

enum class Kind : uint8_t { kNull, kFalse, kTrue, kInteger, kNumber, kString, kArray, kObject };

inline constexpr size_t kNearBytesMax = 1024;

enum Token : uint8_t {
  kNullToken = 0x00,
  kFalseToken = 0x01,
  kTrueToken = 0x02,
  kFarToken = 0x03,
  kArrayToken = 0x04,
  kObjectToken = 0x05,
  kIntegerToken = 0x08,
  kNumberToken = 0x10,
  kStringToken = 0x40,
  kLongStringToken = 0x7f,
  kKeyToken = 0x80,
  kSecondKeyToken = 0xb0,
  kWideKeyToken = 0xbf,
  kSmallToken = 0xc0,
};

inline constexpr size_t kFarTokenBytes = 1 + sizeof(void*);
inline constexpr size_t kHeadBytes = 3;  // of an array, an object or a longer string
inline constexpr size_t kNumberCharsMax = 96;
inline constexpr size_t kShortStringBytesMax = kLongStringToken - kStringToken - 1;

struct FarValue;

namespace packed_detail {

// Of the whole token, by its first byte; 0 where a length follows.
constexpr size_t TokenBytes(size_t token) {
  if (token == kFarToken) return kFarTokenBytes;
  if (token == kArrayToken || token == kObjectToken || token == kLongStringToken) return 0;
  if (token >= kIntegerToken && token < kNumberToken) return 2 + token - kIntegerToken;
  if (token >= kNumberToken && token < kStringToken) return 2 + token - kNumberToken;
  if (token >= kStringToken && token < kLongStringToken) return 1 + token - kStringToken;
  if (token >= kSecondKeyToken && token < kWideKeyToken) return 2;
  return token == kWideKeyToken ? 5 : 1;
}

constexpr std::array<uint8_t, 256> AllTokenBytes() {
  std::array<uint8_t, 256> bytes = {};
  for (size_t token = 0; token < bytes.size(); ++token) {
    bytes[token] = static_cast<uint8_t>(TokenBytes(token));
  }
  return bytes;
}
inline constexpr std::array<uint8_t, 256> kTokenBytes = AllTokenBytes();

}  // namespace packed_detail

inline uint8_t TokenAt(const char* at) { return static_cast<uint8_t>(*at); }

// Of a token with a length.
inline size_t BodyBytes(const char* token) {
  uint16_t bytes;
  std::memcpy(&bytes, token + 1, sizeof(bytes));
  return bytes;
}
inline void SetBodyBytes(char* token, size_t bytes) {
  CHECK(bytes <= UINT16_MAX);
  const auto stored = static_cast<uint16_t>(bytes);
  std::memcpy(token + 1, &stored, sizeof(stored));
}

// Where the next token stands.
inline const char* Behind(const char* token) {
  const size_t bytes = packed_detail::kTokenBytes[TokenAt(token)];
  return token + (bytes != 0 ? bytes : kHeadBytes + BodyBytes(token));
}

// The key at *at, which moves on to its value.
inline uint32_t TakeKey(const char** at) {
  const uint8_t token = TokenAt(*at);
  if (token < kSecondKeyToken) {
    ++*at;
    return token - kKeyToken;
  }
  if (token < kWideKeyToken) {
    const uint32_t low = TokenAt(*at + 1);
    *at += 2;
    return kSecondKeyToken - kKeyToken + ((token - kSecondKeyToken) << 8 | low);
  }
  uint32_t key;
  std::memcpy(&key, *at + 1, sizeof(key));
  *at += 1 + sizeof(key);
  return key;
}

// Room for a number's characters.
struct NumberScratch {
  char chars[kNumberCharsMax];
};

// A value, wherever it is. Dies with the next change of its document.
class Value {
 public:
  Value() = default;
  explicit Value(const char* token) : token_(token) {}

  explicit operator bool() const { return token_ != nullptr; }
  friend bool operator==(const Value& a, const Value& b) = default;
  const char* token() const { return token_; }

  Kind kind() const;
  bool IsContainer() const { return kind() >= Kind::kArray; }
  bool IsBool() const { return kind() == Kind::kFalse || kind() == Kind::kTrue; }
  bool IsNumber() const { return kind() == Kind::kInteger || kind() == Kind::kNumber; }
  // Null: it stands where it is named.
  const FarValue* far() const;

  // Requires the kind.
  int64_t Integer() const;
  std::string_view String() const;
  // As it was written; of either kind of number.
  std::string_view NumberText(NumberScratch& scratch) const;
  double Double() const;

 private:
  const char* token_ = nullptr;
};

// ---- writing ----

void AppendKey(std::string* out, uint32_t key);
void AppendInteger(std::string* out, int64_t value);
// False: the number has too many characters for a token.
bool AppendNumber(std::string* out, std::string_view text);
// Requires text.size() <= kNearBytesMax.
void AppendString(std::string* out, std::string_view text);
void AppendFar(std::string* out, const FarValue* value);
// With an empty body, which its owner fills and measures.
void AppendHead(std::string* out, Kind container);

}  // namespace norn::json
