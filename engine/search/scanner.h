#pragma once
// Scanner: a cursor over the text of a query or an expression. The first error sticks and ends the input.

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace norn::search {

// The values of PARAMS by name. They lie in the command's arguments.
using Params = std::map<std::string_view, std::string_view>;

// Of parentheses and unary operators. Parsers recurse, and fibers have small stacks.
inline constexpr int kNestingMax = 64;

class Scanner {
 public:
  Scanner(std::string_view text, const Params& params) : text_(text), params_(params) {}

  const absl::Status& status() const { return status_; }
  // Reports a syntax error at the current offset.
  void Fail(std::string_view message);
  void Fail(absl::Status status);

  // These do not skip blanks.
  std::string_view rest() const { return text_.substr(at_); }
  void Skip(size_t bytes) { at_ += bytes; }

  // These skip blanks first.
  bool AtEnd();
  bool Sees(std::string_view sign);
  bool Accept(std::string_view sign);
  void Expect(std::string_view sign);
  // Consumes a whole name if it is this keyword, given in lower case.
  bool AcceptKeyword(std::string_view keyword);
  // Reads letters, digits, '_', bytes above 127 and what a backslash escapes. May return "".
  std::string Name();
  // Reads a name behind '$' and returns its value.
  std::string_view Param();
  // Reads up to the closing quote. Requires that a quote comes next.
  std::string QuotedText();

 private:
  void SkipBlanks();

  const std::string_view text_;
  const Params& params_;
  size_t at_ = 0;
  absl::Status status_;
};

bool IsNameByte(char c);

}  // namespace norn::search
