#pragma once
// QueryRun: one query from the index to the keys. It finds the hits under the index's lock, then loads each under its shard's token.
// A key that changed in between is judged again by its new value, so no row shows a document that does not match.

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/families/search/index_access.h"
#include "engine/search/request.h"

namespace norn::search {

class QueryRun {
 public:
  // All arguments outlive it.
  QueryRun(CommandContext& c, const OpenIndex& index, const Request& request);
  QueryRun(const QueryRun&) = delete;
  QueryRun& operator=(const QueryRun&) = delete;

  // Gives way to other clients, and stops when the query's time is up.
  Pace& pace() { return pace_; }

  // Waits for an index that is being rebuilt, then calls `read`. Parks.
  absl::Status Read(absl::FunctionRef<void(const SearchControl::View&)> read);
  // The page is incomplete if the pace stopped. Parks.
  absl::StatusOr<Page> Find();
  // Returns nullopt if the document is gone or no longer matches; else brings the hit up to date. Parks.
  std::optional<Row> Load(Hit& hit);

  // Describes why the pace stopped.
  std::string TimeoutText() const;

 private:
  std::optional<Row> LoadEntry(const Entry& entry, bool unchanged, Hit& hit) const;

  CommandContext& c_;
  const OpenIndex& index_;
  const Request& request_;
  Pace pace_;
  uint64_t mark_ = 0;
  std::optional<double> rebuilt_;  // the share, if the time was up before the index was whole
};

// Pairs the values that are present and shown with their names.
NamedValues Named(Row row, const std::vector<Source>& columns);

}  // namespace norn::search
