#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <string>

#include "absl/strings/ascii.h"
#include "engine/base/byte_buffer.h"
#include "engine/base/plain_text.h"
#include "engine/script/json_options.h"
#include "engine/script/vm.h"

namespace norn::script {
namespace {

enum class Token : uint8_t {
  kObjectBegin,
  kObjectEnd,
  kArrayBegin,
  kArrayEnd,
  kString,
  kNumber,
  kBoolean,
  kNull,
  kColon,
  kComma,
  kEnd,
  kError,
};
// As errors call them.
constexpr const char* kTokenNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                       "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",
                                       "T_COLON",     "T_COMMA",   "T_END"};

int HexValue(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  c = absl::ascii_tolower(c);
  return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

// The four digits at `at`; -1: they are none. Stops at the zero behind the text.
int ReadHex4(const char* at) {
  int value = 0;
  for (int i = 0; i < 4; ++i) {
    const int digit = HexValue(at[i]);
    if (digit < 0) return -1;
    value = value << 4 | digit;
  }
  return value;
}

// Reads a text that ends with a zero byte, as those of Lua do; an earlier one ends it, too.
class Decoder {
 public:
  Decoder(lua_State* lua, const char* text, ByteBuffer& unescaped)
      : lua_(lua), options_(OptionsOf(lua)), begin_(text), at_(text), unescaped_(unescaped) {}

  void Document() {
    Next();
    Value();
    Next();
    if (token_ != Token::kEnd) Fail("the end");
  }

 private:
  void Fail(const char* expected) {
    const char* const found =
        token_ == Token::kError ? error_ : kTokenNames[static_cast<size_t>(token_)];
    luaL_error(lua_, "Expected %s but found %s at character %d", expected, found,
               static_cast<int>(token_at_ - begin_) + 1);
  }

  void SetError(const char* error) {
    token_ = Token::kError;
    token_at_ = at_;
    error_ = error;
  }

  // ---- tokens ----

  void Next() {
    while (*at_ == ' ' || *at_ == '\t' || *at_ == '\n' || *at_ == '\r') ++at_;
    token_at_ = at_;
    switch (*at_) {
      case '{':
        return Single(Token::kObjectBegin);
      case '}':
        return Single(Token::kObjectEnd);
      case '[':
        return Single(Token::kArrayBegin);
      case ']':
        return Single(Token::kArrayEnd);
      case ':':
        return Single(Token::kColon);
      case ',':
        return Single(Token::kComma);
      case '"':
        return String();
      case '\0':
        token_ = Token::kEnd;
        return;
      default:
        return Word();
    }
  }

  void Single(Token token) {
    token_ = token;
    ++at_;
  }

  bool Skip(std::string_view word) {
    if (std::strncmp(at_, word.data(), word.size()) != 0) return false;
    at_ += word.size();
    return true;
  }

  void Word() {
    const bool begins_number = *at_ == '-' || (*at_ >= '0' && *at_ <= '9');
    if (begins_number) {
      if (!options_.decode_invalid_numbers && IsInvalidNumber()) return SetError("invalid number");
      return Number();
    }
    if (Skip("true") || Skip("false")) {
      token_ = Token::kBoolean;
      boolean_ = at_[-4] == 't';
    } else if (Skip("null")) {
      token_ = Token::kNull;
    } else if (options_.decode_invalid_numbers && std::strchr("+iInN", *at_) != nullptr &&
               IsInvalidNumber()) {
      Number();
    } else {
      SetError("invalid token");
    }
  }

  // What strtod reads and JSON does not have: a plus, leading zeros, hexadecimal digits, infinity and nan.
  bool IsInvalidNumber() const {
    const char* at = at_;
    if (*at == '+') return true;
    if (*at == '-') ++at;
    if (*at == '0') return absl::ascii_tolower(at[1]) == 'x' || (at[1] >= '0' && at[1] <= '9');
    char word[4] = {};
    for (int i = 0; i < 3 && at[i] != '\0'; ++i) word[i] = absl::ascii_tolower(at[i]);
    return std::strcmp(word, "inf") == 0 || std::strcmp(word, "nan") == 0;
  }

  void Number() {
    token_ = Token::kNumber;
    const bool is_plain = !IsInvalidNumber();
    const char* const limit = at_ + std::strspn(at_, "+-.0123456789eE");
    const auto read = std::from_chars(at_, limit, number_);
    if (is_plain && read.ec == std::errc()) {
      at_ = read.ptr;
      return;
    }
    char* end = nullptr;
    number_ = std::strtod(at_, &end);
    if (end == at_) return SetError("invalid number");
    at_ = end;
  }

  void String() {
    const char* const begin = ++at_;
    at_ += std::strcspn(at_, "\"\\");
    if (*at_ == '"') {
      token_ = Token::kString;
      string_ = {begin, static_cast<size_t>(at_++ - begin)};
      return;
    }
    unescaped_.Clear();
    unescaped_.Append({begin, static_cast<size_t>(at_ - begin)});
    while (*at_ != '"') {
      if (*at_ == '\0') return SetError("unexpected end of string");
      if (*at_ == '\\') {
        if (!Escape()) return;
        continue;
      }
      const size_t size = std::strcspn(at_, "\"\\");
      unescaped_.Append({at_, size});
      at_ += size;
    }
    ++at_;
    token_ = Token::kString;
    string_ = unescaped_.view();
  }

  // The escape at the backslash. False: it is none, and the token an error.
  bool Escape() {
    constexpr std::string_view kLetters = "\"\\/btnfr";
    if (at_[1] == 'u') return UnicodeEscape();
    const size_t letter = at_[1] == '\0' ? std::string_view::npos : kLetters.find(at_[1]);
    if (letter == std::string_view::npos) {
      SetError("invalid escape code");
      return false;
    }
    unescaped_.Append("\"\\/\b\t\n\f\r"[letter]);
    at_ += 2;
    return true;
  }

  // \uXXXX, or two of them for a character beyond 16 bits.
  bool UnicodeEscape() {
    constexpr int kLength = 6;
    int character = ReadHex4(at_ + 2);
    int length = kLength;
    if ((character & 0xf800) == 0xd800 && character >= 0) {
      const bool is_pair =
          (character & 0x400) == 0 && at_[kLength] == '\\' && at_[kLength + 1] == 'u';
      const int low = is_pair ? ReadHex4(at_ + kLength + 2) : -1;
      const bool is_low = low >= 0 && (low & 0xfc00) == 0xdc00;
      character = is_low ? 0x10000 + ((character & 0x3ff) << 10 | (low & 0x3ff)) : -1;
      length = 2 * kLength;
    }
    if (character < 0) {
      SetError("invalid unicode escape code");
      return false;
    }
    std::string bytes;
    AppendUtf8(static_cast<char32_t>(character), bytes);
    unescaped_.Append(bytes);
    at_ += length;
    return true;
  }

  // ---- values ----

  void Value() {
    switch (token_) {
      case Token::kString:
        return Push(lua_, string_);
      case Token::kNumber:
        return lua_pushnumber(lua_, number_);
      case Token::kBoolean:
        return lua_pushboolean(lua_, boolean_);
      case Token::kNull:
        return lua_pushlightuserdata(lua_, nullptr);
      case Token::kObjectBegin:
        return Object();
      case Token::kArrayBegin:
        return Array();
      default:
        Fail("value");
    }
  }

  void Descend() {
    if (++depth_ <= options_.decode_depth_max && lua_checkstack(lua_, 4) != 0) return;
    luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth_,
               static_cast<int>(at_ - begin_));
  }

  void Object() {
    Descend();
    lua_newtable(lua_);
    Next();
    while (token_ != Token::kObjectEnd) {
      if (token_ != Token::kString) Fail("object key string");
      Push(lua_, string_);
      Next();
      if (token_ != Token::kColon) Fail("colon");
      Next();
      Value();
      lua_rawset(lua_, -3);
      Next();
      if (token_ == Token::kObjectEnd) break;
      if (token_ != Token::kComma) Fail("comma or object end");
      Next();
      if (token_ == Token::kObjectEnd) Fail("object key string");
    }
    --depth_;
  }

  void Array() {
    Descend();
    lua_newtable(lua_);
    if (options_.mark_arrays) {
      PushArrayMark(lua_);
      lua_setmetatable(lua_, -2);
    }
    Next();
    for (int i = 1; token_ != Token::kArrayEnd; ++i) {
      Value();
      lua_rawseti(lua_, -2, i);
      Next();
      if (token_ == Token::kArrayEnd) break;
      if (token_ != Token::kComma) Fail("comma or array end");
      Next();
      if (token_ == Token::kArrayEnd) Fail("value");
    }
    --depth_;
  }

  lua_State* const lua_;
  const JsonOptions& options_;
  const char* const begin_;
  const char* at_;
  ByteBuffer& unescaped_;
  int depth_ = 0;

  // The last token, where it begins, and its value or what is wrong there.
  Token token_ = Token::kEnd;
  const char* token_at_ = nullptr;
  const char* error_ = nullptr;
  std::string_view string_;
  double number_ = 0;
  bool boolean_ = false;
};

}  // namespace

int DecodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  luaL_checkstring(lua, 1);
  const std::string_view text = ToView(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  Run& run = *Vm::Of(lua).current();
  AskHost(lua, run, [&] { Decoder(lua, text.data(), run.packed).Document(); });
  return 1;
}

}  // namespace norn::script
