#pragma once
// Reads the options of a write that Redis has propagated, as RedisTimeSeries does. It looks for each option among all arguments of the
// command, in any case, and ignores the arguments that it does not know. Its labels run to the end, so an option behind LABELS is a label
// too, and a label with the name of an option is that option too.

#include <cstdint>

#include "absl/status/statusor.h"
#include "engine/base/redis_release.h"
#include "engine/families/timeseries/series_args.h"

namespace norn::timeseries {

// Which options a command reads.
struct RedisOptionUse {
  bool settings = false;      // it creates or alters a series
  bool encoding = false;      // it creates one
  bool on_duplicate = false;  // TS.ADD
  bool timestamp = false;     // TS.INCRBY and TS.DECRBY
};

// `command` has all arguments, from the command's name on. Errors are as for ParseWriteOptions.
absl::StatusOr<WriteOptions> ParseRedisOptions(ArgList command, RedisOptionUse use,
                                               RedisRelease release);

// Tells whether both have the same effect.
bool AreSameOptions(const WriteOptions& a, const WriteOptions& b);

}  // namespace norn::timeseries
