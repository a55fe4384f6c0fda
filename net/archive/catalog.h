#pragma once
// Catalog: what the names in an archive say. It reads no object.
//
// A week has 600,000 segments for each shard, so only the landmarks among them are kept: both ends of each run, those with a flush or a
// change of slots, and the first that ends after the time of interest.
//
// Functions that take a store park.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "net/archive/object_names.h"
#include "net/archive/records.h"
#include "net/store/object_store.h"

namespace norn::net::archive {

inline constexpr int64_t kEndOfTimeMs = INT64_MAX;

struct ArchivedHistory {
  // Segments without a missing byte between them.
  struct Run {
    SegmentName first;
    SegmentName last;
  };

  HistoryName name;
  std::vector<BaseName> bases = {};         // ascending, as are the next two
  std::vector<Run> runs = {};               // empty until its log is listed
  std::vector<SegmentName> landmarks = {};  // likewise
};

// How the data at one offset is rebuilt.
struct Chain {
  struct Link {
    std::string history;
    StreamOffset from = 0;
    StreamOffset to = 0;
  };

  BaseName base;
  std::vector<Link> links;  // in the order of the stream; the first is of the base's history
};

class Catalog {
 public:
  // Lists the histories and their bases, and all their logs.
  static absl::StatusOr<Catalog> Load(store::ObjectStore& store, int64_t of_interest_unix_ms);
  // The same without logs.
  static absl::StatusOr<Catalog> LoadHeads(store::ObjectStore& store);
  // Lists the segments of a history that end at or after `from`, in place of those known. Requires that Find has it.
  absl::Status LoadLog(store::ObjectStore& store, const std::string& id, StreamOffset from,
                       int64_t of_interest_unix_ms = kEndOfTimeMs);
  // ChainTo on a catalog without logs: lists only what the chain needs. NotFound is of ChainTo alone.
  absl::StatusOr<Chain> LoadChainTo(store::ObjectStore& store, const std::string& id,
                                    StreamOffset offset);

  const std::map<std::string, ArchivedHistory>& histories() const { return histories_; }
  const ArchivedHistory* Find(const std::string& id) const;

  // Returns the chain from the newest possible base. NotFound: there is none, and the message says what is missing.
  absl::StatusOr<Chain> ChainTo(const std::string& id, StreamOffset offset) const;

 private:
  std::map<std::string, ArchivedHistory> histories_;
};

// Visits the segments of a history that end at or after `from`, in order, while `visit` returns true.
absl::Status ListSegments(store::ObjectStore& store, const std::string& history, StreamOffset from,
                          absl::FunctionRef<bool(const SegmentName&)> visit);
// Ascending.
absl::StatusOr<std::vector<MarkName>> ListMarks(store::ObjectStore& store);
absl::StatusOr<std::vector<int64_t>> ListSettingsTimes(store::ObjectStore& store);

// DataLoss: the object is missing or malformed.
absl::StatusOr<Segment> ReadSegment(store::ObjectStore& store, const std::string& history,
                                    const SegmentName& name);
absl::StatusOr<BaseRecord> ReadBase(store::ObjectStore& store, const BaseName& name);
absl::StatusOr<std::vector<ShardPosition>> ReadMark(store::ObjectStore& store,
                                                    const MarkName& name);

}  // namespace norn::net::archive
