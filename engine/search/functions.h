#pragma once
// The operators and functions of expressions. None fails: an argument of the wrong kind gives nil, or NaN in mathematical functions.

#include <cstddef>
#include <span>
#include <string_view>

#include "engine/search/value.h"

namespace norn::search {

struct Function {
  std::string_view name;  // in lower case, or an operator's sign
  size_t args_min;
  size_t args_max;
  Value (*call)(std::span<const Value> args);
  // Returns the most bytes that a call builds. Null: not much more than its arguments have.
  size_t (*bytes_needed)(std::span<const Value> args) = nullptr;
};

// Returns null if there is none. Unary minus is "neg".
const Function* FindFunction(std::string_view name);

}  // namespace norn::search
