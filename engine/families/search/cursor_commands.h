#pragma once
// FT.AGGREGATE ... WITHCURSOR and FT.CURSOR. A query that neither sorts nor groups computes its rows as they are read:
//
//   on one node    the cursor keeps its place in the index (engine/search/base/stretch.h) and the keys of one stretch, packed; of a query with
//                  vectors or scores, all keys. A read loads the next ones, and judges those that have changed again.
//   in a cluster   the cursor keeps the slots that it has not gathered. A read asks for the next few, as any query asks for all, so
//                  nodes of earlier releases answer too. Other nodes keep nothing, and slots may move between two reads.
//
//   U1  A document that matches from the opening to the last read comes exactly once, and no key comes twice.

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/families/search/answerer.h"

namespace norn::search {

struct CursorBatch {
  std::vector<NamedValues> rows;
  uint64_t id = 0;                   // of the cursor that has the rest; 0: there is none
  std::optional<size_t> total = {};  // of all batches, if that is known
};

// Returns the first batch of `query`, which was made of `request`. Parks.
absl::StatusOr<CursorBatch> OpenCursor(CommandContext& c, const OpenIndex& index,
                                       const AggregateRequest& request, Answerer& query);

void ReplyCursorBatch(CommandContext& c, const CursorBatch& batch, std::string_view warning);

}  // namespace norn::search
