#pragma once
// Error replies of the JSON commands, byte for byte as valkey-json words them.

#include "engine/command/errors.h"

namespace norn::json {

// clang-format off
inline constexpr ErrorText kNotJson = "SYNTAXERR Failed to parse JSON string due to syntax error";
inline constexpr ErrorText kInvalidPath = "SYNTAXERR Invalid JSON path";
inline constexpr ErrorText kInvalidMemberName = "SYNTAXERR Invalid object member name";
inline constexpr ErrorText kInvalidNumber = "SYNTAXERR Invalid number";
inline constexpr ErrorText kInvalidIdentifier = "SYNTAXERR Invalid identifier";
inline constexpr ErrorText kInvalidDots = "SYNTAXERR Invalid dot sequence";
inline constexpr ErrorText kEmptyExpression = "SYNTAXERR Expression token cannot be empty";
inline constexpr ErrorText kIndexNotNumber = "SYNTAXERR Array index is not a number";
inline constexpr ErrorText kZeroStep = "SYNTAXERR Step in the slice cannot be zero";
inline constexpr ErrorText kInvalidWildcard = "ERR Invalid use of wildcard";
inline constexpr ErrorText kPathNotThere = "NONEXISTENT JSON path does not exist";
inline constexpr ErrorText kKeyNotThere = "NONEXISTENT Document key does not exist";
inline constexpr ErrorText kNotDocument = "WRONGTYPE Not a JSON document key";
inline constexpr ErrorText kElementNotNumber = "WRONGTYPE JSON element is not a number";
inline constexpr ErrorText kElementNotBool = "WRONGTYPE JSON element is not a bool";
inline constexpr ErrorText kElementNotString = "WRONGTYPE JSON element is not a string";
inline constexpr ErrorText kElementNotObject = "WRONGTYPE JSON element is not an object";
inline constexpr ErrorText kElementNotArray = "WRONGTYPE JSON element is not an array";
inline constexpr ErrorText kValueNotNumber = "WRONGTYPE Value is not a number";
inline constexpr ErrorText kValueNotString = "WRONGTYPE Value is not a string";
inline constexpr ErrorText kValueNotInteger = "WRONGTYPE Value is not an integer";
inline constexpr ErrorText kCommandSyntax = "SYNTAXERR Command syntax error";
inline constexpr ErrorText kMultiplicationOverflow = "OVERFLOW Multiplication would overflow";
inline constexpr ErrorText kBeyondFloatType = "OVERFLOW A number does not fit the type of FPHA";
inline constexpr ErrorText kAdditionOverflow = "OVERFLOW Addition would overflow";
inline constexpr ErrorText kOutOfBounds = "OUTOFBOUNDARIES Array index is out of bounds";
inline constexpr ErrorText kDocumentTooLarge = "LIMIT Document size limit is exceeded";
inline constexpr ErrorText kDocumentTooDeep = "LIMIT Document path nesting limit is exceeded";
inline constexpr ErrorText kPathTooDeep = "LIMIT Parser recursion depth is exceeded";
inline constexpr ErrorText kTooManyDescents = "LIMIT Total number of recursive descent tokens in the query string exceeds the limit";
inline constexpr ErrorText kTooManyRepeats = "LIMIT The path names the same values too many times";
inline constexpr ErrorText kTooManyCopies = "OOM the copies of the value need more memory than the request may have";
inline constexpr ErrorText kPathTooLong = "LIMIT Query string size limit is exceeded";
inline constexpr ErrorText kMemberOfNoObject = "ERROR Cannot insert a member into a non-object value";
inline constexpr ErrorText kNewKeyNotRoot = "SYNTAXERR A new Valkey key's path must be root";
// norn's own, for Redis' paths.
inline constexpr ErrorText kUnreadablePath = "SYNTAXERR Invalid or unsupported JSON path";
inline constexpr ErrorText kUnreadablePattern = "SYNTAXERR Invalid or unsupported regular expression in the JSON path";
inline constexpr ErrorText kTooManySteps = "LIMIT The path needs too much work for this document";
inline constexpr ErrorText kPathNotStatic = "ERR The path finds no value, and only a path of single names and indexes can add one";
// clang-format on

}  // namespace norn::json
