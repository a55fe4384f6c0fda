// FT.SEARCH, FT.AGGREGATE and the other commands that query an index.
//
// In RESP3, clients of Redis' module get maps, and the others the arrays of RESP2 (engine/command/module_replies.h).

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/acl/user.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/families/search/query_run.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"
#include "engine/search/cursors.h"

namespace norn::handlers {
namespace {

using search::NamedValues;

struct FoundDocument {
  search::Hit hit;
  NamedValues fields;
};

search::RequestLimits SearchLimitsOf(const CommandContext& c) {
  return {.query_bytes_max = static_cast<size_t>(c.options.search_query_string_bytes),
          .neighbors_max = static_cast<size_t>(c.options.search_max_vector_knn),
          .rows_max = static_cast<size_t>(c.options.search_max_results)};
}

std::optional<search::OpenIndex> OpenForQuery(CommandContext& c, size_t at) {
  if (search::RefusesInCluster(c)) return std::nullopt;
  return search::Open(c, c.word(at), search::KeyRight::kRead);
}

void ReplyResultValue(ReplyWriter& reply, const search::Value& value) {
  if (value.is_nil()) return reply.Null();
  if (value.is_text()) return reply.Bulk(value.text);
  if (value.kind == search::Value::Kind::kNumber) return reply.Bulk(value.ToText());
  reply.Array(value.list.size());
  for (const search::Value& item : value.list) ReplyResultValue(reply, item);
}

void ReplyResultFields(ReplyWriter& reply, const NamedValues& fields, bool as_map) {
  as_map ? reply.Map(fields.size()) : reply.Array(2 * fields.size());
  for (const auto& [name, value] : fields) {
    reply.Bulk(name);
    ReplyResultValue(reply, value);
  }
}

// Begins the map of a RESP3 reply. `count` results follow.
void BeginResultMap(ReplyWriter& reply, size_t total, size_t count, std::string_view warning) {
  reply.Map(5);
  reply.Simple("attributes");
  reply.Array(0);
  reply.Simple("format");
  reply.Simple("STRING");
  reply.Simple("warning");
  reply.Array(warning.empty() ? 0 : 1);
  if (!warning.empty()) reply.Simple(warning);
  reply.Simple("total_results");
  reply.Integer(static_cast<int64_t>(total));
  reply.Simple("results");
  reply.Array(count);
}

void ReplySortKey(ReplyWriter& reply, const search::Value& value) {
  if (value.is_nil()) return reply.Null();
  reply.Bulk(value.is_text() ? "$" + value.text
                             : "#" + std::string(DoubleText(value.number).view()));
}

void ReplyDocument(ReplyWriter& reply, const search::SearchRequest& request, double score,
                   const FoundDocument& found, bool as_map) {
  const auto name = [&](std::string_view text) {
    if (as_map) reply.Simple(text);
  };
  name("id");
  reply.Bulk(found.hit.key);
  if (request.with_scores) {
    name("score");
    as_map ? reply.Double(score) : reply.Bulk(DoubleText(score).view());
  }
  if (request.with_sort_keys) {
    name("sortkey");
    ReplySortKey(reply, found.hit.sort_value);
  }
  if (request.content) {
    name("extra_attributes");
    ReplyResultFields(reply, found.fields, as_map);
  }
  name("values");
  if (as_map) reply.Array(0);
}

void ReplyRows(CommandContext& c, const std::vector<NamedValues>& rows) {
  const bool as_map = WantsRedisResp3(c);
  if (as_map) {
    BeginResultMap(c.reply, rows.size(), rows.size(), "");
  } else {
    c.reply.Array(1 + rows.size());
    c.reply.Integer(static_cast<int64_t>(rows.size()));
  }
  for (const NamedValues& row : rows) {
    if (as_map) {
      c.reply.Map(2);
      c.reply.Simple("values");
      c.reply.Array(0);
      c.reply.Simple("extra_attributes");
    }
    ReplyResultFields(c.reply, row, as_map);
  }
}

void ReplyCursorRows(CommandContext& c, const std::vector<NamedValues>& rows, uint64_t id) {
  c.reply.Array(2);
  ReplyRows(c, rows);
  c.reply.Integer(static_cast<int64_t>(id));
}

search::Cursors::Owner CursorOwner(const CommandContext& c, const search::OpenIndex& index) {
  return {c.session.db, index.entry.name, c.session.user == nullptr ? "" : c.session.user->name()};
}

void OpenCursor(CommandContext& c, const search::OpenIndex& index,
                const search::AggregateRequest& request, std::vector<NamedValues> rows) {
  if (rows.size() <= request.cursor_count) return ReplyCursorRows(c, rows, 0);
  const auto cut = rows.begin() + static_cast<ptrdiff_t>(request.cursor_count);
  search::Cursors::Cursor cursor{
      .owner = CursorOwner(c, index),
      .rows = {std::make_move_iterator(cut), std::make_move_iterator(rows.end())},
      .count = request.cursor_count,
      .idle_max = Duration::Millis(request.cursor_idle_ms),
      .used = c.node.env().clock().Now()};
  rows.erase(cut, rows.end());
  std::optional<uint64_t> id;
  bool fits = true;
  index.control.UseCursors([&](search::Cursors& cursors) {
    id = cursors.Open(std::move(cursor), c.node.env().entropy().Next());
    // Cursors count for maxmemory, and a read must not evict the data.
    fits = c.options.maxmemory == 0 || cursors.UsedBytes() <= c.options.maxmemory / 10;
    if (id && !fits) cursors.Close(*id, CursorOwner(c, index));
  });
  if (!fits) return c.reply.Error("OOM open cursors would use more than a tenth of 'maxmemory'");
  if (id) return ReplyCursorRows(c, rows, *id);
  search::ReplyError(c, fmt::format("Too many cursors are open: {}", search::Cursors::kCountMax));
}

// Returns nullopt with the error replied.
std::optional<std::string> Explained(CommandContext& c) {
  const auto index = OpenForQuery(c, 1);
  if (!index) return std::nullopt;
  const auto request =
      search::ParseSearch(c.words.subspan(2), index->definition(), SearchLimitsOf(c));
  if (request.ok()) return search::Explain(request->selection.query, index->definition());
  search::ReplyError(c, request.status());
  return std::nullopt;
}

void SearchIndex(CommandContext& c) {
  const auto index = OpenForQuery(c, 1);
  if (!index) return;
  const auto request =
      search::ParseSearch(c.words.subspan(2), index->definition(), SearchLimitsOf(c));
  if (!request.ok()) return search::ReplyError(c, request.status());
  search::QueryRun run(c, *index, *request);
  absl::StatusOr<search::Page> page = run.Find();
  if (!page.ok()) return search::ReplyError(c, page.status());
  const bool may_be_partial = request->partial.value_or(c.options.search_enable_partial_results);
  const bool partial = run.pace().stopped();
  std::vector<FoundDocument> found;
  for (search::Hit& hit : page->hits) {
    if (run.pace().stopped() && !may_be_partial) break;
    std::optional<search::Row> row = run.Load(hit);
    if (row) {
      found.push_back({std::move(hit), Named(*std::move(row), request->sources)});
    } else {
      --page->total;
    }
  }
  if (run.pace().stopped() && !may_be_partial) return search::ReplyError(c, run.TimeoutText());
  const auto before = [&](const FoundDocument& a, const FoundDocument& b) {
    return ComesBefore(request->selection, a.hit, b.hit);
  };
  if (!std::is_sorted(found.begin(), found.end(), before)) {
    std::stable_sort(found.begin(), found.end(), before);
  }
  const bool as_map = WantsRedisResp3(c);
  const size_t parts =
      size_t{1} + request->with_scores + request->with_sort_keys + request->content;
  if (as_map) {
    BeginResultMap(c.reply, page->total, found.size(), partial ? "Timeout limit was reached" : "");
  } else {
    c.reply.Array(1 + parts * found.size());
    c.reply.Integer(static_cast<int64_t>(page->total));
  }
  for (const FoundDocument& document : found) {
    if (as_map) c.reply.Map(parts + 1);
    ReplyDocument(c.reply, *request, index->definition().score, document, as_map);
  }
}

void AggregateIndex(CommandContext& c) {
  const auto index = OpenForQuery(c, 1);
  if (!index) return;
  const search::RequestLimits limits = SearchLimitsOf(c);
  const auto request = search::ParseAggregate(c.words.subspan(2), index->definition(), limits);
  if (!request.ok()) return search::ReplyError(c, request.status());
  search::QueryRun run(c, *index, *request);
  absl::StatusOr<search::Page> page = run.Find();
  if (!page.ok()) return search::ReplyError(c, page.status());
  search::Pipeline pipeline(request->stages, limits.rows_max, run.pace());
  for (search::Hit& hit : page->hits) {
    std::optional<search::Row> row = run.Load(hit);
    if (run.pace().stopped() || (row && !pipeline.Push(*std::move(row)))) break;
  }
  std::vector<NamedValues> rows;
  for (search::Row& row : pipeline.Finish()) {
    if (!run.pace().Step()) break;
    rows.push_back(Named(std::move(row), request->columns));
  }
  if (run.pace().stopped()) return search::ReplyError(c, run.TimeoutText());
  if (pipeline.has_too_many_rows()) {
    return search::ReplyError(
        c,
        fmt::format("The aggregation has more than {} rows (search.max-results)", limits.rows_max));
  }
  if (request->with_cursor) return OpenCursor(c, *index, *request, std::move(rows));
  ReplyRows(c, rows);
}

void ExplainQuery(CommandContext& c) {
  if (const std::optional<std::string> text = Explained(c)) c.reply.Bulk(*text);
}

void ExplainQueryByLine(CommandContext& c) {
  const std::optional<std::string> text = Explained(c);
  if (!text) return;
  c.reply.Array(static_cast<size_t>(std::count(text->begin(), text->end(), '\n')));
  for (std::string_view rest = *text; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    c.reply.Bulk(rest.substr(0, rest.find('\n')));
  }
}

}  // namespace

void FtSearch(CommandContext& c) { search::RunWithRoomToNest(c, SearchIndex); }

void FtAggregate(CommandContext& c) { search::RunWithRoomToNest(c, AggregateIndex); }

void FtCursor(CommandContext& c) {
  search::Args args(c.words.subspan(1));
  const bool reads = args.Accept("read");
  if (!reads && !args.Accept("del")) args.FailUnknown();
  args.Text("the index name");
  const auto id = static_cast<uint64_t>(args.Integer("The cursor", 0, INT64_MAX));
  const int64_t count = reads && args.Accept("count") ? args.Integer("COUNT", 0, INT64_MAX) : 0;
  if (!args.done()) args.FailUnknown();
  if (!args.status().ok()) return search::ReplyError(c, args.status());
  const auto index = OpenForQuery(c, 2);
  if (!index) return;
  std::optional<search::Cursors::Batch> batch;
  bool closed = false;
  index->control.UseCursors([&](search::Cursors& cursors) {
    if (reads)
      batch = cursors.Read(id, CursorOwner(c, *index), static_cast<size_t>(count), c.instant);
    if (!reads) closed = cursors.Close(id, CursorOwner(c, *index));
  });
  if (batch) return ReplyCursorRows(c, batch->rows, batch->more ? id : 0);
  if (closed) return c.reply.Ok();
  search::ReplyError(c, reads ? "Cursor not found" : "Cursor does not exist");
}

void FtTagVals(CommandContext& c) {
  const auto index = OpenForQuery(c, 1);
  if (!index) return;
  const std::optional<size_t> field = index->definition().FindField(c.word(2));
  if (!field) return search::ReplyError(c, "No such field");
  if (index->definition().fields[*field].type != search::FieldType::kTag) {
    return search::ReplyError(c, "Not a tag field");
  }
  const search::Request defaults;
  search::QueryRun run(c, *index, defaults);
  std::vector<std::string> tags;
  const absl::Status status = run.Read([&](const SearchControl::View& view) {
    tags = view.index.column(*field).tags.All(run.pace());
  });
  if (!status.ok()) return search::ReplyError(c, status);
  if (run.pace().stopped()) return search::ReplyError(c, run.TimeoutText());
  WantsRedisResp3(c) ? c.reply.Set(tags.size()) : c.reply.Array(tags.size());
  for (const std::string& tag : tags) c.reply.Bulk(tag);
}

void FtExplain(CommandContext& c) { search::RunWithRoomToNest(c, ExplainQuery); }

void FtExplainCli(CommandContext& c) { search::RunWithRoomToNest(c, ExplainQueryByLine); }

}  // namespace norn::handlers
