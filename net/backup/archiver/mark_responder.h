#pragma once
// MarkResponder: a primary's side of a mark (mark_protocol.h). It takes part in one attempt at a time.
//
// Executor 0.

#include <cstdint>

#include "engine/fiber/wait_queue.h"
#include "net/backup/archiver/log_writer.h"
#include "net/backup/archiver/mark_protocol.h"
#include "net/backup/archiver/shard_tracker.h"

namespace norn::net::archive {

class MarkResponder {
 public:
  // The longest that Respond parks.
  static constexpr Duration kAwaitMax = Duration::Seconds(2);

  MarkResponder(ShardTracker& tracker, const LogWriter& log)
      : tracker_(tracker), log_(log), changed_(tracker.node().env().executor()) {}

  MarkResponse Respond(const MarkRequest& request);

 private:
  enum class Phase : uint8_t { kIdle, kSettling, kHeld, kReleasing };

  MarkResponse Probe();
  MarkResponse Hold(const MarkRequest& request);
  MarkResponse Cut(const MarkRequest& request);
  void HoldWritesUntil(Instant deadline);
  void Enter(Phase phase);

  ShardTracker& tracker_;
  const LogWriter& log_;
  Phase phase_ = Phase::kIdle;
  uint64_t attempt_ = 0;  // whose hold it is
  WaitQueue changed_;
};

}  // namespace norn::net::archive
