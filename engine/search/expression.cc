#include "engine/search/expression.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "engine/base/number.h"
#include "engine/search/args.h"

namespace norn::search {
namespace {

struct Operator {
  std::string_view sign;
  int rank;
};

// A sign comes before those that it begins with.
constexpr Operator kOperators[] = {{"||", 0}, {"&&", 1}, {"<=", 2}, {">=", 2}, {"==", 2},
                                   {"!=", 2}, {"<", 2},  {">", 2},  {"+", 3},  {"-", 3},
                                   {"*", 4},  {"/", 4},  {"%", 4},  {"^", 4}};

constexpr size_t kExpressionStepsMax = 4096;
constexpr size_t kConstantBytesMax = 1 << 20;

}  // namespace

class Expression::Parser {
 public:
  Parser(std::string_view text, const Params& params, Resolver resolve)
      : in_(text, params), resolve_(resolve) {}

  absl::StatusOr<Expression> Parse() {
    Binary(0);
    if (!in_.AtEnd()) in_.Fail("expected an operator");
    if (!in_.status().ok()) return in_.status();
    return std::move(expression_);
  }

 private:
  void Add(Step step) {
    constant_bytes_ += step.constant.text.size();
    if (expression_.size() >= kExpressionStepsMax || constant_bytes_ > kConstantBytesMax) {
      return in_.Fail("the expression is too long");
    }
    expression_.steps_.push_back(std::move(step));
  }

  void Binary(int rank_min) {
    Unary();
    for (;;) {
      const Operator* next = std::find_if(std::begin(kOperators), std::end(kOperators),
                                          [&](const Operator& o) { return in_.Sees(o.sign); });
      if (next == std::end(kOperators) || next->rank < rank_min) return;
      in_.Skip(next->sign.size());
      Binary(next->rank + 1);
      Add({FindFunction(next->sign), 2});
    }
  }

  void Unary() {
    if (depth_ == kNestingMax) return in_.Fail("the expression is nested too deeply");
    ++depth_;
    if (in_.Accept("!")) {
      Unary();
      Add({FindFunction("!"), 1});
    } else if (in_.Accept("-")) {
      Unary();
      Add({FindFunction("neg"), 1});
    } else if (in_.Accept("+")) {
      Unary();
    } else if (in_.Accept("(")) {
      Binary(0);
      in_.Expect(")");
    } else {
      Operand();
    }
    --depth_;
  }

  void Operand() {
    if (in_.AtEnd()) return in_.Fail("expected a value");
    if (in_.Accept("@")) return Property(in_.Name());
    if (in_.Sees("$")) return Add({.constant = Value::Text(std::string(in_.Param()))});
    if (in_.Sees("'") || in_.Sees("\"")) return Add({.constant = Value::Text(in_.QuotedText())});
    if (in_.AcceptKeyword("null")) return Add({.constant = Value::Null()});
    if (in_.AcceptKeyword("inf")) {
      return Add({.constant = Value::Number(std::numeric_limits<double>::infinity())});
    }
    if (in_.rest().find_first_not_of("0123456789.") != 0) return NumberLiteral();
    Call(in_.Name());
  }

  void Property(const std::string& name) {
    const std::optional<size_t> place = resolve_(name);
    if (place) return Add({.operand = place});
    in_.Fail(absl::InvalidArgumentError("Property " + Quoted(name) + " not loaded nor in schema"));
  }

  void NumberLiteral() {
    const std::string_view rest = in_.rest();
    size_t end = std::min(rest.find_first_not_of("0123456789."), rest.size());
    if (end + 1 < rest.size() && (rest[end] == 'e' || rest[end] == 'E')) {
      end = std::min(rest.find_first_not_of("0123456789", end + 2), rest.size());
    }
    const std::optional<double> number = ParseDouble(rest.substr(0, end));
    if (!number) return in_.Fail("expected a number");
    in_.Skip(end);
    Add({.constant = Value::Number(*number)});
  }

  void Call(const std::string& name) {
    const Function* function = FindFunction(name);
    if (function == nullptr) {
      return in_.Fail(name.empty() ? "expected a value" : "unknown function " + Quoted(name));
    }
    in_.Expect("(");
    size_t count = 0;
    for (bool more = !in_.Sees(")"); more; more = in_.Accept(",")) {
      Binary(0);
      ++count;
    }
    in_.Expect(")");
    if (count < function->args_min || count > function->args_max) {
      return in_.Fail("wrong number of arguments for " + Quoted(name));
    }
    Add({function, count});
  }

  Scanner in_;
  const Resolver resolve_;
  Expression expression_;
  size_t constant_bytes_ = 0;
  int depth_ = 0;
};

absl::StatusOr<Expression> Expression::Parse(std::string_view text, const Params& params,
                                             Resolver resolve) {
  return Parser(text, params, resolve).Parse();
}

Value Expression::Evaluate(std::span<const Value> row, Pace& pace) const {
  absl::InlinedVector<Value, 4> stack;
  Claim claim(pace);  // for the stack
  const auto may_build = [&](size_t bytes) {
    return bytes == 0 || (claim.Add(bytes) && pace.Step(bytes / Pace::kBytesPerStep));
  };
  for (const Step& step : steps_) {
    if (step.function == nullptr) {
      const Value& value = step.operand ? row[*step.operand] : step.constant;
      if (!may_build(value.HeldBytes())) return {};
      stack.push_back(value);
      continue;
    }
    const size_t first = stack.size() - *step.operand;
    const std::span<const Value> args(stack.data() + first, *step.operand);
    size_t kept_bytes = claim.bytes();
    for (const Value& arg : args) kept_bytes -= arg.HeldBytes();
    const auto needed = step.function->bytes_needed;
    if (needed != nullptr && !may_build(needed(args))) return {};
    Value result = step.function->call(args);
    stack.resize(first);
    if (!claim.Set(kept_bytes + result.HeldBytes())) return {};
    stack.push_back(std::move(result));
  }
  return std::move(stack.back());
}

Value Expression::Evaluate(std::span<const Value> row) const {
  Pace unlimited;
  return Evaluate(row, unlimited);
}

}  // namespace norn::search
