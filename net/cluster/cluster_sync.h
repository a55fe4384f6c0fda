#pragma once
// ClusterSync: carries the member's decisions about the in-sync set to the data path of synchronous replication, and back.
//
// Executor 0.

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "net/cluster/cluster_context.h"
#include "net/cluster/slot_orders_relay.h"
#include "net/cluster/sync_default.h"

namespace norn::net {

class ClusterSync {
 public:
  ClusterSync(const ClusterContext& context, const SlotOrdersRelay& slot_orders)
      : context_(context), slot_orders_(slot_orders) {}

  // Enables synchronous replication if this node needs it. `file`: nodes.conf of the last process. Parks.
  absl::Status Prepare(const std::optional<cluster::NodesFile>& file);
  // The same for CONFIG SET; the error says why it cannot be switched on. Parks.
  absl::Status Switch(const config::Options& after);

  SyncDefault& by_default() { return default_; }

  // These require that the cluster has started.
  std::optional<cluster::SyncFacts> Facts();
  // Gives the data path the member's rule, and adds the data path's own refusal to `fence`.
  void PublishCommitRule(cluster::WriteFence& fence);
  // Returns lines of INFO replication. `fence` is the one in force.
  std::string Info(const cluster::WriteFence& fence);

 private:
  bool Imports();
  bool PromisesCommits();
  std::string_view State(const cluster::WriteFence& fence);

  const ClusterContext& context_;
  const SlotOrdersRelay& slot_orders_;
  SyncDefault default_{context_};
};

}  // namespace norn::net
