#include "engine/families/json/redis_term.h"

#include <algorithm>
#include <cmath>
#include <compare>
#include <numeric>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"

namespace norn::json {
namespace {

using TermType = Term::Type;
using TermTest = absl::FunctionRef<bool(const Term&)>;

constexpr uint64_t kTextBytesPerWork = 16;
constexpr uint64_t kCompilationWork = 10'000;

Term IntegerTerm(int64_t value) {
  return {.type = TermType::kInteger, .integer = value, .number = static_cast<double>(value)};
}

Term DoubleTerm(double value) { return {.type = TermType::kDouble, .number = value}; }

// Requires a value without a fraction. Returns nothing if it is out of range.
Term IntegerTermOf(double value) {
  constexpr double kEnd = 9223372036854775808.0;
  return value >= -kEnd && value < kEnd ? IntegerTerm(static_cast<int64_t>(value)) : Term();
}

Term TruncatedTerm(const Term& term) {
  if (term.type == TermType::kDouble) return IntegerTermOf(std::trunc(term.number));
  return term.type == TermType::kInteger ? term : Term();
}

bool IsArrayTerm(const Term& term) {
  return term.type == TermType::kContainer && term.container.kind() == Kind::kArray;
}

// Counts the characters of a string, or the items of a container.
std::optional<int64_t> LengthOfTerm(const Term& term) {
  if (term.type == TermType::kContainer) return static_cast<int64_t>(CountItems(term.container));
  if (term.type != TermType::kString) return std::nullopt;
  return std::ranges::count_if(term.text, [](char c) { return (c & 0xc0) != 0x80; });
}

std::partial_ordering OrderOfTerms(const Term& a, const Term& b) {
  if (a.type == TermType::kInteger && b.type == TermType::kInteger) return a.integer <=> b.integer;
  if (a.IsNumber() && b.IsNumber()) return a.number <=> b.number;
  if (a.type != b.type) return std::partial_ordering::unordered;
  if (a.type == TermType::kString) return a.text <=> b.text;
  if (a.type == TermType::kBool) return a.boolean <=> b.boolean;
  return a.type == TermType::kNull ? std::partial_ordering::equivalent
                                   : std::partial_ordering::unordered;
}

Term CalculateTerms(RedisOperator op, const Term& a, const Term& b) {
  if (!a.IsNumber() || !b.IsNumber()) return {};
  const bool integers = a.type == TermType::kInteger && b.type == TermType::kInteger;
  int64_t exact = 0;
  switch (op) {
    case RedisOperator::kAdd:
      if (integers && !__builtin_add_overflow(a.integer, b.integer, &exact)) break;
      return DoubleTerm(a.number + b.number);
    case RedisOperator::kSubtract:
      if (integers && !__builtin_sub_overflow(a.integer, b.integer, &exact)) break;
      return DoubleTerm(a.number - b.number);
    case RedisOperator::kMultiply:
      if (integers && !__builtin_mul_overflow(a.integer, b.integer, &exact)) break;
      return DoubleTerm(a.number * b.number);
    case RedisOperator::kDivide:
      return b.number == 0 ? Term() : DoubleTerm(a.number / b.number);
    default:
      if (b.number == 0 || (integers && a.integer == INT64_MIN && b.integer == -1)) return {};
      if (!integers) return DoubleTerm(std::fmod(a.number, b.number));
      exact = a.integer % b.integer;
  }
  return IntegerTerm(exact);
}

Term RoundTerm(RedisOperator op, const Term& a) {
  if (a.type == TermType::kInteger) {
    if (op != RedisOperator::kAbs || a.integer >= 0) return IntegerTerm(a.integer);
    return a.integer == INT64_MIN ? Term() : IntegerTerm(-a.integer);
  }
  if (a.type != TermType::kDouble) return {};
  if (op == RedisOperator::kAbs) return DoubleTerm(std::fabs(a.number));
  return IntegerTermOf(op == RedisOperator::kCeiling ? std::ceil(a.number) : std::floor(a.number));
}

// The operators whose work grows with their operands.
class TermOperators {
 public:
  explicit TermOperators(RedisEvaluation& evaluation) : evaluation_(evaluation) {}

  bool Compare(RedisOperator op, const Term& a, const Term& b);
  bool Matches(const Term& text, const Term& pattern, bool whole);
  Term Concatenate(std::span<const Term> parts);
  Term Aggregate(RedisOperator op, const Term& numbers);
  Term ElementAt(const Term& sequence, const Term& index);

 private:
  // Tests the elements of an array or a list. Other terms have none.
  bool AnyElement(const Term& sequence, TermTest test);
  // Tests the values of a list, or else the term itself.
  bool AnyValue(const Term& term, TermTest test) {
    return term.type == TermType::kList ? AnyElement(term, test) : test(term);
  }
  bool CompareValues(RedisOperator op, const Term& a, const Term& b);
  // With `by_type`, 1 and 1.0 differ inside containers.
  bool AreEqualTerms(const Term& a, const Term& b, bool by_type);
  bool IsElement(const Term& value, const Term& sequence) {
    return AnyElement(sequence, [&](const Term& one) { return AreEqualTerms(value, one, true); });
  }

  RedisEvaluation& evaluation_;
};

bool TermOperators::AnyElement(const Term& sequence, TermTest test) {
  const auto passes = [&](Value value) {
    return !evaluation_.Spend(1) || test(Term::Of(value, sequence.keys, sequence.is_node));
  };
  if (sequence.type == TermType::kList) return std::ranges::any_of(*sequence.list, passes);
  if (!IsArrayTerm(sequence)) return false;
  for (Items items(sequence.container); items.Next();) {
    if (passes(items.value())) return true;
  }
  return false;
}

bool TermOperators::AreEqualTerms(const Term& a, const Term& b, bool by_type) {
  if (a.type != TermType::kContainer || b.type != TermType::kContainer) {
    return OrderOfTerms(a, b) == std::partial_ordering::equivalent;
  }
  std::vector<std::pair<Value, Value>> left = {{a.container, b.container}};
  while (!left.empty() && evaluation_.Spend(1)) {
    const auto [one, other] = left.back();
    left.pop_back();
    if (one.kind() != other.kind() && (by_type || !one.IsNumber())) return false;
    if (!one.IsContainer()) {
      const auto order = OrderOfTerms(Term::Of(one, a.keys, true), Term::Of(other, b.keys, true));
      if (order != std::partial_ordering::equivalent) return false;
      continue;
    }
    if (CountItems(one) != CountItems(other)) return false;
    Items others(other);
    for (Items items(one); items.Next() && others.Next();) {
      Value match = others.value();
      if (items.keyed()) {
        const std::optional<uint32_t> key = b.keys->Find(a.keys->Name(items.key()));
        match = key ? FindMember(other, *key) : Value();
      }
      if (!match) return false;
      left.emplace_back(items.value(), match);
    }
  }
  return true;
}

// A comparison holds if it holds for any value of a list.
bool TermOperators::Compare(RedisOperator op, const Term& a, const Term& b) {
  switch (op) {
    case RedisOperator::kNotEqual:
      return !Compare(RedisOperator::kEqual, a, b);
    case RedisOperator::kNotIn:
      return !Compare(RedisOperator::kIn, a, b);
    case RedisOperator::kNoneOf:
      return !Compare(RedisOperator::kAnyOf, a, b);
    case RedisOperator::kIn:
      return AnyValue(a, [&](const Term& value) { return IsElement(value, b); });
    case RedisOperator::kAnyOf:
      return AnyValue(a, [&](const Term& array) {
        return AnyElement(array, [&](const Term& value) { return IsElement(value, b); });
      });
    case RedisOperator::kSubsetOf:
      return AnyValue(a, [&](const Term& array) {
        return IsArrayTerm(array) &&
               !AnyElement(array, [&](const Term& value) { return !IsElement(value, b); });
      });
    default:
      return AnyValue(a, [&](const Term& one) {
        return AnyValue(b, [&](const Term& other) { return CompareValues(op, one, other); });
      });
  }
}

bool TermOperators::CompareValues(RedisOperator op, const Term& a, const Term& b) {
  switch (op) {
    case RedisOperator::kEqual:
      return AreEqualTerms(a, b, !a.is_node || !b.is_node);
    case RedisOperator::kLess:
      return std::is_lt(OrderOfTerms(a, b));
    case RedisOperator::kLessEqual:
      return std::is_lteq(OrderOfTerms(a, b));
    case RedisOperator::kGreater:
      return std::is_gt(OrderOfTerms(a, b));
    case RedisOperator::kGreaterEqual:
      return std::is_gteq(OrderOfTerms(a, b));
    case RedisOperator::kMatches:
      return Matches(a, b, false);
    case RedisOperator::kSize: {
      const Term size = TruncatedTerm(b);
      return size.type == TermType::kInteger && LengthOfTerm(a) == size.integer;
    }
    default: {
      const std::optional<int64_t> length = LengthOfTerm(a);
      return length && b.type == TermType::kBool && (*length == 0) == b.boolean;
    }
  }
}

bool TermOperators::Matches(const Term& text, const Term& pattern, bool whole) {
  if (text.type != TermType::kString || pattern.type != TermType::kString) return false;
  if (!evaluation_.Spend(text.text.size() + pattern.text.size())) return false;
  const size_t compilations = evaluation_.regexes.compilations();
  const std::optional<bool> matches = evaluation_.regexes.Matches(pattern.text, text.text, whole);
  if (!matches) evaluation_.error = kUnreadablePattern;
  evaluation_.Spend((evaluation_.regexes.compilations() - compilations) * kCompilationWork);
  return matches.value_or(false);
}

Term TermOperators::Concatenate(std::span<const Term> parts) {
  constexpr size_t kTextBytesMax = size_t{1} << 20;
  const auto text = std::make_shared<std::string>();
  for (const Term& part : parts) {
    if (part.type != TermType::kString) return {};
    if (text->size() + part.text.size() > kTextBytesMax) evaluation_.error = kTooManySteps;
    if (!evaluation_.error.empty()) return {};
    *text += part.text;
  }
  return {.type = TermType::kString, .text = *text, .computed_text = text};
}

Term TermOperators::Aggregate(RedisOperator op, const Term& numbers) {
  std::vector<double> all;
  const bool has_other = AnyElement(numbers, [&](const Term& one) {
    all.push_back(one.number);
    return !one.IsNumber();
  });
  if (has_other || all.empty()) return {};
  if (op == RedisOperator::kMin) return DoubleTerm(std::ranges::min(all));
  if (op == RedisOperator::kMax) return DoubleTerm(std::ranges::max(all));
  const double sum = std::accumulate(all.begin(), all.end(), 0.0);
  const double mean = sum / static_cast<double>(all.size());
  if (op != RedisOperator::kStddev) return DoubleTerm(op == RedisOperator::kSum ? sum : mean);
  double squares = 0;
  for (const double one : all) squares += (one - mean) * (one - mean);
  return DoubleTerm(std::sqrt(squares / static_cast<double>(all.size())));
}

Term TermOperators::ElementAt(const Term& sequence, const Term& index) {
  const bool is_list = sequence.type == TermType::kList;
  if (index.type != TermType::kInteger || (!is_list && !IsArrayTerm(sequence))) return {};
  const size_t size = is_list ? sequence.list->size() : CountItems(sequence.container);
  const size_t at = static_cast<size_t>(index.integer) + (index.integer < 0 ? size : 0);
  if (at >= size || !evaluation_.Spend(1)) return {};
  return Term::Of(is_list ? (*sequence.list)[at] : FindElement(sequence.container, at),
                  sequence.keys, sequence.is_node);
}

}  // namespace

Term Term::Of(Value value, const KeyTable* keys, bool is_node) {
  Term term;
  if (value.IsContainer()) {
    term = {.type = Type::kContainer, .container = value, .keys = keys};
  } else if (value.IsNumber()) {
    term =
        value.kind() == Kind::kInteger ? IntegerTerm(value.Integer()) : DoubleTerm(value.Double());
  } else if (value.IsBool()) {
    term = OfBool(value.kind() == Kind::kTrue);
  } else if (value.kind() == Kind::kString) {
    term = {.type = Type::kString, .text = value.String()};
  } else {
    term.type = Type::kNull;
  }
  term.is_node = is_node;
  return term;
}

Term ApplyRedisOperator(RedisOperator op, std::span<const Term> operands,
                        RedisEvaluation& evaluation) {
  using enum RedisOperator;
  TermOperators operators(evaluation);
  const Term& first = operands[0];
  for (const Term& operand : operands) evaluation.Spend(operand.text.size() / kTextBytesPerWork);
  if (op <= kEmpty) return Term::OfBool(operators.Compare(op, first, operands[1]));
  if (op <= kRemainder) return CalculateTerms(op, first, operands[1]);
  switch (op) {
    case kNegate:
      return CalculateTerms(kMultiply, first, IntegerTerm(-1));
    case kPlus:
      return CalculateTerms(kMultiply, first, IntegerTerm(1));
    case kLength: {
      const std::optional<int64_t> length = LengthOfTerm(first);
      return length ? IntegerTerm(*length) : Term();
    }
    case kCount:
      if (first.type == TermType::kList) return IntegerTerm(std::ssize(*first.list));
      return IntegerTerm(first.type == TermType::kNothing ? 0 : 1);
    case kValue:
      return first.is_node && first.type != TermType::kList ? first : Term();
    case kMatch:
    case kSearch:
      return Term::OfBool(operators.Matches(first, operands[1], op == kMatch));
    case kAbs:
    case kCeiling:
    case kFloor:
      return RoundTerm(op, first);
    case kConcat:
      return operators.Concatenate(operands);
    case kFirst:
    case kLast:
      return operators.ElementAt(first, IntegerTerm(op == kFirst ? 0 : -1));
    case kIndex:
      return operators.ElementAt(first, TruncatedTerm(operands[1]));
    default:
      return operators.Aggregate(op, first);
  }
}

}  // namespace norn::json
