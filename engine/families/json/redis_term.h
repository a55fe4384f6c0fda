#pragma once
// The values that the filters of Redis' paths compute with, and their operators and functions.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/families/json/redis_path.h"
#include "engine/families/json/redis_regex.h"

namespace norn::json {

struct Term {
  enum class Type : uint8_t {
    kNothing,  // a path has found no value, or an operand had the wrong type
    kNull,
    kBool,
    kInteger,
    kDouble,
    kString,
    kContainer,
    kList,  // a path has found several values
  };

  // `is_node`: the value lies in the document, and not in a constant.
  static Term Of(Value value, const KeyTable* keys, bool is_node);
  static Term OfBool(bool value) { return {.type = Type::kBool, .boolean = value}; }

  bool IsNumber() const { return type == Type::kInteger || type == Type::kDouble; }
  // Tells whether a filter that consists of this term selects. A value of the document does, even if it is `false`.
  bool Holds() const { return type == Type::kBool && !is_node ? boolean : type != Type::kNothing; }

  Type type = Type::kNothing;
  bool is_node = false;
  bool boolean = false;
  int64_t integer = 0;
  double number = 0;  // of either kind of number
  std::string_view text = {};
  std::shared_ptr<const std::string> computed_text = {};  // owns `text`, if a function has made it
  Value container = {};
  std::shared_ptr<const std::vector<Value>> list = {};
  const KeyTable* keys = nullptr;  // of `container` or `list`
};

// What all steps of one path share.
struct RedisEvaluation {
  // Returns false once there is an error, which running out of work is.
  bool Spend(uint64_t work) {
    if (work > work_left && error.empty()) error = kTooManySteps;
    work_left -= work > work_left ? work_left : work;
    return error.empty();
  }

  uint64_t work_left = UINT64_MAX;
  ErrorText error = kNoError;
  RedisRegexes regexes;
};

// Requires an operator from kEqual on, and as many operands as the parser allows for it.
Term ApplyRedisOperator(RedisOperator op, std::span<const Term> operands,
                        RedisEvaluation& evaluation);

}  // namespace norn::json
