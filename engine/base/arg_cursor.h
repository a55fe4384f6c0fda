#pragma once
// A cursor over the arguments of a command. The first error sticks and ends the input, so a parser checks once, at its end.

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/check.h"
#include "engine/base/words.h"

namespace norn {

class ArgCursor {
 public:
  // `args` must outlive it.
  explicit ArgCursor(std::span<const std::string_view> args) : rest_(args) {}

  bool done() const { return rest_.empty(); }
  size_t left() const { return rest_.size(); }
  // InvalidArgument, with the message of the first Fail.
  const absl::Status& status() const { return status_; }
  void Fail(std::string_view message) {
    if (status_.ok()) status_ = absl::InvalidArgumentError(std::string(message));
    rest_ = {};
  }

  // Both return "" at the end.
  std::string_view Peek() const { return done() ? std::string_view("") : rest_[0]; }
  std::string_view Next() { return done() ? std::string_view("") : Next(1)[0]; }
  // Consumes so many arguments. Requires: count <= left().
  std::span<const std::string_view> Next(size_t count) {
    CHECK(count <= left());
    const std::span<const std::string_view> part = rest_.first(count);
    rest_ = rest_.subspan(count);
    return part;
  }
  // Consumes the next argument if it is this keyword, given in lower case.
  bool Accept(std::string_view keyword) {
    if (done() || !WordIs(rest_[0], keyword)) return false;
    Next();
    return true;
  }

 private:
  std::span<const std::string_view> rest_;
  absl::Status status_;
};

}  // namespace norn
