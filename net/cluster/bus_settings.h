#pragma once
// What the bus's executor needs to know of this node. It has its own copy, which executor 0
// replaces after each change (BusProxy::SetSettings).

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "engine/base/time.h"
#include "engine/cluster/names/standing.h"
#include "engine/session/peer_proof.h"

namespace norn::net {

struct BusSettings {
  NodeKeys keys;
  cluster::Standing standing = cluster::Standing::kAlone;
  size_t members = 0;
  Duration node_timeout = Duration::Seconds(15);
  bool shows_life = false;  // false with cluster-old-bus

  bool has_secret() const { return !keys.secrets.empty(); }
  // Tells whether a link may stay that has logged in with `secret`, or without one if it is empty.
  bool Admits(std::string_view secret) const {
    return !keys.required || std::ranges::find(keys.secrets, secret) != keys.secrets.end();
  }
  // Tells whether such a link would also stay if only the current secret counted.
  bool IsCurrent(std::string_view secret) const {
    return !has_secret() || secret == keys.secrets.front();
  }

  bool operator==(const BusSettings&) const = default;
};

}  // namespace norn::net
