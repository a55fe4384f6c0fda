#pragma once
// Args: a cursor over the arguments of a command. The first error sticks and ends the input, so a parser checks once, at its end.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace norn::search {

class Args {
 public:
  explicit Args(std::span<const std::string_view> args) : args_(args) {}

  bool done() const { return args_.empty(); }
  const absl::Status& status() const { return status_; }
  void Fail(std::string_view message);
  // Fails because the next argument is not understood.
  void FailUnknown();

  // Consumes the next argument if it is this keyword, given in lower case.
  bool Accept(std::string_view keyword);
  // Each consumes a value; `what` names it in the error.
  std::string_view Text(std::string_view what);
  int64_t Integer(std::string_view what, int64_t min, int64_t max);
  double Number(std::string_view what);
  // Consumes a count and that many arguments.
  std::span<const std::string_view> Counted(std::string_view what);
  // Takes over the error of a cursor that read a part of these arguments.
  void Merge(const Args& part);

 private:
  std::span<const std::string_view> args_;
  absl::Status status_;
};

// Returns a client's text in quotes for an error message, shortened if it is long.
std::string Quoted(std::string_view text);

}  // namespace norn::search
