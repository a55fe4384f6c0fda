// FT.SEARCH, FT.AGGREGATE and the other commands that query an index.
//
// In RESP3, clients of Redis' module get maps, and the others the arrays of RESP2 (engine/command/module_replies.h).

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "engine/acl/user.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/families/cluster_links.h"
#include "engine/families/search/coordinator.h"
#include "engine/families/search/query_profile.h"
#include "engine/families/search/query_run.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"
#include "engine/search/codec.h"
#include "engine/search/cursors.h"
#include "engine/search/hybrid/hybrid.h"

namespace norn::handlers {
namespace {

using search::NamedValues;
using PartKind = search::PartRequest::Kind;

constexpr std::string_view kTimeoutWarning = "Timeout limit was reached";

std::optional<search::OpenIndex> OpenForQuery(CommandContext& c, size_t at) {
  std::optional<search::Indexes> indexes = NeedIndexes(c, search::Freshness::kOwn);
  if (!indexes) return std::nullopt;
  return Open(c, *indexes, c.word(at), search::KeyRight::kRead);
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

void ReplyRows(CommandContext& c, const std::vector<NamedValues>& rows, std::string_view warning) {
  const bool as_map = WantsRedisResp3(c);
  if (as_map) {
    BeginResultMap(c.reply, rows.size(), rows.size(), warning);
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

void ReplyCursorRows(CommandContext& c, const std::vector<NamedValues>& rows, uint64_t id,
                     std::string_view warning) {
  c.reply.Array(2);
  ReplyRows(c, rows, warning);
  c.reply.Integer(static_cast<int64_t>(id));
}

search::Cursors::Owner CursorOwner(const CommandContext& c, const search::OpenIndex& index) {
  return {c.session.db, index.entry.name, c.session.user == nullptr ? "" : c.session.user->name()};
}

// Keeps all rows after the first batch in a cursor. Returns its id, or 0 if there are none.
absl::StatusOr<uint64_t> OpenCursor(CommandContext& c, const search::OpenIndex& index,
                                    const search::AggregateRequest& request,
                                    std::vector<NamedValues>& rows) {
  // Clients expect a cursor after a full batch, even if no row is left.
  if (rows.size() < request.cursor_count) return 0;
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
  if (!fits)
    return absl::OutOfRangeError("OOM open cursors would use more than a tenth of 'maxmemory'");
  if (id) return *id;
  return absl::ResourceExhaustedError(
      fmt::format("Too many cursors are open: {}", search::Cursors::kCountMax));
}

// Returns nullopt with the error replied.
std::optional<std::string> Explained(CommandContext& c) {
  const auto index = OpenForQuery(c, 1);
  if (!index) return std::nullopt;
  const auto request =
      search::ParseSearch(c.words.subspan(2), index->definition(), search::LimitsOf(c));
  if (request.ok()) return search::Explain(request->selection.query, index->definition());
  search::ReplyError(c, request.status());
  return std::nullopt;
}

// Answers one query from this node's index, or from the shards of its cluster.
class Answerer {
 public:
  Answerer(CommandContext& c, const search::Indexes& indexes, const search::OpenIndex& index,
           const search::Request& request)
      : c_(c), indexes_(indexes), index_(index), request_(request), run_(c, index, request) {}

  search::Pace& pace() { return run_.pace(); }
  // What makes the result partial, or "".
  const std::string& warning() const { return warning_; }

  // `kind` tells the shards how to read the arguments.
  absl::StatusOr<search::Found> Search(PartKind kind) {
    absl::StatusOr<search::Found> found = is_local() ? SearchHere() : SearchShards(kind);
    if (!found.ok() || !timed_out_) return found;
    const absl::Status timeout = run_.Timeout();
    if (!may_be_partial()) return timeout;
    if (warning_.empty()) warning_ = kTimeoutWarning;
    return found;
  }

  absl::StatusOr<std::vector<NamedValues>> Aggregate(const search::AggregateRequest& request) {
    return RunStages(request, [&](search::Pipeline& pipeline) {
      return is_local() ? FeedHere(pipeline) : FeedFromShards(request, pipeline);
    });
  }

  absl::StatusOr<std::vector<NamedValues>> RunStages(
      const search::AggregateRequest& request,
      absl::FunctionRef<absl::Status(search::Pipeline&)> feed) {
    const size_t rows_max = search::LimitsOf(c_).rows_max;
    search::Pipeline pipeline(request.stages, rows_max, run_.pace());
    if (absl::Status fed = feed(pipeline); !fed.ok()) return fed;
    std::vector<NamedValues> rows;
    for (search::Row& row : pipeline.Finish()) {
      if (!run_.pace().Step()) break;
      rows.push_back(Named(std::move(row), request.columns));
    }
    if (run_.pace().stopped()) return run_.Timeout();
    if (pipeline.has_too_many_rows()) return search::TooManyRows(rows_max);
    return rows;
  }

  absl::StatusOr<std::vector<std::string>> Tags(std::string_view field) {
    if (is_local()) return run_.Tags(field);
    const auto payloads = Gather(PartKind::kTags);
    if (!payloads.ok()) return payloads.status();
    std::vector<std::string> tags;
    for (const std::string& payload : *payloads) {
      search::Decoder in(payload);
      for (std::string& tag : in.Texts()) tags.push_back(std::move(tag));
      if (!in.ok()) return search::DamagedAnswer();
    }
    std::sort(tags.begin(), tags.end());
    tags.erase(std::unique(tags.begin(), tags.end()), tags.end());
    return tags;
  }

  absl::StatusOr<search::text::Spellings> Spell(const search::SpellingRequest& request) {
    if (is_local()) return run_.Spell(request);
    const auto payloads = Gather(PartKind::kSpelling);
    if (!payloads.ok()) return payloads.status();
    search::text::Spellings spellings(request.selection.query.terms, request.edits);
    std::set<std::string_view> counted;  // each node answers for all of its documents
    for (size_t i = 0; i < payloads->size(); ++i) {
      const bool counts = counted.insert(nodes_[i]).second;
      if (!spellings.Merge((*payloads)[i], counts)) return search::DamagedAnswer();
    }
    return spellings;
  }

  // Calls `write` with what makes the result partial, or "". WITHWARNINGS makes a pair of its reply and a list of that.
  void Reply(absl::FunctionRef<void(std::string_view warning)> write) {
    if (!warning_.empty()) index_.control.Count(SearchEvent::kPartialReply);
    if (request_.with_warnings) c_.reply.Array(2);
    write(warning_);
    if (!request_.with_warnings) return;
    c_.reply.Array(warning_.empty() ? 0 : 1);
    if (!warning_.empty()) c_.reply.Bulk(warning_);
  }

 private:
  bool is_local() const { return ClusterLinksOf(c_) == nullptr || request_.local_only; }
  bool may_be_partial() const {
    return request_.partial.value_or(c_.options.search_enable_partial_results);
  }

  // Returns null outside a cluster.
  std::unique_ptr<search::Scope> OwnScope() const {
    PeerLinks* const links = ClusterLinksOf(c_);
    if (links == nullptr) return nullptr;
    auto own = std::make_unique<search::Scope>();
    own->slots = links->OfOwnShard();
    return own;
  }

  // Returns the statistics of the query's words over all shards, so that a score does not depend on where its document lies.
  absl::StatusOr<std::string> GatherStatistics(search::Coordinator::Question question) {
    const search::Query& query = request_.selection.query;
    question.wants_statistics = true;
    const auto gathered = indexes_.cluster->Gather(question);
    if (!gathered.ok()) return gathered.status();
    search::text::Statistics sum{.term_documents = std::vector<uint64_t>(query.terms.size())};
    std::set<std::string_view> nodes;  // each answers for all of its documents
    for (size_t i = 0; i < gathered->payloads.size(); ++i) {
      const auto statistics = search::DecodeStatistics(gathered->payloads[i], query);
      if (!statistics) return search::DamagedAnswer();
      if (nodes.insert(gathered->nodes[i]).second) sum.Add(*statistics);
    }
    return search::EncodeStatistics(sum);
  }

  absl::StatusOr<std::vector<std::string>> Gather(PartKind kind) {
    if (indexes_.cluster == nullptr) return search::NotInTransaction();
    search::Coordinator::Question question{kind,
                                           index_.entry,
                                           c_.word(1),
                                           c_.words.subspan(2),
                                           DeadlineOf(c_, request_),
                                           may_be_partial()};
    absl::StatusOr<std::string> statistics = std::string();
    if (request_.selection.scores_words()) statistics = GatherStatistics(question);
    if (!statistics.ok()) return statistics.status();
    question.statistics = *statistics;
    auto gathered = indexes_.cluster->Gather(question);
    if (!gathered.ok()) return gathered.status();
    warning_ = std::move(gathered->warning);
    timed_out_ = gathered->timed_out;
    nodes_ = std::move(gathered->nodes);
    return std::move(gathered->payloads);
  }

  absl::StatusOr<search::Found> SearchHere() {
    const std::unique_ptr<search::Scope> own = OwnScope();
    absl::StatusOr<search::Page> page = run_.Find([&] { return own.get(); });
    if (!page.ok()) return page.status();
    timed_out_ = run_.pace().stopped();
    search::Found found{page->total};
    for (search::Hit& hit : page->hits) {
      timed_out_ |= run_.pace().stopped() && !may_be_partial();
      if (timed_out_ && !may_be_partial()) break;
      std::optional<search::Row> row = run_.Load(hit);
      if (row) {
        found.rows.push_back({std::move(hit), *std::move(row)});
      } else {
        --found.total;
      }
    }
    timed_out_ |= request_.markup && run_.pace().stopped();  // some words may lack their marks
    const auto before = [this](const search::FoundRow& a, const search::FoundRow& b) {
      return ComesBefore(request_.selection, a.hit, b.hit);
    };
    if (!std::is_sorted(found.rows.begin(), found.rows.end(), before)) {
      std::stable_sort(found.rows.begin(), found.rows.end(), before);
    }
    return found;
  }

  absl::StatusOr<search::Found> SearchShards(PartKind kind) {
    const auto payloads = Gather(kind);
    if (!payloads.ok()) return payloads.status();
    std::optional<search::Found> found = MergeFound(request_, *payloads, run_.pace());
    if (!found) return search::DamagedAnswer();
    return *std::move(found);
  }

  absl::Status FeedHere(search::Pipeline& pipeline) {
    bool wants_more = true;
    const auto feed = [&](std::vector<search::Hit>& hits) {
      for (size_t at = 0; wants_more && at < hits.size(); ++at) {
        std::optional<search::Row> row = run_.Load(hits[at]);
        wants_more = !run_.pace().stopped() && (!row || pipeline.Push(*std::move(row)));
      }
      return wants_more;
    };
    const std::unique_ptr<search::Scope> own = OwnScope();
    absl::StatusOr<search::Page> page = run_.FindInBatches([&] { return own.get(); }, feed);
    if (page.ok()) feed(page->hits);
    return page.status();
  }

  absl::Status FeedFromShards(const search::AggregateRequest& request, search::Pipeline& pipeline) {
    const auto payloads = Gather(PartKind::kAggregate);
    if (!payloads.ok()) return payloads.status();
    return MergeAggregated(request, *payloads, pipeline, run_.pace()) ? absl::OkStatus()
                                                                      : search::DamagedAnswer();
  }

  CommandContext& c_;
  const search::Indexes& indexes_;
  const search::OpenIndex& index_;
  const search::Request& request_;
  search::QueryRun run_;
  std::string warning_;
  std::vector<std::string> nodes_;  // of the payloads that were gathered last
  bool timed_out_ = false;
};

// The profile of FT.PROFILE surrounds the reply of this function and of the next ones.
absl::Status SearchIndex(CommandContext& c, const search::Indexes& indexes,
                         const search::OpenIndex& index, search::QueryProfile& profile) {
  const auto request = ParseSearch(c.words.subspan(2), index.definition(), search::LimitsOf(c));
  if (!request.ok()) return request.status();
  profile.NoteParsed(request->selection.query, index.definition());
  Answerer query(c, indexes, index, *request);
  absl::StatusOr<search::Found> found = query.Search(PartKind::kSearch);
  if (!found.ok()) return found.status();
  profile.BeginReply(found->rows.size(), query.pace().steps());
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
  Answerer query(c, indexes, index, *request);
  absl::StatusOr<std::vector<NamedValues>> rows = query.Aggregate(*request);
  if (!rows.ok()) return rows.status();
  if (!request->with_cursor) {
    profile.BeginReply(rows->size(), query.pace().steps());
    query.Reply([&](std::string_view warning) { ReplyRows(c, *rows, warning); });
    return absl::OkStatus();
  }
  const absl::StatusOr<uint64_t> id = OpenCursor(c, index, *request, *rows);
  if (id.ok()) {
    profile.BeginReply(rows->size(), query.pace().steps());
    query.Reply([&](std::string_view warning) { ReplyCursorRows(c, *rows, *id, warning); });
  } else if (absl::IsOutOfRange(id.status())) {
    c.reply.Error(MessageOf(id.status()));  // has its own code
  } else {
    return id.status();
  }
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
  size_t steps = 0;
  std::vector<std::string> warnings;
  const auto find = [&](const search::Request& half, PartKind kind, std::string_view name) {
    Answerer query(c, indexes, index, half);
    absl::StatusOr<search::Found> found = query.Search(kind);
    steps += query.pace().steps();
    if (!query.warning().empty()) warnings.push_back(fmt::format("{} ({})", query.warning(), name));
    return found;
  };
  absl::StatusOr<search::Found> text = find(request->text, PartKind::kHybridText, "SEARCH");
  if (!text.ok()) return text.status();
  absl::StatusOr<search::Found> vector = find(request->vector, PartKind::kHybridVector, "VSIM");
  if (!vector.ok()) return vector.status();

  Answerer stages(c, indexes, index, request->rows);
  std::vector<search::Row> fused =
      Fuse(*request, *std::move(text), *std::move(vector), stages.pace());
  const auto rows = stages.RunStages(request->rows, [&](search::Pipeline& pipeline) {
    for (search::Row& row : fused) {
      if (!pipeline.Push(std::move(row))) break;
    }
    return absl::OkStatus();
  });
  if (!rows.ok()) return rows.status();
  if (!warnings.empty()) index.control.Count(SearchEvent::kPartialReply);
  profile.BeginReply(rows->size(), steps + stages.pace().steps());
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
  Answerer query(c, indexes, index, *request);
  const auto spellings = query.Spell(*request);
  if (spellings.ok()) query.Reply([&](std::string_view) { ReplySuggestions(c, *spellings); });
  return spellings.status();
}

absl::Status ListTags(CommandContext& c, const search::Indexes& indexes,
                      const search::OpenIndex& index, search::QueryProfile&) {
  search::Request defaults;
  defaults.partial = false;
  const auto tags = Answerer(c, indexes, index, defaults).Tags(c.word(2));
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
  if (batch) return ReplyCursorRows(c, batch->rows, batch->more ? id : 0, "");
  if (closed) return c.reply.Ok();
  search::ReplyError(c, reads ? "Cursor not found" : "Cursor does not exist");
}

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
