#pragma once
// BaseWriter: uploads a snapshot when the history has no chain, when its base is a day old, and when its log has outgrown the base. It
// checks the chain against the store's listing after a failover, and then every hour.
//
//   B1  The base's record is written after all its parts.
//   B2  A base gives up when the store stalls or the node shuts down, because other snapshots wait for it.
//
// Executor 0.

#include <memory>

#include "net/services/archive/shard_tracker.h"
#include "net/services/archive/store_worker.h"

namespace norn::net::archive {

class BaseWriter {
 public:
  explicit BaseWriter(ShardTracker& tracker) : tracker_(tracker), worker_(tracker.node().env()) {}

  void Start();

 private:
  class PartSink;

  void Maintain(LiveHistory& history);
  absl::Status VerifyChain(LiveHistory& history);
  bool IsDue(const LiveHistory& history) const;
  absl::Status WriteBase(LiveHistory& history);

  ShardTracker& tracker_;
  StoreWorker worker_;
};

}  // namespace norn::net::archive
