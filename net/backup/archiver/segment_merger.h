#pragma once
// SegmentMerger: replaces runs of small segments of the live history by one each, so that listings and restores need fewer requests
// (N2 of net/backup/archive/object_names.h). It removes the parts only after it has read the merged segment back.
//
// Executor 0.

#include <vector>

#include "net/backup/archiver/shard_tracker.h"
#include "net/backup/archiver/store_worker.h"

namespace norn::net::archive {

class SegmentMerger {
 public:
  explicit SegmentMerger(ShardTracker& tracker)
      : tracker_(tracker), worker_(tracker.node().env()) {}

  void Start();

 private:
  void Run();
  // Returns nothing while the next run may still grow.
  std::vector<SegmentName> TakeRun(LiveHistory& history) const;

  ShardTracker& tracker_;
  StoreWorker worker_;
};

}  // namespace norn::net::archive
