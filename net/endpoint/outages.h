#pragma once
// Outages: since when the shards that an endpoint needs have not served it, so that its clients wait once for each outage, and not
// once for each command.
//
//   O1  Commands wait for an owner that cannot be reached until endpoint-timeout after the outage began.
//   O2  They wait only a moment for one that has crashed and has no replica left. One that made a planned stop is expected back.
//   O3  An owner that answers but refuses commands is timed apart for reads and writes. That record ends with the next command that it
//       serves, with any change of the map, or when no command has renewed it for endpoint-timeout.
//
// Pure; belongs to one hub.

#include <map>
#include <optional>
#include <utility>

#include "engine/base/time.h"
#include "net/endpoint/cluster_map.h"

namespace norn::net::endpoint {

class Outages {
 public:
  void OnMap(const ClusterMap& before, const ClusterMap& after);

  // ---- owners that cannot be reached ----
  // A link to it has not come up, or the cluster suspects it.
  void OnUnreachable(const MapNode& owner, Instant now);
  // It serves no link, but may only be busy. That starts no timeout.
  void OnSilent(const NodeId& owner, Instant now);
  void OnPlannedStop(const NodeId& owner, Instant now);
  void OnReached(const NodeId& node) { lost_.erase(node); }
  // Returns since when the owner has served no link; nullopt: it has no outage.
  std::optional<Instant> SilentSince(const NodeId& owner) const;
  // O1, O2. Instant::Never() if no timeout runs.
  Instant WaitUntil(const ClusterMap& map, const NodeId& owner, Duration timeout) const;

  // ---- O3; an empty id stands for the slots without an owner ----
  // Returns since when such commands have been refused.
  Instant OnRefused(const NodeId& owner, bool write, Instant now, Duration timeout);
  void OnServed(const NodeId& owner, bool write) { refusals_.erase({owner, write}); }
  bool has_refusals() const { return !refusals_.empty(); }

 private:
  struct Loss {
    Instant silent_since;
    std::optional<Instant> unreachable_since = {};
    std::optional<Instant> failed_since = {};
    bool planned = false;
  };
  struct Refusals {
    Instant first;
    Instant last;
  };

  Loss& LossOf(const NodeId& owner, Instant now);

  std::map<NodeId, Loss> lost_;
  std::map<std::pair<NodeId, bool>, Refusals> refusals_;
};

}  // namespace norn::net::endpoint
