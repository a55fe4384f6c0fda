#pragma once
// The metrics of a node, from what INFO tells.

#include <span>
#include <string>
#include <string_view>

#include "engine/families/server/info.h"
#include "engine/metrics/exposition.h"
#include "engine/metrics/key_metrics.h"

namespace norn {

// A node of a local cluster, which has no metrics-port of its own.
struct ChildFigures {
  std::string name;
  std::string info;  // the lines of its INFO and CLUSTER INFO
};

// `more_info`: the lines of CLUSTER INFO and of INFO search, which `facts` lack. The samples of `children` have the label `node`.
std::string NodeMetrics(const InfoFacts& facts, std::string_view more_info, MetricFormat format,
                        std::span<const ChildFigures> children = {},
                        std::span<const KeyFigures> keys = {});

struct Readiness {
  bool loading = false;
  bool rebuilding = false;  // a search index does not answer yet
  bool behind = false;      // an endpoint lacks users and settings of its cluster
  bool disk_stalled = false;
  bool shutting_down = false;
  std::string replication = {};    // the lines of INFO replication
  std::string cluster = {};        // of CLUSTER INFO; empty: the node is in no cluster
  std::string cut_off_owner = {};  // an owner of slots that this node's endpoint cannot reach
  // Only for WhyNotInStep:
  int64_t joins_set_below = 0;  // a replica joins an in-sync set that has fewer replicas than this
  bool awaits_role = false;     // it has none, and a shard may need it
  bool awaits_vote = false;     // it has just started, and the voters have yet to add it
  // The name of the node that a rolling update stops next, if the cluster cannot spare it.
  std::string indispensable_next = {};
};

// Why clients should not be sent to this node now, one reason a line; empty: it is ready. A node is ready once its data is loaded, its
// indexes answer, its primary, if it has one, is followed, its cluster serves, and its endpoint reaches the owners of slots.
std::string WhyNotReady(const Readiness& node);

// The same for an orchestrator, which stops the next node once this one is in step. It does not ask whether other shards serve, but
// whether this node has joined, and could take over from its primary.
std::string WhyNotInStep(const Readiness& node);

}  // namespace norn
