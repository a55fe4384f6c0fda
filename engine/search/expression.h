#pragma once
// Expression: the language of APPLY and FILTER, compiled to postfix steps.
//
//   operand:    number, 'text', "text", @property, $parameter, NULL, function(...), (expression)
//   operators:  ! -     * / % ^     + -     < <= == != > >=     &&     ||         strongest first; each rank from the left

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/search/base/pace.h"
#include "engine/search/functions.h"
#include "engine/search/scanner.h"

namespace norn::search {

class Expression {
 public:
  // Returns the place of a property in the rows that Evaluate gets, or nullopt if there is no such property.
  using Resolver = absl::FunctionRef<std::optional<size_t>(std::string_view name)>;

  static absl::StatusOr<Expression> Parse(std::string_view text, const Params& params,
                                          Resolver resolve);

  // Takes the bytes of what it builds while it runs, and counts steps for them. Returns nil if the pace stops.
  Value Evaluate(std::span<const Value> row, Pace& pace) const;
  // The same without a limit. Never parks.
  Value Evaluate(std::span<const Value> row) const;
  size_t size() const { return steps_.size(); }

 private:
  class Parser;

  // A call with `operand` arguments, the property at `operand`, or a constant.
  struct Step {
    const Function* function = nullptr;
    std::optional<size_t> operand = {};
    Value constant = {};
  };

  std::vector<Step> steps_;
};

}  // namespace norn::search
