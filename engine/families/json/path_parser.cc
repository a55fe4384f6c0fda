#include <array>
#include <charconv>
#include <optional>

#include "engine/base/request_budget.h"
#include "engine/families/json/packed_value.h"
#include "engine/families/json/parser.h"
#include "engine/families/json/path.h"

namespace norn::json {
namespace {

constexpr size_t kDescentsMax = 20;
constexpr size_t kNestingMax = 66;  // of parentheses in filters

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsAlnum(char c) { return IsDigit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

// Each function reads one thing at the front of what is left, and answers with kNoError or what is wrong.
class PathParser {
 public:
  PathParser(std::string_view text, size_t nesting) : rest_(text), nesting_(nesting) {}

  void Whole(Path* path);

 private:
  char Peek(size_t at = 0) const { return at < rest_.size() ? rest_[at] : '\0'; }
  bool Take(char c) {
    if (rest_.empty() || rest_[0] != c) return false;
    rest_.remove_prefix(1);
    return true;
  }
  bool Take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void SkipSpaces() {
    while (Take(' ')) {
    }
  }
  bool TakeAfterSpaces(char c) {
    SkipSpaces();
    return Take(c);
  }
  bool Close() {
    const bool closed = TakeAfterSpaces(']');
    SkipSpaces();
    return closed;
  }

  ErrorText NextStep(Path* path);
  ErrorText KeyStep(Step* step);
  ErrorText WildcardStep(bool in_brackets, Step* step);
  ErrorText BracketStep(Step* step);
  ErrorText NamesStep(Step* step);
  ErrorText NumbersStep(Step* step);
  ErrorText SliceStep(int64_t begin, Step* step);
  ErrorText FilterStep(Step* step);

  ErrorText MemberName(std::string* name);
  ErrorText QuotedName(std::string* name);
  ErrorText DoubleQuoted(std::string* text);
  std::string SingleQuoted();
  bool TakeCodePoint(std::string* text);
  ErrorText Integer(int64_t* value);

  ErrorText FilterOf(std::unique_ptr<Filter>* filter);
  ErrorText TestOf(Test* test);
  ErrorText TestOfMember(Test* test);
  ErrorText TestWithin(Test* test);
  ErrorText TestFromRight(Test* test);
  ErrorText FilterMembers(std::vector<std::string>* members);
  ErrorText ComparisonOf(Comparison* comparison);
  ErrorText Operand(Test* test);
  ErrorText PathOperand(Test* test);
  ErrorText Word(Literal* literal);
  ErrorText JsonOperand(std::string_view json, Literal* literal);

  std::string_view rest_;
  size_t nesting_;
  size_t descents_ = 0;
};

void PathParser::Whole(Path* path) {
  path->legacy = !Take('$');
  if (path->legacy && Peek(1) != '.') Take('.');
  while (!rest_.empty() && path->error.empty()) path->error = NextStep(path);
}

ErrorText PathParser::NextStep(Path* path) {
  if (Take("..")) {
    if (++descents_ > kDescentsMax) return kTooManyDescents;
    if (Peek() == '.') return kInvalidDots;
    path->steps.push_back({.type = Step::Type::kDescent});
    return kNoError;
  }
  const bool dot = Take('.');
  // Behind a step to many values the dot may be the last.
  if (dot && rest_.empty() && !path->steps.empty() &&
      path->steps.back().type > Step::Type::kIndex) {
    return kNoError;
  }
  Step step;
  const ErrorText error = Peek() == '[' ? BracketStep(&step) : KeyStep(&step);
  if (error.empty()) path->steps.push_back(std::move(step));
  return error;
}

ErrorText PathParser::KeyStep(Step* step) {
  if (Take('*')) return WildcardStep(false, step);
  return MemberName(&step->name);
}

ErrorText PathParser::WildcardStep(bool in_brackets, Step* step) {
  step->type = Step::Type::kWildcard;
  if (!in_brackets && Peek() == '.' && Peek(1) != '.') Take('.');
  if (Peek() != '[' || Peek(1) != '?') return kNoError;
  Take('[');
  step->only_arrays = !in_brackets;
  return FilterStep(step);
}

ErrorText PathParser::BracketStep(Step* step) {
  Take('[');
  SkipSpaces();
  if (Take('*')) return Close() ? WildcardStep(true, step) : kInvalidPath;
  switch (Peek()) {
    case '\0':
      return kEmptyExpression;
    case '\'':
    case '"':
      return NamesStep(step);
    case '?':
      return FilterStep(step);
    case ',':
      return kInvalidPath;
    default:
      return NumbersStep(step);
  }
}

ErrorText PathParser::NamesStep(Step* step) {
  do {
    SkipSpaces();
    step->names.emplace_back();
    if (const ErrorText error = QuotedName(&step->names.back()); !error.empty()) return error;
  } while (TakeAfterSpaces(','));
  if (!Close()) return kInvalidPath;
  step->type = Step::Type::kMembers;
  if (step->names.size() == 1) {
    step->type = Step::Type::kMember;
    step->name = std::move(step->names[0]);
    step->names.clear();
  }
  return kNoError;
}

ErrorText PathParser::NumbersStep(Step* step) {
  int64_t number = 0;
  if (Peek() != ':') {
    if (const ErrorText error = Integer(&number); !error.empty()) return error;
    SkipSpaces();
  }
  if (Take(':')) return SliceStep(number, step);
  step->indexes = {number};
  while (TakeAfterSpaces(',')) {
    SkipSpaces();
    if (Peek() == ',' || Peek() == ']') return kInvalidPath;
    if (const ErrorText error = Integer(&number); !error.empty()) return error;
    step->indexes.push_back(number);
  }
  step->type = step->indexes.size() == 1 ? Step::Type::kIndex : Step::Type::kIndexes;
  return Close() ? kNoError : kInvalidPath;
}

ErrorText PathParser::SliceStep(int64_t begin, Step* step) {
  step->type = Step::Type::kSlice;
  step->indexes = {begin, 0, 1};
  SkipSpaces();
  step->to_the_end = Peek() == ']' || Peek() == ':';
  if (!step->to_the_end) {
    if (const ErrorText error = Integer(&step->indexes[1]); !error.empty()) return error;
  }
  if (TakeAfterSpaces(':')) {
    SkipSpaces();
    if (Peek() != ']') {
      if (const ErrorText error = Integer(&step->indexes[2]); !error.empty()) return error;
    }
  }
  if (!Close()) return kInvalidPath;
  return step->indexes[2] == 0 ? kZeroStep : kNoError;
}

ErrorText PathParser::FilterStep(Step* step) {
  step->type = Step::Type::kFilter;
  Take('?');
  if (!Take('(')) return kInvalidPath;
  if (const ErrorText error = FilterOf(&step->filter); !error.empty()) return error;
  if (!TakeAfterSpaces(')')) return kInvalidPath;
  return Close() ? kNoError : kInvalidPath;
}

// ---- names and numbers ----

ErrorText PathParser::MemberName(std::string* name) {
  const size_t end = std::min(rest_.find_first_of(kNameEnds), rest_.size());
  if (end == 0) return kInvalidMemberName;
  *name = rest_.substr(0, end);
  rest_.remove_prefix(end);
  return kNoError;
}

ErrorText PathParser::QuotedName(std::string* name) {
  if (Peek() == '"') return DoubleQuoted(name);
  if (!Take('\'')) return kInvalidPath;
  *name = SingleQuoted();
  return kNoError;
}

ErrorText PathParser::DoubleQuoted(std::string* text) {
  size_t end = 1;
  while (end < rest_.size() && rest_[end] != '"') end += rest_[end] == '\\' ? 2 : 1;
  end = std::min(end, rest_.size());
  const std::string_view quoted = rest_.substr(0, end + 1);
  rest_.remove_prefix(quoted.size());
  Literal literal;
  const ErrorText error = JsonOperand(quoted, &literal);
  *text = std::move(literal.string);
  return error;
}

// Behind the opening quote. Escapes are those of RFC 9535; a backslash in front of anything else means itself.
std::string PathParser::SingleQuoted() {
  constexpr std::string_view kLetters = "\\tbfnr'/";
  constexpr std::string_view kMeant = "\\\t\b\f\n\r'/";
  std::string text;
  while (!rest_.empty() && !Take('\'')) {
    if (TakeCodePoint(&text)) continue;
    const size_t escape = Peek() == '\\' ? kLetters.find(Peek(1)) : std::string_view::npos;
    const bool escaped = escape != std::string_view::npos && rest_.size() > 1;
    text += escaped ? kMeant[escape] : rest_[0];
    rest_.remove_prefix(escaped ? 2 : 1);
  }
  return text;
}

// \u00e9, or two of these for one character.
bool PathParser::TakeCodePoint(std::string* text) {
  constexpr size_t kSize = 6;
  if (!rest_.starts_with("\\u")) return false;
  for (const size_t size : {2 * kSize, kSize}) {
    if (size > kSize && rest_.substr(std::min(kSize, rest_.size()), 2) != "\\u") continue;
    Literal literal;
    const std::string quoted = "\"" + std::string(rest_.substr(0, size)) + "\"";
    if (!JsonOperand(quoted, &literal).empty()) continue;
    *text += literal.string;
    rest_.remove_prefix(std::min(size, rest_.size()));
    return true;
  }
  return false;
}

ErrorText PathParser::Integer(int64_t* value) {
  const bool negative = Peek() == '-';
  if (Peek() == '-' || Peek() == '+') rest_.remove_prefix(1);
  if (!IsDigit(Peek())) return kIndexNotNumber;
  uint64_t digits = 0;
  const auto [end, error] = std::from_chars(rest_.begin(), rest_.end(), digits);
  rest_.remove_prefix(static_cast<size_t>(end - rest_.begin()));
  // No array is that long.
  constexpr uint64_t kFar = uint64_t{1} << 62;
  if (error != std::errc() || digits > kFar) digits = kFar;
  *value = negative ? -static_cast<int64_t>(digits) : static_cast<int64_t>(digits);
  return kNoError;
}

// ---- filters ----

ErrorText PathParser::FilterOf(std::unique_ptr<Filter>* filter) {
  if (nesting_ >= kNestingMax) return kPathTooDeep;
  ++nesting_;
  *filter = std::make_unique<Filter>();
  do {
    std::vector<Test>& all = (*filter)->any.emplace_back();
    do {
      SkipSpaces();
      if (const ErrorText error = TestOf(&all.emplace_back()); !error.empty()) return error;
      SkipSpaces();
    } while (Take("&&"));
  } while (Take("||"));
  --nesting_;
  return kNoError;
}

ErrorText PathParser::TestOf(Test* test) {
  if (Take('(')) {
    test->type = Test::Type::kNested;
    if (const ErrorText error = FilterOf(&test->nested); !error.empty()) return error;
    return TakeAfterSpaces(')') ? kNoError : kInvalidPath;
  }
  if (!Take('@')) return TestFromRight(test);
  if (Peek() == '.' || Peek() == '[') return TestOfMember(test);
  test->type = Test::Type::kCompare;
  if (const ErrorText error = ComparisonOf(&test->comparison); !error.empty()) return error;
  return Operand(test);
}

ErrorText PathParser::TestOfMember(Test* test) {
  if (const ErrorText error = FilterMembers(&test->members); !error.empty()) return error;
  SkipSpaces();
  if (Peek() == '[') return TestWithin(test);
  if (std::string_view("<>=!").find(Peek()) == std::string_view::npos || rest_.empty()) {
    return kNoError;  // it exists
  }
  test->type = Test::Type::kCompare;
  if (const ErrorText error = ComparisonOf(&test->comparison); !error.empty()) return error;
  return Operand(test);
}

// @.member[3] == 5, @.member[?(@ == 5)]
ErrorText PathParser::TestWithin(Test* test) {
  Take('[');
  SkipSpaces();
  if (!Take('?')) {
    test->type = Test::Type::kElement;
    if (const ErrorText error = Integer(&test->index); !error.empty()) return error;
    if (!TakeAfterSpaces(']')) return kInvalidPath;
    if (const ErrorText error = ComparisonOf(&test->comparison); !error.empty()) return error;
    return Operand(test);
  }
  SkipSpaces();
  if (!Take('(')) return kInvalidPath;
  const size_t members = test->members.size();
  if (const ErrorText error = TestOf(test); !error.empty()) return error;
  if (test->type != Test::Type::kCompare || test->members.size() != members) return kInvalidPath;
  test->type = Test::Type::kContains;
  return TakeAfterSpaces(')') && TakeAfterSpaces(']') ? kNoError : kInvalidPath;
}

// 5 < @.member
ErrorText PathParser::TestFromRight(Test* test) {
  constexpr std::array kMirrored = {Comparison::kEqual,   Comparison::kNotEqual,
                                    Comparison::kGreater, Comparison::kGreaterEqual,
                                    Comparison::kLess,    Comparison::kLessEqual};
  test->type = Test::Type::kCompare;
  if (const ErrorText error = Operand(test); !error.empty()) return error;
  if (const ErrorText error = ComparisonOf(&test->comparison); !error.empty()) return error;
  test->comparison = kMirrored[static_cast<size_t>(test->comparison)];
  if (!Take('@')) return kInvalidPath;
  SkipSpaces();
  if (Peek() != '.' && Peek() != '[') return kNoError;
  if (const ErrorText error = FilterMembers(&test->members); !error.empty()) return error;
  if (!Take('[')) return kNoError;
  test->type = Test::Type::kElement;
  SkipSpaces();
  if (const ErrorText error = Integer(&test->index); !error.empty()) return error;
  return TakeAfterSpaces(']') ? kNoError : kInvalidPath;
}

// .name ['name'] .['name'], as often as they come.
ErrorText PathParser::FilterMembers(std::vector<std::string>* members) {
  const auto quoted = [this] {
    size_t at = 1;
    while (Peek(at) == ' ') ++at;
    return Peek() == '[' && (Peek(at) == '\'' || Peek(at) == '"');
  };
  while (Peek() == '.' || quoted()) {
    Take('.');
    std::string& name = members->emplace_back();
    if (Peek() != '[') {
      if (const ErrorText error = MemberName(&name); !error.empty()) return error;
      continue;
    }
    Take('[');
    SkipSpaces();
    if (const ErrorText error = QuotedName(&name); !error.empty()) return error;
    if (!TakeAfterSpaces(']')) return kInvalidPath;
  }
  return members->empty() ? kInvalidPath : kNoError;
}

ErrorText PathParser::ComparisonOf(Comparison* comparison) {
  constexpr std::pair<std::string_view, Comparison> kWords[] = {
      {"==", Comparison::kEqual},     {"!=", Comparison::kNotEqual},
      {"<=", Comparison::kLessEqual}, {">=", Comparison::kGreaterEqual},
      {"<", Comparison::kLess},       {">", Comparison::kGreater}};
  SkipSpaces();
  for (const auto& [word, meant] : kWords) {
    if (!Take(word)) continue;
    *comparison = meant;
    SkipSpaces();
    return kNoError;
  }
  return kInvalidPath;
}

ErrorText PathParser::Operand(Test* test) {
  const char first = Peek();
  if (first == '$') return PathOperand(test);
  if (first == '"') {
    test->literal.type = Literal::Type::kString;
    return DoubleQuoted(&test->literal.string);
  }
  if (Take('\'')) {
    test->literal.type = Literal::Type::kString;
    test->literal.string = SingleQuoted();
    return kNoError;
  }
  if (first == 'n' || first == 't' || first == 'f') return Word(&test->literal);
  const size_t end = std::min(rest_.find_first_not_of("+-0123456789.Ee"), rest_.size());
  if (end == 0) return kInvalidNumber;
  const std::string_view number = rest_.substr(0, end);
  rest_.remove_prefix(end);
  return JsonOperand(number, &test->literal);
}

ErrorText PathParser::Word(Literal* literal) {
  size_t end = 0;
  while (IsAlnum(Peek(end))) ++end;
  const std::string_view word = rest_.substr(0, end);
  rest_.remove_prefix(end);
  if (word == "null") return kNoError;
  literal->type = Literal::Type::kBool;
  literal->boolean = word == "true";
  return word == "true" || word == "false" ? kNoError : kInvalidIdentifier;
}

ErrorText PathParser::PathOperand(Test* test) {
  size_t end = 0;
  char quote = '\0';  // within brackets
  for (bool in_brackets = false; end < rest_.size(); ++end) {
    const char c = rest_[end];
    if (!in_brackets) {
      if (std::string_view("]()<>=!'\" |&").find(c) != std::string_view::npos) break;
      in_brackets = c == '[';
    } else if (quote != '\0') {
      if (c == '\\') {
        ++end;  // whatever it escapes
      } else if (c == quote) {
        quote = '\0';
      }
    } else if (c == '\'' || c == '"') {
      quote = c;
    } else if (c == ']') {
      in_brackets = false;
    } else if (!IsDigit(c) && c != '-' && c != '+') {
      return kInvalidPath;
    }
  }
  end = std::min(end, rest_.size());
  test->path = std::make_unique<Path>();
  PathParser(rest_.substr(0, end), nesting_).Whole(test->path.get());
  rest_.remove_prefix(end);
  return kNoError;
}

ErrorText PathParser::JsonOperand(std::string_view json, Literal* literal) {
  Heap heap;
  KeyTable keys;
  Packer packer(heap, keys);
  if (Parse(json, 0, packer) != ParseResult::kOk) return kNotJson;
  const std::string packed = packer.Take();
  const Value value(packed.data());
  switch (value.kind()) {
    case Kind::kString:
      literal->type = Literal::Type::kString;
      literal->string = value.String();
      break;
    case Kind::kInteger:
      literal->type = Literal::Type::kInteger;
      literal->integer = value.Integer();
      literal->number = value.Double();
      break;
    default:
      literal->type = Literal::Type::kDouble;
      literal->number = value.Double();
  }
  FreeWithin(heap, packed);
  return kNoError;
}

}  // namespace

Path ParsePath(std::string_view text) {
  Path path;
  path.legacy = !text.starts_with('$');
  if (text.size() > kPathBytesMax) {
    path.error = kPathTooLong;
  } else {
    PathParser(text, 0).Whole(&path);
  }
  return path;
}

bool IsFatal(ErrorText error) {
  if (error.empty()) return false;
  constexpr ErrorText kFatal[] = {kInvalidPath,       kInvalidMemberName, kInvalidNumber,
                                  kInvalidIdentifier, kEmptyExpression,   kIndexNotNumber,
                                  kZeroStep,          kPathTooDeep,       kTooManyDescents,
                                  kPathTooLong,       kTooManyRepeats,    kUnreadablePath,
                                  kUnreadablePattern, kTooManySteps,      kNoRoomInProcess};
  for (const ErrorText fatal : kFatal) {
    if (error == fatal) return true;
  }
  return false;
}

}  // namespace norn::json
