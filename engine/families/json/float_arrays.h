#pragma once
// Since 8.4, Redis' module keeps an array of numbers in the narrowest type that holds them all. With `JSON.SET ... FPHA` it rounds them to a
// type. norn keeps numbers as text, so it stores the digits of the exact double of each.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/families/json/document.h"

namespace norn::json {

enum class FloatType : uint8_t { kFp16, kBf16, kFp32, kFp64 };

// Reads the argument of FPHA.
std::optional<FloatType> ParseFloatType(std::string_view name);

// Returns the nearest value of the type, or an infinity.
double RoundTo(FloatType type, double value);

// Returns the narrowest type in which Redis may keep the array. That is kFp64 if it has an integer, or anything but a number.
FloatType NarrowestTypeOf(Value array);

// Returns the document's text as Redis has it after FPHA, or nullopt if a number does not fit the type.
std::optional<std::string> TextWithFloatArrays(const Document& document, FloatType type);

}  // namespace norn::json
