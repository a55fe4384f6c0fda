#pragma once
// Query: a parsed query string of dialect 2.
//
//   query  = or [ "=>" "[" "KNN" k "@" field "$" vector { option value } "]" [ attributes ] ]
//   or     = and { "|" and }              and = not { not }              not = { "-" | "~" } atom [ attributes ]
//   atom   = "*" | "(" or ")" | text | "@" field { "|" field } ":" not | "ismissing(@" field ")" | "@" field comparison number
//          | "@" field ":" ( "{" tag { "|" tag } "}" | "[" range | circle | "VECTOR_RANGE" radius "$" vector "]" )
//          | "@" field ":(" or ")", where values need no field name
//   text   = [ "*" ] words [ "*" ] | '"' words '"' | "%" word "%" (up to three on each side) | "w'" wildcard "'"
//   attributes = "=>" "{" { "$" name ":" value ";" } "}"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/search/definition.h"
#include "engine/search/point.h"
#include "engine/search/scanner.h"
#include "engine/search/tag_index.h"
#include "engine/search/text/clause.h"
#include "engine/search/text/term.h"

namespace norn::search {

// A vector of the query, for KNN or VECTOR_RANGE.
struct VectorClause {
  size_t field = 0;
  std::string vector = {};  // in its stored form
  std::string alias = {};   // under which results have their distance; "": they do not
  size_t k = 0;
  size_t ef = 0;
  bool exact = false;
  double radius = 0;
  double epsilon = 0;
};

struct Condition {
  enum class Kind : uint8_t {
    kAll,
    kNothing,  // is left of stop words
    kAnd,
    kOr,
    kNot,
    kOptional,
    kRange,
    kTags,
    kCircle,
    kNear,
    kMissing,
    kTerm,
  };

  // Both require kAnd or kOr. Add drops kNothing, and takes over the children of a list of the same kind.
  void Add(Condition child);
  // Returns kNothing for no children, and an only child itself.
  Condition Simplified() &&;

  Kind kind = Kind::kAll;
  size_t field = 0;
  std::vector<Condition> children = {};
  Range range = {};
  std::vector<TagPattern> tags = {};
  Point center = {};
  double radius_m = 0;
  size_t clause = 0;                            // of kNear, in Query::vectors
  size_t term = 0;                              // of kTerm, in Query::terms
  std::optional<text::Nearness> nearness = {};  // of kAnd
};

struct Query {
  Condition filter;
  std::vector<VectorClause> vectors;
  std::vector<text::Term> terms;
  bool knn = false;  // then the last of `vectors` is its clause
  InexactSet inexact;

  // Returns the clause whose distance has this name.
  std::optional<size_t> FindAlias(std::string_view name) const;
  // Returns the number of the definition's fields up to the last one that the query reads, at least 1.
  size_t FieldsNeeded() const;
};

// The options of a command that decide how its words are read.
struct WordOptions {
  bool verbatim = false;  // no stems and no synonyms
  // EXPANDER chooses one of these two.
  bool stems = true;
  bool synonyms = true;
  bool keeps_stop_words = false;
  std::optional<text::Language> language = {};
  std::optional<text::FieldSet> fields = {};
  std::optional<text::Nearness> nearness = {};  // of every intersection without one of its own
};

// InvalidArgument: the text is wrong, or does not fit the definition.
absl::StatusOr<Query> ParseQuery(std::string_view text, const Definition& definition,
                                 const Params& params, const WordOptions& options = {});

// Describes the query, one condition a line.
std::string Explain(const Query& query, const Definition& definition);

}  // namespace norn::search
