#pragma once
// What a change of a source series means for one of its rules. Pure: the caller applies the result to both series.
//
// The bucket of the source's newest sample is open; a bucket reaches the destination when a later one opens. A late sample or a
// deletion computes the closed buckets that it touches again, from the samples within retention.
//
//   C1  A bucket in the destination is never replaced by the aggregate of the part that the source's retention has left of it.
//
// A destination can be absent for a while: keys of a slot migrate one by one, and RESTORE brings them back one by one. The rule's
// pending_from_ms then stays behind, as far as retention allows, and the next change that reaches the destination catches up.

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "engine/families/timeseries/series.h"

namespace norn::timeseries {

// Samples in [from_ms, to_ms] were written or erased.
struct SourceChange {
  bool appended() const { return from_ms > last_before_ms; }

  int64_t from_ms;
  int64_t to_ms;
  std::optional<int64_t> last_before_ms;  // of the newest sample before the change
  bool erased = false;
  bool repeated = false;  // the source already had this sample, with this value
  bool ends_gap = false;  // a number is appended after a NaN
};

// Returns whether the change needs the destination. If not, only PendingAfter applies.
bool ReachesDestination(const CompactionRule& rule, const SourceChange& change);

// Returns the rule's pending_from_ms, as far as it follows from the source, which has the change.
std::optional<int64_t> PendingAfter(const Series& source, const CompactionRule& rule,
                                    const SourceChange& change);
// The same for a change that needs a destination which is absent.
std::optional<int64_t> PendingWithoutDestination(const Series& source, const CompactionRule& rule,
                                                 const SourceChange& change);

struct Compaction {
  void ApplyTo(Series& destination) const;

  std::vector<std::pair<int64_t, int64_t>> erased;  // first, in the destination
  std::vector<Sample> written;
  std::optional<int64_t> pending_from_ms;
  bool closed_bucket = false;
};

Compaction Compact(const Series& source, const CompactionRule& rule, const SourceChange& change,
                   const Series& destination);

// Returns whether erasing [from_ms, to_ms] would change or reopen a bucket that begins before the source's retention (C1).
bool ErasesBeyondRetention(const Series& source, const CompactionRule& rule, int64_t from_ms,
                           int64_t to_ms);

// Returns the open bucket as far as it has come.
std::optional<Sample> OpenBucketOf(const Series& source, const CompactionRule& rule);

}  // namespace norn::timeseries
