#pragma once
// Lists and reads the segments of one history, with parallel requests. Its writer may merge them meanwhile (N2 of object_names.h).
//
// All functions park.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/archive/records.h"
#include "net/backup/store/object_store.h"

namespace norn::net::archive {

inline constexpr StreamOffset kEndOfStream = INT64_MAX;

// The bytes [from, to) of a history.
struct LogRange {
  bool operator==(const LogRange&) const = default;

  std::string history;
  StreamOffset from = 0;
  StreamOffset to = 0;
};

// Visits the segments of a history that end at or after `from`, in order, while `visit` returns true.
absl::Status ListSegments(store::ObjectStore& store, const std::string& history, StreamOffset from,
                          absl::FunctionRef<bool(const SegmentName&)> visit);

// Returns the fewest segments that have the range, in order, and none of `excluded`. DataLoss: bytes are missing.
absl::StatusOr<std::vector<SegmentName>> SegmentsOf(store::ObjectStore& store,
                                                    const LogRange& range,
                                                    const std::vector<SegmentName>& excluded = {});

// Returns that segment, or the one into which it was merged. DataLoss: it is missing or malformed.
absl::StatusOr<Segment> ReadSegment(store::ObjectStore& store, const std::string& history,
                                    const SegmentName& name);

// Gets what ReadSegment has returned, and returns whether to go on.
using SegmentVisit = absl::FunctionRef<bool(const SegmentName&, const absl::StatusOr<Segment>&)>;
// Reads the segments in growing batches, and visits them in the order of `names`.
void ReadSegments(store::ObjectStore& store, const std::string& history,
                  const std::vector<SegmentName>& names, SegmentVisit visit);

// Tells whether the range has a command that changes data. It does if it is unreadable.
absl::StatusOr<bool> HasWrites(store::ObjectStore& store, const LogRange& range);

}  // namespace norn::net::archive
