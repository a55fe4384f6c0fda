#pragma once
// What all parts of the controller need on every node.
//
// Executor 0.

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/elastic/codec.h"
#include "engine/node/node.h"
#include "net/cluster/cluster_view.h"
#include "net/cluster/node_names.h"
#include "net/peer/peer_pool.h"
#include "net/replication/replication.h"

namespace norn::net::elastic {

namespace planning = norn::elastic;

// Returns the owner of the lowest slot whose owner has not failed; null: there is none. Voters choose it as they do any primary.
const cluster::ClusterNode* ControllerOf(const cluster::Topology& view);

struct Context {
  const config::Options& options() const { return node.state(0).options(); }
  env::Logger& log() const { return node.state(0).log; }
  env::Executor& executor() const { return node.env().executor(); }
  Instant Now() const { return node.env().clock().Now(); }
  bool on() const { return options().elastic_shards.on(); }
  // These require that the cluster has started.
  const cluster::Topology& view() const { return cluster.view(); }
  const cluster::ClusterNode* Find(std::string_view id) const;

  const cluster::ClusterNode* Controller() const { return ControllerOf(view()); }
  // Returns the number of replicas that a shard should have: at least as many as its writes need.
  uint32_t ReplicasWanted() const;

  // Asks that node, which may be this one. The message of an error continues a sentence that begins with the node; Unimplemented: its
  // release has no controller. Parks.
  absl::StatusOr<planning::Response> Ask(const std::string& id, const planning::Request& request,
                                         Instant deadline) const;

  Node& node;
  ClusterView& cluster;
  Replication& replication;
  PeerPool& pool;
  // Answers a request of that node. Parks.
  std::function<planning::Response(const std::string& from, const planning::Request&)> respond;
  bool ended = false;
};

// Returns its stable name, or the beginning of its id.
std::string ShownNameOf(const cluster::ClusterNode& node);

// Returns the names listed in elastic-drain.
std::vector<std::string> DrainedNames(const config::Options& options);

inline planning::Response Refusal(std::string why) {
  return {.verdict = planning::Response::Verdict::kRefused, .text = std::move(why)};
}

}  // namespace norn::net::elastic
