#pragma once
// BaseWriter: uploads a snapshot when the history has no chain that can be read (chain_verifier.h), when its base is a day old or has an
// old key, and when its log has outgrown the base.
//
//   B1  The base's record is written after all its parts.
//   B2  A base gives up when the store stalls or the node shuts down, because other snapshots wait for it.
//   B3  A restore needs a sample at or after the base. If the history ends before its log has got so far, an empty segment has that sample.
//
// Executor 0.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "net/backup/archiver/chain_verifier.h"
#include "net/backup/archiver/shard_tracker.h"
#include "net/backup/archiver/store_worker.h"

namespace norn::net::archive {

class BaseWriter {
 public:
  explicit BaseWriter(ShardTracker& tracker) : tracker_(tracker), worker_(tracker.node().env()) {}

  void Start();

 private:
  class PartSink;
  struct Cut {
    ShardPosition position;
    int64_t unix_ms = 0;
    std::string replication_id;
  };

  void Maintain(LiveHistory& history);
  absl::Status VerifyChain(LiveHistory& history, ChainVerifier& verifier);
  bool IsDue(const LiveHistory& history) const;
  absl::Status WriteBase(LiveHistory& history);
  void WriteSample(const LiveHistory& history, const Cut& cut);

  ShardTracker& tracker_;
  StoreWorker worker_;
  std::optional<Cut> last_cut_;  // of this history's newest base, if the node led its shard then
};

}  // namespace norn::net::archive
