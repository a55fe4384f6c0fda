#pragma once
// RoleWait: whether a node without a role is about to get one, so that a rolling update waits for it.
//
// While a new elastic-replicas is rolled out, the controller may still have the old value. A node that waited for a role by its own,
// higher value would hold the update up for ever.
//
// Executor 0.

#include <cstdint>
#include <optional>

#include "engine/cluster/view/topology.h"
#include "engine/node/node.h"
#include "net/peer/peer_pool.h"

namespace norn::net::elastic {

class RoleWait {
 public:
  // Both outlive it.
  RoleWait(Node& node, PeerPool& pool) : node_(node), pool_(pool) {}

  // Never parks: it asks the controller in the background, and goes by this node's own value until that has answered.
  bool AwaitsRole(const cluster::Topology& view);

 private:
  struct Answer {
    cluster::NodeId controller;
    uint64_t replicas = 0;
  };

  void AskController(const cluster::NodeId& controller);

  Node& node_;
  PeerPool& pool_;
  std::optional<Answer> answer_;
  bool asking_ = false;
};

}  // namespace norn::net::elastic
