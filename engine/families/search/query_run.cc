#include "engine/families/search/query_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <new>
#include <utility>

#include "engine/base/plant.h"
#include "engine/command/node_control.h"
#include "engine/families/search/key_reader.h"
#include "engine/families/sets/set_value.h"
#include "engine/search/args.h"
#include "engine/search/text/bound_terms.h"

namespace norn::search {
namespace {

constexpr size_t kStepsPerLoad = 32;

}  // namespace

RequestLimits LimitsOf(const CommandContext& c) {
  int64_t dialect = c.options.search_default_dialect;
  // Up to version 4 it names none, and its applications were written for Redis' default.
  if (dialect == 0) dialect = c.session.library == ClientLibrary::kNodeRedis ? 1 : 2;
  return {.query_bytes_max = static_cast<size_t>(c.options.search_query_string_bytes),
          .neighbors_max = static_cast<size_t>(c.options.search_max_vector_knn),
          .rows_max = static_cast<size_t>(c.options.search_max_results),
          .default_dialect = dialect};
}

RequestLimits PortableLimitsOf(const CommandContext& c) {
  RequestLimits limits = LimitsOf(c);
  limits.query_bytes_max = SIZE_MAX;  // a translation may be longer than what the client sent
  limits.default_dialect = 2;
  limits.is_portable = true;
  return limits;
}

Instant DeadlineOf(const CommandContext& c, const Request& request) {
  const int64_t timeout_ms = request.timeout_ms.value_or(c.options.search_default_timeout_ms);
  return timeout_ms == 0 ? Instant::Never() : c.instant + Duration::Millis(timeout_ms);
}

absl::Status TooManyRows(size_t rows_max) {
  return absl::ResourceExhaustedError(
      fmt::format("The aggregation has more than {} rows (search.max-results)", rows_max));
}

QueryRun::QueryRun(CommandContext& c, const OpenIndex& index, const Request& request,
                   RequestBudget& budget)
    : c_(c),
      index_(index),
      request_(request),
      budget_(budget),
      was_closing_(c.session.close_after_reply),
      pace_(PaceOfQuery(c, DeadlineOf(c, request), TokensOf(c))),
      fields_needed_(request.selection.query.FieldsNeeded()) {
  if (const std::optional<SortOrder>& order = request.selection.order;
      order && !order->by_distance) {
    fields_needed_ = std::max(fields_needed_, order->place + 1);
  }
  pace_.set_budget(&budget);
}

void QueryRun::Resume(uint64_t mark, std::optional<text::Statistics> statistics) {
  mark_ = mark;
  statistics_ = std::move(statistics);
}

void QueryRun::ResumeScan(const Stretch::Start& start) {
  CHECK(request_.selection.query.vectors.empty());
  rest_ = start;
  mark_.reset();
}

void QueryRun::Guarded(absl::FunctionRef<void()> work) {
  try {
    work();
  } catch (const std::bad_alloc&) {
    pace_.Refuse();
  }
}

absl::Status QueryRun::Read(absl::FunctionRef<void(const SearchControl::View&)> read) {
  try {
    return AwaitAndRead(read);
  } catch (const std::bad_alloc&) {  // not in `read`, so the index is half changed and locked
    CHECK_MSG(false, "no memory to update a search index");
    throw;
  }
}

absl::Status QueryRun::ReadReviewed(absl::FunctionRef<void(const SearchControl::View&)> read) {
  constexpr size_t kKeysPerReview = 64;
  const int64_t now_ms = c_.moment.expired_up_to_ms();
  for (bool reviews = true;;) {
    std::vector<std::string> due;
    const absl::Status status =
        index_.control.Read(index_.entry, TokensOf(c_), [&](const SearchControl::View& view) {
          if (reviews) Guarded([&] { due = view.index.KeysToReview(now_ms, kKeysPerReview); });
          if (due.empty()) read(view);
        });
    if (!status.ok() || due.empty()) return status;
    reviews = index_.control.Review(index_.entry, TokensOf(c_), due, now_ms) &&
              pace_.Step(due.size() * kStepsPerLoad);
  }
}

absl::Status QueryRun::AwaitAndRead(absl::FunctionRef<void(const SearchControl::View&)> read) {
  const HeldTokens held = TokensOf(c_);
  // Under every token, all other clients would wait with the query.
  Pace impatient([] { return false; }, 1);
  absl::Status status = index_.control.AwaitRebuild(index_.entry, fields_needed_, held,
                                                    held == HeldTokens::kAll ? impatient : pace_);
  if (!status.ok()) return status;
  std::optional<double> unawaited;
  status = ReadReviewed([&](const SearchControl::View& view) {
    if (!mark_) mark_ = view.mark;
    if (pace_.stopped() && view.backfilling) rebuilt_ = view.scanned;
    if (impatient.stopped() && view.backfilling) unawaited = view.scanned;
    if (!unawaited) Guarded([&] { read(view); });
  });
  if (!status.ok()) return status;
  if (is_cut_off()) return WhyStopped();
  if (!unawaited) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "The index is being rebuilt, {}% done, and a transaction or script does not wait for that",
      static_cast<int>(*unawaited * 100)));
}

absl::StatusOr<Page> QueryRun::Find(ScopeSource scope) {
  using Breaks = PageFinder::Breaks;
  const Selection& selection = request_.selection;
  const auto find = [&](Breaks breaks) {
    if (selection.order && selection.order->from_keys && selection.count > 0) {
      return SortByKeys(scope, breaks == Breaks::kNever ? breaks : Breaks::kForBatches);
    }
    return Walk(selection, scope, breaks, [](std::vector<Hit>&) { return true; });
  };
  absl::StatusOr<Page> page = find(Breaks::kForChanges);
  // While slots keep moving, only a query that is not interrupted is sure to end.
  if (absl::IsAborted(page.status())) return find(Breaks::kNever);
  return page;
}

absl::StatusOr<Page> QueryRun::FindInBatches(ScopeSource scope, BatchTaker take) {
  return Walk(request_.selection, scope, PageFinder::Breaks::kForBatches, take);
}

absl::StatusOr<Page> QueryRun::Walk(const Selection& selection, ScopeSource scope,
                                    PageFinder::Breaks breaks, BatchTaker take) {
  PageFinder finder(selection, c_.moment.expired_up_to_ms(), pace_, breaks);
  if (const auto start = std::exchange(rest_, std::nullopt)) finder.ResumeAt(*start);
  std::unique_ptr<Scope> earlier;  // of the stretch before
  for (size_t clause = 0;;) {
    const std::vector<VectorClause>& clauses = selection.query.vectors;
    const bool is_page = clause == clauses.size();
    if (!is_page && !index_.definition().fields[clauses[clause].field].vector.compact) {
      ++clause;
      continue;
    }
    bool done = false;
    bool has_moved = false;
    const absl::Status status = Read([&](const SearchControl::View& view) {
      const Scope* const now = scope();
      has_moved =
          earlier && now && (now->slots != earlier->slots || now->listed != earlier->listed);
      if (has_moved) return;
      done = is_page ? finder.ContinuePage(view.index, view.scratch, now)
                     : finder.ContinueCandidates(view.index, clause, view.scratch, now);
      if (!done && !earlier && now) earlier = std::make_unique<Scope>(*now);
    });
    if (!status.ok()) return status;
    if (has_moved) return ScopeChanged();
    if (is_page) statistics_ = finder.statistics();
    if (is_page && done) break;
    if (done) {
      Measure(clauses[clause], finder.candidates(clause));
      ++clause;
    } else if (breaks == PageFinder::Breaks::kForBatches) {
      std::vector<Hit> batch = finder.TakeBatch();
      Claim claim(pace_);
      if (claim.Add(BytesOf(batch)) && take(batch)) continue;
      rest_ = finder.start();
      break;
    }
  }
  Page page = finder.Finish();
  pace_.Take(BytesOf(page.hits));
  if (is_cut_off()) return WhyStopped();
  if (!page.too_broad) return page;
  return absl::InvalidArgumentError(fmt::format(
      "The patterns of the query match more than {} words", text::BoundTerms::kFormsMax));
}

// Reads the value of every match from its key, and keeps the best.
absl::StatusOr<Page> QueryRun::SortByKeys(ScopeSource scope, PageFinder::Breaks breaks) {
  const Selection& selection = request_.selection;
  Selection all = selection;
  all.order.reset();
  all.offset = 0;
  all.count = SIZE_MAX;
  all.scoring.ranks = false;
  std::vector<Hit> best;
  Claim claim(pace_);  // for those
  vanished_.clear();
  const auto take = [&](std::vector<Hit>& hits) {
    for (size_t at = 0; at < hits.size() && pace_.Step(kStepsPerLoad); ++at) {
      bool is_there = false;
      VisitKey(hits[at].key, [&](const KeyReader& reader, bool) {
        hits[at].sort_value = SortValueOf(reader);
        is_there = true;
      });
      if (!is_there) {
        vanished_.push_back(std::move(hits[at].key));
        continue;
      }
      claim.Add(BytesOf(hits[at]));
      best.push_back(std::move(hits[at]));
      if (best.size() / 2 <= selection.offset + selection.count) continue;
      KeepBest(selection, &best, pace_);
      claim.Set(BytesOf(best));
    }
    return true;
  };
  absl::StatusOr<Page> page = Walk(all, scope, breaks, take);
  if (!page.ok()) return page;
  pace_.Give(BytesOf(page->hits));
  take(page->hits);
  if (is_cut_off()) return WhyStopped();
  KeepBest(selection, &best, pace_);
  best.erase(best.begin(),
             best.begin() + static_cast<ptrdiff_t>(std::min(selection.offset, best.size())));
  claim.Set(BytesOf(best));
  claim.Keep();
  page->hits = std::move(best);
  return page;
}

Value QueryRun::SortValueOf(const KeyReader& reader) const {
  Field field = index_.definition().fields[request_.selection.order->place];
  field.type = FieldType::kText;
  field.sortable = field.no_index = true;
  FieldValues values;
  if (!reader.ReadField(field, &values) || !values.present) return {};
  return Value::Text(std::move(values.bytes));
}

absl::StatusOr<text::Statistics> QueryRun::Statistics() {
  text::Statistics statistics;
  const absl::Status status = Read([&](const SearchControl::View& view) {
    statistics = FindStatistics(view.index, request_.selection.query, pace_);
  });
  if (!status.ok()) return status;
  return statistics;
}

void QueryRun::Measure(const VectorClause& clause, std::vector<Candidate>& candidates) {
  const Field& field = index_.definition().fields[clause.field];
  const VectorSpace space = field.vector.space();
  const VectorRef asked = space.Ref(clause.vector);
  for (size_t at = 0; at < candidates.size(); ++at) {
    // After a timeout, the k best estimates still make a partial result.
    if (!pace_.Step(kStepsPerLoad + space.stored_bytes() / 64) && at >= clause.k) return;
    Candidate& candidate = candidates[at];
    VisitKey(candidate.key, [&](const KeyReader& reader, bool unchanged) {
      FieldValues values;
      if (!reader.ReadField(field, &values) || !values.present) return;
      candidate.distance = INFINITY;
      for (size_t from = 0; from < values.bytes.size(); from += space.stored_bytes()) {
        const VectorRef own =
            space.Ref(std::string_view(values.bytes).substr(from, space.stored_bytes()));
        candidate.distance = std::min(*candidate.distance, space.Distance(asked, own));
      }
      if (unchanged) return;
      const absl::StatusOr<Document> document = reader.Read();
      candidate.fingerprint = document.ok() ? document->Fingerprint() : 0;
    });
  }
}

absl::StatusOr<std::vector<std::string>> QueryRun::Tags(std::string_view field_name) {
  const std::optional<size_t> field = index_.definition().FindField(field_name);
  if (!field) return absl::InvalidArgumentError("No such field");
  if (index_.definition().fields[*field].type != FieldType::kTag) {
    return absl::InvalidArgumentError("Not a tag field");
  }
  fields_needed_ = *field + 1;
  std::vector<std::string> tags;
  const absl::Status status = Read(
      [&](const SearchControl::View& view) { tags = view.index.column(*field).tags.All(pace_); });
  if (!status.ok()) return status;
  for (const std::string& tag : tags)
    pace_.Take(sizeof(std::string) + 2 * tag.size());  // and its reply
  if (pace_.stopped()) return WhyStopped();
  return tags;
}

absl::StatusOr<text::Spellings> QueryRun::Spell(const SpellingRequest& request) {
  text::Spellings spellings(request.selection.query.terms, request.edits);
  for (size_t at = 0; at < spellings.words().size() && !pace_.stopped(); ++at) {
    const absl::Status status = Read(
        [&](const SearchControl::View& view) { spellings.LookUp(at, *view.index.text(), pace_); });
    if (!status.ok()) return status;
  }
  for (const SpellingRequest::Dictionary& dictionary : request.dictionaries) {
    if (absl::Status status = ReadDictionary(dictionary, &spellings); !status.ok()) return status;
  }
  if (pace_.stopped()) return WhyStopped();
  if (!spellings.has_too_many()) return spellings;
  return absl::InvalidArgumentError(fmt::format(
      "The words of the query have more than {} suggestions", text::Spellings::kSuggestionsMax));
}

absl::Status QueryRun::ReadDictionary(const SpellingRequest::Dictionary& dictionary,
                                      text::Spellings* spellings) {
  constexpr size_t kMembersPerVisit = 64;
  bool is_set = true;
  uint64_t cursor = 0;
  do {
    std::vector<std::string> members;
    const uint64_t from = std::exchange(cursor, 0);
    VisitEntry(dictionary.key, [&](const Entry& entry, bool) {
      is_set = entry.type() == ValueType::kSet;
      if (!is_set) return;
      cursor = SetReader(entry).Scan(from, kMembersPerVisit, [&](const PackedValue& member) {
        members.push_back(member.ToString());
      });
    });
    for (const std::string& member : members) spellings->Offer(member, dictionary.excludes, pace_);
  } while (pace_.Step(kStepsPerLoad) && cursor != 0);
  if (is_set) return absl::OkStatus();
  return absl::InvalidArgumentError("The key " + Quoted(dictionary.key) + " is no dictionary");
}

void QueryRun::VisitEntry(std::string_view name,
                          absl::FunctionRef<void(const Entry&, bool unchanged)> visit) {
  const Key key = c_.keys.MakeKey(name);
  const uint32_t shard = c_.keys.ShardOf(key);
  index_.control.VisitShard(shard, TokensOf(c_), mark_.value_or(0), [&](bool unchanged) {
    Keyspace& keyspace = c_.keys.shard(shard);
    const Db* const db = keyspace.FindDb(index_.entry.db);
    const EntryRef found = db == nullptr ? EntryRef() : db->FindAny(key);
    if (found && !found->ExpiredAt(c_.moment.expired_up_to_ms()))
      Guarded([&] { visit(*found, unchanged); });
    keyspace.SettleLateValues();
  });
}

void QueryRun::VisitKey(const std::string& name,
                        absl::FunctionRef<void(const KeyReader&, bool unchanged)> visit) {
  VisitEntry(name, [&](const Entry& entry, bool unchanged) {
    const KeyReader reader(index_.definition(), entry, c_.moment.expired_up_to_ms());
    if (reader.IsMember()) visit(reader, unchanged && !reader.has_field_deadlines());
  });
}

std::optional<Row> QueryRun::Load(Hit& hit) {
  pace_.Step(kStepsPerLoad);
  std::optional<Row> row;
  std::optional<text::Language> language;
  VisitKey(hit.key, [&](const KeyReader& reader, bool unchanged) {
    row = LoadFrom(reader, unchanged || NORN_PLANTED("search-stale"), hit);
    if (request_.markup) language = reader.ReadLanguage();
  });
  if (!row) return row;
  Claim claim(pace_);
  claim.Add(BytesOf(*row));
  pace_.Step(claim.bytes() / Pace::kBytesPerStep);
  if (request_.markup) Mark(*row, language.value_or(index_.definition().text.language));
  return row;
}

QueryRun::Loaded QueryRun::LoadPage(Page page, bool may_stop) {
  std::vector<Hit> hits = std::exchange(page.hits, {});
  Loaded loaded{.page = {}, .found = {page.total}, .timed_out = pace_.stopped()};
  loaded.page = std::move(page);
  for (Hit& hit : hits) {
    if (pace_.stopped() && (may_stop || is_cut_off())) {
      loaded.timed_out = true;
      break;
    }
    pace_.Give(BytesOf(hit));
    std::optional<Row> row = Load(hit);
    if (!row) {
      loaded.gone.push_back(std::move(hit.key));
      continue;
    }
    loaded.found.rows.push_back({std::move(hit), *std::move(row)});
    pace_.Take(BytesOf(loaded.found.rows.back()));
  }
  return loaded;
}

absl::StatusOr<QueryRun::Loaded> QueryRun::FindAndLoad(ScopeSource scope, bool may_stop) {
  constexpr int kTriesMax = 3;
  const Selection& selection = request_.selection;
  for (int tries = 1;; ++tries) {
    absl::StatusOr<Page> page = Find(scope);
    if (!page.ok()) return page.status();
    const bool has_more = selection.query.knn ? page->total == selection.query.vectors.back().k
                                              : page->total > selection.offset + page->hits.size();
    Loaded loaded = LoadPage(*std::move(page), may_stop);
    if (loaded.gone.empty() || !has_more || tries == kTriesMax || pace_.stopped()) return loaded;
    for (const FoundRow& row : loaded.found.rows) pace_.Give(BytesOf(row));
  }
}

void QueryRun::Mark(Row& row, text::Language language) {
  const Definition& definition = index_.definition();
  const Markup& markup = *request_.markup;
  const text::FieldSet marked = markup.highlighted | markup.summarized;
  text::Highlighter highlighter(definition.text, request_.selection.query.terms, pace_);
  Claim claim(pace_);  // for the marked texts
  const auto mark = [&](std::string_view identifier, Value& value) {
    size_t at = 0;
    while (at < definition.fields.size() &&
           !(marked[at] && definition.fields[at].identifier == identifier)) {
      ++at;
    }
    if (at == definition.fields.size() || !value.is_text() || pace_.refused()) return;
    value.text = highlighter.Apply(
        value.text, {.field = at,
                     .language = language,
                     .stemmed = !definition.fields[at].no_stem,
                     .highlight = markup.highlighted[at] ? &markup.highlight : nullptr,
                     .summary = markup.summarized[at] ? &markup.summary : nullptr});
    claim.Add(value.text.size());
  };
  for (size_t i = 0; i < row.values.size(); ++i) {
    const Source& source = request_.sources[i];
    if (source.kind == Source::Kind::kDocument) mark(source.identifier, row.values[i]);
  }
  for (auto& [name, value] : row.others) mark(name, value);
}

std::optional<Row> QueryRun::LoadFrom(const KeyReader& reader, bool unchanged, Hit& hit) {
  const Definition& definition = index_.definition();
  if (!unchanged || hit.doubtful) {
    const absl::StatusOr<Document> document = reader.Read();
    if (!document.ok()) return std::nullopt;
    if (hit.doubtful || document->Fingerprint() != hit.fingerprint) {
      std::optional<Hit> again =
          Rematch(definition, request_.selection, hit.key, *document, statistics_);
      if (!again) return std::nullopt;
      hit = *std::move(again);
    }
    const std::optional<SortOrder>& order = request_.selection.order;
    if (order && order->from_keys) hit.sort_value = SortValueOf(reader);
  }
  const bool all_values = request_.dialect >= 3;
  Row row;
  Claim claim(pace_);
  row.values.reserve(request_.sources.size());
  for (const Source& source : request_.sources) {
    Value& value = row.values.emplace_back();
    if (source.kind == Source::Kind::kDocument) value = reader.Load(source, all_values, &pace_);
    if (source.kind == Source::Kind::kKey) value = Value::Text(hit.key);
    if (source.kind == Source::Kind::kScore) value = Value::Number(hit.score);
    if (source.kind == Source::Kind::kDistance && hit.distances[source.clause]) {
      value = Value::Number(*hit.distances[source.clause]);
    }
    if (!claim.Add(value.HeldBytes())) return std::nullopt;
  }
  if (request_.whole_document) reader.LoadAll(all_values, &row.others);
  return row;
}

bool QueryRun::is_cut_off() const {
  const bool has_gone = c_.session.close_after_reply && !was_closing_ && !c_.session.in_script;
  return pace_.refused() || (pace_.stopped() && has_gone);
}

absl::Status QueryRun::WhyStopped() const {
  if (pace_.refused()) {
    const std::string& error = budget_.error();
    return absl::ResourceExhaustedError(error.empty() ? std::string(kAllocationFailed) : error);
  }
  if (is_cut_off()) return ClientHasGone();
  index_.control.Count(SearchEvent::kTimeout);
  std::string text = "Search operation cancelled due to timeout";
  if (rebuilt_) {
    text +=
        fmt::format(": the index is being rebuilt, {}% done", static_cast<int>(*rebuilt_ * 100));
  }
  return absl::DeadlineExceededError(text);
}

NamedValues Named(Row row, const std::vector<Source>& columns) {
  NamedValues named;
  named.reserve(columns.size() + row.others.size());
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!columns[i].shown || row.values[i].kind == Value::Kind::kAbsent) continue;
    named.emplace_back(columns[i].name, std::move(row.values[i]));
  }
  const auto count = static_cast<ptrdiff_t>(named.size());
  for (auto& other : row.others) {
    const auto same = [&](const auto& pair) { return pair.first == other.first; };
    if (std::none_of(named.begin(), named.begin() + count, same)) named.push_back(std::move(other));
  }
  return named;
}

}  // namespace norn::search
