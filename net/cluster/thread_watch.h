#pragma once
// ThreadWatch: measures how long the other executors take to run a task, so that a primary with a
// stuck thread can give way (Y5 of engine/cluster/member/shard_recovery.h).
//
// Executor 0.

#include <algorithm>
#include <cstddef>
#include <utility>

#include "engine/base/time.h"
#include "engine/env/executor.h"
#include "engine/fiber/spawn.h"

namespace norn::net {

class ThreadWatch {
 public:
  // `executor` outlives this, and this outlives the node's tasks.
  explicit ThreadWatch(env::Executor& executor) : executor_(executor) {}

  // Posts a probe to each executor once a second, or with `probes_often` at each call. Call it
  // several times a second.
  void Tick(Instant now, bool probes_often) {
    const Instant before = std::exchange(ticked_at_, now);
    // A longer gap is a pause of this executor, and perhaps of the whole process.
    if (unanswered_ > 0) waited_ = waited_ + std::min(now - before, kProbeInterval);
    if (unanswered_ > 0 || (now < probe_at_ && !probes_often)) return;
    probe_at_ = now + kProbeInterval;
    waited_ = {};
    unanswered_ = executor_.Count() - 1;
    for (size_t other = 1; other < executor_.Count(); ++other)
      PostCall(executor_, other, [this] { PostCall(executor_, 0, [this] { --unanswered_; }); });
  }

  // Returns how long some executor has left its probe unanswered.
  Duration stall() const { return unanswered_ > 0 ? waited_ : Duration(); }

 private:
  static constexpr Duration kProbeInterval = Duration::Seconds(1);

  env::Executor& executor_;
  size_t unanswered_ = 0;
  Duration waited_;
  Instant ticked_at_;
  Instant probe_at_ = Instant::Past();
};

}  // namespace norn::net
