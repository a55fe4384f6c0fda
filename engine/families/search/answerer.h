#pragma once
// Answerer: answers one query from this node's index, or from the shards of its cluster. All its calls may park.
// The bytes of the rows that they return stay taken from the budget.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/families/search/coordinator.h"
#include "engine/families/search/query_run.h"

namespace norn::search {

class Answerer {
 public:
  // All arguments outlive it. `request` was parsed from the arguments of `c`.
  Answerer(CommandContext& c, const Indexes& indexes, const OpenIndex& index,
           const Request& request, RequestBudget& budget);

  QueryRun& run() { return run_; }
  Pace& pace() { return run_.pace(); }
  // What makes the result partial, or "".
  const std::string& warning() const { return warning_; }
  bool is_local() const;
  // Returns the arguments from the query on, as other nodes are sent them.
  std::vector<std::string_view> PortableArgs() const;
  // Of the last Aggregate: its rows before they were cut to a page.
  size_t total() const { return total_; }

  // `kind` tells the shards how to read the arguments.
  absl::StatusOr<Found> Search(PartRequest::Kind kind);
  absl::StatusOr<std::vector<NamedValues>> Aggregate(const AggregateRequest& request);
  absl::StatusOr<std::vector<NamedValues>> RunStages(
      const AggregateRequest& request, absl::FunctionRef<absl::Status(Pipeline&)> feed);
  absl::StatusOr<std::vector<std::string>> Tags(std::string_view field);
  absl::StatusOr<text::Spellings> Spell(const SpellingRequest& request);

  // ---- the steps of an aggregation ----
  // Hands `take` all hits of this node's index, in batches, until it returns false.
  absl::Status FindHere(QueryRun::BatchTaker take);
  // Feeds the rows of these slots; null: of all.
  absl::Status FeedFromShards(const AggregateRequest& request, Pipeline& pipeline,
                              const SlotSet* slots);
  // Takes the result out of the pipeline.
  absl::StatusOr<std::vector<NamedValues>> Finish(const AggregateRequest& request,
                                                  Pipeline& pipeline);

  // Takes the bytes that the reply of these rows will have.
  absl::Status TakeReplyOf(const std::vector<NamedValues>& rows);
  // Calls `write` with what makes the result partial, or "". WITHWARNINGS makes a pair of its reply and a list of that.
  void Reply(absl::FunctionRef<void(std::string_view warning)> write);

 private:
  bool may_be_partial() const;
  // Returns null outside a cluster.
  std::unique_ptr<Scope> OwnScope() const;
  absl::StatusOr<std::string> GatherStatistics(Coordinator::Question question);
  // The bytes of the payloads stay taken.
  absl::StatusOr<std::vector<std::string>> Gather(PartRequest::Kind kind,
                                                  const SlotSet* slots = nullptr);
  void GiveBack(const std::vector<std::string>& payloads);
  absl::StatusOr<Found> SearchHere();
  absl::StatusOr<Found> SearchShards(PartRequest::Kind kind);
  absl::Status FeedHere(Pipeline& pipeline);

  CommandContext& c_;
  const Indexes& indexes_;
  const OpenIndex& index_;
  const Request& request_;
  RequestBudget& budget_;
  QueryRun run_;
  std::string warning_;
  std::vector<std::string> nodes_;  // of the payloads that were gathered last
  size_t total_ = 0;
  bool timed_out_ = false;
};

}  // namespace norn::search
