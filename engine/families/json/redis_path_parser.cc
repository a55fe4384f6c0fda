#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

#include "engine/families/json/printer.h"
#include "engine/families/json/redis_path.h"

namespace norn::json {
namespace {

constexpr size_t kRedisPathBytesMax = size_t{128} * 1024;
constexpr size_t kRedisNestingMax = 128;
// No array is that long.
constexpr int64_t kRedisIndexMax = int64_t{1} << 62;

struct RedisSpelling {
  std::string_view text;
  RedisOperator op;
  size_t operands = 0;  // of a function; 0: at least one
};

// clang-format off
// A spelling stands in front of those that are its beginning.
constexpr RedisSpelling kRedisComparisons[] = {
    {">=", RedisOperator::kGreaterEqual}, {">", RedisOperator::kGreater}, {"<=", RedisOperator::kLessEqual},
    {"<", RedisOperator::kLess}, {"==", RedisOperator::kEqual}, {"!=", RedisOperator::kNotEqual},
    {"=~", RedisOperator::kMatches}, {"in", RedisOperator::kIn}, {"nin", RedisOperator::kNotIn},
    {"subsetof", RedisOperator::kSubsetOf}, {"anyof", RedisOperator::kAnyOf}, {"noneof", RedisOperator::kNoneOf},
    {"sizeof", RedisOperator::kSize}, {"size", RedisOperator::kSize}, {"empty", RedisOperator::kEmpty}};
constexpr RedisSpelling kRedisSigns[] = {{"+", RedisOperator::kAdd}, {"-", RedisOperator::kSubtract}};
constexpr RedisSpelling kRedisFactors[] = {
    {"*", RedisOperator::kMultiply}, {"/", RedisOperator::kDivide}, {"%", RedisOperator::kRemainder}};
constexpr RedisSpelling kRedisFunctions[] = {
    {"length", RedisOperator::kLength, 1}, {"count", RedisOperator::kCount, 1}, {"value", RedisOperator::kValue, 1},
    {"match", RedisOperator::kMatch, 2}, {"search", RedisOperator::kSearch, 2}, {"abs", RedisOperator::kAbs, 1},
    {"ceiling", RedisOperator::kCeiling, 1}, {"floor", RedisOperator::kFloor, 1}, {"concat", RedisOperator::kConcat, 0},
    {"sum", RedisOperator::kSum, 1}, {"min", RedisOperator::kMin, 1}, {"max", RedisOperator::kMax, 1},
    {"avg", RedisOperator::kAvg, 1}, {"stddev", RedisOperator::kStddev, 1}, {"first", RedisOperator::kFirst, 1},
    {"last", RedisOperator::kLast, 1}, {"index", RedisOperator::kIndex, 2}};
// clang-format on

bool IsDecimalDigit(char c) { return c >= '0' && c <= '9'; }
bool IsWordByte(char c) {
  return IsDecimalDigit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

// The first failure empties the input, which ends every loop. Functions of expressions return their place in RedisPath::expressions.
class RedisPathParser {
 public:
  RedisPathParser(std::string_view text, TrailingTilde tilde, RedisPath* path)
      : rest_(text), tilde_(tilde), path_(*path) {}

  // Requires the text behind the `$`.
  void Whole() {
    path_.steps = Steps();
    if (!rest_.empty()) Fail();
  }

 private:
  bool ok() const { return path_.error.empty(); }
  void Fail(ErrorText error = kUnreadablePath) {
    if (ok()) path_.error = error;
    rest_ = {};
  }
  // Peek and Take skip the spaces in front.
  char Peek() {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
    return rest_.empty() ? '\0' : rest_[0];
  }
  bool Take(std::string_view token) {
    Peek();
    if (!rest_.starts_with(token)) return false;
    const bool goes_on =
        IsWordByte(token.back()) && rest_.size() > token.size() && IsWordByte(rest_[token.size()]);
    if (!goes_on) rest_.remove_prefix(token.size());
    return !goes_on;
  }
  void Need(std::string_view token) {
    if (!Take(token)) Fail();
  }
  const RedisSpelling* TakeAny(std::span<const RedisSpelling> spellings) {
    for (const RedisSpelling& spelling : spellings) {
      if (Take(spelling.text)) return &spelling;
    }
    return nullptr;
  }
  // Each call needs a Leave. False: the path is nested too deeply.
  bool Enter() {
    if (++nesting_ > kRedisNestingMax) Fail(kPathTooDeep);
    return ok();
  }
  void Leave() { --nesting_; }

  std::vector<RedisStep> Steps();
  bool AtMethod() const;
  RedisStep NameStep();
  RedisStep BracketStep();
  RedisStep NumbersStep();
  std::optional<int64_t> Integer();
  std::string Quoted(bool* has_escapes);
  void Unescape(char quote, std::string* text);

  size_t Add(RedisExpression expression);
  size_t Add(RedisOperator op, std::vector<size_t> operands) {
    return Add({.op = op, .operands = std::move(operands)});
  }
  size_t Logical(RedisOperator op);
  size_t Test();
  size_t Sum();
  size_t Product();
  size_t Signed();
  size_t Primary();
  size_t Call(std::vector<size_t> operands);
  size_t Constant();
  void JsonText(std::string* json, bool* has_escapes);

  std::string_view rest_;
  const TrailingTilde tilde_;
  RedisPath& path_;
  size_t nesting_ = 0;
};

// ---- steps ----

std::vector<RedisStep> RedisPathParser::Steps() {
  std::vector<RedisStep> steps;
  while (Peek() == '[' || (Peek() == '.' && !AtMethod())) {
    if (Take("..")) {
      steps.push_back({.type = RedisStep::Type::kDescent});
    } else {
      Take(".");
    }
    if (Take("*")) {
      steps.push_back({.type = RedisStep::Type::kWildcard});
    } else {
      steps.push_back(Take("[") ? BracketStep() : NameStep());
    }
  }
  return steps;
}

// Tells whether `.name(` comes next.
bool RedisPathParser::AtMethod() const {
  size_t at = 1;
  while (at < rest_.size() && IsWordByte(rest_[at])) ++at;
  at = at == 1 ? std::string_view::npos : rest_.find_first_not_of(' ', at);
  return at != std::string_view::npos && rest_[at] == '(';
}

RedisStep RedisPathParser::NameStep() {
  const std::string_view ends = nesting_ == 0 ? ".[]()<>=!'\" |&*" : ".[]()<>=!'\" |&*,{}";
  const std::string name(rest_.substr(0, rest_.find_first_of(ends)));
  rest_.remove_prefix(name.size());
  if (name.empty() || (name.ends_with('~') && tilde_ == TrailingTilde::kOperator)) Fail();
  return {.names = {name}};
}

RedisStep RedisPathParser::BracketStep() {
  RedisStep step;
  if (Take("*")) {
    step.type = RedisStep::Type::kWildcard;
  } else if (Take("?")) {
    step.type = RedisStep::Type::kFilter;
    if (Enter()) step.filter = Logical(RedisOperator::kOr);
    Leave();
  } else if (Peek() == '"' || Peek() == '\'') {
    do {
      step.names.push_back(Quoted(&path_.has_escaped_names));
    } while (Take(","));
  } else {
    step = NumbersStep();
  }
  Need("]");
  return step;
}

RedisStep RedisPathParser::NumbersStep() {
  std::optional<int64_t> number = Integer();
  if (Take(":")) {
    const int64_t end = Integer().value_or(kRedisIndexMax);
    const int64_t stride = Take(":") ? Integer().value_or(1) : 1;
    if (stride <= 0) Fail(stride == 0 ? kZeroStep : kUnreadablePath);
    return {.type = RedisStep::Type::kSlice, .indexes = {number.value_or(0), end, stride}};
  }
  RedisStep step = {.type = RedisStep::Type::kIndexes};
  for (; number; number = Integer()) {
    step.indexes.push_back(*number);
    if (!Take(",")) return step;
  }
  Fail();
  return step;
}

std::optional<int64_t> RedisPathParser::Integer() {
  const bool is_negative = Peek() == '-';
  int64_t number = 0;
  const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
  if (error == std::errc::invalid_argument) return std::nullopt;
  rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
  if (error != std::errc()) return is_negative ? -kRedisIndexMax : kRedisIndexMax;
  return std::clamp(number, -kRedisIndexMax, kRedisIndexMax);
}

std::string RedisPathParser::Quoted(bool* has_escapes) {
  const char quote = Peek();
  if (quote != '"' && quote != '\'') Fail();
  std::string text;
  if (ok()) rest_.remove_prefix(1);
  while (!rest_.empty() && rest_[0] != quote) {
    *has_escapes |= rest_[0] == '\\' || rest_[0] == '"' || rest_[0] == '\'';
    if (rest_[0] == '\\' && rest_.size() > 1) {
      Unescape(quote, &text);
    } else {
      text += rest_[0];
      rest_.remove_prefix(1);
    }
  }
  rest_.empty() ? Fail() : rest_.remove_prefix(1);
  return text;
}

// Requires a backslash and another byte. An escape that JSON lacks stays as it is, for regular expressions.
void RedisPathParser::Unescape(char quote, std::string* text) {
  constexpr std::string_view kLetters = "\\/tfnr";
  constexpr std::string_view kMeant = "\\/\t\f\n\r";
  constexpr size_t kCodePointBytes = 6;
  const char letter = rest_[1];
  if (letter == 'b') return Fail();  // either a backspace or the boundary of a word
  if (letter == 'u') {
    size_t end = 0;
    while (end < rest_.size() && rest_.substr(end).starts_with("\\u")) end += kCodePointBytes;
    ParseResult result;
    const auto decoded = Document::Of("\"" + std::string(rest_.substr(0, end)) + "\"", 0, &result);
    if (decoded == nullptr || end > rest_.size()) return Fail();
    *text += decoded->root().String();
    return rest_.remove_prefix(end);
  }
  const size_t known = kLetters.find(letter);
  if (known == std::string_view::npos && letter != quote) *text += '\\';
  *text += known == std::string_view::npos ? letter : kMeant[known];
  rest_.remove_prefix(2);
}

// ---- expressions ----

size_t RedisPathParser::Add(RedisExpression expression) {
  const auto contains = [&](size_t inner) {
    expression.height = std::max(expression.height, path_.expressions[inner].height + 1);
  };
  if (ok()) std::ranges::for_each(expression.operands, contains);
  for (const RedisStep& step : expression.steps) {
    if (ok() && step.type == RedisStep::Type::kFilter) contains(step.filter);
  }
  if (expression.height > kRedisNestingMax) Fail(kPathTooDeep);
  path_.expressions.push_back(std::move(expression));
  return path_.expressions.size() - 1;
}

// `op` is kOr, whose operands are those of kAnd, or kAnd.
size_t RedisPathParser::Logical(RedisOperator op) {
  const bool is_or = op == RedisOperator::kOr;
  std::vector<size_t> operands;
  do {
    operands.push_back(is_or ? Logical(RedisOperator::kAnd) : Test());
  } while (Take(is_or ? "||" : "&&"));
  return operands.size() == 1 ? operands[0] : Add(op, std::move(operands));
}

size_t RedisPathParser::Test() {
  if (Take("!")) {
    const size_t negated = Enter() ? Test() : 0;
    Leave();
    return Add(RedisOperator::kNot, {negated});
  }
  const size_t left = Sum();
  const RedisSpelling* const comparison = TakeAny(kRedisComparisons);
  return comparison == nullptr ? left : Add(comparison->op, {left, Sum()});
}

size_t RedisPathParser::Sum() {
  size_t sum = Product();
  while (const RedisSpelling* sign = TakeAny(kRedisSigns)) sum = Add(sign->op, {sum, Product()});
  return sum;
}

size_t RedisPathParser::Product() {
  size_t product = Signed();
  while (const RedisSpelling* sign = TakeAny(kRedisFactors)) {
    product = Add(sign->op, {product, Signed()});
  }
  return product;
}

size_t RedisPathParser::Signed() {
  const bool is_number = Peek() == '-' && rest_.size() > 1 && IsDecimalDigit(rest_[1]);
  const RedisSpelling* const sign = is_number ? nullptr : TakeAny(kRedisSigns);
  size_t value = Enter() ? Primary() : 0;
  while (Take(".")) value = Call({value});
  Leave();
  if (sign == nullptr) return value;
  return Add(sign->op == RedisOperator::kAdd ? RedisOperator::kPlus : RedisOperator::kNegate,
             {value});
}

size_t RedisPathParser::Primary() {
  if (Take("(")) {
    const size_t inner = Logical(RedisOperator::kOr);
    Need(")");
    return inner;
  }
  if (Take("@")) return Add({.op = RedisOperator::kCurrent, .steps = Steps()});
  if (Take("$")) return Add({.op = RedisOperator::kRoot, .steps = Steps()});
  const std::string_view before = rest_;
  const bool is_call = TakeAny(kRedisFunctions) != nullptr;
  rest_ = before;
  return is_call ? Call({}) : Constant();
}

// `operands` has the receiver of a method, which is the function's first operand.
size_t RedisPathParser::Call(std::vector<size_t> operands) {
  const RedisSpelling* const function = TakeAny(kRedisFunctions);
  if (function == nullptr) return Fail(), 0;
  Need("(");
  if (!Take(")")) {
    do {
      operands.push_back(Sum());
    } while (Take(","));
    Need(")");
  }
  if (function->operands == 0 ? operands.empty() : operands.size() != function->operands) Fail();
  return Add(function->op, std::move(operands));
}

size_t RedisPathParser::Constant() {
  RedisExpression expression;
  std::string json;
  JsonText(&json, &expression.has_escapes);
  ParseResult result;
  expression.constant = Document::Of(json, kAnyDepth, &result);
  if (expression.constant == nullptr) Fail();
  return Add(std::move(expression));
}

// Appends the next value as JSON, which has no single quotes. The JSON parser checks the rest.
void RedisPathParser::JsonText(std::string* json, bool* has_escapes) {
  size_t open = 0;
  do {
    const char first = Peek();
    if (first == '"' || first == '\'') {
      PrintString(Quoted(has_escapes), json);
      continue;
    }
    size_t bytes = 1;
    if (first == '[' || first == '{') {
      ++open;
    } else if (open > 0 && (first == ']' || first == '}')) {
      --open;
    } else if (first == '-' || IsWordByte(first)) {
      const auto continues = [&](char c, char before) {
        const bool is_fraction =
            c == '.' && bytes + 1 < rest_.size() && IsDecimalDigit(rest_[bytes + 1]);
        const bool is_exponent_sign = (c == '-' || c == '+') && (before == 'e' || before == 'E');
        return IsWordByte(c) || is_fraction || is_exponent_sign;
      };
      while (bytes < rest_.size() && continues(rest_[bytes], rest_[bytes - 1])) ++bytes;
    } else if (open == 0 || (first != ',' && first != ':')) {
      return Fail();
    }
    json->append(rest_.substr(0, bytes)).append(" ");
    rest_.remove_prefix(bytes);
  } while (open > 0 && ok());
}

// Tells whether the text computes a value, as `-$.a` does. Before Redis 8.10, `-$` was a name there.
bool IsSignedPath(std::string_view text) {
  if (!text.starts_with('-') && !text.starts_with('+')) return false;
  text.remove_prefix(1);
  return text == "$" || text.starts_with("$.") || text.starts_with("$[");
}

}  // namespace

RedisPath ParseRedisPath(std::string_view text, TrailingTilde tilde) {
  RedisPath path;
  path.legacy = text != "$" && !text.starts_with("$.") && !text.starts_with("$[");
  if (text.size() > kRedisPathBytesMax) {
    path.error = kPathTooLong;
  } else if (tilde == TrailingTilde::kOperator && IsSignedPath(text)) {
    path.error = kUnreadablePath;
  } else if (!path.legacy) {
    RedisPathParser(text.substr(1), tilde, &path).Whole();
  } else if (text != ".") {
    const std::string dotted = (text.starts_with('.') ? "" : ".") + std::string(text);
    RedisPathParser(dotted, tilde, &path).Whole();
  }
  return path;
}

}  // namespace norn::json
