#include "engine/families/json/parser.h"

#include <cmath>
#include <cstdlib>
#include <string>
#include <utility>

#include "engine/base/number.h"

// RapidJSON adds to the null pointer of a stack that is still empty, which the sanitizer of the debug build takes for an overflow.
#ifdef __clang__
#pragma clang attribute push(__attribute__((no_sanitize("pointer-overflow"))), apply_to = function)
#endif
#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>
#ifdef __clang__
#pragma clang attribute pop
#endif

namespace norn::json {
namespace {

// Whether it is beyond what a double holds: RapidJSON does not look where it hands numbers over as text.
bool IsInfinite(std::string_view number) {
  constexpr size_t kDigitsSafe = 300;
  if (number.size() < kDigitsSafe && number.find_first_of("eE") == std::string_view::npos) {
    return false;
  }
  return std::isinf(std::strtod(std::string(number).c_str(), nullptr));
}

// What RapidJSON calls; false ends the parsing.
class Handler {
 public:
  Handler(Packer& packer, size_t depth_max, WorkPace pace)
      : packer_(packer), depth_max_(depth_max), pace_(std::move(pace)) {}

  bool too_deep() const { return too_deep_; }

  bool Null() { return Literal(Kind::kNull); }
  bool Bool(bool value) { return Literal(value ? Kind::kTrue : Kind::kFalse); }
  bool RawNumber(const char* text, rapidjson::SizeType size, bool) {
    pace_.NoteWork(kTokenWorkBytes);
    const std::string_view number(text, size);
    if (const std::optional<int64_t> integer = ParseInt64(number)) {
      packer_.Integer(*integer);
      return true;
    }
    if (number == "-0") {  // which other servers print as 0 too
      packer_.Integer(0);
      return true;
    }
    if (IsInfinite(number)) return false;
    packer_.Number(number);
    return true;
  }
  bool String(const char* text, rapidjson::SizeType size, bool) {
    pace_.NoteWork(kTokenWorkBytes + size);
    packer_.String({text, size});
    return true;
  }
  bool Key(const char* text, rapidjson::SizeType size, bool) {
    pace_.NoteWork(kTokenWorkBytes + size);
    packer_.Key({text, size});
    return true;
  }
  bool StartObject() { return Begin(Kind::kObject); }
  bool StartArray() { return Begin(Kind::kArray); }
  bool EndObject(rapidjson::SizeType) { return End(); }
  bool EndArray(rapidjson::SizeType) { return End(); }

  // Not called: numbers come as text.
  bool Int(int) { return false; }
  bool Uint(unsigned) { return false; }
  bool Int64(int64_t) { return false; }
  bool Uint64(uint64_t) { return false; }
  bool Double(double) { return false; }

 private:
  static constexpr size_t kTokenWorkBytes = 8;

  bool Literal(Kind kind) {
    pace_.NoteWork(kTokenWorkBytes);
    packer_.Literal(kind);
    return true;
  }
  bool Begin(Kind kind) {
    too_deep_ = packer_.depth() >= depth_max_;
    if (!too_deep_) packer_.Begin(kind);
    return !too_deep_;
  }
  bool End() {
    pace_.NoteWork(kTokenWorkBytes);
    packer_.End();
    return true;
  }

  Packer& packer_;
  size_t depth_max_;
  WorkPace pace_;
  bool too_deep_ = false;
};

}  // namespace

ParseResult Parse(std::string_view text, size_t depth_max, Packer& packer, const WorkPace& pace) {
  constexpr unsigned kFlags =
      rapidjson::kParseIterativeFlag | rapidjson::kParseNumbersAsStringsFlag;
  rapidjson::MemoryStream stream(text.data(), text.size());
  rapidjson::Reader reader;
  Handler handler(packer, depth_max, pace);
  if (reader.Parse<kFlags>(stream, handler) && stream.Tell() == text.size()) {
    return ParseResult::kOk;
  }
  return handler.too_deep() ? ParseResult::kTooDeep : ParseResult::kNotJson;
}

}  // namespace norn::json
