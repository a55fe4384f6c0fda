#pragma once
// RateSharer: divides one user's rate among the nodes of a cluster, from what they have counted.
//
// Nodes that hold nobody back keep what they use, and the others share the rest equally (max-min fairness). So one number serves all
// nodes: the most that any may grant. What the user takes beyond its rate and kRateBurst, as when its load begins on many nodes at
// once, is a debt that lowers that number until it is paid.
//
// Pure; never parks.

#include <cstdint>
#include <map>
#include <string>

#include "engine/base/time.h"
#include "engine/meter/usage.h"

namespace norn::meter {

class RateSharer {
 public:
  // Returns the share of each node from now on. `cells`: the user's, by node. Requires a rate above 0, and a later `now` each time.
  uint32_t Step(const std::map<std::string, Usage>& cells, uint64_t rate, Instant now);

 private:
  struct Demand {
    Usage seen;
    double units_per_s = 0;  // smoothed
    Instant delayed_at = Instant::Past();
  };

  double LevelFor(double units_per_s, Instant now) const;

  std::map<std::string, Demand> nodes_;
  uint64_t rate_ = 0;
  Instant stepped_at_;
  double credit_units_ = 0;
};

}  // namespace norn::meter
