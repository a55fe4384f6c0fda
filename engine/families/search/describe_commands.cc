// FT.INFO, FT._LIST, FT.ALIASLIST, FT._ALIASLIST and FT.SYNDUMP. Some clients read FT.INFO by position, so the order of a definition and of an attribute is fixed.

#include <fmt/format.h>

#include <utility>

#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/families/cluster_links.h"
#include "engine/families/search/index_figures.h"
#include "engine/families/search/query_run.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"

namespace norn::handlers {
namespace {

// Writes pairs whose number is not known ahead, as a map or as a flat array.
class InfoPairs {
 public:
  explicit InfoPairs(CommandContext& c)
      : reply_(c.reply), as_map_(WantsRedisResp3(c)), begun_(c.reply.BeginDeferred()) {}

  // The value follows.
  void Name(std::string_view name) {
    reply_.Simple(name);
    elements_ += 2;
  }
  void Text(std::string_view name, std::string_view text) {
    Name(name);
    reply_.Bulk(text);
  }
  void Count(std::string_view name, uint64_t count) {
    Name(name);
    reply_.Integer(static_cast<int64_t>(count));
  }
  void Real(std::string_view name, double number) {
    Name(name);
    as_map_ ? reply_.Double(number) : reply_.Bulk(DoubleText(number).view());
  }
  void List(std::string_view name, const std::vector<std::string>& texts) {
    Name(name);
    reply_.Array(texts.size());
    for (const std::string& text : texts) reply_.Bulk(text);
  }
  // In a flat array they stand alone.
  void Flags(const std::vector<std::string>& flags) {
    if (as_map_) return List("flags", flags);
    for (const std::string& flag : flags) reply_.Simple(flag);
    elements_ += flags.size();
  }
  void End() {
    as_map_ ? reply_.EndMap(begun_, elements_ / 2) : reply_.EndArray(begun_, elements_);
  }

 private:
  ReplyWriter& reply_;
  const bool as_map_;
  const ReplyWriter::Deferred begun_;
  size_t elements_ = 0;
};

void DescribeVector(InfoPairs& pairs, const search::VectorOptions& vector) {
  pairs.Text("algorithm", vector.hnsw ? "HNSW" : "FLAT");
  pairs.Text("data_type", search::kElementNames[static_cast<size_t>(vector.element)]);
  pairs.Count("dim", vector.dimensions);
  pairs.Text("distance_metric", search::kMetricNames[static_cast<size_t>(vector.metric)]);
  if (vector.compact) pairs.Text("compression", vector.has_bytes() ? "SQ4" : "SQ8");
  if (!vector.hnsw) return;
  pairs.Count("M", vector.m);
  pairs.Count("ef_construction", vector.ef_construction);
  pairs.Count("ef_runtime", vector.ef_runtime);
}

void DescribeField(CommandContext& c, const search::Field& field) {
  InfoPairs pairs(c);
  pairs.Text("identifier", field.identifier);
  pairs.Text("attribute", field.name);
  pairs.Text("type", search::kFieldTypeNames[static_cast<size_t>(field.type)]);
  if (field.type == search::FieldType::kVector) DescribeVector(pairs, field.vector);
  if (field.type == search::FieldType::kText) pairs.Real("WEIGHT", field.weight);
  if (field.type == search::FieldType::kTag) {
    pairs.Text("SEPARATOR", field.separator ? std::string(1, *field.separator) : "");
  }
  const std::pair<bool, std::string_view> all[] = {{field.case_sensitive, "CASESENSITIVE"},
                                                   {field.sortable, "SORTABLE"},
                                                   {field.unnormalized, "UNF"},
                                                   {field.no_stem, "NOSTEM"},
                                                   {field.no_index, "NOINDEX"},
                                                   {field.suffix_trie, "WITHSUFFIXTRIE"},
                                                   {field.index_empty, "INDEXEMPTY"},
                                                   {field.index_missing, "INDEXMISSING"}};
  std::vector<std::string> flags;
  for (const auto& [set, name] : all) {
    if (set) flags.emplace_back(name);
  }
  pairs.Flags(flags);
  pairs.End();
}

void DescribeDefinition(CommandContext& c, const search::Definition& definition) {
  InfoPairs pairs(c);
  pairs.Text("key_type", definition.json ? "JSON" : "HASH");
  pairs.List("prefixes", definition.prefixes);
  if (definition.filter) pairs.Text("filter", definition.filter_text);
  pairs.Real("default_score", definition.score);
  if (!definition.score_field.empty()) pairs.Text("score_field", definition.score_field);
  if (!definition.language_field.empty()) pairs.Text("language_field", definition.language_field);
  pairs.End();
}

// Uses the names of both Redis' module and Valkey's.
void DescribeFigures(CommandContext& c, InfoPairs& pairs, const search::IndexFigures& figures) {
  constexpr uint64_t kMegabyte = 1 << 20;
  const auto ratio = [&](std::string_view name, uint64_t dividend, uint64_t divisor) {
    pairs.Real(name,
               divisor == 0 ? 0 : static_cast<double>(dividend) / static_cast<double>(divisor));
  };
  pairs.Count("num_docs", figures.documents);
  pairs.Count("max_doc_id", figures.doc_limit);
  pairs.Count("num_terms", figures.terms);
  pairs.Count("total_term_occurrences", figures.words);
  pairs.Count("num_records", figures.records);
  ratio("inverted_sz_mb", figures.inverted_bytes, kMegabyte);
  ratio("offset_vectors_sz_mb", figures.forward_bytes, kMegabyte);
  ratio("vector_index_sz_mb", figures.vector_bytes, kMegabyte);
  ratio("doc_table_size_mb", figures.doc_bytes, kMegabyte);
  ratio("key_table_size_mb", figures.key_bytes, kMegabyte);
  // Tags, numbers, points and the texts by which fields sort.
  const uint64_t named_bytes = figures.inverted_bytes + figures.forward_bytes +
                               figures.vector_bytes + figures.doc_bytes + figures.key_bytes;
  ratio("value_index_sz_mb", figures.used_bytes - std::min(named_bytes, figures.used_bytes),
        kMegabyte);
  ratio("total_index_memory_sz_mb", figures.used_bytes, kMegabyte);
  ratio("records_per_doc_avg", figures.records, figures.documents);
  ratio("bytes_per_record_avg", figures.inverted_bytes, figures.postings);
  ratio("offsets_per_term_avg", figures.words, figures.postings);
  ratio("offset_bits_per_record_avg", 8 * figures.forward_bytes, figures.words);
  pairs.Count("hash_indexing_failures", figures.failures);
  pairs.Count("indexing", figures.backfilling ? 1 : 0);
  pairs.Real("percent_indexed", figures.scanned);
  pairs.Text("backfill_in_progress", figures.backfilling ? "1" : "0");
  pairs.Text("backfill_complete_percent", fmt::format("{:.6f}", figures.scanned));
  pairs.Text("state", !figures.backfilling ? "ready"
                      : figures.paused     ? "backfill_paused_by_oom"
                                           : "backfill_in_progress");
  pairs.Name("Index Errors");
  InfoPairs errors(c);
  errors.Count("indexing failures", figures.failures);
  errors.Text("last indexing error", figures.failures == 0 ? "N/A" : figures.last_failure);
  errors.Text("last indexing error key", figures.failures == 0 ? "N/A" : figures.last_failed_key);
  errors.End();
}

bool IsListedFor(const CommandContext& c, const search::CatalogEntry& entry) {
  return entry.db == c.session.db &&
         search::HasRight(c, *entry.definition, search::KeyRight::kRead);
}

void ReplyIndexNames(CommandContext& c, const std::vector<std::string>& names) {
  WantsRedisResp3(c) ? c.reply.Set(names.size()) : c.reply.Array(names.size());
  for (const std::string& name : names) c.reply.Bulk(name);
}

absl::StatusOr<search::IndexFigures> FiguresOf(CommandContext& c, const search::Indexes& indexes,
                                               const search::OpenIndex& index,
                                               const search::Request& request,
                                               std::string* warning) {
  if (ClusterLinksOf(c) == nullptr || request.local_only) {
    return ReadFigures(c, index, nullptr, [] { return nullptr; });
  }
  if (indexes.cluster == nullptr) return search::NotInTransaction();
  const bool may_be_partial = request.partial.value_or(c.options.search_enable_partial_results);
  const auto gathered = indexes.cluster->Gather({search::PartRequest::Kind::kFigures,
                                                 index.entry,
                                                 c.word(1),
                                                 {},
                                                 DeadlineOf(c, request),
                                                 may_be_partial});
  if (!gathered.ok()) return gathered.status();
  *warning = gathered->warning;
  std::optional<search::IndexFigures> sum = search::IndexFigures::Sum(*gathered);
  if (!sum) return search::DamagedAnswer();
  return *std::move(sum);
}

void DescribeIndex(CommandContext& c, const search::Definition& definition,
                   const search::IndexFigures& figures, std::string_view warning) {
  InfoPairs pairs(c);
  pairs.Text("index_name", definition.name);
  pairs.List("index_options", {});
  pairs.Name("index_definition");
  DescribeDefinition(c, definition);
  pairs.Name("attributes");
  c.reply.Array(definition.fields.size());
  for (const search::Field& field : definition.fields) DescribeField(c, field);
  DescribeFigures(c, pairs, figures);
  pairs.Text("language", definition.language);
  if (definition.stop_words) pairs.List("stopwords_list", *definition.stop_words);
  if (definition.punctuation) pairs.Text("punctuation", *definition.punctuation);
  pairs.Count("min_stem_size", definition.text.stem_chars_min);
  if (!warning.empty()) pairs.Text("warning", warning);
  pairs.End();
}

}  // namespace

void FtInfo(CommandContext& c) {
  search::Request request;
  for (search::Args args(c.words.subspan(2)); !args.done();) {
    if (args.Accept("local")) {
      request.local_only = true;
    } else if (args.Accept("someshards")) {
      request.partial = true;
    } else if (args.Accept("allshards")) {
      request.partial = false;
    } else if (args.Accept("cluster")) {
      return search::ReplyError(c, "CLUSTER is not supported: use PRIMARY, or LOCAL at each node");
    } else if (!args.Accept("primary") && !args.Accept("consistent") &&
               !args.Accept("inconsistent")) {
      args.FailUnknown();
      return search::ReplyError(c, args.status());
    }
  }
  UseIndex(c, search::Freshness::kOwn, search::KeyRight::kRead,
           [&](const search::Indexes& indexes, const search::OpenIndex& index) {
             std::string warning;
             const auto figures = FiguresOf(c, indexes, index, request, &warning);
             if (figures.ok()) DescribeIndex(c, index.definition(), *figures, warning);
             return figures.status();
           });
}

void FtList(CommandContext& c) {
  const std::optional<search::Indexes> indexes = NeedIndexes(c, search::Freshness::kLatest);
  if (!indexes) return;
  std::vector<std::string> names;
  for (const search::CatalogEntry& entry : indexes->catalog->entries) {
    if (IsListedFor(c, entry)) names.push_back(entry.name);
  }
  ReplyIndexNames(c, names);
}

void FtSynDump(CommandContext& c) {
  UseIndex(c, search::Freshness::kLatest, search::KeyRight::kRead,
           [&c](const search::Indexes&, const search::OpenIndex& index) {
             const auto terms = index.definition().synonyms.GroupsByTerm();
             WantsRedisResp3(c) ? c.reply.Map(terms.size()) : c.reply.Array(2 * terms.size());
             for (const auto& [term, groups] : terms) {
               c.reply.Bulk(term);
               c.reply.Array(groups.size());
               for (const std::string& group : groups) c.reply.Bulk(group);
             }
             return absl::OkStatus();
           });
}

void FtAllAliases(CommandContext& c) {
  const std::optional<search::Indexes> indexes = NeedIndexes(c, search::Freshness::kLatest);
  if (!indexes) return;
  const ReplyWriter::Deferred begun = c.reply.BeginDeferred();
  size_t count = 0;
  for (const search::CatalogEntry& entry : indexes->catalog->entries) {
    if (!IsListedFor(c, entry)) continue;
    for (const std::string& alias : entry.aliases) {
      c.reply.Bulk(alias);
      c.reply.Bulk(entry.name);
      ++count;
    }
  }
  c.reply.EndMap(begun, count);
}

void FtAliasList(CommandContext& c) {
  UseIndex(c, search::Freshness::kLatest, search::KeyRight::kRead,
           [&c](const search::Indexes&, const search::OpenIndex& index) {
             ReplyIndexNames(c, index.entry.aliases);
             return absl::OkStatus();
           });
}

}  // namespace norn::handlers
