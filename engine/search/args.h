#pragma once
// Args: a cursor over the arguments of a command, with the errors of the search commands.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/arg_cursor.h"

namespace norn::search {

class Args : public ArgCursor {
 public:
  explicit Args(std::span<const std::string_view> args) : ArgCursor(args) {}

  // Fails because the next argument is not understood.
  void FailUnknown();

  // Each consumes a value; `what` names it in the error.
  std::string_view Text(std::string_view what);
  int64_t Integer(std::string_view what, int64_t min, int64_t max);
  double Number(std::string_view what);
  // Consumes a count and that many arguments.
  std::span<const std::string_view> Counted(std::string_view what);
  // Takes over the error of a cursor that read a part of these arguments.
  void Merge(const Args& part);
};

// Returns a client's text in quotes for an error message, shortened if it is long.
std::string Quoted(std::string_view text);

}  // namespace norn::search
