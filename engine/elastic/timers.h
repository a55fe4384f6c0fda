#pragma once
// For how long conditions have held in every round. A controller that takes over starts with none, so it only acts later.

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "engine/base/time.h"

namespace norn::elastic {

class Timers {
 public:
  // Conditions that the last round did not name have ended.
  void BeginRound(Instant now) {
    now_ = now;
    before_ = std::exchange(since_, {});
  }

  // The condition holds in this round, and is known to have held for `at_least`. Returns for how long it has.
  Duration Held(const std::string& condition, Duration at_least = {}) {
    const auto earlier = before_.find(condition);
    Instant& since =
        since_.try_emplace(condition, earlier == before_.end() ? now_ : earlier->second)
            .first->second;
    since = std::min(since, now_ - at_least);
    return now_ - since;
  }

 private:
  Instant now_;
  std::map<std::string, Instant> before_;
  std::map<std::string, Instant> since_;
};

}  // namespace norn::elastic
