#pragma once
// LinkWatch: decides whether this node is a replica that does not replicate. Its link may be down, or up and silent: then only the
// offset that its primary reports on the bus shows that data is missing.
//
// Pure; executor 0.

#include <algorithm>

#include "engine/base/time.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/cluster/view/cluster_node.h"

namespace norn::cluster {

struct LinkWatch {
  // A link that is back within this time, as after a planned failover, is never reported.
  static constexpr Duration kDownMin = Duration::Millis(1500);
  // For a link that is up: so long the replica has been behind, and has applied nothing.
  static constexpr Duration kSilentMin = Duration::Seconds(3);

  // Returns whether the link is broken. `primary`: this node's; null if it has none. Call it at each step.
  bool Update(const ClusterNode* primary, const DataFacts& data, Instant now) {
    const bool works =
        primary == nullptr ||
        (data.link_up && (data.offset != last_offset || data.offset >= primary->offset));
    last_offset = data.offset;
    failing_since = works ? Instant::Never() : std::min(failing_since, now);
    return !works && now - failing_since >= (data.link_up ? kSilentMin : kDownMin);
  }

  StreamOffset last_offset = 0;
  Instant failing_since = Instant::Never();
};

}  // namespace norn::cluster
