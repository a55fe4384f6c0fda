#include "engine/search/definition.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <set>

#include "engine/base/words.h"
#include "engine/search/args.h"
#include "engine/search/text/analyzer.h"

namespace norn::search {
namespace {

constexpr size_t kSynonymsMax = 20'000;
constexpr double kFieldWeightMax = 10'000;
constexpr size_t kPrefixesMax = 256;
constexpr int64_t kDimensionsMax = 32768;
constexpr int64_t kLinksMax = 512;
constexpr int64_t kEfConstructionMax = 4096;
constexpr int64_t kEfRuntimeMax = 1'000'000;

enum class Compression : uint8_t { kNone, kSq8, kSq4 };

template <typename Enum>
Enum ParseChoice(Args& args, std::string_view what, std::span<const std::string_view> names) {
  const std::string_view given = args.Text(what);
  for (size_t i = 0; i < names.size(); ++i) {
    if (WordIs(given, Lower(names[i]))) return static_cast<Enum>(i);
  }
  args.Fail(
      fmt::format("{} must be one of {}, not {}", what, fmt::join(names, ", "), Quoted(given)));
  return Enum();
}

enum class Algorithm : uint8_t { kFlat, kHnsw, kVamana };

// Returns false if the next argument is no option of a graph.
bool ParseGraphOption(Args& args, VectorOptions& options) {
  if (args.Accept("m")) {
    options.m = static_cast<uint32_t>(args.Integer("M", 2, kLinksMax));
  } else if (args.Accept("ef_construction")) {
    options.ef_construction =
        static_cast<uint32_t>(args.Integer("EF_CONSTRUCTION", 1, kEfConstructionMax));
  } else if (args.Accept("ef_runtime")) {
    options.ef_runtime = static_cast<uint32_t>(args.Integer("EF_RUNTIME", 1, kEfRuntimeMax));
  } else if (args.Accept("epsilon")) {
    options.epsilon = args.Number("EPSILON");
    if (options.epsilon < 0) args.Fail("EPSILON must not be negative");
  } else {
    return false;
  }
  if (!options.hnsw) args.inexact().Add(Inexact::kGraphOptionOfFlat);
  return true;
}

// Reads an option of SVS-VAMANA as its counterpart in HNSW. Returns false if the next argument is none.
bool ParseVamanaOption(Args& args, VectorOptions& options) {
  constexpr std::string_view kCompressions[] = {"LVQ8",   "LVQ4",       "LVQ4x4",
                                                "LVQ4x8", "LeanVec4x8", "LeanVec8x8"};
  const auto size = [&](std::string_view what, int64_t max) {
    return static_cast<uint32_t>(std::min(args.Integer(what, 1, INT32_MAX), max));
  };
  if (args.Accept("graph_max_degree")) {
    options.m = std::max(size("GRAPH_MAX_DEGREE", 2 * kLinksMax) / 2, 2u);
  } else if (args.Accept("construction_window_size")) {
    options.ef_construction = size("CONSTRUCTION_WINDOW_SIZE", kEfConstructionMax);
  } else if (args.Accept("search_window_size")) {
    options.ef_runtime = size("SEARCH_WINDOW_SIZE", kEfRuntimeMax);
  } else if (args.AcceptInexact("compression", Inexact::kVamanaOption)) {
    ParseChoice<uint8_t>(args, "COMPRESSION", kCompressions);
  } else if (args.AcceptInexact("training_threshold", Inexact::kVamanaOption) ||
             args.AcceptInexact("reduce", Inexact::kVamanaOption)) {
    args.Integer("TRAINING_THRESHOLD or REDUCE", 0, INT64_MAX);
  } else {
    return false;
  }
  return true;
}

std::vector<std::string> ArgsOfHnsw(const VectorOptions& options) {
  return {"HNSW",
          "14",
          "TYPE",
          std::string(kElementNames[static_cast<size_t>(options.element)]),
          "DIM",
          std::to_string(options.dimensions),
          "DISTANCE_METRIC",
          std::string(kMetricNames[static_cast<size_t>(options.metric)]),
          "M",
          std::to_string(options.m),
          "EF_CONSTRUCTION",
          std::to_string(options.ef_construction),
          "EF_RUNTIME",
          std::to_string(options.ef_runtime),
          "EPSILON",
          fmt::format("{}", options.epsilon)};
}

VectorOptions ParseVectorOptions(Args& outer) {
  constexpr std::string_view kAlgorithms[] = {"FLAT", "HNSW", "SVS-VAMANA"};
  const size_t begin = outer.position();
  const auto algorithm = ParseChoice<Algorithm>(outer, "The vector algorithm", kAlgorithms);
  VectorOptions options{.hnsw = algorithm != Algorithm::kFlat};
  Args args(outer.Counted("VECTOR"));
  bool has_type = false;
  bool has_metric = false;
  std::optional<Compression> compression;
  while (!args.done()) {
    if (algorithm == Algorithm::kVamana && ParseVamanaOption(args, options)) continue;
    if (args.Accept("type")) {
      options.element = ParseChoice<Element>(args, "TYPE", kElementNames);
      has_type = true;
    } else if (args.Accept("distance_metric")) {
      options.metric = ParseChoice<Metric>(args, "DISTANCE_METRIC", kMetricNames);
      has_metric = true;
    } else if (args.Accept("dim")) {
      options.dimensions = static_cast<uint32_t>(args.Integer("DIM", 1, kDimensionsMax));
    } else if (args.AcceptInexact("initial_cap", Inexact::kCapacity) ||
               args.AcceptInexact("block_size", Inexact::kCapacity)) {
      args.Integer("INITIAL_CAP or BLOCK_SIZE", 0, INT64_MAX);
    } else if (args.Accept("compression")) {
      constexpr std::string_view kCompressions[] = {"NONE", "SQ8", "SQ4"};
      compression = ParseChoice<Compression>(args, "COMPRESSION", kCompressions);
    } else if (!ParseGraphOption(args, options)) {
      args.FailUnknown();
    }
  }
  if (!has_type || !has_metric || options.dimensions == 0) {
    args.Fail("A vector field needs TYPE, DIM and DISTANCE_METRIC");
  }
  if (compression == Compression::kSq4 && !options.has_bytes()) {
    args.Fail("COMPRESSION SQ4 needs TYPE INT8 or UINT8");
  }
  const VectorSpace space = options.space();
  options.compact =
      compression ? *compression == (options.has_bytes() ? Compression::kSq4 : Compression::kSq8)
                  : space.Compact().stored_bytes() < space.stored_bytes();
  if (options.element == Element::kFloat64) args.inexact().Add(Inexact::kFloat64);
  if (algorithm == Algorithm::kVamana) {
    args.inexact().Add(Inexact::kVamana);
    outer.Rewrite(begin, outer.position(), ArgsOfHnsw(options));
  }
  outer.Merge(args);
  return options;
}

// Returns false if the next argument is no option of this field.
bool ParseFieldOption(Args& args, Field& field) {
  const bool tag = field.type == FieldType::kTag;
  const bool text = field.type == FieldType::kText;
  const auto flag = [&](std::string_view keyword, bool& value) {
    const bool given = args.Accept(keyword);
    value |= given;
    return given;
  };
  if (tag && args.Accept("separator")) {
    const std::string_view separator = args.Text("SEPARATOR");
    if (separator.size() != 1) args.Fail("SEPARATOR must be one character");
    field.separator = separator.empty() ? ',' : separator[0];
    return true;
  }
  if (text && args.Accept("weight")) {
    field.weight = args.Number("WEIGHT");
    if (field.weight < 0 || field.weight > kFieldWeightMax) {
      args.Fail(fmt::format("WEIGHT must be from 0 to {}", kFieldWeightMax));
    }
    return true;
  }
  if (const size_t begin = args.position();
      text && args.AcceptInexact("phonetic", Inexact::kPhonetic)) {
    constexpr std::string_view kMatchers[] = {"dm:en", "dm:fr", "dm:pt", "dm:es"};
    ParseChoice<uint8_t>(args, "PHONETIC", kMatchers);
    args.Rewrite(begin, args.position(), {});
    return true;
  }
  return flag("sortable", field.sortable) || flag("unf", field.unnormalized) ||
         flag("noindex", field.no_index) || flag("indexmissing", field.index_missing) ||
         (tag && flag("casesensitive", field.case_sensitive)) ||
         (text && (flag("nostem", field.no_stem) || args.Accept("nosuffixtrie"))) ||
         ((tag || text) &&
          (flag("indexempty", field.index_empty) || flag("withsuffixtrie", field.suffix_trie)));
}

// The names of the fields that have been parsed.
using FieldNames = std::set<std::string>;

void ParseField(Args& args, Definition& definition, FieldNames& names) {
  Field field;
  field.identifier = args.Text("the field");
  field.name = args.Accept("as") ? std::string(args.Text("AS")) : field.identifier;
  field.type =
      ParseChoice<FieldType>(args, "The type of field " + Quoted(field.name), kFieldTypeNames);
  if (field.type == FieldType::kVector) field.vector = ParseVectorOptions(args);
  if (field.type == FieldType::kTag && !definition.json) field.separator = ',';
  if (field.type == FieldType::kText) field.no_stem = definition.no_stem;
  while (ParseFieldOption(args, field)) {
  }
  if (field.type == FieldType::kTag && field.suffix_trie)
    args.inexact().Add(Inexact::kTagSuffixTrie);
  // As in Redis, only the texts of hashes are normalized.
  field.unnormalized |= field.sortable && (definition.json || field.type == FieldType::kNumeric);
  if (!names.insert(field.name).second) args.Fail("Duplicate field in schema - " + field.name);
  if (definition.fields.size() == text::kFieldsMax) {
    args.Fail(fmt::format("An index has at most {} fields", text::kFieldsMax));
  }
  definition.fields.push_back(std::move(field));
}

// Returns the terms that the group did not have.
std::vector<std::string_view> AddSynonyms(Args& args, Definition& definition,
                                          std::string_view group,
                                          std::span<const std::string_view> terms) {
  std::vector<std::string_view> added;
  for (const std::string_view term : terms) {
    if (term.empty() || std::max(term.size(), group.size()) > text::kWordBytesMax) {
      args.Fail(fmt::format("A synonym and its group have 1 to {} bytes", text::kWordBytesMax));
    } else if (definition.synonyms.Add(group, term)) {
      added.push_back(term);
    }
    if (definition.synonyms.size() > kSynonymsMax) {
      args.Fail(fmt::format("An index has at most {} synonyms", kSynonymsMax));
    }
    if (!args.status().ok()) break;
  }
  return added;
}

void ParseSchemaItem(Args& args, Definition& definition, FieldNames& names) {
  if (!args.Accept("__synonyms")) return ParseField(args, definition, names);
  const std::string_view group = args.Text("the group of synonyms");
  AddSynonyms(args, definition, group, args.Counted("__SYNONYMS"));
}

// Unicode alone decides which characters beyond ASCII separate words.
bool CanAllSeparate(std::string_view characters) {
  while (!characters.empty()) {
    const text::Char next = text::FirstChar(characters);
    if (next.code >= 0x80 && text::ClassOf(next.code) != text::CharClass::kSeparator) return false;
    characters.remove_prefix(next.bytes);
  }
  return true;
}

// Returns false if the next argument is no option about text.
bool ParseTextOption(Args& args, Definition& definition) {
  if (args.Accept("language")) {
    definition.language = Lower(args.Text("LANGUAGE"));
    if (!text::FindLanguage(definition.language)) {
      args.Fail("Invalid language " + Quoted(definition.language));
    }
  } else if (args.Accept("language_field")) {
    definition.language_field = args.Text("LANGUAGE_FIELD");
  } else if (args.Accept("stopwords")) {
    const std::span<const std::string_view> words = args.Counted("STOPWORDS");
    definition.stop_words.emplace(words.begin(), words.end());
  } else if (args.Accept("nostopwords")) {
    definition.stop_words.emplace();
  } else if (args.Accept("minstemsize")) {
    definition.text.stem_chars_min = static_cast<size_t>(args.Integer("MINSTEMSIZE", 0, INT32_MAX));
  } else if (args.Accept("punctuation")) {
    definition.punctuation = args.Text("PUNCTUATION");
    if (!CanAllSeparate(*definition.punctuation)) args.inexact().Add(Inexact::kPunctuation);
  } else if (args.Accept("nostem")) {
    definition.no_stem = true;
  } else if (args.Accept("nooffsets") || args.Accept("nohl") || args.Accept("nofields") ||
             args.Accept("nofreqs")) {
    args.inexact().Add(Inexact::kSavesMemory);
  } else {
    return args.Accept("withoffsets") || args.Accept("maxtextfields");  // every index is so
  }
  return true;
}

void ParseIndexOption(Args& args, Definition& definition) {
  constexpr std::string_view kKeyTypes[] = {"HASH", "JSON"};
  if (args.Accept("on")) {
    definition.json = ParseChoice<bool>(args, "ON", kKeyTypes);
  } else if (args.Accept("prefix")) {
    for (const std::string_view prefix : args.Counted("PREFIX")) {
      definition.prefixes.emplace_back(prefix);
    }
    if (definition.prefixes.size() > kPrefixesMax) {
      args.Fail(fmt::format("An index has at most {} prefixes", kPrefixesMax));
    }
  } else if (args.Accept("filter")) {
    definition.filter_text = args.Text("FILTER");
  } else if (args.Accept("score")) {
    definition.score = args.Number("SCORE");
    if (definition.score < 0 || std::isinf(definition.score)) {
      args.Fail("SCORE must be finite and not negative");
    }
  } else if (args.Accept("score_field")) {
    definition.score_field = args.Text("SCORE_FIELD");
  } else if (args.AcceptInexact("skipinitialscan", Inexact::kSkipScan)) {
    definition.skip_initial_scan = true;
  } else if (args.Accept("temporary") || args.Accept("payload_field")) {
    args.Fail("TEMPORARY and PAYLOAD_FIELD are not supported");
  } else if (!ParseTextOption(args, definition)) {
    args.FailUnknown();
  }
}

absl::Status CompileFilter(Definition& definition) {
  if (definition.filter_text.empty()) return absl::OkStatus();
  absl::StatusOr<Expression> filter =
      Expression::Parse(definition.filter_text, {}, [&](std::string_view name) {
        definition.filter_properties.emplace_back(name);
        return std::optional(definition.filter_properties.size() - 1);
      });
  if (!filter.ok()) return filter.status();
  definition.filter = *std::move(filter);
  return absl::OkStatus();
}

}  // namespace

bool Definition::Covers(std::string_view key) const {
  return std::any_of(prefixes.begin(), prefixes.end(),
                     [&](const std::string& prefix) { return key.starts_with(prefix); });
}

std::optional<size_t> Definition::FindField(std::string_view field_name) const {
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].name == field_name) return i;
  }
  return std::nullopt;
}

text::FieldSet Definition::TextFields() const {
  text::FieldSet set;
  for (size_t i = 0; i < fields.size(); ++i) set[i] = fields[i].has_words();
  return set;
}

absl::StatusOr<Definition> ParseDefinition(std::span<const std::string_view> all) {
  Args args(all);
  Definition definition;
  definition.name = args.Text("the index name");
  while (!args.done() && !args.Accept("schema")) ParseIndexOption(args, definition);
  for (FieldNames names; !args.done();) ParseSchemaItem(args, definition, names);
  if (definition.fields.empty()) args.Fail("An index needs SCHEMA and at least one field");
  if (!args.status().ok()) return args.status();
  if (absl::Status status = CompileFilter(definition); !status.ok()) return status;
  if (definition.prefixes.empty()) definition.prefixes.emplace_back();
  definition.text.language = *text::FindLanguage(definition.language);
  definition.text.analyzer =
      std::make_shared<const text::Analyzer>(definition.punctuation, definition.stop_words);
  definition.synonyms.Seal();
  definition.args.Append(args.Portable());
  definition.inexact = args.inexact();
  return definition;
}

absl::StatusOr<Definition> WithFields(const Definition& definition,
                                      std::span<const std::string_view> added) {
  Definition alone = definition;
  FieldNames names;
  for (const Field& field : definition.fields) names.insert(field.name);
  Args args(added);
  while (!args.done()) ParseField(args, alone, names);
  if (!args.status().ok()) return args.status();
  // A restart parses all arguments in one go, where a field named like an option would change the field before it.
  const std::vector<std::string> before = definition.args.ToVector();
  std::vector<std::string_view> all(before.begin(), before.end());
  all.insert(all.end(), added.begin(), added.end());
  absl::StatusOr<Definition> joined = ParseDefinition(all);
  const size_t first = definition.fields.size();
  if (joined.ok() && joined->fields.size() == alone.fields.size() && first < alone.fields.size() &&
      joined->fields[first].identifier == alone.fields[first].identifier) {
    joined->inexact = args.inexact();
    return joined;
  }
  return absl::InvalidArgumentError("SCHEMA ADD needs a field whose name is not that of an option");
}

absl::StatusOr<Definition> WithSynonyms(Definition definition, std::string_view group,
                                        std::span<const std::string_view> terms) {
  Args errors({});
  const std::vector<std::string_view> added = AddSynonyms(errors, definition, group, terms);
  if (!errors.status().ok()) return errors.status();
  if (added.empty()) return definition;
  definition.synonyms.Seal();
  std::vector<std::string> args = {"__SYNONYMS", std::string(group), std::to_string(added.size())};
  args.insert(args.end(), added.begin(), added.end());
  definition.args.Append(std::move(args));
  return definition;
}

}  // namespace norn::search
