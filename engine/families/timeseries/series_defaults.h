#pragma once
// What new series get when their command is silent. The configuration sets it as Redis has it: by directives such as
// `ts-retention-policy 86400000`, or by the arguments of a `loadmodule redistimeseries.so` line. A directive overrides an argument.

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/fwd.h"
#include "engine/families/timeseries/series.h"

namespace norn::timeseries {

struct SeriesDefaults {
  // A rule for each series that a write creates.
  struct AutomaticRule {
    Aggregator aggregator;
    Buckets buckets;
    int64_t retention_ms;  // of its destination
  };

  SeriesSettings settings;                           // its policy stays unset
  DuplicatePolicy policy = DuplicatePolicy::kBlock;  // of series without their own
  std::vector<AutomaticRule> rules;
};

// InvalidArgument: names the setting that is wrong. A node does not start then.
absl::StatusOr<SeriesDefaults> ReadSeriesDefaults(const config::Config& config);

}  // namespace norn::timeseries
