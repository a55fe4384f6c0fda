#pragma once
// TermRecorder: the files that go with the term history, which ShardWiring keeps. It gives loaded data its history, stores the origin
// for files without one, and sets the data aside where a full sync or the loss of slots would erase the last copy of writes.
//
// Executor 0.

#include <optional>
#include "engine/persist/rdb_loader.h"
#include "engine/persist/state_file.h"
#include "net/cluster/cluster_context.h"
#include "net/cluster/loss_log.h"

namespace norn::net {

class TermRecorder {
 public:
  explicit TermRecorder(const ClusterContext& context) : context_(context) {}

  // Before the data is loaded. `file`: nodes.conf as the start has found it. Parks.
  absl::Status Load(std::optional<cluster::NodesFile> file);
  // Call just before the term is appended to the history. Never parks.
  void BeforeTerm(const cluster::ShardRecovery::Term& term);
  // Returns those of `slots` that another shard has taken without their keys: its primary has forgotten this node, or was forced while
  // it knew nothing of their move here. Never parks.
  cluster::SlotSet TakenWithoutKeys(const cluster::SlotSet& slots) const;
  // Sets the data aside if it has keys in such slots, before those are dropped. Returns false if that has failed. Parks.
  bool SetAsideIfTaken(const cluster::SlotSet& slots);
  // Ten times a second, once the data is loaded. Never parks.
  void Tick(Instant now);
  uint64_t replica_lags() const { return losses_.lags(); }

 private:
  PrimaryStream& stream() const { return context_.replication.stream(); }
  absl::Status BeforeSwap(const persist::RdbInfo& copy);
  bool HasKeysIn(const cluster::SlotSet& slots);
  // Returns the path; "" if there is nothing to keep.
  absl::StatusOr<std::string> SetAside();

  const ClusterContext& context_;
  LossLog losses_{context_};
  // TermHistory::Origin, for loaded files that have no history, as those of releases before 0.6.0.
  const persist::StateFile origin_file_{context_.node.env().disk(), context_.options(), ".origin"};
  uint64_t saved_origin_ = 0;
  bool saves_origin_ = false;
  // Replies waited for a live in-sync set when this node last got writes. Its successor then has all that were acknowledged.
  bool awaited_commits_ = false;
  std::optional<uint64_t>
      kept_at_stream_;  // Replication::streams_followed when the data was last set aside
};

}  // namespace norn::net
