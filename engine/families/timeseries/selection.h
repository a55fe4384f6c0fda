#pragma once
// Finding series by their labels, and reading from each what a query needs: at this node, or in a whole cluster.

#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/command/command.h"
#include "engine/families/timeseries/series_args.h"

namespace norn::timeseries {

struct SelectedSeries {
  std::string key;
  LabelSet labels = {};  // at least those that the query replies or groups by
  SampleTable table = {};
};

// Ordered by key, each key once.
using Selection = std::vector<SelectedSeries>;

// Selects in the session's database, among the keys that `wanted` accepts. Requires every token.
// InvalidArgument: the result is too large. ResourceExhausted: there is no memory for it.
absl::StatusOr<Selection> SelectHere(CommandContext& c, const SeriesQuery& query,
                                     absl::FunctionRef<bool(const Key&)> wanted);

// Sends the command of `c` to the primaries and merges their selections. Requires a cluster and no token. Parks.
// Unavailable: some slots had no answer in time. InvalidArgument: the command failed at a shard.
absl::StatusOr<Selection> SelectInCluster(CommandContext& c, const SeriesQuery& query);

}  // namespace norn::timeseries
