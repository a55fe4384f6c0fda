// FT.SEARCH, FT.AGGREGATE and the other commands that query an index.
//
// In RESP3, clients of Redis' module get maps, and the others the arrays of RESP2 (engine/command/module_replies.h).

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/acl/user.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/command/command_budget.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/families/search/answerer.h"
#include "engine/families/search/cursor_commands.h"
#include "engine/families/search/query_profile.h"
#include "engine/families/search/row_replies.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"
#include "engine/search/hybrid/hybrid.h"

namespace norn::handlers {
namespace {

using search::Answerer;
using search::BeginResultMap;
using search::NamedValues;
using search::ReplyResultFields;
using PartKind = search::PartRequest::Kind;

void ReplySortKey(ReplyWriter& reply, const search::Value& value) {
  if (value.is_nil()) return reply.Null();
  reply.Bulk(value.is_text() ? "$" + value.text
                             : "#" + std::string(DoubleText(value.number).view()));
}

// An explained score is [score, [how the parts combine, [each part]]].
void ReplyScore(ReplyWriter& reply, const search::Hit& hit, bool explained, bool as_map) {
  if (explained) reply.Array(2);
  as_map ? reply.Double(hit.score) : reply.Bulk(DoubleText(hit.score).view());
  if (!explained) return;
  reply.Array(2);
  reply.Bulk(hit.reasons.empty() ? "No term scores"
                                 : "The sum of the terms, times the document's score");
  reply.Array(hit.reasons.size());
  for (const std::string& reason : hit.reasons) reply.Bulk(reason);
}

void ReplyDocument(ReplyWriter& reply, const search::SearchRequest& request, search::FoundRow found,
                   bool as_map) {
  const auto name = [&](std::string_view text) {
    if (as_map) reply.Simple(text);
  };
  name("id");
  reply.Bulk(found.hit.key);
  if (request.with_scores) {
    name("score");
    ReplyScore(reply, found.hit, request.selection.scoring.explains, as_map);
  }
  if (request.with_sort_keys) {
    name("sortkey");
    ReplySortKey(reply, found.hit.sort_value);
  }
  if (request.content) {
    name("extra_attributes");
    ReplyResultFields(reply, Named(std::move(found.row), request.sources), as_map);
  }
  name("values");
  if (as_map) reply.Array(0);
}

// Returns nullopt with the error replied.
std::optional<std::string> Explained(CommandContext& c) {
  std::optional<search::Indexes> indexes = NeedIndexes(c, search::Freshness::kOwn);
  if (!indexes) return std::nullopt;
  const auto index = Open(c, *indexes, c.word(1), search::KeyRight::kRead);
  if (!index) return std::nullopt;
  const auto request =
      search::ParseSearch(c.words.subspan(2), index->definition(), search::LimitsOf(c));
  if (request.ok()) c.node.WarnOnce(request->inexact);
  if (request.ok()) return search::Explain(request->selection.query, index->definition());
  search::ReplyError(c, request.status());
  return std::nullopt;
}

// The profile of FT.PROFILE surrounds the reply of this function and of the next ones.
absl::Status SearchIndex(CommandContext& c, const search::Indexes& indexes,
                         const search::OpenIndex& index, search::QueryProfile& profile) {
  const auto request = ParseSearch(c.words.subspan(2), index.definition(), search::LimitsOf(c));
  if (!request.ok()) return request.status();
  profile.NoteParsed(request->selection.query, index.definition());
  CommandBudget budget(c);
  Answerer query(c, indexes, index, *request, budget);
  absl::StatusOr<search::Found> found = query.Search(PartKind::kSearch);
  if (!found.ok()) return found.status();
  size_t name_bytes = 0;
  for (const search::Source& source : request->sources) name_bytes += source.name.size();
  if (!query.pace().Take(WireBytesOf(*found) + found->rows.size() * name_bytes)) {
    return query.run().WhyStopped();
  }
  profile.BeginReply(found->rows.size(), query.pace().steps(), query.warning());
  const bool as_map = WantsRedisResp3(c);
  const size_t parts =
      size_t{1} + request->with_scores + request->with_sort_keys + request->content;
  query.Reply([&](std::string_view warning) {
    if (as_map) {
      BeginResultMap(c.reply, found->total, found->rows.size(), warning);
    } else {
      c.reply.Array(1 + parts * found->rows.size());
      c.reply.Integer(static_cast<int64_t>(found->total));
    }
    for (search::FoundRow& row : found->rows) {
      if (as_map) c.reply.Map(parts + 1);
      ReplyDocument(c.reply, *request, std::move(row), as_map);
    }
  });
  return absl::OkStatus();
}

absl::Status AggregateIndex(CommandContext& c, const search::Indexes& indexes,
                            const search::OpenIndex& index, search::QueryProfile& profile) {
  const auto request = ParseAggregate(c.words.subspan(2), index.definition(), search::LimitsOf(c));
  if (!request.ok()) return request.status();
  profile.NoteParsed(request->selection.query, index.definition());
  CommandBudget budget(c);
  Answerer query(c, indexes, index, *request, budget);
  if (request->with_cursor) {
    const absl::StatusOr<search::CursorBatch> batch = OpenCursor(c, index, *request, query);
    if (!batch.ok()) return batch.status();
    profile.BeginReply(batch->rows.size(), query.pace().steps(), query.warning());
    query.Reply([&](std::string_view warning) { ReplyCursorBatch(c, *batch, warning); });
    return absl::OkStatus();
  }
  const absl::StatusOr<std::vector<NamedValues>> rows = query.Aggregate(*request);
  if (!rows.ok()) return rows.status();
  if (absl::Status room = query.TakeReplyOf(*rows); !room.ok()) return room;
  profile.BeginReply(rows->size(), query.pace().steps(), query.warning());
  query.Reply(
      [&](std::string_view warning) { search::ReplyRows(c, query.total(), *rows, warning); });
  return absl::OkStatus();
}

void ReplyFused(CommandContext& c, size_t total, const std::vector<NamedValues>& rows,
                const std::vector<std::string>& warnings) {
  const bool as_map = WantsRedisResp3(c);
  as_map ? c.reply.Map(4) : c.reply.Array(8);
  c.reply.Simple("total_results");
  c.reply.Integer(static_cast<int64_t>(total));
  c.reply.Simple("results");
  c.reply.Array(rows.size());
  for (const NamedValues& row : rows) ReplyResultFields(c.reply, row, as_map);
  c.reply.Simple("warnings");
  c.reply.Array(warnings.size());
  for (const std::string& warning : warnings) c.reply.Bulk(warning);
  c.reply.Simple("execution_time");
  const double spent_ms = static_cast<double>((c.node.env().clock().Now() - c.instant).ns) / 1e6;
  as_map ? c.reply.Double(spent_ms) : c.reply.Bulk(DoubleText(spent_ms).view());
}

absl::Status SearchHybrid(CommandContext& c, const search::Indexes& indexes,
                          const search::OpenIndex& index, search::QueryProfile& profile) {
  const auto request = ParseHybrid(c.words.subspan(2), index.definition(), search::LimitsOf(c));
  if (!request.ok()) return request.status();
  profile.NoteParsed(request->text.selection.query, index.definition());
  profile.NoteParsed(request->vector.selection.query, index.definition());
  CommandBudget budget(c);
  size_t steps = 0;
  std::vector<std::string> warnings;
  const auto find = [&](const search::Request& half, PartKind kind, std::string_view name) {
    Answerer query(c, indexes, index, half, budget);
    absl::StatusOr<search::Found> found = query.Search(kind);
    steps += query.pace().steps();
    if (!query.warning().empty()) warnings.push_back(fmt::format("{} ({})", query.warning(), name));
    return found;
  };
  absl::StatusOr<search::Found> text = find(request->text, PartKind::kHybridText, "SEARCH");
  if (!text.ok()) return text.status();
  absl::StatusOr<search::Found> vector = find(request->vector, PartKind::kHybridVector, "VSIM");
  if (!vector.ok()) return vector.status();

  Answerer stages(c, indexes, index, request->rows, budget);
  std::vector<search::Row> fused =
      Fuse(*request, *std::move(text), *std::move(vector), stages.pace());
  const auto rows = stages.RunStages(request->rows, [&](search::Pipeline& pipeline) {
    for (search::Row& row : fused) {
      if (!pipeline.Push(std::move(row))) break;
    }
    return absl::OkStatus();
  });
  if (!rows.ok()) return rows.status();
  if (absl::Status room = stages.TakeReplyOf(*rows); !room.ok()) return room;
  if (!warnings.empty()) index.control.Count(SearchEvent::kPartialReply);
  profile.BeginReply(rows->size(), steps + stages.pace().steps(),
                     warnings.empty() ? "" : warnings[0]);
  ReplyFused(c, fused.size(), *rows, warnings);
  return absl::OkStatus();
}

void ReplySuggestions(CommandContext& c, const search::text::Spellings& spellings) {
  using Word = search::text::Spellings::Word;
  const bool as_map = WantsRedisResp3(c);
  const auto count =
      static_cast<size_t>(std::ranges::count(spellings.words(), false, &Word::is_known));
  if (as_map) {
    c.reply.Map(1);
    c.reply.Simple("results");
  }
  as_map ? c.reply.Map(count) : c.reply.Array(count);
  for (const Word& word : spellings.words()) {
    if (word.is_known) continue;
    if (!as_map) {
      c.reply.Array(3);
      c.reply.Bulk("TERM");
    }
    c.reply.Bulk(word.near.words[0]);
    c.reply.Array(word.suggestions.size());
    for (const search::text::Spellings::Suggestion& suggestion : spellings.Ranked(word)) {
      as_map ? c.reply.Map(1) : c.reply.Array(2);
      if (!as_map) c.reply.Bulk(DoubleText(suggestion.score).view());
      c.reply.Bulk(suggestion.word);
      if (as_map) c.reply.Double(suggestion.score);
    }
  }
}

bool MayReadDictionary(const CommandContext& c, std::string_view key) {
  if (c.session.unrestricted || c.session.user == nullptr) return true;
  const std::string_view args[] = {"ft.dictdump", key};
  const CommandLineOf line{*FindByFullName(args[0]), args, c.session.db.value,
                           static_cast<uint32_t>(c.options.databases)};
  return CheckAccess(*c.session.user, line).allowed();
}

absl::Status CheckSpelling(CommandContext& c, const search::Indexes& indexes,
                           const search::OpenIndex& index, search::QueryProfile&) {
  const auto request = ParseSpelling(c.words.subspan(2), index.definition(), search::LimitsOf(c));
  if (!request.ok()) return request.status();
  for (const search::SpellingRequest::Dictionary& dictionary : request->dictionaries) {
    if (MayReadDictionary(c, dictionary.key)) continue;
    c.reply.Error("NOPERM The user does not have permission to read a dictionary of the command");
    return absl::OkStatus();
  }
  CommandBudget budget(c);
  Answerer query(c, indexes, index, *request, budget);
  const auto spellings = query.Spell(*request);
  if (spellings.ok()) query.Reply([&](std::string_view) { ReplySuggestions(c, *spellings); });
  return spellings.status();
}

absl::Status ListTags(CommandContext& c, const search::Indexes& indexes,
                      const search::OpenIndex& index, search::QueryProfile&) {
  search::Request defaults;
  defaults.partial = false;
  CommandBudget budget(c);
  const auto tags = Answerer(c, indexes, index, defaults, budget).Tags(c.word(2));
  if (!tags.ok()) return tags.status();
  WantsRedisResp3(c) ? c.reply.Set(tags->size()) : c.reply.Array(tags->size());
  for (const std::string& tag : *tags) c.reply.Bulk(tag);
  return absl::OkStatus();
}

using Answer = absl::Status (*)(CommandContext&, const search::Indexes&, const search::OpenIndex&,
                                search::QueryProfile&);

void AnswerQuery(CommandContext& c, Answer answer, bool profiled) {
  UseIndex(c, search::Freshness::kOwn, search::KeyRight::kRead,
           [&](const search::Indexes& indexes, const search::OpenIndex& index) {
             search::QueryProfile profile(profiled ? &c : nullptr);
             absl::Status status = answer(c, indexes, index, profile);
             profile.EndReply();
             return status;
           });
}

template <Answer kAnswer>
void QueryIndex(CommandContext& c) {
  AnswerQuery(c, kAnswer, /*profiled=*/false);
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

void FtSearch(CommandContext& c) { search::RunWithRoomToNest(c, QueryIndex<SearchIndex>); }

void FtAggregate(CommandContext& c) { search::RunWithRoomToNest(c, QueryIndex<AggregateIndex>); }

void FtHybrid(CommandContext& c) { search::RunWithRoomToNest(c, QueryIndex<SearchHybrid>); }

void FtProfile(CommandContext& c) {
  const Answer answer = WordIs(c.word(2), "search")      ? SearchIndex
                        : WordIs(c.word(2), "aggregate") ? AggregateIndex
                        : WordIs(c.word(2), "hybrid")    ? SearchHybrid
                                                         : nullptr;
  const size_t first = WordIs(c.word(3), "limited") ? 5 : 4;
  if (answer == nullptr || !WordIs(c.word(first - 1), "query") || first == c.count()) {
    return search::ReplyError(
        c, "FT.PROFILE needs SEARCH, AGGREGATE or HYBRID, then QUERY and a query");
  }
  if (first == 5) c.node.WarnOnce(Inexact::kLimitedProfile);
  // The query runs with the arguments of its own command, which other nodes are sent too.
  std::vector<std::string_view> args = {c.word(0), c.word(1)};
  args.insert(args.end(), c.words.begin() + static_cast<ptrdiff_t>(first), c.words.end());
  const std::span<const std::string_view> given = std::exchange(c.words, args);
  search::OnLargeStack([&] { AnswerQuery(c, answer, /*profiled=*/true); });
  c.words = given;
}

void FtSpellCheck(CommandContext& c) { search::RunWithRoomToNest(c, QueryIndex<CheckSpelling>); }

void FtTagVals(CommandContext& c) { QueryIndex<ListTags>(c); }

void FtExplain(CommandContext& c) { search::RunWithRoomToNest(c, ExplainQuery); }

void FtExplainCli(CommandContext& c) { search::RunWithRoomToNest(c, ExplainQueryByLine); }

}  // namespace norn::handlers
