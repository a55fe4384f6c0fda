// FT.INFO, FT._LIST and FT.ALIASLIST. Some clients read FT.INFO by position, so the order of a definition and of an attribute is fixed.

#include <fmt/format.h>

#include <utility>

#include "engine/command/module_replies.h"
#include "engine/families/search/index_access.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"
#include "engine/search/index.h"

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

// Copied under the index's lock, because writing a reply may park.
struct IndexFigures {
  size_t documents = 0;
  size_t doc_limit = 0;
  size_t records = 0;
  size_t used_bytes = 0;
  size_t vector_bytes = 0;
  double scanned = 1;
  bool backfilling = false;
  bool paused = false;
  uint64_t failures = 0;
  std::string last_failure = {};
  std::string last_failed_key = {};
};

void DescribeVector(InfoPairs& pairs, const search::VectorOptions& vector) {
  pairs.Text("algorithm", vector.hnsw ? "HNSW" : "FLAT");
  pairs.Text("data_type", search::kElementNames[static_cast<size_t>(vector.element)]);
  pairs.Count("dim", vector.dimensions);
  pairs.Text("distance_metric", search::kMetricNames[static_cast<size_t>(vector.metric)]);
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
  pairs.End();
}

// Uses the names of both Redis' module and Valkey's.
void DescribeFigures(CommandContext& c, InfoPairs& pairs, const IndexFigures& figures) {
  constexpr double kMegabyte = 1 << 20;
  pairs.Count("num_docs", figures.documents);
  pairs.Count("max_doc_id", figures.doc_limit);
  pairs.Count("num_terms", 0);
  pairs.Count("num_records", figures.records);
  pairs.Real("vector_index_sz_mb", static_cast<double>(figures.vector_bytes) / kMegabyte);
  pairs.Real("total_index_memory_sz_mb", static_cast<double>(figures.used_bytes) / kMegabyte);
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

void ReplyIndexNames(CommandContext& c, const std::vector<std::string>& names) {
  WantsRedisResp3(c) ? c.reply.Set(names.size()) : c.reply.Array(names.size());
  for (const std::string& name : names) c.reply.Bulk(name);
}

}  // namespace

void FtInfo(CommandContext& c) {
  for (search::Args args(c.words.subspan(2)); !args.done();) {
    if (args.Accept("local") || args.Accept("primary") || args.Accept("cluster") ||
        args.Accept("allshards") || args.Accept("someshards") || args.Accept("consistent") ||
        args.Accept("inconsistent")) {
      continue;  // one node has all of the index
    }
    args.FailUnknown();
    return search::ReplyError(c, args.status());
  }
  const auto index = search::Open(c, c.word(1), search::KeyRight::kRead);
  if (!index) return;
  IndexFigures figures;
  const absl::Status status =
      index->control.Read(index->entry, search::TokensOf(c), [&](const SearchControl::View& view) {
        figures = {view.index.size(),
                   view.index.doc_limit(),
                   view.index.RecordCount(),
                   view.index.UsedBytes(),
                   view.index.VectorBytes(),
                   view.scanned,
                   view.backfilling,
                   view.paused,
                   view.failures,
                   view.last_failure,
                   view.last_failed_key};
      });
  if (!status.ok()) return search::ReplyError(c, status);
  const search::Definition& definition = index->definition();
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
  pairs.End();
}

void FtList(CommandContext& c) {
  SearchControl* const control = search::NeedSearch(c);
  if (control == nullptr) return;
  const std::shared_ptr<const search::Catalog> catalog =
      control->CurrentCatalog(search::TokensOf(c));
  std::vector<std::string> names;
  for (const search::CatalogEntry& entry : catalog->entries) {
    if (entry.db == c.session.db &&
        search::HasRight(c, *entry.definition, search::KeyRight::kRead)) {
      names.push_back(entry.name);
    }
  }
  ReplyIndexNames(c, names);
}

void FtAliasList(CommandContext& c) {
  const auto index = search::Open(c, c.word(1), search::KeyRight::kRead);
  if (index) ReplyIndexNames(c, index->entry.aliases);
}

}  // namespace norn::handlers
