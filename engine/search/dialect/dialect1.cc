#include "engine/search/dialect/dialect1.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/words.h"

namespace norn::search {
namespace {

// Above that of the parser, which then names the limit.
constexpr int kDialectDepthMax = 70;
constexpr std::string_view kDialectBlanks = " \t\n\v\f\r";

class DialectTranslator {
 public:
  explicit DialectTranslator(std::string_view query) : rest_(query) {}

  std::optional<std::string> Translate() {
    std::string text = Intersection();
    if (failed_ || !rest_.empty()) return std::nullopt;
    return text;
  }

 private:
  struct Part {
    std::string Enclosed() const { return is_list ? "(" + text + ")" : text; }

    std::string text = {};
    bool is_list = false;    // needs parentheses beside an operator that binds tighter
    bool is_text = false;    // words or a phrase, without a field
    std::string field = {};  // "@f:", if that stands before its words
  };

  Part Fail() {
    failed_ = true;
    rest_ = {};
    return {};
  }

  std::string Take(size_t bytes) {
    std::string taken(rest_.substr(0, bytes));
    rest_.remove_prefix(taken.size());
    return taken;
  }

  // Skips blanks and single quotes. Returns false at the end.
  bool HasMore() {
    while (!rest_.empty() && (rest_[0] == '\'' || kDialectBlanks.find(rest_[0]) != rest_.npos)) {
      if (rest_.starts_with("''")) Fail();
      Take(1);
    }
    return !rest_.empty();
  }
  bool Sees(std::string_view sign) { return HasMore() && rest_.starts_with(sign); }

  // Returns the place of the first of `signs` from `at` on that no backslash escapes; the end if there is none.
  size_t Find(std::string_view signs, size_t at) const {
    while (at < rest_.size() && signs.find(rest_[at]) == signs.npos)
      at += rest_[at] == '\\' ? 2 : 1;
    return std::min(at, rest_.size());
  }

  // Takes all up to the first of `signs` after the next byte, which must be signs[0].
  std::string TakeEnclosed(std::string_view signs) {
    const size_t end = Find(signs, 1);
    return end < rest_.size() && rest_[end] == signs[0] ? Take(end + 1) : Fail().text;
  }

  std::string Intersection() {
    std::vector<Part> unions;
    do {
      unions.push_back(Union());
    } while (HasMore() && !Sees(")"));
    if (unions.size() == 1) return std::move(unions[0].text);
    std::string text;
    for (const Part& part : unions) text += (text.empty() ? "" : " ") + part.Enclosed();
    return text;
  }

  Part Union() {
    Part operand = Operand();
    Part all{std::move(operand.text)};
    for (std::string field = std::move(operand.field); Sees("|");) {
      Take(1);
      operand = Operand();
      if (!operand.is_text) field = operand.field;
      const bool borrows = operand.is_text && !field.empty();
      all.text += " | " + (borrows ? field + operand.Enclosed() : operand.text);
      all.is_list = true;
      lent_bytes_ += borrows ? field.size() : 0;
      if (lent_bytes_ > kLentBytesMax) return Fail();
    }
    return all;
  }

  Part Operand() {
    if (!HasMore() || depth_ == kDialectDepthMax) return Fail();
    ++depth_;
    Part part = Atom();
    --depth_;
    if (!Sees("=>")) return part;
    Take(2);
    if (!Sees("{")) return Fail();
    part.text = part.Enclosed() + "=>" + TakeEnclosed("}");
    part.is_list = false;
    return part;
  }

  Part Atom() {
    if (Sees("-") || Sees("~")) {
      const std::string sign = Take(1);
      return {sign + Operand().Enclosed()};
    }
    if (Sees("(")) {
      Take(1);
      const std::string inner = Intersection();
      return Take(1) == ")" ? Part{"(" + inner + ")"} : Fail();
    }
    if (Sees("@")) return OfField();
    if (Sees("\"")) return {.text = TakeEnclosed("\""), .is_text = true};
    return Words();
  }

  Part OfField() {
    const std::string field = TakeEnclosed(":=!<>(){}[]");
    if (Sees("{")) return {field + TakeEnclosed("}\"-@$")};
    if (Sees("[")) {
      const std::string range = TakeEnclosed("]$");
      const size_t first_end = range.find_first_of(" \t,", range.find_first_not_of("[( \t"));
      const bool has_second = range.find_first_not_of("] \t,", first_end) != range.npos;
      return has_second ? Part{field + range} : Fail();
    }
    if (Sees("@")) return Fail();  // which would nest without any bracket or sign
    return {.text = field + Operand().Enclosed(), .field = field};
  }

  // Returns the length of the word that comes next. An apostrophe inside it stays, and is punctuation to the parser.
  size_t WordBytes() const {
    if (rest_.starts_with('@')) return 0;
    for (size_t at = 0;; ++at) {
      at = Find(" \t\n\v\f\r()|{}[]\"-~'=$", at);
      const std::string_view from = rest_.substr(at);
      const bool inside = from.starts_with('\'')
                              ? at > 0 && Find(" \t\n\v\f\r()|'", at + 1) > at + 1
                              : from.starts_with('=') && !from.starts_with("=>");
      if (!inside) return at;
    }
  }

  Part Words() {
    Part words{.is_text = true};
    while (HasMore()) {
      if (rest_.starts_with("w'")) return Fail();
      const std::string word = Take(WordBytes());
      if (word.empty()) break;
      if (WordIs(word, "ismissing") && Sees("(")) return Fail();
      words.is_list = !words.text.empty();
      words.text += (words.is_list ? " " : "") + word;
    }
    return words.text.empty() ? Fail() : words;
  }

  // A short query can lend a long list of fields many times.
  static constexpr size_t kLentBytesMax = 1 << 20;

  std::string_view rest_;
  size_t lent_bytes_ = 0;
  int depth_ = 0;
  bool failed_ = false;
};

}  // namespace

std::optional<std::string> Dialect1AsDialect2(std::string_view query) {
  return DialectTranslator(query).Translate();
}

}  // namespace norn::search
