#pragma once
// QueryRun: one query from the index to the keys. It finds the hits under the index's lock, then loads each under its shard's token.
// A key that changed in between is judged again by its new value, so no row shows a document that does not match.
// Before that, it measures the candidates of compact vector fields in the same two steps. A long query takes the lock several times.

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/families/search/index_access.h"
#include "engine/families/search/query_pace.h"
#include "engine/search/page_finder.h"
#include "engine/search/part.h"
#include "engine/search/request.h"
#include "engine/search/spelling/spelling.h"

namespace norn::search {

class KeyReader;

class QueryRun {
 public:
  // All arguments outlive it.
  QueryRun(CommandContext& c, const OpenIndex& index, const Request& request,
           RequestBudget& budget);
  QueryRun(const QueryRun&) = delete;
  QueryRun& operator=(const QueryRun&) = delete;

  // Gives way to other clients, and stops when the query's time is up, its budget is spent or its client has gone.
  Pace& pace() { return pace_; }

  // These five wait for an index that is being filled or rebuilt, or fail at once under every token. Park.
  // The page is incomplete if the time was up. The bytes of its hits stay taken.
  absl::StatusOr<Page> Find(ScopeSource scope);
  // The same, but hands `take` the first hits in batches while it holds no lock, until that returns false. So a query with millions of
  // hits needs no memory for them. Aborted: the scope has changed meanwhile, and the batches are void.
  using BatchTaker = absl::FunctionRef<bool(std::vector<Hit>& hits)>;
  absl::StatusOr<Page> FindInBatches(ScopeSource scope, BatchTaker take);
  // Where that scan would have gone on, if `take` ended it.
  const std::optional<Stretch::Start>& rest() const { return rest_; }
  // Lets the next scan begin at the rest() of an earlier run on the same index. Requires a query without vectors.
  void ResumeScan(const Stretch::Start& start);
  // Requires a query with words.
  absl::StatusOr<text::Statistics> Statistics();
  absl::StatusOr<std::vector<std::string>> Tags(std::string_view field_name);
  // Looks up the words of the query, in the index and in the dictionaries whose keys are on this node.
  absl::StatusOr<text::Spellings> Spell(const SpellingRequest& request);
  // Returns nullopt if the document is gone or no longer matches; else brings the hit up to date. The row is void if the pace refused its
  // bytes, which do not stay taken. Parks.
  std::optional<Row> Load(Hit& hit);
  // Finds a page and loads it. If keys have left it meanwhile and other matches could take their places, does so again, a few times.
  // The bytes of the rows stay taken. `may_stop`: ends when the time is up. Parks.
  struct Loaded {
    Page page;  // without its hits
    Found found;
    std::vector<std::string> gone = {};  // keys of hits that have no row
    bool timed_out = false;              // before all hits were found and loaded
  };
  absl::StatusOr<Loaded> FindAndLoad(ScopeSource scope, bool may_stop);

  // By these two another run can load the hits of this one.
  uint64_t mark() const { return mark_.value_or(0); }
  const std::optional<text::Statistics>& statistics() const { return statistics_; }
  void Resume(uint64_t mark, std::optional<text::Statistics> statistics);

  // Matches of the last Find that count in its total, but whose keys were gone when their sort values were read.
  const std::vector<std::string>& vanished() const { return vanished_; }
  // Whether the time was up before the index was whole.
  bool was_rebuilding() const { return rebuilt_.has_value(); }
  // Whether the pace stopped for another reason than time, so that not even a partial result is left.
  bool is_cut_off() const;
  // Returns why the pace stopped, and counts a timeout.
  absl::Status WhyStopped() const;

 private:
  absl::Status Read(absl::FunctionRef<void(const SearchControl::View&)> read);
  absl::Status AwaitAndRead(absl::FunctionRef<void(const SearchControl::View&)> read);
  // SearchControl::Read, after the index has dropped the fields of hashes that had expired when the query began.
  absl::Status ReadReviewed(absl::FunctionRef<void(const SearchControl::View&)> read);
  // Calls `work`, and stops the pace if an allocation fails. For code under a lock or token, which an exception would leave taken.
  void Guarded(absl::FunctionRef<void()> work);
  absl::StatusOr<Page> Walk(const Selection& selection, ScopeSource scope,
                            PageFinder::Breaks breaks, BatchTaker take);
  absl::StatusOr<Page> SortByKeys(ScopeSource scope, PageFinder::Breaks breaks);
  Loaded LoadPage(Page page, bool may_stop);
  Value SortValueOf(const KeyReader& reader) const;
  // Calls `visit` under the token of the key's shard, if the key is there. `unchanged`: it is as the index had it.
  void VisitEntry(std::string_view name,
                  absl::FunctionRef<void(const Entry&, bool unchanged)> visit);
  absl::Status ReadDictionary(const SpellingRequest::Dictionary& dictionary,
                              text::Spellings* spellings);
  // Calls `visit` if the key is a live member of the index.
  void VisitKey(const std::string& name,
                absl::FunctionRef<void(const KeyReader&, bool unchanged)> visit);
  void Measure(const VectorClause& clause, std::vector<Candidate>& candidates);
  std::optional<Row> LoadFrom(const KeyReader& reader, bool unchanged, Hit& hit);
  // Highlights and summarizes the row's TEXT fields.
  void Mark(Row& row, text::Language language);

  CommandContext& c_;
  const OpenIndex& index_;
  const Request& request_;
  RequestBudget& budget_;
  const bool was_closing_;  // the client, before the query
  Pace pace_;
  size_t fields_needed_;  // the number of the index's fields, up to the last that the query reads
  std::optional<Stretch::Start> rest_;
  std::vector<std::string> vanished_;
  std::optional<text::Statistics> statistics_;  // of the page
  std::optional<uint64_t> mark_;                // of the first read
  std::optional<double> rebuilt_;  // the share, if the time was up before the index was whole
};

inline absl::Status ScopeChanged() {
  return absl::AbortedError("The slots of the node have changed");
}
RequestLimits LimitsOf(const CommandContext& c);
// For arguments that this node or another has parsed before, in their portable form.
RequestLimits PortableLimitsOf(const CommandContext& c);
Instant DeadlineOf(const CommandContext& c, const Request& request);
absl::Status TooManyRows(size_t rows_max);

// Pairs the values that are present and shown with their names.
NamedValues Named(Row row, const std::vector<Source>& columns);

}  // namespace norn::search
