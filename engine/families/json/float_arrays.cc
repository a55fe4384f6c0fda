#include "engine/families/json/float_arrays.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

#include "engine/base/words.h"
#include "engine/families/json/printer.h"

namespace norn::json {
namespace {

// Rounds to a significand of so many bits, half to even. Exponents are those of frexp.
double RoundToBits(double value, int bits, int exponent_min, int exponent_max) {
  int exponent = 0;
  std::frexp(value, &exponent);
  const int unit = std::max(exponent, exponent_min) - bits;
  const double rounded = std::ldexp(std::nearbyint(std::ldexp(value, -unit)), unit);
  if (std::fabs(rounded) < std::ldexp(1.0, exponent_max)) return rounded;
  return std::copysign(std::numeric_limits<double>::infinity(), value);
}

}  // namespace

std::optional<FloatType> ParseFloatType(std::string_view name) {
  if (WordIs(name, "fp16")) return FloatType::kFp16;
  if (WordIs(name, "bf16")) return FloatType::kBf16;
  if (WordIs(name, "fp32")) return FloatType::kFp32;
  return WordIs(name, "fp64") ? std::optional(FloatType::kFp64) : std::nullopt;
}

// Redis reaches the types of 16 bits by way of 32.
double RoundTo(FloatType type, double value) {
  if (type == FloatType::kFp64) return value;
  const double single = RoundToBits(value, 24, -125, 128);
  if (type == FloatType::kFp32 || std::isinf(single)) return single;
  return type == FloatType::kFp16 ? RoundToBits(single, 11, -13, 16)
                                  : RoundToBits(single, 8, -125, 128);
}

FloatType NarrowestTypeOf(Value array) {
  for (const FloatType type : {FloatType::kFp16, FloatType::kBf16, FloatType::kFp32}) {
    bool fits = true;
    for (Items items(array); fits && items.Next();) {
      const Value item = items.value();
      fits = item.kind() == Kind::kNumber && RoundTo(type, item.Double()) == item.Double();
    }
    if (fits) return type;
  }
  return FloatType::kFp64;
}

// Redis rounds the numbers with which an array begins. Any other element ends that.
std::optional<std::string> TextWithFloatArrays(const Document& document, FloatType type) {
  struct Level {
    Items items;
    bool rounds;
    bool is_first = true;
  };
  std::string text;
  std::vector<Level> levels;
  const auto print = [&](Value value) {
    if (!value.IsContainer()) return Print(value, document.keys(), {}, &text);
    const bool is_array = value.kind() == Kind::kArray;
    text += is_array ? '[' : '{';
    levels.push_back({Items(value), is_array});
  };
  print(document.root());
  while (!levels.empty()) {
    Level& level = levels.back();
    if (!level.items.Next()) {
      text += level.items.keyed() ? '}' : ']';
      levels.pop_back();
      continue;
    }
    if (!level.is_first) text += ',';
    level.is_first = false;
    if (level.items.keyed()) {
      PrintString(document.keys().Name(level.items.key()), &text);
      text += ':';
    }
    const Value item = level.items.value();
    level.rounds &= item.IsNumber();
    if (!level.rounds) {
      print(item);
      continue;
    }
    const double rounded = RoundTo(type, item.Double());
    if (std::isinf(rounded)) return std::nullopt;
    PrintDouble(rounded, &text);
  }
  return text;
}

}  // namespace norn::json
