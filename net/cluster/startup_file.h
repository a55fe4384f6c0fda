#pragma once
// StartupFile: nodes.conf as the last process left it, and the decisions that a starting node takes from it before it joins the bus.
//
// Executor 0. All calls may park.

#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/node/node_slot_keys.h"
#include "net/cluster/cluster_context.h"
#include "net/cluster/nodes_file_saver.h"

namespace norn::net {

class StartupFile {
 public:
  explicit StartupFile(const ClusterContext& context) : context_(context) {}

  // FailedPrecondition: another server uses the file.
  absl::Status Lock();
  // Reads the file, if there is one. InvalidArgument: it is damaged.
  absl::Status Load();
  // Tells replication which server this node copied before, if any. Requires that the data is not loaded yet.
  void SetFirstPrimary(PeerDirectory& peers);
  // FailedPrecondition: endpoint-only is set, and the node has slots, a primary or keys.
  absl::Status CheckEndpointOnly(NodeSlotKeys& keys);
  // A primary that has lost its data parks while the cluster may replace it.
  void HandleLostData(NodesFileSaver& saver);
  void DropOldAddress();
  bool MayJoinWhileLoading() const;

  // Nullopt: this is the node's first start.
  const std::optional<cluster::NodesFile>& file() const { return file_; }
  void Release() { file_.reset(); }

 private:
  const ClusterContext& context_;
  std::optional<cluster::NodesFile> file_;
};

}  // namespace norn::net
