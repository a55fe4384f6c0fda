#pragma once
// Outside a cluster: sets a replica's data aside before a full sync, if its primary has returned without that data's history. The replica
// then follows as usual, since refusing would leave it stale. REPLICAOF is an order to erase. In a cluster, net/cluster/term_recorder.h
// decides, and for a standby standby.h.
//
// Executor 0.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <optional>
#include <string>

#include "engine/node/node.h"
#include "engine/persist/rdb_loader.h"
#include "engine/replication/primary.h"

namespace norn::net {

class LastCopyGuard {
 public:
  // Both outlive this.
  LastCopyGuard(Node& node, const PrimaryStream& stream) : node_(node), stream_(stream) {}

  // Once the files are loaded.
  void Start();
  void OnOrder() { may_erase_ = true; }
  // Call it before the stream takes another replication id.
  void BeforeHistoryChanges();
  // The data is a state of the primary's.
  void OnStreamBegan();
  // NodeReplication::TermHooks::before_swap. Parks.
  absl::Status BeforeSwap(const persist::RdbInfo& copy);

  // Returns where the data stands, also if replication cannot resume there.
  ResumePoint Position() const { return earlier_.value_or(stream_.resume_point()); }
  // Saves the data under a name that tells Position. Returns the path; "" if there is nothing to keep. Parks.
  absl::StatusOr<std::string> SetAside();

 private:
  bool IsIn(const persist::RdbInfo& copy) const;

  Node& node_;
  const PrimaryStream& stream_;
  std::optional<ResumePoint> earlier_;  // of the data, where the stream no longer tells it
  bool may_erase_ = false;
};

}  // namespace norn::net
