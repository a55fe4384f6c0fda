#include "engine/families/search/cursor_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <new>
#include <utility>

#include "engine/acl/user.h"
#include "engine/base/knob.h"
#include "engine/command/command_budget.h"
#include "engine/families/cluster_links.h"
#include "engine/families/search/row_replies.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"
#include "engine/search/cursors.h"
#include "engine/session/endpoint_ids.h"

namespace norn::search {
namespace {

using Cursor = Cursors::Cursor;

// Each window costs its shard a pass over the index, so there are at most 1,024.
constexpr Knob kWindowBytes("cursor-window-bytes", 1 << 20);
constexpr size_t kWindowSlotsMin = 16;
constexpr size_t kWindowGrowthMax = 8;

Cursors::Owner OwnerOfCursor(const CommandContext& c, const OpenIndex& index) {
  return {c.session.db, index.entry.name, c.session.user == nullptr ? "" : c.session.user->name()};
}

// The shards' nearest neighbours and scores have to be merged over all slots.
bool CanStream(const AggregateRequest& request, bool is_local) {
  const Selection& selection = request.selection;
  return !KeepsRows(request.stages) && !request.with_count &&
         (is_local || (!selection.query.knn && !selection.scoring.ranks));
}

// Computes further rows of a cursor from its Rest. After an error the cursor is void, unless MayReadAgain.
class CursorFeed {
 public:
  CursorFeed(CommandContext& c, const OpenIndex& index, const AggregateRequest& request,
             Answerer& query, Cursor& cursor)
      : c_(c),
        index_(index),
        request_(request),
        query_(query),
        cursor_(cursor),
        rest_(*cursor.rest),
        pipeline_(request.stages, LimitsOf(c).rows_max, query.pace()) {
    pipeline_.Resume(rest_.progress);
  }

  absl::Status Begin() {
    const std::vector<std::string_view> args = query_.PortableArgs();
    rest_.args.assign(args.begin(), args.end());
    if (query_.is_local()) return End(FindHits());
    rest_.slots = SlotSet::All();
    rest_.window_slots = kWindowSlotsMin;
    // A small result is complete at once, and does not depend on the other nodes any more.
    return End(GatherWindows(WindowBytes() / 2));
  }

  absl::Status Continue() { return End(query_.is_local() ? LoadHits() : GatherWindows(0)); }

 private:
  bool WantsRows() const {
    return cursor_.rows.size() + pipeline_.result_size() < cursor_.count && !IsStuck();
  }
  bool IsStuck() const {
    return query_.pace().stopped() || pipeline_.has_too_many_rows() || pipeline_.IsExhausted();
  }

  // Returns the hits that were not needed.
  std::span<const Hit> Feed(std::span<Hit> hits) {
    for (; !hits.empty() && WantsRows(); hits = hits.subspan(1)) {
      // The index may have been replaced by one over other keys.
      if (!index_.definition().Covers(hits[0].key)) continue;
      if (std::optional<Row> row = query_.run().Load(hits[0])) pipeline_.Push(*std::move(row));
    }
    return hits;
  }

  absl::Status FindHits() {
    // Hits come in batches where their order is that of the index. The candidates of vectors have to be found in one go.
    const bool may_pause = request_.selection.query.vectors.empty();
    Claim claim(query_.pace());
    const absl::Status status = query_.FindHere([&](std::vector<Hit>& hits) {
      rest_.hits.PushBack(Feed(hits));
      return claim.Set(rest_.hits.UsedBytes()) && !IsStuck() && (WantsRows() || !may_pause);
    });
    if (!status.ok()) return status;
    const QueryRun& run = query_.run();
    rest_.scan = run.rest();
    rest_.scanned_index = index_.entry.live;
    rest_.mark = run.mark();
    if (run.statistics()) rest_.statistics = EncodeStatistics(*run.statistics());
    return TakeRows();
  }

  absl::Status LoadHits() {
    query_.run().Resume(rest_.mark, DecodeStatistics(rest_.statistics, request_.selection.query));
    while (!rest_.hits.empty() && WantsRows()) {
      std::vector<Hit> hits = rest_.hits.PopFront();
      rest_.hits.PushFront(Feed(hits));
    }
    absl::Status status = TakeRows();
    if (!status.ok() || !rest_.scan || !WantsRows()) return status;
    // Another index numbers its documents differently.
    if (index_.entry.live == nullptr || rest_.scanned_index.lock() != index_.entry.live) {
      return absl::NotFoundError("The index of the cursor has been dropped or loaded again");
    }
    query_.run().ResumeScan(*rest_.scan);
    return FindHits();
  }

  // Leaves room for some dozens of cursors in their tenth of maxmemory, and for the copies of a window in one request.
  size_t WindowBytes() const {
    const uint64_t maxmemory = c_.options.maxmemory;
    const auto request_bytes = static_cast<uint64_t>(c_.options.maxmemory_request);
    return std::min<uint64_t>(
        {kWindowBytes.value(), maxmemory == 0 ? SIZE_MAX : maxmemory / 400, request_bytes / 16});
  }

  absl::Status GatherWindows(size_t bytes_min) {
    const auto window = std::make_unique<SlotSet>();
    while (!rest_.slots.empty() && (WantsRows() || (cursor_.row_bytes < bytes_min && !IsStuck()))) {
      const size_t first = (*rest_.slots.begin()).value;
      const size_t end = std::min<size_t>(first + rest_.window_slots, kSlotCount);
      window->ClearAll();
      window->SetRange(
          {SlotId{static_cast<uint16_t>(first)}, SlotId{static_cast<uint16_t>(end - 1)}});
      const size_t bytes_before = cursor_.row_bytes;
      absl::Status status = query_.FeedFromShards(request_, pipeline_, window.get());
      if (status.ok()) status = TakeRows();
      if (!status.ok()) return status;
      rest_.slots -= *window;  // U1
      const size_t bytes = cursor_.row_bytes - bytes_before;
      const size_t fitting = bytes == 0 ? SIZE_MAX : (end - first) * WindowBytes() / bytes;
      rest_.window_slots =
          std::max(std::min(fitting, (end - first) * kWindowGrowthMax), kWindowSlotsMin);
    }
    return query_.pace().stopped() ? query_.run().WhyStopped() : absl::OkStatus();
  }

  absl::Status TakeRows() {
    absl::StatusOr<std::vector<NamedValues>> rows = query_.Finish(request_, pipeline_);
    if (!rows.ok()) return rows.status();
    for (NamedValues& row : *rows) cursor_.Add(std::move(row));
    rest_.progress = pipeline_.Progress();
    return absl::OkStatus();
  }

  absl::Status End(absl::Status status) {
    const bool is_over =
        pipeline_.IsExhausted() || (rest_.hits.empty() && !rest_.scan && rest_.slots.empty());
    if (status.ok() && is_over) cursor_.rest = nullptr;
    return status;
  }

  CommandContext& c_;
  const OpenIndex& index_;
  const AggregateRequest& request_;
  Answerer& query_;
  Cursor& cursor_;
  Cursors::Rest& rest_;
  Pipeline pipeline_;
};

// These errors come before any new row does: shards are missing or have a newer definition, or the read is in a transaction.
bool MayReadAgain(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsAborted(status) ||
         absl::IsFailedPrecondition(status);
}

absl::Status Refill(CommandContext& c, const Indexes& indexes, const OpenIndex& index,
                    Cursor& cursor, RequestBudget& budget, std::string* warning) {
  // The query runs with the arguments of FT.AGGREGATE, which other nodes are sent too.
  const std::vector<std::string> kept = cursor.rest->args;
  std::vector<std::string_view> args = {c.word(0), index.entry.name};
  args.insert(args.end(), kept.begin(), kept.end());
  CommandContext as_query = c;
  as_query.words = args;
  absl::Status status;
  const auto refill = [&] {
    const auto request =
        ParseAggregate(as_query.words.subspan(2), index.definition(), PortableLimitsOf(c));
    status = request.status();
    if (!status.ok()) return;
    Answerer query(as_query, indexes, index, *request, budget);
    status = CursorFeed(as_query, index, *request, query, cursor).Continue();
    *warning = query.warning();
  };
  try {
    MayNestDeeply(args) ? OnLargeStack(refill) : refill();
  } catch (const std::bad_alloc&) {  // the cursor must not stay borrowed
    return absl::ResourceExhaustedError(std::string(kAllocationFailed));
  }
  return status;
}

void ReadCursor(CommandContext& c, const Indexes& indexes, const OpenIndex& index, uint64_t id,
                size_t count) {
  const Cursors::Owner owner = OwnerOfCursor(c, index);
  bool is_open = false;
  std::unique_ptr<Cursor> cursor;
  index.control.UseCursors([&](Cursors& cursors) {
    cursors.Expire(c.instant);
    is_open = cursors.Has(id, owner);
    if (is_open) cursor = cursors.Borrow(id);
  });
  if (!is_open) return ReplyError(c, "Cursor not found");
  if (cursor == nullptr) return ReplyError(c, "The cursor is being read by another client");
  if (count > 0) cursor->count = count;
  CommandBudget budget(c);
  std::string warning;
  absl::Status status;
  if (cursor->rest != nullptr && cursor->rows.size() < cursor->count) {
    status = Refill(c, indexes, index, *cursor, budget, &warning);
  }
  CursorBatch batch;
  if (status.ok()) batch.rows = cursor->TakeBatch();
  batch.total = cursor->total;
  const bool stays = status.ok() ? !cursor->is_over() : MayReadAgain(status);
  index.control.UseCursors([&](Cursors& cursors) {
    if (stays && cursors.Return(id, cursor, c.node.env().clock().Now())) batch.id = id;
    if (!stays && cursors.Has(id, owner)) cursors.Close(id);
  });
  if (!status.ok()) return ReplyError(c, status);
  if (!warning.empty()) index.control.Count(SearchEvent::kPartialReply);
  ReplyCursorBatch(c, batch, warning);
}

void DeleteCursor(CommandContext& c, const OpenIndex& index, uint64_t id) {
  bool is_open = false;
  std::unique_ptr<Cursor> closed;
  index.control.UseCursors([&](Cursors& cursors) {
    is_open = cursors.Has(id, OwnerOfCursor(c, index));
    if (is_open) closed = cursors.Close(id);
  });
  is_open ? c.reply.Ok() : ReplyError(c, "Cursor does not exist");
}

// Returns an id that is exact as a double, which some clients make of it. In a cluster it tells an endpoint where the cursor is.
uint64_t DrawCursorId(CommandContext& c) {
  const uint64_t random = c.node.env().entropy().Next();
  PeerLinks* const links = ClusterLinksOf(c);
  if (links == nullptr) return 1 + (random >> 12);
  return TaggedId(links->ListMembers().self, random >> (64 - kIdSerialBits + 1));
}

absl::StatusOr<uint64_t> KeepCursor(CommandContext& c, const OpenIndex& index,
                                    std::unique_ptr<Cursor> cursor) {
  std::optional<uint64_t> id;
  bool fits = true;
  const uint64_t drawn = DrawCursorId(c);
  index.control.UseCursors([&](Cursors& cursors) {
    // Cursors count for maxmemory, and a read must not evict the data.
    fits = c.options.maxmemory == 0 ||
           cursors.UsedBytes() + cursor->UsedBytes() <= c.options.maxmemory / 10;
    if (fits) id = cursors.Open(cursor, drawn, c.node.env().clock().Now());
  });
  if (id) return *id;
  return absl::ResourceExhaustedError(
      fits ? fmt::format("Too many cursors are open: {}", Cursors::kCountMax)
           : "OOM open cursors would use more than a tenth of 'maxmemory'");
}

}  // namespace

absl::StatusOr<CursorBatch> OpenCursor(CommandContext& c, const OpenIndex& index,
                                       const AggregateRequest& request, Answerer& query) {
  auto cursor = std::make_unique<Cursor>(Cursor{OwnerOfCursor(c, index), request.cursor_count,
                                                Duration::Millis(request.cursor_idle_ms)});
  if (CanStream(request, query.is_local())) {
    cursor->rest = std::make_unique<Cursors::Rest>();
    absl::Status status = CursorFeed(c, index, request, query, *cursor).Begin();
    if (!status.ok()) return status;
  } else {
    absl::StatusOr<std::vector<NamedValues>> rows = query.Aggregate(request);
    if (!rows.ok()) return rows.status();
    for (NamedValues& row : *rows) cursor->Add(std::move(row));
    cursor->total = query.total();
  }
  CursorBatch batch{cursor->TakeBatch()};
  batch.total = cursor->total;
  if (absl::Status room = query.TakeReplyOf(batch.rows); !room.ok()) return room;
  // Clients expect a cursor after a full batch, even if no row is left.
  if (batch.rows.size() < request.cursor_count) return batch;
  const absl::StatusOr<uint64_t> id = KeepCursor(c, index, std::move(cursor));
  if (!id.ok()) return id.status();
  batch.id = *id;
  return batch;
}

void ReplyCursorBatch(CommandContext& c, const CursorBatch& batch, std::string_view warning) {
  c.reply.Array(2);
  ReplyRows(c, batch.total.value_or(batch.rows.size()), batch.rows, warning);
  c.reply.Integer(static_cast<int64_t>(batch.id));
}

}  // namespace norn::search

namespace norn::handlers {

void FtCursor(CommandContext& c) {
  search::Args args(c.words.subspan(1));
  const bool reads = args.Accept("read");
  if (!reads && !args.Accept("del")) args.FailUnknown();
  args.Text("the index name");
  const auto id = static_cast<uint64_t>(args.Integer("The cursor", 0, INT64_MAX));
  const int64_t count = reads && args.Accept("count") ? args.Integer("COUNT", 0, INT64_MAX) : 0;
  if (!args.done()) args.FailUnknown();
  if (!args.status().ok()) return search::ReplyError(c, args.status());
  std::optional<search::Indexes> indexes = NeedIndexes(c, search::Freshness::kOwn);
  if (!indexes) return;
  const auto index = Open(c, *indexes, c.word(2), search::KeyRight::kRead);
  if (!index) return;
  reads ? search::ReadCursor(c, *indexes, *index, id, static_cast<size_t>(count))
        : search::DeleteCursor(c, *index, id);
}

}  // namespace norn::handlers
