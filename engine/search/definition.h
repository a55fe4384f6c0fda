#pragma once
// Definition: what FT.CREATE says about an index.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/command/inexact_arguments.h"
#include "engine/search/base/shared_list.h"
#include "engine/search/expression.h"
#include "engine/search/text/options.h"
#include "engine/search/text/synonyms.h"
#include "engine/search/vectors/vector_index.h"

namespace norn::search {

enum class FieldType : uint8_t { kTag, kNumeric, kGeo, kVector, kText };
inline constexpr std::string_view kFieldTypeNames[] = {"TAG", "NUMERIC", "GEO", "VECTOR", "TEXT"};

struct Field {
  // Whether queries search its words.
  bool has_words() const { return type == FieldType::kText && !no_index; }
  // Whether it has a text that it sorts and groups by without its letter case.
  bool sorts_folded() const {
    return sortable && !unnormalized && !case_sensitive &&
           (type == FieldType::kTag || type == FieldType::kText);
  }

  std::string identifier;  // a hash's field, or a JSON path
  std::string name;        // in queries
  FieldType type = FieldType::kTag;
  bool sortable = false;
  bool unnormalized = false;  // UNF: sorts with its letter case
  bool no_index = false;
  bool index_empty = false;
  bool index_missing = false;
  bool case_sensitive = false;
  bool suffix_trie = false;
  bool no_stem = false;
  double weight = 1;
  std::optional<char> separator;
  VectorOptions vector;
};

struct Definition {
  std::string name;
  bool json = false;
  std::vector<std::string> prefixes;  // at least one; "" covers all keys
  std::string filter_text;
  std::optional<Expression> filter;
  std::vector<std::string> filter_properties;  // what the filter's row holds
  double score = 1;                            // of a document without one of its own
  std::string score_field;                     // an identifier; "": none
  bool skip_initial_scan = false;
  std::string language = "english";
  std::string language_field;
  std::optional<std::vector<std::string>> stop_words;
  std::optional<std::string> punctuation;
  bool no_stem = false;
  text::IndexOptions text;  // follows from the above
  text::Synonyms synonyms;
  std::vector<Field> fields;
  InexactSet inexact;  // of the last FT.CREATE or FT.ALTER
  // The portable arguments (args.h) of an FT.CREATE that makes this definition, from the name on. Snapshots store them. Later commands only append:
  // FT.ALTER its fields, and FT.SYNUPDATE an item "__SYNONYMS group count term...".
  SharedList<std::string> args;

  bool Covers(std::string_view key) const;
  std::optional<size_t> FindField(std::string_view field_name) const;
  // Returns the fields whose words queries search.
  text::FieldSet TextFields() const;
};

// Parses the arguments of FT.CREATE, from the name on.
absl::StatusOr<Definition> ParseDefinition(std::span<const std::string_view> args);
// Returns the definition with the fields that `args` describe appended.
absl::StatusOr<Definition> WithFields(const Definition& definition,
                                      std::span<const std::string_view> args);
// Returns the definition with the terms added to a group of synonyms.
absl::StatusOr<Definition> WithSynonyms(Definition definition, std::string_view group,
                                        std::span<const std::string_view> terms);

}  // namespace norn::search
