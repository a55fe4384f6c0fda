#include "engine/families/search/answerer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/families/cluster_links.h"
#include "engine/search/codec.h"

namespace norn::search {
namespace {

constexpr std::string_view kTimeoutWarning = "Timeout limit was reached";

}  // namespace

Answerer::Answerer(CommandContext& c, const Indexes& indexes, const OpenIndex& index,
                   const Request& request, RequestBudget& budget)
    : c_(c),
      indexes_(indexes),
      index_(index),
      request_(request),
      budget_(budget),
      run_(c, index, request, budget) {
  if (!request.inexact.empty()) c.node.WarnOnce(request.inexact);
}

bool Answerer::is_local() const { return ClusterLinksOf(c_) == nullptr || request_.local_only; }

std::vector<std::string_view> Answerer::PortableArgs() const {
  const std::vector<std::string>& rewritten = request_.portable_args;
  if (rewritten.empty()) return {c_.words.begin() + 2, c_.words.end()};
  return {rewritten.begin(), rewritten.end()};
}

bool Answerer::may_be_partial() const {
  return request_.partial.value_or(c_.options.search_enable_partial_results);
}

absl::StatusOr<Found> Answerer::Search(PartRequest::Kind kind) {
  absl::StatusOr<Found> found = is_local() ? SearchHere() : SearchShards(kind);
  if (found.ok() && run_.is_cut_off()) return run_.WhyStopped();
  if (!found.ok() || !timed_out_) return found;
  const absl::Status timeout = run_.WhyStopped();
  if (!may_be_partial()) return timeout;
  if (warning_.empty()) warning_ = kTimeoutWarning;
  return found;
}

absl::StatusOr<std::vector<NamedValues>> Answerer::Aggregate(const AggregateRequest& request) {
  return RunStages(request, [&](Pipeline& pipeline) {
    return is_local() ? FeedHere(pipeline) : FeedFromShards(request, pipeline, nullptr);
  });
}

absl::StatusOr<std::vector<NamedValues>> Answerer::RunStages(
    const AggregateRequest& request, absl::FunctionRef<absl::Status(Pipeline&)> feed) {
  Pipeline pipeline(request.stages, LimitsOf(c_).rows_max, pace());
  if (absl::Status fed = feed(pipeline); !fed.ok()) return fed;
  absl::StatusOr<std::vector<NamedValues>> rows = Finish(request, pipeline);
  if (rows.ok()) total_ = pipeline.Total().value_or(rows->size());
  return rows;
}

absl::StatusOr<std::vector<NamedValues>> Answerer::Finish(const AggregateRequest& request,
                                                          Pipeline& pipeline) {
  std::vector<NamedValues> rows;
  for (Row& row : pipeline.Finish()) {
    if (!pace().Step()) break;
    pace().Give(BytesOf(row));
    rows.push_back(Named(std::move(row), request.columns));
    pace().Take(BytesOf(rows.back()));
  }
  if (pace().stopped()) return run_.WhyStopped();
  if (pipeline.has_too_many_rows()) return TooManyRows(LimitsOf(c_).rows_max);
  return rows;
}

absl::StatusOr<std::vector<std::string>> Answerer::Tags(std::string_view field) {
  if (is_local()) return run_.Tags(field);
  const auto payloads = Gather(PartRequest::Kind::kTags);
  if (!payloads.ok()) return payloads.status();
  std::vector<std::string> tags;
  for (const std::string& payload : *payloads) {
    Decoder in(payload);
    for (std::string& tag : in.Texts()) {
      if (!pace().Take(sizeof(std::string) + tag.size())) return run_.WhyStopped();
      tags.push_back(std::move(tag));
    }
    if (!in.ok()) return DamagedAnswer();
  }
  std::sort(tags.begin(), tags.end());
  tags.erase(std::unique(tags.begin(), tags.end()), tags.end());
  return tags;
}

absl::StatusOr<text::Spellings> Answerer::Spell(const SpellingRequest& request) {
  if (is_local()) return run_.Spell(request);
  const auto payloads = Gather(PartRequest::Kind::kSpelling);
  if (!payloads.ok()) return payloads.status();
  text::Spellings spellings(request.selection.query.terms, request.edits);
  std::set<std::string_view> counted;  // each node answers for all of its documents
  for (size_t i = 0; i < payloads->size(); ++i) {
    const bool counts = counted.insert(nodes_[i]).second;
    if (!spellings.Merge((*payloads)[i], counts)) return DamagedAnswer();
  }
  return spellings;
}

absl::Status Answerer::TakeReplyOf(const std::vector<NamedValues>& rows) {
  size_t bytes = 0;
  for (const NamedValues& row : rows) bytes += WireBytesOf(row);
  return pace().Take(bytes) ? absl::OkStatus() : run_.WhyStopped();
}

void Answerer::Reply(absl::FunctionRef<void(std::string_view warning)> write) {
  if (!warning_.empty()) index_.control.Count(SearchEvent::kPartialReply);
  if (request_.with_warnings) c_.reply.Array(2);
  write(warning_);
  if (!request_.with_warnings) return;
  c_.reply.Array(warning_.empty() ? 0 : 1);
  if (!warning_.empty()) c_.reply.Bulk(warning_);
}

std::unique_ptr<Scope> Answerer::OwnScope() const {
  PeerLinks* const links = ClusterLinksOf(c_);
  if (links == nullptr) return nullptr;
  auto own = std::make_unique<Scope>();
  own->slots = links->OfOwnShard();
  return own;
}

// Returns the statistics of the query's words over all shards, so that a score does not depend on where its document lies.
absl::StatusOr<std::string> Answerer::GatherStatistics(Coordinator::Question question) {
  const Query& query = request_.selection.query;
  question.wants_statistics = true;
  const auto gathered = indexes_.cluster->Gather(question);
  if (!gathered.ok()) return gathered.status();
  text::Statistics sum{.term_documents = std::vector<uint64_t>(query.terms.size())};
  std::set<std::string_view> nodes;  // each answers for all of its documents
  for (size_t i = 0; i < gathered->payloads.size(); ++i) {
    const auto statistics = DecodeStatistics(gathered->payloads[i], query);
    if (!statistics) return DamagedAnswer();
    if (nodes.insert(gathered->nodes[i]).second) sum.Add(*statistics);
  }
  return EncodeStatistics(sum);
}

absl::StatusOr<std::vector<std::string>> Answerer::Gather(PartRequest::Kind kind,
                                                          const SlotSet* slots) {
  if (indexes_.cluster == nullptr) return NotInTransaction();
  const std::vector<std::string_view> args = PortableArgs();
  Coordinator::Question question{
      kind, index_.entry, c_.word(1), args, DeadlineOf(c_, request_), may_be_partial()};
  ClientWatch client(c_.session, c_.instant);
  question.client = &client;
  absl::StatusOr<std::string> statistics = std::string();
  if (request_.selection.scores_words()) statistics = GatherStatistics(question);
  if (!statistics.ok()) return statistics.status();
  question.statistics = *statistics;
  question.slots = slots;
  question.budget = &budget_;
  auto gathered = indexes_.cluster->Gather(question);
  if (!gathered.ok()) return gathered.status();
  if (!gathered->warning.empty()) warning_ = std::move(gathered->warning);
  timed_out_ = gathered->timed_out;
  nodes_ = std::move(gathered->nodes);
  return std::move(gathered->payloads);
}

void Answerer::GiveBack(const std::vector<std::string>& payloads) {
  for (const std::string& payload : payloads) budget_.Give(payload.size());
}

absl::StatusOr<Found> Answerer::SearchHere() {
  const std::unique_ptr<Scope> own = OwnScope();
  auto loaded = run_.FindAndLoad([&] { return own.get(); }, /*may_stop=*/!may_be_partial());
  if (!loaded.ok()) return loaded.status();
  Found found = std::move(loaded->found);
  found.total -= loaded->gone.size();
  timed_out_ = loaded->timed_out;
  timed_out_ |= request_.markup && pace().stopped();  // some words may lack their marks
  const auto before = [this](const FoundRow& a, const FoundRow& b) {
    return ComesBefore(request_.selection, a.hit, b.hit);
  };
  if (!std::is_sorted(found.rows.begin(), found.rows.end(), before)) {
    std::stable_sort(found.rows.begin(), found.rows.end(), before);
  }
  return found;
}

absl::StatusOr<Found> Answerer::SearchShards(PartRequest::Kind kind) {
  const auto payloads = Gather(kind);
  if (!payloads.ok()) return payloads.status();
  std::optional<Found> found = MergeFound(request_, *payloads, pace());
  if (!found) return DamagedAnswer();
  GiveBack(*payloads);
  return *std::move(found);
}

absl::Status Answerer::FindHere(QueryRun::BatchTaker take) {
  bool wants_more = true;
  const auto offer = [&](std::vector<Hit>& hits) { return wants_more = wants_more && take(hits); };
  const std::unique_ptr<Scope> own = OwnScope();
  absl::StatusOr<Page> page = run_.FindInBatches([&] { return own.get(); }, offer);
  if (!page.ok()) return page.status();
  const size_t bytes = BytesOf(page->hits);
  offer(page->hits);
  pace().Give(bytes);
  return absl::OkStatus();
}

absl::Status Answerer::FeedHere(Pipeline& pipeline) {
  return FindHere([&](std::vector<Hit>& hits) {
    return std::all_of(hits.begin(), hits.end(), [&](Hit& hit) {
      std::optional<Row> row = run_.Load(hit);
      return !pace().stopped() && (!row || pipeline.Push(*std::move(row)));
    });
  });
}

absl::Status Answerer::FeedFromShards(const AggregateRequest& request, Pipeline& pipeline,
                                      const SlotSet* slots) {
  const auto payloads = Gather(PartRequest::Kind::kAggregate, slots);
  if (!payloads.ok()) return payloads.status();
  if (!MergeAggregated(request, *payloads, pipeline, pace())) return DamagedAnswer();
  GiveBack(*payloads);
  return absl::OkStatus();
}

}  // namespace norn::search
