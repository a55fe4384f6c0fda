// The commands that nodes of a cluster send each other (coordinator.h). They check no prefixes: the coordinator has done that.

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/command_budget.h"
#include "engine/command/node_control.h"
#include "engine/families/cluster_links.h"
#include "engine/families/search/coordinator.h"
#include "engine/families/search/index_figures.h"
#include "engine/families/search/query_run.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/codec.h"
#include "engine/search/hybrid/hybrid.h"

namespace norn::handlers {
namespace {

using search::PartAnswer;
using search::PartRequest;

// One part of a command at the node that answers it.
class PartRun {
 public:
  PartRun(CommandContext& c, const search::OpenIndex& index, const PartRequest& request)
      : c_(c), index_(index), request_(request), links_(*ClusterLinksOf(c)), budget_(c) {
    scope_.slots = request.slots;
    scope_.excluded.insert(request.excluded.begin(), request.excluded.end());
  }

  PartAnswer Answer() {
    const bool purges = request_.kind == PartRequest::Kind::kPurge;
    // A slot must be here before the index catches up, and still be here when the index is read.
    Narrow(purges ? PeerLinks::Use::kWrite : PeerLinks::Use::kRead);
    if (scope_.slots.empty()) return {};
    const absl::Status status = Run();
    // The index was flushed or replaced meanwhile.
    if (absl::IsNotFound(status)) return {};
    if (!status.ok()) return {.error = std::string(MessageOf(status))};
    answer_.finished = scope_.slots - scope_.listed;
    // The answer is copied twice on its way, when the rows are gone.
    budget_.Give(budget_.used());
    if (!budget_.Take(3 * answer_.payload.size())) return {.error = budget_.error()};
    return std::move(answer_);
  }

 private:
  void Narrow(PeerLinks::Use use) {
    const PeerLinks::Holding holding = links_.Held(use);
    scope_.slots &= holding.owned | (holding.importing & request_.invited);
    scope_.listed.ClearAll();
    answer_.targets.clear();
    for (const auto& [slot, target] : holding.migrating) {
      if (!scope_.slots.Contains(SlotId{slot})) continue;
      scope_.listed.Set(SlotId{slot});
      answer_.targets[slot] = target;
    }
  }

  absl::Status Run() {
    const auto args = c_.words.subspan(2);
    const search::RequestLimits limits = search::PortableLimitsOf(c_);
    switch (request_.kind) {
      case PartRequest::Kind::kSearch: {
        auto request = search::ParseSearch(args, index_.definition(), limits);
        return request.ok() ? Search(*request) : request.status();
      }
      case PartRequest::Kind::kAggregate: {
        auto request = search::ParseAggregate(args, index_.definition(), limits);
        return request.ok() ? Aggregate(*request, limits.rows_max) : request.status();
      }
      case PartRequest::Kind::kHybridText:
      case PartRequest::Kind::kHybridVector:
        return HalfOfHybrid(args, limits);
      case PartRequest::Kind::kSpelling:
        return Spelling(args, limits);
      case PartRequest::Kind::kTags:
        return Tags(args.empty() ? "" : args[0]);
      case PartRequest::Kind::kFigures:
        return Figures();
      default:
        search::DeleteDocuments(c_, index_.entry, &scope_.slots);
        return absl::OkStatus();
    }
  }

  const search::Scope* CurrentScope() {
    Narrow(PeerLinks::Use::kRead);
    return NORN_PLANTED("search-doubled") ? nullptr : &scope_;
  }

  std::optional<search::Row> Load(search::QueryRun& run, search::Hit& hit) {
    std::optional<search::Row> row = run.Load(hit);
    if (!row) NoteGone(hit.key);
    return row;
  }

  // Notes a key that has gone since the index was read. If it may have moved, its slot has to be asked for again.
  void NoteGone(const std::string& key) {
    gone_.insert(key);
    const SlotId slot = KeySlot(key);
    if (!scope_.listed.Contains(slot) && !links_.Keeps(slot)) unsettled_.Set(slot);
  }

  void SetCounted(std::vector<std::string> keys) {
    std::erase_if(keys, [this](const std::string& key) { return gone_.contains(key); });
    answer_.counted = std::move(keys);
  }

  absl::Status HalfOfHybrid(std::span<const std::string_view> args,
                            const search::RequestLimits& limits) {
    auto request = search::ParseHybrid(args, index_.definition(), limits);
    if (!request.ok()) return request.status();
    return Search(request_.kind == PartRequest::Kind::kHybridText ? request->text
                                                                  : request->vector);
  }

  // Takes over what the coordinator has decided.
  void Adopt(search::Request& request) const {
    request.timeout_ms = request_.timeout_ms;
    if (NORN_PLANTED("search-text-scores")) return;
    search::Selection& selection = request.selection;
    selection.scoring.statistics = search::DecodeStatistics(request_.statistics, selection.query);
  }

  absl::Status Statistics(const search::Request& request) {
    if (request.selection.query.terms.empty()) return search::DamagedAnswer();
    const auto statistics = search::QueryRun(c_, index_, request, budget_).Statistics();
    if (statistics.ok()) answer_.payload = search::EncodeStatistics(*statistics);
    return statistics.status();
  }

  absl::Status Search(search::SearchRequest& request) {
    Adopt(request);
    if (request_.wants_statistics) return Statistics(request);
    search::WidenForPart(&request.selection);
    search::QueryRun run(c_, index_, request, budget_);
    auto loaded = run.FindAndLoad([this] { return CurrentScope(); }, /*may_stop=*/false);
    if (!loaded.ok()) return loaded.status();
    for (const std::string& key : run.vanished()) NoteGone(key);
    for (const std::string& key : loaded->gone) NoteGone(key);
    search::Found& found = loaded->found;
    run.pace().Take(WireBytesOf(found));
    if (run.is_cut_off()) return run.WhyStopped();
    // The total counts documents that are not on the page, and so cannot be listed any more.
    if (!unsettled_.empty()) return absl::NotFoundError("");
    if (run.pace().stopped() && run.was_rebuilding()) return run.WhyStopped();
    found.total -= gone_.size();
    SetCounted(std::move(loaded->page.listed));
    answer_.timed_out = run.pace().stopped();
    answer_.payload = EncodeFound(found);
    return absl::OkStatus();
  }

  absl::Status Aggregate(search::AggregateRequest& request, size_t rows_max) {
    Adopt(request);
    if (request_.wants_statistics) return Statistics(request);
    absl::Status status = AggregateOnce(request, rows_max, /*in_batches=*/true);
    if (!absl::IsAborted(status)) return status;
    gone_.clear();
    unsettled_.ClearAll();
    budget_.Give(budget_.used());
    return AggregateOnce(request, rows_max, /*in_batches=*/false);
  }

  // Aborted: slots have moved, and the keys of the batches that were counted are no longer known.
  absl::Status AggregateOnce(const search::AggregateRequest& request, size_t rows_max,
                             bool in_batches) {
    search::QueryRun run(c_, index_, request, budget_);
    const std::vector<search::Stage> stages = StagesOfPart(request);
    search::Pipeline pipeline(stages, rows_max, run.pace());
    search::Found found;
    bool was_fed = false;
    bool wants_more = true;
    const auto feed = [&](std::vector<search::Hit>& hits) {
      was_fed |= !hits.empty();
      for (size_t at = 0; wants_more && at < hits.size(); ++at) {
        std::optional<search::Row> row = Load(run, hits[at]);
        if (row && request.selection.query.knn) {
          found.rows.push_back({hits[at], *std::move(row)});
          wants_more = run.pace().Take(BytesOf(found.rows.back()));
        } else {
          wants_more = !run.pace().stopped() && (!row || pipeline.Push(*std::move(row)));
        }
      }
      return wants_more;
    };
    const auto scope = [this] { return CurrentScope(); };
    absl::StatusOr<search::Page> page =
        in_batches ? run.FindInBatches(scope, feed) : run.Find(scope);
    if (!page.ok()) return page.status();
    const bool has_all_hits = !was_fed;
    feed(page->hits);
    if (!unsettled_.empty() && !has_all_hits) return search::ScopeChanged();
    if (!stages.empty() && stages.back().kind == search::Stage::Kind::kGroup) {
      answer_.payload = pipeline.EncodeGroups(stages.size() - 1);
    } else {
      for (search::Row& row : pipeline.Finish()) {
        if (!run.pace().Take(sizeof(search::Hit))) break;
        found.rows.push_back(FoundRowOf(request, std::move(row)));
      }
      found.total = pipeline.Total().value_or(0);
      if (run.pace().Take(WireBytesOf(found))) answer_.payload = EncodeFound(found);
    }
    if (run.pace().stopped()) return run.WhyStopped();
    if (pipeline.has_too_many_rows()) return search::TooManyRows(rows_max);
    if (!unsettled_.empty()) {
      for (const search::Hit& hit : page->hits) {
        if (unsettled_.Contains(KeySlot(hit.key))) page->listed.push_back(hit.key);
      }
      scope_.listed |= unsettled_;
    }
    SetCounted(std::move(page->listed));
    return absl::OkStatus();
  }

  absl::Status Tags(std::string_view field) {
    search::Request request;
    request.timeout_ms = request_.timeout_ms;
    const auto tags = search::QueryRun(c_, index_, request, budget_).Tags(field);
    if (!tags.ok()) return tags.status();
    Narrow(PeerLinks::Use::kRead);
    search::Encoder out;
    out.Texts(*tags);
    answer_.payload = out.Take();
    return absl::OkStatus();
  }

  absl::Status Spelling(std::span<const std::string_view> args,
                        const search::RequestLimits& limits) {
    auto request = search::ParseSpelling(args, index_.definition(), limits);
    if (!request.ok()) return request.status();
    request->timeout_ms = request_.timeout_ms;
    std::erase_if(request->dictionaries, [this](const auto& dictionary) {
      return !scope_.slots.Contains(KeySlot(dictionary.key));
    });
    const auto spellings = search::QueryRun(c_, index_, *request, budget_).Spell(*request);
    if (!spellings.ok()) return spellings.status();
    Narrow(PeerLinks::Use::kRead);
    answer_.payload = spellings->Encode();
    return absl::OkStatus();
  }

  absl::Status Figures() {
    const auto figures = search::ReadFigures(c_, index_, &answer_.counted, [this] {
      Narrow(PeerLinks::Use::kRead);
      return &scope_;
    });
    if (figures.ok()) answer_.payload = figures->Encode();
    return figures.status();
  }

  CommandContext& c_;
  const search::OpenIndex& index_;
  const PartRequest& request_;
  PeerLinks& links_;
  CommandBudget budget_;
  search::Scope scope_;
  std::set<std::string> gone_;
  SlotSet unsettled_;
  PartAnswer answer_;
};

// Replies the definition table, or an empty string if the caller has the same.
void ReplyDefinitions(CommandContext& c, const search::DefinitionTable& definitions,
                      uint64_t digest) {
  c.reply.Bulk(definitions.Digest() == digest ? "" : definitions.Encode());
}

void AnswerPart(CommandContext& c) {
  SearchControl* const control = search::NeedSearch(c);
  if (control == nullptr || !NeedNodeRights(c)) return;
  if (ClusterLinksOf(c) == nullptr) return search::ReplyError(c, "This node is in no cluster");
  const std::optional<PartRequest> request = PartRequest::Decode(c.word(1));
  const bool purges = request && request->kind == PartRequest::Kind::kPurge;
  if (!request || purges != c.spec->Has(kWrite) || (purges && request->db != c.session.db.value)) {
    return search::ReplyError(c, "The request is damaged, or of a later release");
  }
  const auto catalog = control->CurrentCatalog(search::TokensOf(c));
  if (request->kind == PartRequest::Kind::kDefinitions) {
    return ReplyDefinitions(c, search::DefinitionTable::Of(*catalog), request->stamp);
  }
  const search::CatalogEntry* const entry = catalog->Find(DbIndex{request->db}, request->index);
  if (entry == nullptr || StampOf(*entry) != request->stamp) {
    return c.reply.Bulk(
        PartAnswer{.definitions = search::DefinitionTable::Of(*catalog).Encode()}.Encode());
  }
  const search::OpenIndex index{*control, catalog, *entry};
  c.reply.Bulk(std::make_unique<PartRun>(c, index, *request)->Answer().Encode());
}

}  // namespace

void FtPart(CommandContext& c) { search::RunWithRoomToNest(c, AnswerPart); }

void FtPurge(CommandContext& c) {
  c.effect.Nothing();
  search::RunOnLargeStack(c, AnswerPart);
}

void FtDefine(CommandContext& c) {
  SearchControl* const control = search::NeedSearch(c);
  if (control == nullptr || !NeedNodeRights(c)) return;
  if (!HasSlotRules(c.options) && !c.session.from_primary) {
    return search::ReplyError(c, "This node is in no cluster");
  }
  const absl::StatusOr<search::DefinitionTable> sent = search::DefinitionTable::Decode(c.word(1));
  if (!sent.ok()) return search::ReplyError(c, sent.status());
  const auto before = control->CurrentCatalog(HeldTokens::kAll);
  search::DefinitionTable definitions = search::DefinitionTable::Of(*before);
  const search::DefinitionTable taken = definitions.Merge(*sent);
  if (!taken.empty()) {
    absl::StatusOr<search::Catalog> catalog = search::CatalogOf(definitions, *before);
    if (!catalog.ok()) return search::ReplyError(c, catalog.status());
    if (NORN_PLANTED("search-undropped")) catalog->definitions = nullptr;
    // Outside a cluster, commands change the entries alone.
    if (!HasSlotRules(c.options)) catalog->definitions = nullptr;
    control->ReplaceCatalog(*std::move(catalog));
    ++c.keys.shard(0).stats().changes;
    c.effect.Instead({"FT._DEFINE", taken.Encode()});
  }
  ReplyDefinitions(c, definitions, sent->Digest());
}

}  // namespace norn::handlers
