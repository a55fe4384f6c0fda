#pragma once
// Paths to values, as a command names them. Two dialects: JSONPath (RFC 9535) begins with `$` and finds any number of values; the
// legacy one does not, and means one.
//
// Valkey: where valkey-json and the RFC differ, this is valkey-json's JSONPath. A filter looks at the elements of an array, but at an
// object itself, and not at its members. `[*]` in front of a filter is no step of its own. A negative step finds nothing unless the
// slice says where it begins and ends.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/families/json/json_errors.h"

namespace norn::json {

struct Path;

// A longer path is an error. Replicas of 0.6.0 have the same limit, so propagated paths must keep to it.
inline constexpr size_t kPathBytesMax = size_t{128} * 1024;

// What ends a name without quotes.
inline constexpr std::string_view kNameEnds = ".[]()<>=!'\" |&";

// Numbers compare as doubles unless both are integers.
struct Literal {
  enum class Type : uint8_t { kNull, kBool, kInteger, kDouble, kString };
  Type type = Type::kNull;
  bool boolean = false;
  int64_t integer = 0;
  double number = 0;  // of either kind of number
  std::string string = {};
};

enum class Comparison : uint8_t { kEqual, kNotEqual, kLess, kLessEqual, kGreater, kGreaterEqual };

struct Filter;

// What a filter asks of `@`, or of one of its members.
struct Test {
  enum class Type : uint8_t {
    kExists,    // @.member
    kCompare,   // @.member == literal, @ == literal
    kElement,   // @.member[index] == literal
    kContains,  // @.member[?(@ == literal)]
    kNested,    // ( ... )
  };
  Type type = Type::kExists;
  // The names of members, each within the one before it. None: `@` itself.
  std::vector<std::string> members = {};
  int64_t index = 0;
  Comparison comparison = Comparison::kEqual;
  Literal literal = {};
  std::unique_ptr<Path> path = {};  // of the one value to compare with, in place of the literal
  std::unique_ptr<Filter> nested = {};
};

struct Filter {
  // One list of tests must hold; each list holds if all of its tests do.
  std::vector<std::vector<Test>> any;
};

struct Step {
  enum class Type : uint8_t {
    kMember,   // .name ['name']
    kMembers,  // ['name', 'name']
    kIndex,    // [3] [-1]
    kIndexes,  // [1, 2]
    kSlice,    // [1:5:2]
    kWildcard,
    kFilter,
    kDescent,  // ..
  };
  Type type = Type::kMember;
  std::string name = {};
  std::vector<std::string> names = {};
  std::vector<int64_t> indexes = {};  // of a slice: begin, end, step
  bool to_the_end = false;            // of a slice without an end
  bool only_arrays = false;           // of a filter
  std::unique_ptr<Filter> filter = {};
};

struct Path {
  bool legacy = false;
  std::vector<Step> steps;
  // What is wrong behind the steps. Valkey: that is an error only where the steps lead to a value.
  ErrorText error = kNoError;
};

Path ParsePath(std::string_view text);

// Whether `error` ends a command. Others mean that a path leads nowhere, which is no error in JSONPath.
bool IsFatal(ErrorText error);

}  // namespace norn::json
