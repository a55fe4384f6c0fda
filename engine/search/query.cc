#include "engine/search/query.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/search/args.h"
#include "engine/search/letters.h"
#include "engine/search/text/unicode.h"
#include "engine/search/word_reader.h"

namespace norn::search {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr size_t kVectorClausesMax = 16;
// Of all tags together: a short query can name a long parameter many times.
constexpr size_t kTagBytesMax = 1 << 20;
constexpr double kTermWeightMax = 1e30;

// Moves a bound that does not belong to its range inwards. Nothing lies beyond infinity.
Range RangeOf(double min, bool min_open, double max, bool max_open) {
  if ((min_open && min == kInfinity) || (max_open && max == -kInfinity)) return {1, 0};
  return {min_open ? std::nextafter(min, kInfinity) : min,
          max_open ? std::nextafter(max, -kInfinity) : max};
}

Condition Negated(Condition condition) {
  Condition negation{.kind = Condition::Kind::kNot};
  negation.children.push_back(std::move(condition));
  return negation;
}

void SetDefaultNearness(Condition& condition, text::Nearness nearness) {
  for (Condition& child : condition.children) SetDefaultNearness(child, nearness);
  if (condition.kind == Condition::Kind::kAnd && !condition.nearness) condition.nearness = nearness;
}

// Gives the nearness to the outermost intersections within `condition` that have none of their own.
void SetNearnessOfGroups(Condition& condition, text::Nearness nearness) {
  if (condition.kind != Condition::Kind::kAnd) {
    for (Condition& child : condition.children) SetNearnessOfGroups(child, nearness);
  } else if (!condition.nearness) {
    condition.nearness = nearness;
  }
}

size_t LastFieldOf(const Condition& condition) {
  size_t last = condition.field;
  for (const Condition& child : condition.children) last = std::max(last, LastFieldOf(child));
  return last;
}

class QueryParser {
 public:
  QueryParser(std::string_view text, const Definition& definition, const Params& params,
              const WordOptions& options)
      : in_(text, params),
        definition_(definition),
        options_(options),
        words_(in_, definition, options, query_.terms) {}

  absl::StatusOr<Query> Parse() {
    query_.filter = in_.AtEnd() ? Condition{.kind = Kind::kNothing} : Or();
    if (options_.nearness) SetDefaultNearness(query_.filter, *options_.nearness);
    if (in_.Accept("=>")) Knn();
    if (!in_.AtEnd()) in_.Fail("unexpected " + Quoted(in_.rest().substr(0, 1)));
    if (!in_.status().ok()) return in_.status();
    return std::move(query_);
  }

 private:
  using Kind = Condition::Kind;

  // What attributes apply to.
  struct Subject {
    VectorClause* clause = nullptr;
    Condition* condition = nullptr;
    size_t first_term = 0;
    bool has_text = false;  // even if all of its words are stop words
  };

  void Refuse(const std::string& message) { in_.Fail(absl::InvalidArgumentError(message)); }

  Condition Or() {
    Condition any{.kind = Kind::kOr};
    do {
      any.Add(And());
    } while (in_.Accept("|"));
    return std::move(any).Simplified();
  }

  Condition And() {
    Condition all{.kind = Kind::kAnd};
    do {
      // Clients write AND between conditions, where other servers drop it as a stop word.
      if (!all.children.empty() && in_.Sees("AND ")) in_.Skip(3);
      all.Add(Not());
    } while (!in_.AtEnd() && !in_.Sees("|") && !in_.Sees(")") && !in_.Sees("=>"));
    return std::move(all).Simplified();
  }

  Condition Not() {
    if (depth_ == kNestingMax) {
      in_.Fail("the query is nested too deeply");
      return {};
    }
    ++depth_;
    const size_t first_term = query_.terms.size();
    const size_t texts_before = texts_read_;
    Condition condition;
    if (in_.Accept("-")) {
      condition = Not();
      if (condition.kind != Kind::kNothing) condition = Negated(std::move(condition));
      for (text::Term& term : TermsFrom(first_term)) term.negated = true;
    } else if (in_.Accept("~")) {
      condition = Not();
      condition = TermsFrom(first_term).empty() ? Condition() : Optional(std::move(condition));
    } else {
      condition = Atom();
      VectorClause* const clause =
          condition.kind == Kind::kNear ? &query_.vectors[condition.clause] : nullptr;
      Attributes({clause, &condition, first_term, texts_read_ > texts_before});
    }
    --depth_;
    return condition;
  }

  static Condition Optional(Condition condition) {
    Condition optional{.kind = Kind::kOptional};
    optional.children.push_back(std::move(condition));
    return optional;
  }

  std::span<text::Term> TermsFrom(size_t first) { return std::span(query_.terms).subspan(first); }

  Condition Atom() {
    if (in_.Accept("(")) {
      Condition inner = Or();
      in_.Expect(")");
      return inner;
    }
    if (in_.Sees("@")) return FieldCondition();
    if (SeesIsMissing() && in_.AcceptKeyword("ismissing")) {
      in_.Expect("(");
      Condition missing{.kind = Kind::kMissing, .field = FieldName()};
      in_.Expect(")");
      if (!definition_.fields[missing.field].index_missing) {
        Refuse("ismissing needs a field that is defined with INDEXMISSING");
      }
      return missing;
    }
    if (group_field_) return ValueOf(*group_field_);
    Condition text = words_.Read();
    if (text.kind != Kind::kAll) ++texts_read_;
    return text;
  }

  // Without a parenthesis it is a word like any other.
  bool SeesIsMissing() {
    constexpr std::string_view kKeyword = "ismissing";
    const std::string_view rest = in_.rest();
    return WordIs(rest.substr(0, kKeyword.size()), kKeyword) &&
           Trimmed(rest.substr(kKeyword.size())).starts_with('(');
  }

  // Returns field 0 after an error.
  size_t FieldName() {
    in_.Expect("@");
    std::string name = in_.Name();
    // LangChain does not escape the dot of "metadata.kind".
    while (in_.rest().starts_with('.') && in_.Accept(".")) name += "." + in_.Name();
    const std::optional<size_t> field = definition_.FindField(name);
    if (!field) Refuse("Unknown field " + Quoted(name));
    return field.value_or(0);
  }

  // Reads the rest of a list of TEXT fields, and the condition whose words are searched in them.
  Condition InTextFields(size_t first) {
    const text::FieldSet outer = words_.fields();
    text::FieldSet named;
    named[first] = true;
    while (in_.Accept("|")) {
      in_.Accept("@");
      const std::string name = in_.Name();
      const std::optional<size_t> field = definition_.FindField(name);
      if (!field || !definition_.fields[*field].has_words()) {
        Refuse("Unknown TEXT field " + Quoted(name));
      }
      named[field.value_or(first)] = true;
    }
    in_.Expect(":");
    if (in_.Sees("@") || in_.Sees("{") || in_.Sees("["))
      in_.Fail("expected words for a TEXT field");
    words_.set_fields(outer & named);
    const std::optional<size_t> group_field = std::exchange(group_field_, std::nullopt);
    Condition condition = Not();
    group_field_ = group_field;
    words_.set_fields(outer);
    return condition;
  }

  Condition FieldCondition() {
    const size_t field = FieldName();
    Condition condition = ConditionOn(field);
    if (definition_.fields[field].no_index) return Negated({});  // matches no document
    return condition;
  }

  Condition ConditionOn(size_t field) {
    const FieldType type = definition_.fields[field].type;
    if (type == FieldType::kText) return InTextFields(field);
    if (type == FieldType::kNumeric && !in_.Sees(":")) return Comparison(field);
    in_.Expect(":");
    const bool negated = in_.Accept("-");
    Condition condition = in_.Sees("(") ? GroupOf(field) : ValueOf(field);
    if (negated) return Negated(std::move(condition));
    return condition;
  }

  // Reads a group in which values need no field name, as in @f:({a} | {b}).
  Condition GroupOf(size_t field) {
    const std::optional<size_t> outer = std::exchange(group_field_, field);
    Condition group = Atom();
    group_field_ = outer;
    return group;
  }

  Condition ValueOf(size_t field) {
    const FieldType type = definition_.fields[field].type;
    if (!in_.Accept(type == FieldType::kTag ? "{" : "[")) {
      in_.Fail(fmt::format("expected '{}' for a {} field", type == FieldType::kTag ? '{' : '[',
                           kFieldTypeNames[static_cast<size_t>(type)]));
      return {};
    }
    Condition condition = type == FieldType::kTag       ? Tags(field)
                          : type == FieldType::kNumeric ? Between(field)
                          : type == FieldType::kGeo     ? Circle(field)
                                                        : Near(field);
    in_.Expect(type == FieldType::kTag ? "}" : "]");
    return condition;
  }

  // Reads a parameter, or what stands before the next blank or delimiter.
  std::string_view Word() {
    if (in_.Sees("$")) return in_.Param();
    const std::string_view word = in_.rest().substr(0, in_.rest().find_first_of(" \t\r\n,;|)]}="));
    in_.Skip(word.size());
    return word;
  }

  double ToNumber(std::string_view word) {
    const std::optional<double> number = ParseDouble(word);
    if (!number) in_.Fail("expected a number, not " + Quoted(word));
    return number.value_or(0);
  }

  double Number() {
    const bool negated = in_.Sees("-$") && in_.Accept("-");
    if (in_.Sees("+$")) in_.Skip(1);
    const double number = ToNumber(Word());
    in_.Accept(",");
    return negated ? -number : number;
  }

  size_t ToCount(std::string_view word, std::string_view what) {
    const std::optional<uint64_t> count = ParseUint64(word);
    if (count && *count <= UINT32_MAX) return *count;
    in_.Fail(fmt::format("{} must be a count, not {}", what, Quoted(word)));
    return 0;
  }

  Condition Between(size_t field) {
    const bool min_open = in_.Accept("(");
    const double min = Number();
    if (!min_open && in_.Sees("]"))
      return {.kind = Kind::kRange, .field = field, .range = {min, min}};
    const bool max_open = in_.Accept("(");
    const double max = Number();
    return {.kind = Kind::kRange, .field = field, .range = RangeOf(min, min_open, max, max_open)};
  }

  Condition Comparison(size_t field) {
    for (const std::string_view sign : {"==", "!=", "<=", ">=", "<", ">"}) {
      if (!in_.Accept(sign)) continue;
      const double number = Number();
      const Range range = RangeOf(sign[0] == '<' ? -kInfinity : number, sign == ">",
                                  sign[0] == '>' ? kInfinity : number, sign == "<");
      const Condition condition{.kind = Kind::kRange, .field = field, .range = range};
      return sign == "!=" ? Negated(condition) : condition;
    }
    in_.Expect(":");
    return {};
  }

  Condition Circle(size_t field) {
    Condition circle{.kind = Kind::kCircle, .field = field};
    circle.center.longitude = Number();
    circle.center.latitude = Number();
    const double radius = Number();
    const std::optional<double> unit = MetersPer(Word());
    if (!unit) in_.Fail("expected the unit m, km, mi or ft");
    if (!circle.center.IsValid() || radius < 0) Refuse("Invalid longitude, latitude or radius");
    circle.radius_m = radius * unit.value_or(0);
    return circle;
  }

  Condition Tags(size_t field) {
    Condition condition{.kind = Kind::kTags, .field = field};
    do {
      TagPattern& tag = condition.tags.emplace_back(Tag());
      tag_bytes_ += tag.text.size();
      if (tag_bytes_ > kTagBytesMax) Refuse("The tags of the query have more than 1 MB");
      if (!definition_.fields[field].case_sensitive) tag.text = text::Folded(tag.text);
      if (tag.text.empty() && !definition_.fields[field].index_empty) {
        Refuse("An empty tag needs a field that is defined with INDEXEMPTY");
      }
    } while (in_.Accept("|"));
    return condition;
  }

  TagPattern Tag() {
    using Match = TagPattern::Kind;
    const bool any_before = in_.Accept("*");
    TagPattern tag;
    if (in_.Sees("$")) {
      tag.text = in_.Param();
    } else if (in_.Sees("\"") || in_.Sees("'")) {
      tag.text = in_.QuotedText();
    } else if (in_.Sees("w'")) {
      return {Match::kWildcard, words_.ReadWildcard()};
    } else {
      tag.text = BareTag();
    }
    const bool any_after = in_.Accept("*");
    if (any_before) tag.kind = any_after ? Match::kInfix : Match::kSuffix;
    if (!any_before && any_after) tag.kind = Match::kPrefix;
    return tag;
  }

  // Reads up to '|', '}' or '*'. Blanks at the end count only if they are escaped.
  std::string BareTag() {
    const std::string_view rest = in_.rest();
    std::string text;
    size_t kept = 0;
    size_t at = 0;
    for (; at < rest.size() && rest[at] != '|' && rest[at] != '}' && rest[at] != '*'; ++at) {
      const bool escaped = rest[at] == '\\' && at + 1 < rest.size();
      if (escaped) ++at;
      text += rest[at];
      if (escaped || !IsBlank(rest[at])) kept = text.size();
    }
    in_.Skip(at);
    if (kept == 0) in_.Fail("expected a tag");
    text.resize(kept);
    return text;
  }

  // Adds a clause with the vector that comes next.
  VectorClause& AddClause(size_t field) {
    const VectorOptions& options = definition_.fields[field].vector;
    if (query_.vectors.size() == kVectorClausesMax) in_.Fail("the query has too many vectors");
    VectorClause& clause = query_.vectors.emplace_back();
    clause = {.field = field, .ef = options.ef_runtime, .epsilon = options.epsilon};
    const std::string_view blob = in_.Param();
    const VectorSpace space = options.space();
    if (std::optional<std::string> stored = space.FromBlob(blob)) {
      clause.vector = *std::move(stored);
    } else if (blob.size() == space.blob_bytes()) {
      Refuse("The query vector has an element that is not a finite number");
    } else {
      Refuse(
          fmt::format("Error parsing vector similarity query: query vector blob size ({}) does "
                      "not match index's expected size ({}).",
                      blob.size(), space.blob_bytes()));
    }
    return clause;
  }

  Condition Near(size_t field) {
    if (!in_.AcceptKeyword("vector_range")) in_.Fail("expected VECTOR_RANGE");
    const double radius = Number();
    AddClause(field).radius = radius;
    return {.kind = Kind::kNear, .field = field, .clause = query_.vectors.size() - 1};
  }

  void Knn() {
    in_.Expect("[");
    if (!in_.AcceptKeyword("knn")) in_.Fail("expected KNN");
    const size_t k = ToCount(Word(), "K");
    const size_t field = FieldName();
    const Field& named = definition_.fields[field];
    if (named.type != FieldType::kVector) return Refuse("KNN needs a VECTOR field");
    VectorClause& clause = AddClause(field);
    clause.k = k;
    clause.alias = "__" + named.name + "_score";
    query_.knn = true;
    while (!in_.AtEnd() && !in_.Sees("]")) {
      const std::string option = in_.Name();
      SetOption(option, Word(), &clause);
    }
    in_.Expect("]");
    Attributes({.clause = &clause});
  }

  void Attributes(const Subject& subject) {
    if (!in_.Sees("=>") || !Trimmed(in_.rest().substr(2)).starts_with('{')) return;
    in_.Expect("=>");
    in_.Expect("{");
    text::Nearness nearness;
    if (subject.condition != nullptr) nearness = subject.condition->nearness.value_or(nearness);
    while (in_.Accept("$")) {
      const std::string option = in_.Name();
      in_.Expect(":");
      const std::string_view value = Word();
      if (!SetTextOption(option, value, subject, &nearness))
        SetOption(option, value, subject.clause);
      in_.Accept(";");
    }
    in_.Expect("}");
    if (!nearness.in_order && nearness.slop == UINT32_MAX) return;
    subject.condition->nearness.reset();
    SetNearnessOfGroups(*subject.condition, nearness);
  }

  // A clause without words adds nothing to a score, which is right for a weight of 0. 1 is the default.
  void CheckWeightWithoutWords(std::string_view value) {
    if (const double weight = ToNumber(value); weight == 0 || weight == 1) return;
    Refuse(
        "$weight needs a clause with words, because only words score: leave it out, or rank with "
        "APPLY and SORTBY");
  }

  bool ToFlag(std::string_view word) {
    if (!WordIs(word, "true") && !WordIs(word, "false")) in_.Fail("expected true or false");
    return WordIs(word, "true");
  }

  // Returns false if the option is not about text.
  bool SetTextOption(const std::string& option, std::string_view value, const Subject& subject,
                     text::Nearness* nearness) {
    if (subject.condition == nullptr) return false;
    if (WordIs(option, "weight")) {
      const double weight = ToNumber(value);
      if (!subject.has_text) CheckWeightWithoutWords(value);
      for (text::Term& term : TermsFrom(subject.first_term)) {
        term.weight *= weight;
        if (!(weight >= 0 && term.weight <= kTermWeightMax)) Refuse("$weight is out of range");
      }
    } else if (WordIs(option, "slop")) {
      nearness->slop = static_cast<uint32_t>(ToCount(value, "$slop"));
    } else if (WordIs(option, "inorder")) {
      nearness->in_order = ToFlag(value);
    } else if (WordIs(option, "phonetic")) {
      if (ToFlag(value)) Refuse("$phonetic is not supported: use a fuzzy word such as %word%");
    } else {
      return false;
    }
    return true;
  }

  void SetOption(const std::string& option, std::string_view value, VectorClause* clause) {
    if (value.empty()) return in_.Fail("expected an option and its value");
    if (WordIs(option, "weight")) return CheckWeightWithoutWords(value);
    if (clause == nullptr) return in_.Fail("unknown attribute " + Quoted(option));
    if (WordIs(option, "as") || WordIs(option, "yield_distance_as")) {
      if (definition_.FindField(value))
        Refuse("Property " + Quoted(value) + " already exists in schema");
      clause->alias = value;
    } else if (WordIs(option, "ef_runtime") || WordIs(option, "search_window_size")) {
      clause->ef = ToCount(value, "EF_RUNTIME");
    } else if (WordIs(option, "epsilon")) {
      clause->epsilon = std::max(ToNumber(value), 0.0);
    } else if (WordIs(option, "hybrid_policy")) {
      clause->exact = WordIs(value, "adhoc_bf");
      if (!clause->exact && !WordIs(value, "batches")) in_.Fail("expected ADHOC_BF or BATCHES");
    } else if (WordIs(option, "batch_size") || WordIs(option, "shard_k_ratio")) {
      query_.inexact.Add(Inexact::kBatches);
    } else if (WordIs(option, "use_search_history") || WordIs(option, "search_buffer_capacity")) {
      query_.inexact.Add(Inexact::kVamanaOption);
    } else {
      in_.Fail("unknown option " + Quoted(option));
    }
  }

  Scanner in_;
  const Definition& definition_;
  const WordOptions& options_;
  Query query_;
  WordReader words_;
  std::optional<size_t> group_field_;
  size_t tag_bytes_ = 0;
  size_t texts_read_ = 0;
  int depth_ = 0;
};

std::string DescribedTerm(const text::Term& term, const Definition& definition) {
  std::vector<std::string_view> fields;
  for (size_t i = 0; i < definition.fields.size(); ++i) {
    if (term.fields[i]) fields.push_back(definition.fields[i].name);
  }
  const std::string weight = term.weight == 1 ? "" : fmt::format(" weight {}", term.weight);
  return fmt::format("TEXT @{} {{{}}}{}", fmt::join(fields, "|"), term.Describe(), weight);
}

std::string DescribedNearness(std::optional<text::Nearness> nearness) {
  if (!nearness) return "";
  const std::string slop =
      nearness->slop == UINT32_MAX ? "" : fmt::format("SLOP {} ", nearness->slop);
  return nearness->in_order ? slop + "INORDER " : slop;
}

std::string Described(const Condition& condition, const Query& query,
                      const Definition& definition) {
  using Kind = Condition::Kind;
  const std::string& field = definition.fields[condition.field].name;
  switch (condition.kind) {
    case Kind::kAll:
      return "<WILDCARD>";
    case Kind::kNothing:
      return "<EMPTY>";
    case Kind::kTerm:
      return DescribedTerm(query.terms[condition.term], definition);
    case Kind::kOptional:
      return "OPTIONAL {";
    case Kind::kAnd:
      return "INTERSECT " + DescribedNearness(condition.nearness) + "{";
    case Kind::kOr:
      return "UNION {";
    case Kind::kNot:
      return "NOT {";
    case Kind::kRange:
      return fmt::format("NUMERIC {{{} <= @{} <= {}}}", condition.range.min, field,
                         condition.range.max);
    case Kind::kCircle:
      return fmt::format("GEO @{} {{{},{} --> {} m}}", field, condition.center.longitude,
                         condition.center.latitude, condition.radius_m);
    case Kind::kNear:
      return fmt::format("VECTOR_RANGE @{} {{{}}}", field, query.vectors[condition.clause].radius);
    case Kind::kMissing:
      return fmt::format("ISMISSING {{@{}}}", field);
    case Kind::kTags:
      break;
  }
  std::vector<std::string> tags;
  for (const TagPattern& tag : condition.tags) {
    using Match = TagPattern::Kind;
    const bool before = tag.kind == Match::kSuffix || tag.kind == Match::kInfix;
    const bool after = tag.kind == Match::kPrefix || tag.kind == Match::kInfix;
    tags.push_back(tag.kind == Match::kWildcard
                       ? fmt::format("w'{}'", tag.text)
                       : fmt::format("{}{}{}", before ? "*" : "", tag.text, after ? "*" : ""));
  }
  return fmt::format("TAG @{} {{{}}}", field, fmt::join(tags, " | "));
}

void AppendLines(const Condition& condition, const Query& query, const Definition& definition,
                 size_t indent, std::string* out) {
  *out += std::string(indent, ' ') + Described(condition, query, definition) + "\n";
  for (const Condition& child : condition.children) {
    AppendLines(child, query, definition, indent + 2, out);
  }
  if (!condition.children.empty()) *out += std::string(indent, ' ') + "}\n";
}

}  // namespace

void Condition::Add(Condition child) {
  if (child.kind == Kind::kNothing) return;
  if (child.kind != kind || child.nearness) return children.push_back(std::move(child));
  for (Condition& grandchild : child.children) children.push_back(std::move(grandchild));
}

Condition Condition::Simplified() && {
  if (children.empty()) return {.kind = Kind::kNothing};
  return std::move(children.size() == 1 ? children[0] : *this);
}

std::optional<size_t> Query::FindAlias(std::string_view name) const {
  for (size_t i = vectors.size(); i-- > 0;) {
    if (!name.empty() && vectors[i].alias == name) return i;
  }
  return std::nullopt;
}

size_t Query::FieldsNeeded() const {
  size_t last = LastFieldOf(filter);
  for (const VectorClause& clause : vectors) last = std::max(last, clause.field);
  text::FieldSet with_words;
  for (const text::Term& term : terms) with_words |= term.fields;
  while ((with_words >> (last + 1)).any()) ++last;
  return last + 1;
}

absl::StatusOr<Query> ParseQuery(std::string_view text, const Definition& definition,
                                 const Params& params, const WordOptions& options) {
  return QueryParser(text, definition, params, options).Parse();
}

std::string Explain(const Query& query, const Definition& definition) {
  std::string lines;
  AppendLines(query.filter, query, definition, query.knn ? 2 : 0, &lines);
  if (!query.knn) return lines;
  const VectorClause& knn = query.vectors.back();
  return fmt::format("KNN {} @{} AS {} {{\n{}}}\n", knn.k, definition.fields[knn.field].name,
                     knn.alias, lines);
}

}  // namespace norn::search
