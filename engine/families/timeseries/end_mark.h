#pragma once
// How a series ends when Prometheus no longer writes it: remote write gives its key a deadline, a retention after the last write.
//
// The mark is an ordinary deadline, so logs, snapshots, replicas and slot moves of every release keep it. Only a primary sets it, and
// propagates it as PEXPIREAT.
//
//   deadline = (time of the write, rounded up to a step) + retention
//
// So it moves once a step, not with each sample. And it can be told from a deadline that a user has set, which is left alone: that
// one fits the formula by chance only, once in as many times as the step has milliseconds.

#include <cstdint>

#include "engine/command/command.h"
#include "engine/families/timeseries/series.h"

namespace norn::timeseries {

// Returns the mark of a series that is written at `time_ms`; kNoDeadline if it keeps its samples for ever.
int64_t EndMarkAt(int64_t time_ms, int64_t retention_ms);
bool IsEndMark(int64_t deadline_ms, int64_t retention_ms);

// Returns whether a write at `time_ms` has to set or move the mark of the series in `entry`.
bool EndMarkIsDue(const Entry& entry, const Series& series, int64_t time_ms);
// Sets it, and those of the automatic compactions of the series. Requires EndMarkIsDue, and HoldsEveryShard if it has rules.
void MoveEndMark(CommandContext& c, const Key& key, const Series& series, int64_t time_ms);

// After TS.ALTER: if the series was marked under its old retention, it is marked as if it were written now.
void AdaptEndMark(CommandContext& c, const Key& key, const Series& series,
                  int64_t old_retention_ms);

}  // namespace norn::timeseries
