#pragma once
// MarkCoordinator: asks all primaries for one moment (mark_protocol.h), and stores it as a mark.
//
// Executor 0. Several calls may run at once.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/backup/archiver/mark_responder.h"
#include "net/backup/archiver/store_worker.h"
#include "net/peer/peer_pool.h"

namespace norn::net::archive {

class MarkCoordinator {
 public:
  // All arguments outlive it.
  MarkCoordinator(const ServiceContext& context, ShardTracker& tracker, MarkResponder& own,
                  StoreWorker& worker)
      : cluster_(context.cluster),
        peers_(context.peers),
        tracker_(tracker),
        own_(own),
        worker_(worker) {}

  // Stores what else a mark needs, under the name that it gets.
  using StoreSettings = absl::FunctionRef<absl::Status(const SettingsName&)>;

  // Returns the history of the owner of slot 0, or "" if that does not answer. Requires a cluster. Parks.
  std::string AskHistoryOfLeader();
  // Makes one attempt. Aborted: the shards were not held at one moment, and a longer hold may succeed. Parks.
  absl::StatusOr<MarkName> Attempt(const std::string& label, int64_t hold_ms,
                                   StoreSettings store_settings);

 private:
  struct Primary {
    std::string node;  // empty outside a cluster
    bool is_source = false;
    ShardPosition cut = {};
  };

  absl::StatusOr<std::vector<Primary>> Probe();
  absl::Status HoldAndCut(std::vector<Primary>& primaries, int64_t hold_ms, int64_t* unix_ms);
  // Calls `ask` for all at once, and returns the first error.
  absl::Status ForEach(std::vector<Primary>& primaries, size_t from,
                       absl::FunctionRef<absl::Status(Primary&)> ask);
  absl::StatusOr<MarkResponse> Ask(const std::string& node, const MarkRequest& request);

  ClusterView* const cluster_;
  PeerPool* const peers_;
  ShardTracker& tracker_;
  MarkResponder& own_;
  StoreWorker& worker_;
};

}  // namespace norn::net::archive
