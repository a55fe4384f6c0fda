#pragma once
// Measures for how long a node's disk has made no progress (Y2 and Y5 of engine/cluster/member/shard_recovery.h).
//
// Executor 0.

#include <algorithm>
#include <utility>
#include "engine/base/time.h"
#include "engine/node/storage/persistence.h"

namespace norn::net {

class DiskWatch {
 public:
  // Call one of these several times a second. Each returns the time since the last progress.
  Duration StallOfLoad(const Persistence& persistence, Instant now) {
    return Stall(
        std::exchange(load_progress_, persistence.load_progress()) == persistence.load_progress(),
        now);
  }
  // `exit_waits`: this primary holds writes until its final sync and snapshot are done, whether they make progress or not.
  Duration StallOfWrites(Persistence& persistence, const config::Options& options, bool exit_waits,
                         Instant now) {
    const persist::AofLog& log = persistence.log();
    // Replies wait for a first rewrite too, but a successor may have to write one as well.
    const bool hangs = !log.LacksBase() && !log.Answerable(awaited_);
    if (!hangs) awaited_ = log.appended();
    const bool save_fails =
        persistence.disk_broken() && options.stop_writes_on_bgsave_error && !options.save.empty();
    return Stall(hangs || persistence.log_broken() || save_fails || exit_waits, now);
  }

 private:
  Duration Stall(bool stalls, Instant now) {
    since_ = stalls ? std::min(since_, now) : Instant::Never();
    return stalls ? now - since_ : Duration();
  }

  uint64_t load_progress_ = 0;
  uint64_t awaited_ = 0;  // a position of the log
  Instant since_ = Instant::Never();
};

}  // namespace norn::net
