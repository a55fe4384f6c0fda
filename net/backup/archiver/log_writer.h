#pragma once
// LogWriter: uploads the record and the segments of each history, in order.
//
// A new primary looks for a history of its predecessor that reaches into its own backlog, and starts its first segment where that
// ends, or where the two streams part if that is earlier. So it uploads the tail that the predecessor did not, and needs no base.
//
//   L1  A segment is repeated unchanged until it is stored or its history ends.
//   L2  With synchronous replication, only committed writes are uploaded.
//   L3  An idle primary uploads an empty segment now and then, so that a restore can tell a pause from a gap.
//   L4  A history claims to follow those that it has found only if its node still leads afterwards.
//
// Executor 0.

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "net/backup/archiver/shard_tracker.h"
#include "net/backup/archiver/store_worker.h"

namespace norn::net::archive {

class LogWriter {
 public:
  explicit LogWriter(ShardTracker& tracker) : tracker_(tracker), worker_(tracker.node().env()) {}

  void Start();
  // The last upload has failed.
  bool failing() const { return failing_; }

 private:
  void Write(LiveHistory& history);
  // Returns the time of the parent's last sample, 0 without a parent, and nullopt if the history has ended.
  std::optional<int64_t> StoreRecord(LiveHistory& history);
  SegmentHeader AwaitSegment(LiveHistory& history, Instant due);
  std::optional<std::string> CopyStream(const LiveHistory& history, StreamOffset end);
  bool Upload(LiveHistory& history, SegmentHeader header, int64_t sequence);
  // Repeats the job until it succeeds. Returns false if the history has ended first.
  bool Insist(const LiveHistory& history, StoreWorker::Job job);

  ShardTracker& tracker_;
  StoreWorker worker_;
  bool failing_ = false;
};

}  // namespace norn::net::archive
