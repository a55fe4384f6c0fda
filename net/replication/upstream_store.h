#pragma once
// UpstreamStore: a node's UpstreamRecord and its file. A single shard stores each change before it takes effect (U1 and U2 of
// net/cluster/upstream.h). A server without a cluster has a record only as a standby, and goes on if the file fails: without a record
// it takes no full sync over its keys.
//
// Executor 0, except where a function says otherwise.

#include <functional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/persist/state_file.h"
#include "net/replication/upstream_record.h"

namespace norn::net {

class UpstreamStore {
 public:
  explicit UpstreamStore(Node& node)
      : node_(node), is_standby_(node.executor_count(), 0), saved_(node.env().executor()) {}

  // `listener` is called when the record names another server. It must not park.
  void SetListener(std::function<void()> listener) { on_new_server_ = std::move(listener); }
  // Reads the file, but skips a record that was written in the other mode, with or without a cluster. Errors: the file cannot be read,
  // is damaged, or names a server although cluster-single-shard is off. Parks.
  absl::Status Load();
  // Applies `edit` to the record once earlier changes are saved, and saves the result. An error is logged, and has changed nothing.
  // Parks.
  absl::Status Update(absl::FunctionRef<void(UpstreamRecord&)> edit);

  const UpstreamRecord& record() const { return record_; }
  // UpstreamRecord::at_endpoint, as the current executor knows it. Any executor.
  bool is_standby() const { return is_standby_[node_.env().executor().Current()] != 0; }

 private:
  bool InCluster() const { return node_.state(0).options().cluster_enabled; }
  void TellExecutors();

  Node& node_;
  const persist::StateFile file_{node_.env().disk(), node_.state(0).options(), ".upstream"};
  std::function<void()> on_new_server_;
  UpstreamRecord record_;
  std::vector<char> is_standby_;  // by executor, each touched there
  bool saving_ = false;
  WaitQueue saved_;
};

}  // namespace norn::net
