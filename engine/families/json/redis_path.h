#pragma once
// JSONPath as Redis' module reads it, up to the filter expressions of Redis 8.10. path.h has valkey-json's reading. Paths that compute a
// value instead of finding one, such as `$.a + 1` and `$.a.keys()`, are errors here.
//
// The grammar is a little wider than Redis': names may have any bytes, numbers an exponent, and strings the escapes of JSON.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/families/json/document.h"
#include "engine/families/json/json_errors.h"

namespace norn::json {

struct RedisStep {
  enum class Type : uint8_t { kNames, kIndexes, kSlice, kWildcard, kDescent, kFilter };
  Type type = Type::kNames;
  std::vector<std::string> names = {};
  std::vector<int64_t> indexes = {};  // of a slice: begin, end and stride
  size_t filter = 0;                  // in RedisPath::expressions
};

// clang-format off
enum class RedisOperator : uint8_t {
  kConstant, kCurrent, kRoot,
  kOr, kAnd, kNot,
  kEqual, kNotEqual, kLess, kLessEqual, kGreater, kGreaterEqual, kMatches,
  kIn, kNotIn, kSubsetOf, kAnyOf, kNoneOf, kSize, kEmpty,
  kAdd, kSubtract, kMultiply, kDivide, kRemainder, kNegate, kPlus,
  kLength, kCount, kValue, kMatch, kSearch, kAbs, kCeiling, kFloor, kConcat,
  kSum, kMin, kMax, kAvg, kStddev, kFirst, kLast, kIndex,
};
// clang-format on

struct RedisExpression {
  RedisOperator op = RedisOperator::kConstant;
  std::vector<size_t> operands = {};        // in RedisPath::expressions
  std::vector<RedisStep> steps = {};        // of kCurrent (`@`) and kRoot (`$`)
  std::unique_ptr<Document> constant = {};  // of kConstant
  bool has_escapes = false;                 // the constant is a string with a quote or a backslash
  size_t height = 1;                        // of the tree that it heads
};

struct RedisPath {
  bool legacy = false;
  bool has_escaped_names = false;
  std::vector<RedisStep> steps;
  std::vector<RedisExpression> expressions;
  ErrorText error = kNoError;
};

// Since Redis 8.10, a `~` at the end of a name is an operator. Before, it was a part of the name.
enum class TrailingTilde : uint8_t { kOperator, kName };

// Recurses as deep as the path is nested, at most 128 levels.
RedisPath ParseRedisPath(std::string_view text, TrailingTilde tilde);

}  // namespace norn::json
